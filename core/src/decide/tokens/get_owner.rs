//! `admin/getTokenOwner`: the owner of a token.

use super::show::NO_USER_INFO;
use crate::decide::directory::user::{UserLookup, user_by_id};
use crate::decide::prelude::*;
use crate::decide::rights::permitted_token;
use crate::policy::catalogue::admin;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TokenOwner {
    pub serial: Option<String>,
}

impl Request for TokenOwner {
    /// The owner's attributes, or just the ID if the user no longer exists. Empty if the token is unassigned.
    type Reply = BTreeMap<String, String>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<BTreeMap<String, String>, Stop> {
        let serial = self.serial.as_deref().filter(|serial| !serial.is_empty());
        let serial = Serial::from(
            serial.ok_or_else(|| Refusal::Invalid(text!(error_serial_missing)).about("serial"))?,
        );
        let token = permitted_token(cx, &admin::TOKEN_OWNER, &serial)?;
        let attributes = match &token.owner {
            None => BTreeMap::new(),
            Some(owner) => match user_by_id(cx, owner)? {
                UserLookup::Entry(entry) => entry.attributes.clone(),
                // Report the owner even though the user no longer exists, because an empty reply would make the token
                // look unassigned.
                UserLookup::Absent => BTreeMap::from([
                    ("userid".to_owned(), owner.user_id.to_string()),
                    ("username".to_owned(), NO_USER_INFO.to_owned()),
                ]),
                UserLookup::Unavailable(_) => {
                    let problem = text!(error_token_serial_belongs_user, serial);
                    return Err(Refusal::Unavailable(problem).into());
                }
            },
        };
        cx.audit.success = true;
        Ok(attributes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token, root_admin};
    use crate::decide::test_state::TestState;

    fn owner_name(state: &mut TestState, serial: &str) -> Result<Option<String>, Refusal> {
        let found = state.run(&TokenOwner { serial: Some(serial.to_owned()) })?;
        Ok(found.get("username").cloned())
    }

    #[test]
    fn returns_the_owner_attributes() {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        add_token(&mut state, "E1", Some(("staff", "gone")), &["corp"]);
        add_token(&mut state, "N1", None, &[]);
        assert_eq!(owner_name(&mut state, "A1"), Ok(Some("alice".to_owned())));
        assert_eq!(&*state.last_audit().user, "alice");
        assert_eq!(owner_name(&mut state, "E1"), Ok(Some("/:no user info:/".to_owned())));
        assert_eq!(owner_name(&mut state, "N1"), Ok(None));
        assert_eq!(owner_name(&mut state, "X"), Err(Refusal::UnknownSerial("X".to_owned())));
        assert_eq!(
            owner_name(&mut state, ""),
            Err(Refusal::Invalid("the serial is missing".into()).about("serial"))
        );
    }

    #[test]
    fn requires_permission_in_the_token_realms() {
        let mut state = TestState::with_users();
        state.caller.administrator = Some(root_admin());
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        add_policy(&mut state, "p", "admin", "tokenowner", "lab");
        assert!(matches!(owner_name(&mut state, "A1"), Err(Refusal::NotAllowed(_))));
        add_policy(&mut state, "p", "admin", "tokenowner", "corp");
        assert_eq!(owner_name(&mut state, "A1"), Ok(Some("alice".to_owned())));
    }
}
