//! Every node announces when its certificates expire, so that any node can warn about expiring certificates anywhere in
//! the cluster.

use data_encoding::HEXLOWER;
use parking_lot::Mutex;
use tessera_core::decide::system::doctor::{CertificateExpiry, EXPIRY_WARNING_DAYS};
use tessera_core::secret::hmac_sha256;
use tessera_core::time::UnixMillis;

use crate::certificates::ServerTls;

/// Expiry times of this node's certificates, and the word for the HTTPS certificate's issuer.
#[derive(Debug)]
pub struct Certificates(Mutex<CertificateExpiry>, Mutex<String>);

impl Certificates {
    pub(crate) const fn new(expiry: CertificateExpiry) -> Self {
        Self(Mutex::new(expiry), Mutex::new(String::new()))
    }

    /// Takes the HTTPS certificate that the node presents.
    pub fn set_https(&self, certificate: &ServerTls) {
        self.0.lock().https = certificate.expires_at;
        let issuer = format!(
            "https_issuer={}",
            HEXLOWER.encode(&hmac_sha256(b"issuer", &[certificate.issuer.as_bytes()])[..8])
        );
        *self.1.lock() = issuer;
    }

    pub(crate) fn issuer_announcement(&self) -> String {
        self.1.lock().clone()
    }

    pub(crate) fn set_node_and_ca(&self, renewed: CertificateExpiry) {
        let mut expiry = self.0.lock();
        (expiry.node, expiry.ca) = (renewed.node, renewed.ca);
    }

    /// Returns the number of whole days until the node certificate or the CA certificate expires, whichever comes
    /// first. Returns 0 if either has already expired.
    pub(crate) fn days_left(&self, now: UnixMillis) -> i64 {
        let CertificateExpiry { ca, node, .. } = *self.0.lock();
        let seconds = ca.min(node).map_or(0, |end| end.seconds().saturating_sub(now.seconds()));
        time::Duration::seconds(i64::try_from(seconds).unwrap_or(i64::MAX)).whole_days()
    }

    /// Formats the expiry times for peers: `certificates=<CA>/<node>/<HTTPS>`, each in Unix seconds or empty.
    pub(crate) fn announcement(&self) -> String {
        let CertificateExpiry { ca, node, https } = *self.0.lock();
        let seconds = |end: Option<UnixMillis>| end.map(|end| end.seconds().to_string()).unwrap_or_default();
        format!("certificates={}", [ca, node, https].map(seconds).join("/"))
    }
}

/// Warns if the CA certificate or the node certificate has expired or is about to.
pub(crate) fn log_warnings(expiry: CertificateExpiry) {
    for (days, message) in warnings(expiry, time::OffsetDateTime::now_utc().unix_timestamp()) {
        tracing::warn!(certificate.days = days, "{message}");
    }
}

/// Returns the days left and a message for each certificate that needs attention.
fn warnings(expiry: CertificateExpiry, now_seconds: i64) -> impl Iterator<Item = (i64, String)> {
    let certificates = [
        (
            expiry.ca,
            "the cluster CA",
            "replace it with `tessera cert ca`; see docs/operations/certificates.md",
        ),
        (
            expiry.node,
            "the node's certificate",
            "unless the node renews it with cluster.ca_key_file, create a new one with `tessera cert node`",
        ),
    ];
    certificates.into_iter().filter_map(move |(end, subject, advice)| {
        let left = time::Duration::seconds(i64::try_from(end?.seconds()).ok()?.saturating_sub(now_seconds));
        let state = if left.is_negative() { "has expired" } else { "expires soon" };
        let days = left.whole_days();
        (days < EXPIRY_WARNING_DAYS).then(|| (days, format!("{subject} {state}: {advice}")))
    })
}

/// Parses the certificate expiry times that a peer reports.
pub(crate) fn parse_announcement(text: &str) -> CertificateExpiry {
    let word = super::value(text, "certificates");
    let mut times = word.unwrap_or_default().split('/');
    let mut next = || times.next()?.parse().ok().map(UnixMillis::from_seconds);
    CertificateExpiry { ca: next(), node: next(), https: next() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_names_the_certificate_and_whether_it_has_expired() {
        let day = |number: u64| Some(UnixMillis::from_seconds(number * 86_400));
        for (ca, node, expected) in [
            (130, 130, ""),
            (50, 400, "the cluster CA has expired"),
            (129, 400, "the cluster CA expires soon"),
            (400, 101, "the node's certificate expires soon"),
        ] {
            let expiry = CertificateExpiry { ca: day(ca), node: day(node), https: None };
            let text: String = warnings(expiry, 100 * 86_400).map(|(_, message)| message).collect();
            assert_eq!(text.split(':').next(), Some(expected));
        }
    }

    #[test]
    fn days_left_count_down_to_the_first_expiry() {
        let day = |days: u64| UnixMillis::from_seconds(days * 86_400);
        let expiry = CertificateExpiry { ca: Some(day(90)), node: Some(day(40)), https: None };
        assert_eq!([0, 11, 41].map(|now| Certificates::new(expiry).days_left(day(now))), [40, 29, 0]);
    }

    #[test]
    fn expiry_announcement_round_trips() {
        let at = |seconds| Some(UnixMillis::from_seconds(seconds));
        let plain = CertificateExpiry { ca: at(30), node: at(20), https: None };
        assert_eq!(Certificates::new(plain).announcement(), "certificates=30/20/");
        assert_eq!(parse_announcement("keys=1:ab certificates=30/20/ clock=0"), plain);
        assert_eq!(parse_announcement("certificates=30/20/10"), CertificateExpiry { https: at(10), ..plain });
        assert_eq!(parse_announcement("keys=1:ab clock=0"), CertificateExpiry::default());
    }
}
