//! `POST /tools/migrate_resolver`: moves token assignments to another resolver.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::users::resolver::{MigrateResolver, MigrationSummary};

use crate::linotp::system::resolver::ResolverSummary;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ResolverMigration")]
struct MigrationResponse {
    src: ResolverSummary,
    target: ResolverSummary,
    value: bool,
    message: String,
    /// The users whose tokens stayed in the source, because the target has no unique user with their name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unmatched_users: Vec<String>,
}

pub(crate) const MIGRATE_RESOLVER: Doc = Doc::new(
    "Moves token assignments from one resolver to another, matching users by username.",
    &[value::<MigrationResponse>()],
)
.with_params(&[&[required("from", Text, "source resolver"), required("to", Text, "target resolver")]])
.listing()
.notes(
    "Waits for long token listings, and returns 503 if one does not finish within 8 seconds. The \
     same applies when you change a resolver's ID attribute.",
);

pub(crate) async fn migrate_resolver(call: Call) -> Result<Reply, Failure> {
    let request = MigrateResolver { from: call.params.get_owned("from"), to: call.params.get_owned("to") };
    let MigrationSummary { from, to, tokens, total, unmatched_users } = call.run(request).await?;
    let message = format!("{tokens} tokens of {total} migrated");
    Ok(reply::value(MigrationResponse {
        src: from.into(),
        target: to.into(),
        value: true,
        message,
        unmatched_users,
    }))
}
