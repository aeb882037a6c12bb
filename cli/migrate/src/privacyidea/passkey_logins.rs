//! Announces how logins with passkeys differ.

use tessera_core::decide::migration::source::SourceToken;

use crate::database::Row;
use crate::report::{Direction, Entry, Logins};

pub(super) struct PasskeyLogins {
    default_realm: Option<String>,
    /// Whether eduMFA accepts `webauthn` tokens without a username.
    includes_webauthn: bool,
}

impl PasskeyLogins {
    pub(super) fn new(policies: &[Row], default_realm: Option<String>) -> Self {
        let is_usernameless =
            |row: &Row| row.flag("active") && row.text("action").contains("webauthn_usernameless_authn");
        Self { default_realm, includes_webauthn: policies.iter().any(is_usernameless) }
    }

    pub(super) fn announce(&self, old_type: &str, token: &SourceToken, entry: &mut Entry) {
        let is_passkey = old_type == "passkey";
        if !token.active
            || token.owner.is_none()
            || !(is_passkey || (old_type == "webauthn" && self.includes_webauthn))
        {
            return;
        }
        let logins = Logins {
            token_types: vec![old_type.to_owned()],
            ..Logins::with_token(&token.serial, token.owner.as_ref())
        };
        if !self.default_realm.as_ref().is_some_and(|realm| token.realms.contains(realm)) {
            entry.note(
                "the owner is outside the default realm, so a login without a username must name the realm",
            );
            entry.affect(Direction::MayReject, logins);
        }
        // This is no loss, because the old server accepted the same passkey without any PIN.
        if is_passkey {
            entry.note(
                "a PIN or triggerchallenge challenges this passkey even without passkey_trigger_by_pin",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::migration::source::SourceOwner;

    use super::*;

    #[test]
    fn usernameless_logins_outside_the_default_realm_are_a_loss() {
        for (old_type, action, realm, is_loss) in [
            ("passkey", "", "office", false),
            ("passkey", "", "lab", true),
            ("webauthn", "", "lab", false),
            ("webauthn", "webauthn_usernameless_authn", "lab", true),
        ] {
            let owner = Some(SourceOwner { resolver: "staff".to_owned(), user_id: "1".to_owned() });
            let token =
                SourceToken { active: true, owner, realms: vec![realm.to_owned()], ..SourceToken::default() };
            let (policy, mut entry) =
                (Row::from_cells(&[("active", "1"), ("action", action)]), Entry::default());
            PasskeyLogins::new(&[policy], Some("office".to_owned())).announce(old_type, &token, &mut entry);
            assert_eq!(entry.is_loss(), is_loss, "{old_type} {action} {realm}");
        }
    }
}
