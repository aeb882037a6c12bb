//! Local administrators. They can log in even when every resolver is down, so at least one must always exist.

use tessera_proto as proto;
pub use tessera_proto::{ListAdmins, RemoveAdmin, SetAdminPassword};

use super::roles::{self, RoleHolder, RoleParams, SetRole};
use super::set_audit_user;
use super::token_requirement::{end_exceptions, exempt};
use crate::decide::person::administrator::exemption;
use crate::decide::prelude::*;
use crate::decide::rights::grants::{local_account, local_admins};
use crate::decide::stored::tokens::change_token;
use crate::decision::facts::Administrator;
use crate::policy::Subject;
use crate::policy::role::Holder;
use crate::record::AdminV1;
use crate::state::serials;
use crate::user::AdminLogin;

/// Minimum length of an administrator password in characters (NIST SP 800-63B section 5.1.1).
const PASSWORD_LENGTH_MIN: usize = 8;
const LOGIN_LENGTH_MAX: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddAdmin {
    pub login: Option<String>,
    pub password: Option<SecretText>,
}

pub(crate) fn audit_name(administrator: &Administrator) -> String {
    let Administrator { login, realm, resolver, .. } = administrator;
    format!("{login}@{realm} ({})", resolver.resolver())
}

/// Validates an administrator or API key name, which must be usable in policies and HTTP headers.
pub(crate) fn validate_name<'a>(parameter: &'static str, login: &'a str) -> Result<&'a str, Refusal> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.');
    if login.is_empty() || login.len() > LOGIN_LENGTH_MAX || !login.chars().all(is_allowed) {
        let problem = text!(error_must_1_login_length, login_length_max = LOGIN_LENGTH_MAX);
        return Err(Refusal::invalid(parameter, problem));
    }
    Ok(login)
}

/// Validates an administrator's username. The name may look like an email address, but it is never split into user and
/// realm.
pub fn validate_admin_login(input: Option<&str>) -> Result<&str, Refusal> {
    let login = input.ok_or(Refusal::MissingParameter("username"))?.trim();
    if login.len() <= LOGIN_LENGTH_MAX
        && let Some((name, domain)) = login.split_once('@')
    {
        validate_name("username", name)?;
        validate_name("username", domain)?;
        return Ok(login);
    }
    validate_name("username", login)
}

/// Checks that a new password is present, long enough and not a common one.
pub fn validate_password<'a>(
    parameter: &'static str,
    given: Option<&'a SecretText>,
) -> Result<&'a SecretText, Refusal> {
    let password = given.ok_or(Refusal::MissingParameter(parameter))?;
    if password.expose().chars().count() < PASSWORD_LENGTH_MIN {
        let problem = text!(error_must_at_least_password, password_length_min = PASSWORD_LENGTH_MIN);
        return Err(Refusal::invalid(parameter, problem));
    }
    reject_common_password(parameter, password).map(|()| password)
}

pub(crate) fn reject_common_password(parameter: &'static str, password: &SecretText) -> Result<(), Refusal> {
    if is_common_password(password) {
        return Err(Refusal::invalid(parameter, text!(error_one_most_common_passwords)));
    }
    Ok(())
}

/// A local administrator's ID is the login, so a later account of that name would inherit the tokens, links and
/// exemption.
pub(super) fn release_credentials(cx: &mut Context<'_>, login: &str) {
    let owner = local_account(login);
    cx.intent = Intent::Removal;
    for serial in serials(cx.view.index(&IndexKey::TokensOfOwner(owner.clone()))) {
        change_token(cx, &serial, |token| (token.owner, token.active) = (None, false));
        cx.note(&format!("token {serial} disabled and unassigned"));
    }
    end_exceptions(cx, login);
    cx.view.delete_members(&IndexKey::SessionsOfOwner(owner));
}

/// Returns the record key of an administrator, or fails if the account does not exist.
fn existing_admin_key(cx: &mut Context<'_>, login: &str) -> Result<Key, Stop> {
    let key = Key::Admin(AdminLogin::from(login));
    match cx.view.get(&key) {
        Some(_) => Ok(key),
        None => {
            Err(Refusal::NotFound(text!(error_local_administrator_login_not, login)).about("username").into())
        }
    }
}

impl Request for ListAdmins {
    type Reply = Vec<proto::Administrator>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        cx.audit.success = true;
        let logins = local_admins(cx).into_iter();
        Ok(logins.map(|login| proto::Administrator { username: login.to_string() }).collect())
    }
}

impl Request for AddAdmin {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let login = validate_admin_login(self.login.as_deref())?;
        set_audit_user(cx, login);
        let password = validate_password("password", self.password.as_ref())?;
        let name = AdminLogin::from(login);
        if cx.view.get(&Key::Admin(name.clone())).is_some() {
            return Err(Refusal::Conflict(text!(error_local_administrator_login_already, login))
                .about("username")
                .into());
        }
        if cx.view.get(&Key::ApiKey(name)).is_some() {
            return Err(Refusal::Conflict(text!(error_login_api_key_choose, login)).about("username").into());
        }
        put_admin(cx, login, password)?;
        cx.audit.success = true;
        Ok(())
    }
}

impl Request for SetAdminPassword {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let login = self.username.trim();
        set_audit_user(cx, login);
        let password = validate_password("password", Some(&self.password))?;
        let caller = cx.facts.caller.administrator.as_ref();
        if caller.is_some_and(|caller| caller.login == login && is_local_admin_resolver(&caller.resolver)) {
            let problem = text!(error_changing_own_password_requires);
            return Err(Refusal::Denied(problem).into());
        }
        existing_admin_key(cx, login)?;
        put_admin(cx, login, password)?;
        cx.audit.success = true;
        Ok(())
    }
}

impl Request for RemoveAdmin {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let login = self.username.trim();
        set_audit_user(cx, login);
        let key = existing_admin_key(cx, login)?;
        if cx.view.index(&IndexKey::Admins).len() < 2 {
            let problem = text!(error_login_last_local_administrator, login);
            return Err(Refusal::Conflict(problem).into());
        }
        cx.view.delete(key);
        release_credentials(cx, login);
        roles::store::remove(cx, &Holder::Local(login.to_owned()))?;
        cx.audit.success = true;
        Ok(())
    }
}

pub(crate) fn put_admin(cx: &mut Context<'_>, login: &str, password: &SecretText) -> Result<(), Stop> {
    if login.trim().is_empty() || password.expose().is_empty() {
        return Err(Refusal::invalid("admin", text!(error_administrator_needs_login_and)).into());
    }
    let hash_result = cx.ask(Question::HashPassword { password: password.clone() })?.hash()?;
    let hash = hash_result.needed_to("set the password")?;
    let password = cx.seal(Purpose::Administrator, login, hash.expose().as_bytes())?;
    cx.view.put(key::Admin(AdminLogin::from(login)), AdminV1 { password });
    Ok(())
}

/// Creates a local administrator together with their role, so that the account never exists without the role's
/// restrictions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddAdminWithRole {
    pub account: AddAdmin,
    pub role: RoleParams,
    /// Whether a policy exempts the account from needing a token.
    pub password_only: bool,
}

impl Request for AddAdminWithRole {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        self.account.decide(cx)?;
        let configuration = cx.view.configuration();
        if self.role != RoleParams::default() {
            let holder = RoleHolder { username: self.account.login.clone(), ..RoleHolder::default() };
            SetRole { holder, role: self.role.clone() }.decide(cx)?;
        } else if configuration.policies.open_permission_scopes().next().is_some() {
            let problem = text!(error_choose_role_without_one);
            return Err(Refusal::Invalid(problem).about("role").into());
        }
        let login = validate_admin_login(self.account.login.as_deref())?;
        match (exemption(&configuration.policies, login, Subject::default()), self.password_only) {
            (None, true) => exempt(cx, login),
            (Some(policy), false) => {
                let problem = text!(error_policy_policy_would_let, policy, login);
                return Err(Refusal::Conflict(problem).into());
            }
            (None, false) | (Some(_), true) => {}
        }
        Ok(())
    }
}

/// The passwords that attackers try first: the source and its license,
/// a separator, and then one password per line.
const COMMON_PASSWORDS: &str = include_str!("common_passwords.txt");

fn is_common_password(password: &SecretText) -> bool {
    COMMON_PASSWORDS
        .lines()
        .skip_while(|line| *line != "-----")
        .any(|common| common.eq_ignore_ascii_case(password.expose()))
}

#[cfg(test)]
mod tests {
    use super::super::session::AdminLogin as Login;
    use super::*;
    use crate::decide::fixtures::{add_policy_for, root_admin, state_with_admins};
    use crate::decide::test_state::TestState;

    fn add(login: &str, password: &str) -> AddAdmin {
        AddAdmin { login: Some(login.to_owned()), password: Some(password.into()) }
    }

    fn remove(login: &str) -> RemoveAdmin {
        RemoveAdmin { username: login.to_owned() }
    }

    fn can_log_in(state: &mut TestState, login: &str, password: &str) -> bool {
        state.run(&Login { login: login.to_owned(), password: password.into() }).unwrap().is_some()
    }

    #[test]
    fn adds_updates_and_removes_administrators() {
        let mut state = state_with_admins();
        state.run(&add("eve", "first password")).unwrap();
        assert!(can_log_in(&mut state, "eve", "first password"));
        let listed = Vec::from_iter(state.run(&ListAdmins).unwrap().into_iter().map(|admin| admin.username));
        assert_eq!(listed, ["eve", "root"]);
        let change = SetAdminPassword { username: "eve".to_owned(), password: "second password".into() };
        state.run(&change).unwrap();
        assert!(
            !can_log_in(&mut state, "eve", "first password")
                && can_log_in(&mut state, "eve", "second password")
        );
        state.run(&remove("eve")).unwrap();
        assert!(!can_log_in(&mut state, "eve", "second password"));
    }

    #[test]
    fn login_may_be_an_email_address() {
        let mut state = state_with_admins();
        state.run(&add("root@adomain", "first password")).unwrap();
        assert!(can_log_in(&mut state, "root@adomain", "first password"));
        assert!(!can_log_in(&mut state, "root", "first password"));
    }

    /// A policy for `root@adomain` matches the administrator with that login, not just `root` in realm `adomain`.
    #[test]
    fn policies_match_email_style_logins() {
        let may_add = |users: &str, login: &str| {
            let mut state = state_with_admins();
            add_policy_for(&mut state, "S", "system", "*", users);
            state.caller.administrator = Some(Administrator { login: login.to_owned(), ..root_admin() });
            state.run(&add("eve", "first password")).is_ok()
        };
        for (users, login, allowed) in [
            ("*, !root@adomain", "root@adomain", false),
            ("*, -root@adomain", "root@adomain", false),
            ("*, !root@adomain", "root", true),
            ("*, !root@adomain", "root@bdomain", true),
            ("root@adomain", "root@adomain", true),
            ("root@adomain", "root", false),
            ("root@adomain", "root@bdomain", false),
        ] {
            assert_eq!(may_add(users, login), allowed, "{users} {login}");
        }
    }

    #[test]
    fn last_administrator_cannot_be_removed() {
        let mut state = state_with_admins();
        assert!(state.run(&remove("root")).is_err());
        state.run(&add("eve", "first password")).unwrap();
        // Two concurrent removals see the same state. The second conflicts, and its retry is rejected.
        let (one, other) = (state.decide(&remove("root")), state.decide(&remove("eve")));
        assert!(matches!(state.apply(one.txn), crate::state::txn::Outcome::Committed(_)));
        assert!(matches!(state.apply(other.txn), crate::state::txn::Outcome::Conflict(..)));
        assert!(state.run(&remove("eve")).is_err());
    }

    #[test]
    fn names_and_passwords_are_checked() {
        let mut state = state_with_admins();
        for request in [
            add("root", "long enough"),
            add("", "long enough"),
            add("a b", "long enough"),
            add("a,b", "long enough"),
            add("a@", "long enough"),
            add("a@b@c", "long enough"),
            add(&"x".repeat(65), "long enough"),
            add("eve", "short"),
            AddAdmin { login: None, ..add("eve", "long enough") },
            AddAdmin { password: None, ..add("eve", "long enough") },
        ] {
            assert!(state.run(&request).is_err(), "{request:?}");
        }
        let unknown = SetAdminPassword { username: "eve".to_owned(), password: "long enough".into() };
        assert!(state.run(&unknown).is_err() && state.run(&remove("eve")).is_err());
    }
}
