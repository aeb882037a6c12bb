//! `tessera cert`: generate the cluster CA and node certificates.

use tessera_node::certificates;
use tessera_node::keys::secret_file;

use crate::command::prelude::*;

const PEM_BYTES_MAX: u64 = 256 * 1024;

#[derive(Debug, Subcommand)]
pub(crate) enum Cert {
    /// Generate the certificate authority (CA) for a new cluster.
    ///
    /// This is the cluster CA, which signs node certificates. It is valid for ten years. Clients need it only if the
    /// nodes also use their node certificates for HTTPS.
    #[command(after_help = "Example:\n  tessera cert ca --cluster-id $(uuidgen) \\\n    \
        --out cluster-ca.pem --key-out cluster-ca-key.pem\n\n\
        The CA's private key is needed only to issue certificates. Do not store it on the nodes.")]
    Ca {
        /// Cluster ID
        #[arg(long, value_name = "UUID")]
        cluster_id: uuid::Uuid,
        /// Output file for the CA certificate; copy it to every node
        #[arg(long, value_name = "FILE", value_parser = output::file())]
        out: PathBuf,
        /// Output file for the CA's private key; do not copy it to the nodes
        #[arg(long, value_name = "FILE", value_parser = output::file())]
        key_out: PathBuf,
    },
    /// Issue a node certificate.
    ///
    /// The certificate is valid for 825 days. The cluster ID and node ID must match the node's configuration.
    /// Existing files are never overwritten.
    #[command(
        after_help = "Example:\n  tessera cert node --cluster-id ID --node-id 1 --host otp1.example.com \\\n    \
        --ca cluster-ca.pem --ca-key cluster-ca-key.pem \\\n    --out node.pem --key-out node-key.pem"
    )]
    Node(NodeCertificate),
}

#[derive(Args, Debug)]
pub(crate) struct NodeCertificate {
    /// Cluster ID
    #[arg(long, value_name = "UUID")]
    cluster_id: uuid::Uuid,
    /// Node ID
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..))]
    node_id: u64,
    /// Host name or IP address of the node; may be repeated
    #[arg(long, value_name = "HOST")]
    host: Vec<String>,
    /// Cluster CA certificate; same as `--ca`
    #[arg(long, value_name = "FILE")]
    ca_cert: Option<PathBuf>,
    /// CA private key
    #[arg(long, value_name = "FILE")]
    ca_key: PathBuf,
    /// Output file for the certificate
    #[arg(long, value_name = "FILE", value_parser = output::file())]
    out: PathBuf,
    /// Output file for the private key
    #[arg(long, value_name = "FILE", value_parser = output::file())]
    key_out: PathBuf,
}

impl Cert {
    pub(super) fn run(self, format: Format, ca: Option<PathBuf>) -> anyhow::Result<()> {
        match self {
            Self::Ca { cluster_id, out, key_out } => {
                certificates::new_ca(&cluster_id.to_string())?.create(&out, &key_out)?;
                report(format, &format!("CA of cluster {cluster_id}"), &out, &key_out)
            }
            Self::Node(command) => command.run(format, ca),
        }
    }
}

/// Reads the certificate and private key of the cluster CA.
pub(super) fn read_ca(
    certificate: &Path,
    private_key: &Path,
) -> anyhow::Result<certificates::IssuedCertificate> {
    let text = |path: &Path, content: &[u8]| {
        let name = path.display().to_string();
        String::from_utf8(content.to_vec()).with_context(|| format!("{name} is not a PEM file"))
    };
    Ok(certificates::IssuedCertificate {
        certificate_pem: text(certificate, &secret_file::read(certificate, PEM_BYTES_MAX)?)?,
        private_key_pem: text(private_key, &secret_file::read_secret(private_key, PEM_BYTES_MAX)?)?.into(),
    })
}

impl NodeCertificate {
    fn run(self, format: Format, ca: Option<PathBuf>) -> anyhow::Result<()> {
        let ca_path = self.ca_cert.or(ca).ok_or_else(|| usage("--ca FILE is missing"))?;
        let ca = read_ca(&ca_path, &self.ca_key)?;
        let cluster = self.cluster_id.to_string();
        certificates::issue_node_certificate(&ca, &cluster, self.node_id, &self.host)?
            .create(&self.out, &self.key_out)?;
        let subject = format!("certificate of {}", certificates::node_name(&cluster, self.node_id));
        report(format, &subject, &self.out, &self.key_out)
    }
}

fn report(format: Format, subject: &str, certificate: &Path, key: &Path) -> anyhow::Result<()> {
    let files = json!({ "file": certificate.to_string_lossy(), "key_file": key.to_string_lossy() });
    output::result(format, &format!("{subject}: {}", certificate.display()), &files)
}
