//! Checks when certificates expire.

use std::collections::BTreeMap;

use tessera_texts::text;

use super::finding::{AffectedObject, Finding};
use crate::text::localized::node_list;
use crate::time::UnixMillis;

/// Certificates that expire within this many days are reported.
pub const EXPIRY_WARNING_DAYS: i64 = 30;
/// A certificate that expires within this many days is a serious finding. The margin allows for holidays.
const EXPIRY_SERIOUS_DAYS: i64 = 7;
const SECONDS_PER_DAY: u64 = 86_400;

/// Expiry times of a node's certificates. A field is `None` if the certificate is absent or not reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CertificateExpiry {
    pub ca: Option<UnixMillis>,
    /// When the node's certificate for mutual TLS expires.
    pub node: Option<UnixMillis>,
    pub https: Option<UnixMillis>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Certificate {
    Ca,
    Node,
    Https,
}

/// Groups certificates by kind and expiry date, because nodes share the CA and often other certificates too.
pub(super) fn check(nodes: impl Iterator<Item = (u64, CertificateExpiry)>, now: UnixMillis) -> Vec<Finding> {
    let mut groups: BTreeMap<(Certificate, UnixMillis), Vec<u64>> = BTreeMap::new();
    for (id, CertificateExpiry { ca, node, https }) in nodes {
        for (certificate, end) in
            [(Certificate::Ca, ca), (Certificate::Node, node), (Certificate::Https, https)]
        {
            if let Some(end) = end {
                groups.entry((certificate, end)).or_default().push(id);
            }
        }
    }
    let findings = groups.into_iter().filter_map(|((certificate, expires_at), nodes)| {
        let seconds = i128::from(expires_at.seconds()) - i128::from(now.seconds());
        let days_left = i64::try_from(seconds.div_euclid(SECONDS_PER_DAY.into())).ok()?;
        (days_left < EXPIRY_WARNING_DAYS).then(|| expiring(certificate, &nodes, expires_at, days_left))
    });
    findings.collect()
}

fn expiring(certificate: Certificate, nodes: &[u64], expires_at: UnixMillis, days_left: i64) -> Finding {
    let (code, kind, fix) = match certificate {
        Certificate::Ca => {
            ("ca_certificate_expiry", text!(common_ca_certificate), text!(doctor_issue_new_ca_with))
        }
        Certificate::Node => (
            "node_certificate_expiry",
            text!(doctor_node_certificate),
            text!(doctor_after_tessera_setup_node),
        ),
        Certificate::Https => {
            ("https_certificate_expiry", text!(doctor_https_certificate), text!(doctor_replace_files_in_http))
        }
    };
    let (listed, date) = (node_list(nodes), expires_at.format("%F"));
    let tense = match days_left < 0 {
        true => text!(doctor_expired_on_date, date),
        false => text!(doctor_expires_on_date, date),
    };
    let message = text!(doctor_kind_listed_tense, kind, listed, tense);
    Finding::warning(code, message, fix)
        .about(AffectedObject::Node, nodes)
        .serious_if(days_left < EXPIRY_SERIOUS_DAYS)
}
