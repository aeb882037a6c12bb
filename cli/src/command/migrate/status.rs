//! `tessera migrate status`.

use tessera_client::Client;
use tessera_client::migration::GetMigrationStatus;

use crate::output::{self, Format};

pub(super) async fn run(client: &Client, format: Format) -> anyhow::Result<()> {
    let status = client.run(&GetMigrationStatus).await?;
    let mut lines = vec![
        format!("migrated tokens: {}", status.tokens),
        format!("tokens with an old PIN or password hash: {}", status.foreign_pins),
        format!("administrators with an old password hash: {}", status.foreign_admin_passwords),
        format!("logins accepted under forward_learn: {} (users: {})", status.forwarded_logins, status.users),
        format!("other logins that Tessera could not check, such as push: {}", status.unchecked_logins),
    ];
    // Round down, so that 100% is shown only if every login matched.
    if let Some(permille) = status.matched_logins.saturating_mul(1000).checked_div(status.forwarded_logins) {
        let share = format!("{}.{}%", permille / 10, permille % 10);
        lines.push(format!(
            "logins that Tessera would have accepted on its own: {} ({share})",
            status.matched_logins
        ));
        lines.push(format!(
            "users whose latest login Tessera would have rejected: {}",
            status.unmatched_users
        ));
        lines.extend(status.unmatched_examples.iter().map(|user| format!("  {user}")));
    }
    output::print_results(format, lines, &status)
}
