//! Finds the distinct logins of a period in the search index, without decoding any row.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;
use std::sync::Arc;

use tessera_core::audit::action::ActionClass;
use tessera_core::audit::detail::Detail;
use tessera_core::audit::distinct_logins::{DistinctLogin, DistinctLogins, NamedSource};
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::audit::search::{Column, RowKind};
use tessera_core::record::TokenType;
use tessera_core::time::UnixMillis;

use super::login_rollup::decode_column;
use super::search_index::{Segment, kind_code};
use super::segments::segment_of;
use super::{AuditLogError, RowReader};

/// Applies separately to accepted logins and to the others, so that an attack cannot displace real logins.
const LOGINS_MAX: usize = if cfg!(test) { 8 } else { 100_000 };

impl RowReader {
    /// Returns the distinct logins since a time, newest first. Omits attempts with unknown user names or keys.
    pub fn distinct_logins(&self, since: UnixMillis) -> Result<DistinctLogins, AuditLogError> {
        let head = self.status().contiguous_up_to;
        self.index.catch_up(self)?;
        let first_row = self.anchor().number.saturating_add(1);
        let mut scan = Scan { first_row, since: since.0, ..Scan::default() };
        for number in (segment_of(first_row)..=segment_of(head)).rev().filter(|_| first_row <= head) {
            let newest_row_at = self.index.with_segment_uncached(number, self, |segment| {
                if scan.add(segment).is_none() {
                    scan.found.is_truncated = true;
                }
                segment.times.iter().copied().max().unwrap_or_default()
            })?;
            if (1..since.0).contains(&newest_row_at) {
                break;
            }
        }
        Ok(scan.found)
    }
}

#[derive(Default)]
struct Scan {
    first_row: u64,
    since: u64,
    texts: HashMap<Box<str>, usize>,
    sources: HashMap<Arc<NamedSource>, usize>,
    /// The IDs of user, account, realm, address, source and method.
    accepted: HashSet<[usize; 6]>,
    others: HashSet<[usize; 6]>,
    found: DistinctLogins,
}

impl Scan {
    /// Returns `None` if the segment's columns are incomplete.
    fn add(&mut self, segment: &Segment) -> Option<()> {
        // A phone may answer with `check_t`, so only the challenge's row is sure to name the caller.
        let is_login = |action: &str| {
            ActionClass::of(action) == Some(ActionClass::Login) && action != "validate/check_t"
        };
        let is_login = decode_column(segment, Column::Action, is_login)?;
        let is_success = decode_column(segment, Column::Success, |success| success == "1")?;
        let detail = decode_column(segment, Column::ActionDetail, Detail::parse)?;
        let method = decode_column(segment, Column::TokenType, |name| {
            TokenType::ALL.iter().position(|known| Some(*known) == TokenType::find(name))
        })?;
        let column = |column| SharedIds::new(segment, column);
        let (mut users, mut realms) = (column(Column::User)?, column(Column::Realm)?);
        let (mut addresses, mut infos) = (column(Column::Client)?, column(Column::Info)?);
        let mut accounts = column(Column::Account)?;
        for (offset, (at, kind)) in segment.times.iter().zip(&segment.kinds).enumerate().rev() {
            let is_in_range = *at >= self.since && segment.first + offset as u64 >= self.first_row;
            if !is_in_range || *kind != kind_code(RowKind::Audit) || !is_login(offset)? {
                continue;
            }
            let (seen, method) =
                match LoginResult::new(ActionClass::Login, is_success(offset)?, detail(offset)?)? {
                    LoginResult::Accepted => (&mut self.accepted, method(offset)?),
                    LoginResult::Repeated
                    | LoginResult::Rejected(Some(
                        FailureReason::UnknownUser | FailureReason::InvalidApplicationKey,
                    )) => {
                        continue;
                    }
                    LoginResult::Rejected(_) if users.text(offset)?.is_empty() => continue,
                    LoginResult::Challenged | LoginResult::Rejected(_) => (&mut self.others, None),
                };
            if seen.len() >= LOGINS_MAX {
                self.found.is_truncated = true;
                continue;
            }
            let is_new = seen.insert([
                users.id(offset, &mut self.texts, |text| text.into())?,
                accounts.id(offset, &mut self.texts, |text| text.into())?,
                realms.id(offset, &mut self.texts, |text| text.into())?,
                addresses.id(offset, &mut self.texts, |text| text.into())?,
                infos.id(offset, &mut self.sources, |info| Arc::new(NamedSource::parse(info)))?,
                method.unwrap_or(usize::MAX),
            ]);
            if is_new {
                self.found.logins.push(DistinctLogin {
                    user: users.text(offset)?.into(),
                    account: accounts.text(offset)?.into(),
                    realm: realms.text(offset)?.into(),
                    source: self.sources.get_key_value(&NamedSource::parse(infos.text(offset)?))?.0.clone(),
                    address: addresses.text(offset)?.parse().ok(),
                    method: method.and_then(|position| TokenType::ALL.get(position).copied()),
                });
            }
        }
        Some(())
    }
}

/// Translates one segment's dictionary into IDs that are the same in all segments.
struct SharedIds<'a> {
    rows: &'a [u16],
    values: Vec<(&'a str, Option<usize>)>,
}

impl<'a> SharedIds<'a> {
    fn new(segment: &'a Segment, column: Column) -> Option<Self> {
        let column = segment.text_column(column)?;
        Some(Self { rows: column.rows(), values: column.values().map(|text| (text, None)).collect() })
    }

    fn text(&self, offset: usize) -> Option<&'a str> {
        Some(self.values.get(usize::from(*self.rows.get(offset)?))?.0)
    }

    fn id<K: Eq + Hash>(
        &mut self,
        offset: usize,
        ids: &mut HashMap<K, usize>,
        key: fn(&str) -> K,
    ) -> Option<usize> {
        let (text, id) = self.values.get_mut(usize::from(*self.rows.get(offset)?))?;
        let next = ids.len();
        Some(*id.get_or_insert_with(|| *ids.entry(key(text)).or_insert(next)))
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::audit::{AuditLogRow, AuditRowV1};

    use super::*;
    use crate::audit_log::{AuditLog, ChainedRow, chain_row};
    use crate::format::codec;

    /// Scans 200 rows, whose times are their numbers. `login` returns a row's user and success.
    fn scan(since: u64, login: fn(u64) -> (String, bool)) -> DistinctLogins {
        let dir = tempfile::tempdir().unwrap();
        let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
        let mut hash = audit_log.reader().tail().unwrap().hash;
        let rows = (1..=200).map(|number| {
            let (user, success) = login(number);
            let row = AuditLogRow::Audit(AuditRowV1 {
                at: UnixMillis(number),
                action: "validate/radius".into(),
                success,
                user: user.into(),
                token_type: "TOTP".into(),
                info: format!("gateway vpn, called from 192.0.2.{number}; NAS-Identifier wifi").into(),
                ..AuditRowV1::default()
            });
            hash = chain_row(&hash, number, &row).unwrap();
            ChainedRow { number, bytes: codec::encode_plain(&row).unwrap(), hash }
        });
        audit_log.append(rows.collect()).unwrap();
        audit_log.drain().unwrap();
        audit_log.reader().distinct_logins(UnixMillis(since)).unwrap()
    }

    #[test]
    fn logins_of_the_period_are_merged_across_segments() {
        let found =
            scan(10, |row| (if row < 10 { "earlier".to_owned() } else { format!("user{}", row % 2) }, true));
        let users: Vec<_> = found.logins.iter().map(|login| (login.user.as_str(), login.method)).collect();
        assert_eq!(users, [("user0", Some(TokenType::Totp)), ("user1", Some(TokenType::Totp))]);
        assert_eq!(found.logins[0].source.nas_identifier.as_deref(), Some("wifi"));
        assert!(!found.is_truncated);
    }

    #[test]
    fn failed_attempts_do_not_displace_accepted_logins() {
        let found = scan(0, |row| (format!("user{row}"), row == 1));
        assert!(found.is_truncated);
        assert_eq!(found.logins.len(), LOGINS_MAX + 1);
        assert_eq!(found.logins[LOGINS_MAX].user, "user1");
    }
}
