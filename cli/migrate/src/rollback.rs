//! SQL statements that invalidate used OTPs on the old server, for switching back to it.

use std::collections::BTreeMap;

use tessera_core::algo::code_list;
use tessera_core::decide::migration::source::SourceToken;

use crate::database::Database;
use crate::error::MigrationError;
use crate::installation::Product;

const TYPES_WITH_COUNTER: [&str; 8] = ["hmac", "totp", "motp", "yubikey", "ocra2", "sms", "email", "voice"];

/// The old server's token table.
#[derive(Debug, Default)]
pub struct CounterTable {
    /// The quoted names of the table, its ID column and its counter column.
    names: [String; 3],
    /// The quoted names of privacyIDEA's token info table, and of its key and value columns.
    info_names: Option<[String; 3]>,
    stores_last_time_step: bool,
    /// Row IDs. The generated statements select rows by ID, so that they contain no text from the database.
    pub(crate) row_ids: BTreeMap<String, u64>,
}

impl CounterTable {
    pub(crate) fn new(database: &Database, product: Product) -> Result<Self, MigrationError> {
        let (id, counter) = match product {
            Product::LinOtp => ("LinOtpTokenId", "LinOtpCount"),
            Product::PrivacyIdea => ("id", "count"),
        };
        Ok(Self {
            names: [database.quoted_table("token")?, database.quote(id), database.quote(counter)],
            info_names: database
                .quoted_table("tokeninfo")
                .ok()
                .map(|table| [table, database.quote("Key"), database.quote("Value")]),
            stores_last_time_step: product == Product::PrivacyIdea,
            row_ids: BTreeMap::new(),
        })
    }

    /// Returns the statement that deletes a list's TANs except those with `unused_salts`, or `None` if none is used.
    pub fn delete_used_tans(&self, old: &SourceToken, unused_salts: &[String]) -> Option<String> {
        let list = old.seed.as_ref().filter(|_| old.token_type == "tan")?;
        let entries = code_list::entries(list.expose().as_bytes())?;
        // Only hexadecimal text is safe in a statement. A TAN with any other salt is deleted.
        let is_kept = |salt: &&str| {
            unused_salts.iter().any(|unused| unused == salt)
                && salt.bytes().all(|byte| byte.is_ascii_hexdigit())
        };
        let kept = entries.iter().map(|entry| code_list::salt(entry)).filter(is_kept);
        let ([table, key, value], row) = (self.info_names.as_ref()?, self.row_ids.get(&old.serial)?);
        let exceptions: Vec<String> = kept.map(|salt| format!(" AND {value} NOT LIKE '{salt}:%'")).collect();
        (exceptions.len() < entries.len()).then(|| {
            format!(
                "DELETE FROM {table} WHERE token_id = {row} AND {key} LIKE 'tan.tan%'{};\n",
                exceptions.concat()
            )
        })
    }

    /// Returns the statement that advances the old token to `next_counter`, or `None` if the token is not behind.
    pub fn advance_sql(&self, old: &SourceToken, next_counter: u64) -> Option<String> {
        if next_counter <= old.usage.next_counter || !TYPES_WITH_COUNTER.contains(&old.token_type.as_str()) {
            return None;
        }
        let value = next_counter - u64::from(self.stores_last_time_step && old.token_type == "totp");
        let ([table, id, counter], row) = (&self.names, self.row_ids.get(&old.serial)?);
        Some(format!("UPDATE {table} SET {counter} = {value} WHERE {id} = {row} AND {counter} < {value};\n"))
    }
}
