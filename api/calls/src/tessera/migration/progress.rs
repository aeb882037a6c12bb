//! `GET /migration/status` and `GET /migration/changes`.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::migration::fields::Field;
use tessera_core::decide::migration::progress::{GetStatus, ListChanges, PAGE_LEN, TokenChange};
use tessera_core::record::TokenType;

#[derive(Serialize, JsonSchema)]
struct MigrationStatus {
    /// Migrated tokens that still exist.
    tokens: u64,
    /// Tokens whose PIN or password still has the old server's hash.
    foreign_pins: u64,
    /// Administrators whose password still has the old server's hash.
    foreign_admin_passwords: u64,
    /// Logins that the old server accepted under `forward_learn` and that Tessera could check.
    forwarded_logins: u64,
    /// How many of `forwarded_logins` Tessera would have accepted.
    matched_logins: u64,
    /// Logins that Tessera could not check, such as push logins.
    unchecked_logins: u64,
    /// Users who have logged in under `forward_learn`.
    users: u64,
    /// Users whose latest login Tessera would have rejected.
    unmatched_users: u64,
    /// Up to 100 of those users, as `login@realm`.
    unmatched_examples: Vec<String>,
}

pub(crate) const STATUS: Doc =
    Doc::new("Returns the progress of a migration.", &[value::<MigrationStatus>()]).listing();

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let status = call.run(GetStatus).await?;
    Ok(reply::value(MigrationStatus {
        tokens: status.tokens,
        foreign_pins: status.foreign_pins,
        foreign_admin_passwords: status.foreign_admin_passwords,
        forwarded_logins: status.matched_logins + status.unmatched_logins,
        matched_logins: status.matched_logins,
        unchecked_logins: status.unchecked_logins,
        users: status.users,
        unmatched_users: status.unmatched_users,
        unmatched_examples: status.unmatched_examples,
    }))
}

#[derive(Serialize, JsonSchema)]
struct TokenChanges {
    tokens: Vec<TokenChangeRow>,
    /// The value of `after` for the next page, or null on the last page.
    next: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct TokenChangeRow {
    serial: String,
    /// Empty for a deleted token.
    token_type: &'static str,
    /// `migrated`, `new` or `deleted`.
    origin: &'static str,
    /// The next acceptable counter or time step.
    next_counter: u64,
    count_auth_success: Option<u32>,
    active: bool,
    /// Whether the token is limited to one successful login.
    single_use: bool,
    /// The salts of the unused codes in a migrated TAN list.
    unused_code_salts: Vec<String>,
    /// Whether the token has a new seed, in which case its counter does not apply to the old server's token.
    reenrolled: bool,
    /// The names of the fields that were changed in Tessera.
    changed: Vec<&'static str>,
}

impl From<TokenChange> for TokenChangeRow {
    fn from(change: TokenChange) -> Self {
        Self {
            serial: change.serial.to_string(),
            token_type: change.token_type.map_or("", TokenType::name),
            origin: match (change.token_type, change.is_migrated) {
                (None, _) => "deleted",
                (Some(_), true) => "migrated",
                (Some(_), false) => "new",
            },
            next_counter: change.next_counter,
            count_auth_success: change.count_auth_success,
            active: change.is_active,
            single_use: change.is_single_use,
            unused_code_salts: change.unused_code_salts,
            reenrolled: change.changed.contains(&Field::Seed),
            changed: change.changed.into_iter().map(Field::name).collect(),
        }
    }
}

pub(crate) const CHANGES: Doc =
    Doc::new("Lists token counters and the changes since the migration.", &[value::<TokenChanges>()])
        .with_params(&[&[optional("after", Text, "the `next` value of the previous page")]])
        .listing()
        .notes("A page has 1,000 tokens. Unused TANs are listed as their salts.");

pub(crate) async fn changes(call: Call) -> Result<Reply, Failure> {
    let changes =
        call.run(ListChanges { after: call.params.text("after").unwrap_or_default().into() }).await?;
    let next = changes.last().filter(|_| changes.len() == PAGE_LEN).map(|last| last.serial.to_string());
    Ok(reply::value(TokenChanges { tokens: changes.into_iter().map(TokenChangeRow::from).collect(), next }))
}
