//! The encodings of an audit log row. An audit row has the shortest that can hold it. Hashes depend on the choice.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::signature::SealV1;
use super::{AuditLogRow, GenericAuditLogRow, GenericAuditRow, ReportRowV1};

/// What is replicated, stored and hashed. Append only.
#[derive(Serialize, Deserialize)]
enum Stored<Row, Text, Report, Seal> {
    Audit(Row),
    Report(Report),
    Seal(Seal),
    AuditWithAccount(Row, Text),
    /// With the account and the reason.
    AuditWithReason(Row, Text, Text),
}

/// The JSON of an export, whose readers expect every audit row under `Audit`.
#[derive(Serialize, Deserialize)]
enum Exported<Row, Text, Report, Seal> {
    Audit {
        #[serde(flatten)]
        row: Row,
        #[serde(skip_serializing_if = "Option::is_none")]
        account: Option<Text>,
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<Text>,
    },
    Report(Report),
    Seal(Seal),
}

impl Serialize for AuditLogRow {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let stored = match self {
            Self::Audit(row) if !row.reason.is_empty() => {
                Stored::AuditWithReason(row, &row.account, &row.reason)
            }
            Self::Audit(row) if row.account.is_empty() => Stored::Audit(row),
            Self::Audit(row) => Stored::AuditWithAccount(row, &row.account),
            Self::Report(row) => Stored::Report(row),
            Self::Seal(row) => Stored::Seal(row),
        };
        if !serializer.is_human_readable() {
            return stored.serialize(serializer);
        }
        let exported = match stored {
            Stored::Audit(row) | Stored::AuditWithAccount(row, _) | Stored::AuditWithReason(row, ..) => {
                let [account, reason] =
                    [&row.account, &row.reason].map(|text| (!text.is_empty()).then_some(text));
                Exported::Audit { row, account, reason }
            }
            Stored::Report(row) => Exported::Report(row),
            Stored::Seal(row) => Exported::Seal(row),
        };
        exported.serialize(serializer)
    }
}

impl<'de, Text: Deserialize<'de> + Default> Deserialize<'de> for GenericAuditLogRow<Text> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let audit = |row: GenericAuditRow<Text>, account, reason| {
            Self::Audit(GenericAuditRow { account, reason, ..row })
        };
        if deserializer.is_human_readable() {
            return Ok(match Exported::<_, Text, ReportRowV1, SealV1>::deserialize(deserializer)? {
                Exported::Audit { row, account, reason } => {
                    audit(row, account.unwrap_or_default(), reason.unwrap_or_default())
                }
                Exported::Report(row) => Self::Report(row),
                Exported::Seal(row) => Self::Seal(row),
            });
        }
        Ok(match Stored::deserialize(deserializer)? {
            Stored::Audit(row) => Self::Audit(row),
            Stored::AuditWithAccount(row, account) => audit(row, account, Text::default()),
            Stored::AuditWithReason(row, account, reason) => audit(row, account, reason),
            Stored::Report(row) => Self::Report(row),
            Stored::Seal(row) => Self::Seal(row),
        })
    }
}
