//! Builds the TLS configuration from the module's options.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tessera_client::{tls_config, wire};
use tokio_rustls::TlsConnector;

use crate::options::Options;
use crate::{Failure, error_message};

/// Locations of the system CA bundle on Debian, Red Hat and SUSE.
const SYSTEM_CA_BUNDLES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"];

pub(crate) fn connector(options: &Options) -> Result<TlsConnector, Failure> {
    let pem = ca_certificates(options)?;
    let config = match options.skip_host_name_check && !options.skip_certificate_check {
        true => wire::config_without_host_name_check(pem.as_deref()),
        false => tls_config(pem.as_deref(), options.skip_certificate_check),
    };
    Ok(Arc::new(config.map_err(|error| Failure::Misconfigured(error_message(&error)))?).into())
}

/// Reads the CA certificates named in the options, or else the system bundle. `None` selects the built-in
/// public roots.
fn ca_certificates(options: &Options) -> Result<Option<Vec<u8>>, Failure> {
    if options.ca_file.is_none() && options.ca_dir.is_none() {
        return Ok(SYSTEM_CA_BUNDLES.iter().find_map(|path| fs::read(path).ok()));
    }
    let unreadable = |path: &Path, error| {
        Failure::Misconfigured(format!("failed to read CA certificates from {}: {error}", path.display()))
    };
    let mut files: Vec<PathBuf> = options.ca_file.iter().cloned().collect();
    if let Some(dir) = &options.ca_dir {
        let entries = fs::read_dir(dir).map_err(|error| unreadable(dir, error))?;
        files.extend(entries.flatten().map(|entry| entry.path()).filter(|path| path.is_file()));
    }
    let pems: Result<Vec<_>, _> =
        files.iter().map(|path| fs::read(path).map_err(|error| unreadable(path, error))).collect();
    Ok(Some(pems?.join(&b'\n')))
}
