//! `GET /migration/status` and `GET /migration/changes`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::migration::fields::Field;
use tessera_core::decide::migration::progress::{GetStatus, ListChanges, PAGE_LEN, TokenChange};
use tessera_core::record::TokenType;
use tessera_proto::migration as proto;

pub(crate) async fn status(
    call: Call,
    _: proto::GetMigrationStatus,
) -> Result<proto::MigrationStatus, Failure> {
    let status = call.run(GetStatus).await?;
    Ok(proto::MigrationStatus {
        tokens: status.tokens,
        foreign_pins: status.foreign_pins,
        foreign_admin_passwords: status.foreign_admin_passwords,
        forwarded_logins: status.matched_logins + status.unmatched_logins,
        matched_logins: status.matched_logins,
        unchecked_logins: status.unchecked_logins,
        users: status.users,
        unmatched_users: status.unmatched_users,
        unmatched_examples: status.unmatched_examples,
    })
}

fn token_change(change: TokenChange) -> proto::TokenChange {
    proto::TokenChange {
        serial: change.serial.to_string(),
        token_type: change.token_type.map_or("", TokenType::name).to_owned(),
        origin: match (change.token_type, change.is_migrated) {
            (None, _) => proto::TokenOrigin::Deleted,
            (Some(_), true) => proto::TokenOrigin::Migrated,
            (Some(_), false) => proto::TokenOrigin::New,
        },
        next_counter: change.next_counter,
        count_auth_success: change.count_auth_success,
        active: change.is_active,
        single_use: change.is_single_use,
        unused_code_salts: change.unused_code_salts,
        reenrolled: change.changed.contains(&Field::Seed),
        changed: change.changed.into_iter().map(Field::name).map(str::to_owned).collect(),
    }
}

pub(crate) async fn changes(
    call: Call,
    request: proto::ListMigrationChanges,
) -> Result<proto::TokenChanges, Failure> {
    let changes =
        call.run(ListChanges { after: request.after.as_deref().unwrap_or_default().into() }).await?;
    let next = changes.last().filter(|_| changes.len() == PAGE_LEN).map(|last| last.serial.to_string());
    Ok(proto::TokenChanges { tokens: changes.into_iter().map(token_change).collect(), next })
}
