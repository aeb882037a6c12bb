//! Prints a user's status, for `tessera why` and `tessera user show`.

use tessera_client::{Diagnosis, LinkedAccount};

/// Returns the status and the linked accounts.
pub(super) fn lines(diagnosis: &Diagnosis) -> Vec<(&'static str, String)> {
    let Some(person) = &diagnosis.person else { return Vec::new() };
    // A user who has left, or whose directory is down, has no status in the user list.
    let status = diagnosis.status.as_ref().unwrap_or(&person.state);
    let accounts = person.accounts.iter().map(|LinkedAccount { user_id, resolver, explanation, .. }| {
        ("linked account", format!("ID {user_id} in resolver {resolver} ({explanation})"))
    });
    std::iter::once(("status", format!("{status}. {}", person.explanation))).chain(accounts).collect()
}
