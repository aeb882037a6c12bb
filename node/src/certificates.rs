//! Every node announces when its certificates expire, so that any node can warn about all of them.

use std::sync::{Mutex, PoisonError};

use tessera_core::decide::system::doctor::CertificateExpiry;
use tessera_core::time::UnixMillis;

/// Expiry times of this node's certificates.
#[derive(Debug)]
pub struct Certificates(Mutex<CertificateExpiry>);

impl Certificates {
    pub(crate) const fn new(expiry: CertificateExpiry) -> Self {
        Self(Mutex::new(expiry))
    }

    /// Updates the expiry time after the HTTPS certificate has been replaced.
    pub fn set_https(&self, expires_at: Option<UnixMillis>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).https = expires_at;
    }

    /// Returns the announcement to other nodes: `certificates=<CA>/<node>/<HTTPS>`, in seconds since 1970 or empty.
    pub(crate) fn announcement(&self) -> String {
        let CertificateExpiry { ca, node, https } = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let seconds = |end: Option<UnixMillis>| end.map(|end| end.seconds().to_string()).unwrap_or_default();
        format!("certificates={}", [ca, node, https].map(seconds).join("/"))
    }
}

/// Reads an announcement. Older versions report no certificates.
pub(crate) fn parse_announcement(text: &str) -> CertificateExpiry {
    let word = text.split_whitespace().find_map(|word| word.strip_prefix("certificates="));
    let mut ends = word.unwrap_or_default().split('/');
    let mut next = || ends.next()?.parse().ok().map(UnixMillis::from_seconds);
    CertificateExpiry { ca: next(), node: next(), https: next() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn announcement_round_trips() {
        let at = |seconds| Some(UnixMillis::from_seconds(seconds));
        let plain = CertificateExpiry { ca: at(30), node: at(20), https: None };
        assert_eq!(Certificates::new(plain).announcement(), "certificates=30/20/");
        assert_eq!(parse_announcement("keys=1:ab certificates=30/20/ clock=0"), plain);
        assert_eq!(parse_announcement("certificates=30/20/10"), CertificateExpiry { https: at(10), ..plain });
        assert_eq!(parse_announcement("keys=1:ab clock=0"), CertificateExpiry::default());
    }
}
