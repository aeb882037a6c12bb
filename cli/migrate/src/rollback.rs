//! SQL statements that raise the old server's counters, for switching back to it.

use std::collections::BTreeMap;

use tessera_client::migration::MigratedToken;

use crate::database::Database;
use crate::error::MigrationError;
use crate::installation::Product;

const TYPES_WITH_COUNTER: [&str; 8] = ["hmac", "totp", "motp", "yubikey", "ocra2", "sms", "email", "voice"];

/// The old server's token table.
#[derive(Debug, Default)]
pub struct CounterTable {
    /// The quoted names of the table, its ID column and its counter column.
    names: [String; 3],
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
            stores_last_time_step: product == Product::PrivacyIdea,
            row_ids: BTreeMap::new(),
        })
    }

    /// Returns the statement that advances the old token to `next_counter`, or `None` if the token is not behind.
    pub fn advance_sql(&self, old: &MigratedToken, next_counter: u64) -> Option<String> {
        if next_counter <= old.usage.next_counter || !TYPES_WITH_COUNTER.contains(&old.token_type.as_str()) {
            return None;
        }
        let value = next_counter - u64::from(self.stores_last_time_step && old.token_type == "totp");
        let ([table, id, counter], row) = (&self.names, self.row_ids.get(&old.serial)?);
        Some(format!("UPDATE {table} SET {counter} = {value} WHERE {id} = {row} AND {counter} < {value};\n"))
    }
}
