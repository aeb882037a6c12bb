//! `tools/setPassword`: lets administrators change their own password. It requires the old password but no permission.

use tessera_texts::Text;

use super::local_accounts::{put_admin, validate_password};
use super::session::AdminLogin;
use crate::decide::prelude::*;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeOwnPassword {
    pub old_password: Option<SecretText>,
    pub new: Option<SecretText>,
}

impl Request for ChangeOwnPassword {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let refuse = |text: Text| Refusal::Denied(text);
        let facts = cx.facts;
        let caller =
            facts.caller.administrator.as_ref().filter(|caller| is_local_admin_resolver(&caller.resolver));
        let caller = caller.ok_or_else(|| refuse(text!(error_only_local_administrators_can)))?;
        let missing = || Refusal::Invalid(text!(error_old_password_and_new));
        let old = self.old_password.clone().ok_or_else(missing)?;
        let new = validate_password("new_password", Some(self.new.as_ref().ok_or_else(missing)?))?;
        let login = AdminLogin { login: caller.login.clone(), password: old };
        cx.audit.user = caller.login.as_str().into();
        cx.audit.realm = caller.realm.as_str().into();
        if !login.local_password_matches(cx)? {
            return Err(refuse(text!(error_old_password_wrong)).about("old_password").into());
        }
        cx.audit.success = true;
        put_admin(cx, &caller.login, new)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{root_admin, state_with_admins};

    #[test]
    fn requires_the_old_password() {
        let mut state = state_with_admins();
        let change = |old: &str, new: &str| ChangeOwnPassword {
            old_password: Some(old.into()),
            new: Some(new.into()),
        };
        assert!(state.run(&change("toor", "long enough")).is_err(), "no administrator is logged in");
        state.caller.administrator = Some(root_admin());
        assert!(state.run(&change("wrong", "long enough")).is_err());
        assert!(state.run(&change("toor", "short")).is_err());
        assert!(state.run(&ChangeOwnPassword::default()).is_err());
        assert_eq!(state.run(&change("toor", "long enough")), Ok(()));
        let login = AdminLogin { login: "root".to_owned(), password: "long enough".into() };
        assert_eq!(state.run(&login).unwrap().map(|admitted| admitted.administrator), Some(root_admin()));
    }
}
