//! Realms and the default realm.

use crate::decide::rights::reach::placeholder_for;
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, parse_spec, spec};

use super::realm_aliases;
use super::resolver::check_loadable;
use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::decide::stored::settings::{mark_modified, remove_setting, set_plaintext_setting};
use crate::decision::facts::LongList;
use crate::policy::catalogue::admin::MANAGE_TOKEN;
use crate::record::RealmV1;
use crate::settings::DEFAULT_REALM;
use crate::settings::user_lookup::first_resolver_key;
use crate::state::serials;

/// Deleting a realm holds a copy of all its tokens in memory, so larger realms are deleted one at a time.
const SMALL_REALM_MAX: usize = 1000;
/// No transaction has room for this many tokens, and building one could exhaust the node's memory.
const DELETION_TOKENS_MAX: usize = 100_000;

/// `system/getRealms`: returns one realm, or all realms if the name is missing or unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GetRealms {
    pub realm: Option<String>,
}

/// `system/getDefaultRealm`: returns the default realm, or all realms if no default is set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GetDefaultRealm;

/// `system/setRealm`: creates or replaces a realm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetRealm {
    pub realm: Option<String>,
    /// Comma-separated resolver specs.
    pub resolvers: Option<String>,
}

/// `system/delRealm`: deletes a realm and removes it from its tokens. Disables assigned tokens with no other realm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DelRealm {
    pub realm: Option<String>,
}

/// `system/setDefaultRealm`. An empty realm clears the default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetDefaultRealm {
    pub realm: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RealmView {
    pub name: RealmName,
    /// The realm's configuration key, with the `linotp.` prefix.
    pub entry: String,
    /// The realm's resolvers in lookup order.
    pub resolvers: Vec<ResolverSpec>,
    pub aliases: Vec<RealmName>,
    pub default: bool,
    pub admin: bool,
}

fn realm_views(configuration: &Configuration) -> Vec<RealmView> {
    let default = configuration.settings.default_realm();
    let view = |(name, realm): (&RealmName, &Arc<RealmV1>)| RealmView {
        name: name.clone(),
        entry: format!("linotp.useridresolver.group.{name}"),
        resolvers: realm.resolvers.clone(),
        aliases: configuration.aliases_of(name).cloned().collect(),
        default: default.as_ref() == Some(name),
        admin: name.as_str() == ADMIN_REALM,
    };
    configuration.realms.iter().map(view).collect()
}

/// Returns the matching realm, or all realms if none matches, as LinOTP does.
fn matching_or_all(all: Vec<RealmView>, predicate: impl Fn(&RealmView) -> bool) -> Vec<RealmView> {
    match all.iter().find(|realm| predicate(realm)) {
        Some(one) => vec![one.clone()],
        None => all,
    }
}

impl Request for GetRealms {
    type Reply = Vec<RealmView>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<RealmView>, Stop> {
        cx.audit.success = true;
        let requested = self.realm.as_deref().map(|name| cx.view.configuration().canonical_realm(name));
        let all = realm_views(&cx.view.configuration());
        Ok(matching_or_all(all, |realm| requested.as_ref() == Some(&realm.name)))
    }
}

impl Request for GetDefaultRealm {
    type Reply = Vec<RealmView>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<RealmView>, Stop> {
        cx.audit.success = true;
        let all = realm_views(&cx.view.configuration());
        Ok(matching_or_all(all, |realm| realm.default))
    }
}

impl Request for SetRealm {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let name = required(self.realm.as_deref(), "realm")?;
        let list = self.resolvers.as_deref().ok_or(Refusal::MissingParameter("resolvers"))?;
        let name = RealmName::parse(name).map_err(|error| Refusal::invalid("realm", error.to_string()))?;
        cx.audit.realm = name.as_str().into();
        cx.audit.info = list.into();
        let configuration = cx.view.configuration();
        realm_aliases::check_unused(&configuration, &name)?;
        let resolvers = parse_resolver_list(&configuration, list)?;
        check_lockout(cx, &name, &resolvers)?;
        for spec in resolvers.iter().filter(|spec| !is_local_admin_resolver(spec)) {
            if let Some(source) = configuration.sources.get(spec) {
                check_loadable(cx, source.clone())?;
            }
        }
        cx.view.put(key::Realm(name.clone()), RealmV1 { resolvers });
        if configuration.settings.default_realm().is_none() && name.as_str() != ADMIN_REALM {
            set_plaintext_setting(cx, DEFAULT_REALM, name.as_str());
        }
        mark_modified(cx);
        cx.audit.success = true;
        Ok(())
    }
}

/// Parses, normalizes and deduplicates a list of resolver specs. All resolvers must exist.
fn parse_resolver_list(configuration: &Configuration, list: &str) -> Result<Vec<ResolverSpec>, Refusal> {
    let mut resolvers = Vec::new();
    for item in list.split(',') {
        let item: String = item.chars().filter(|c| !matches!(c, '"' | '\'') && !c.is_whitespace()).collect();
        let Some((kind, name)) = parse_spec(&item) else {
            return Err(Refusal::Invalid(format!(
                "'{item}' is not a resolver specification such as useridresolver.PasswdIdResolver.IdResolver.name"
            ).into()).about("resolvers"));
        };
        let spec = spec(kind, name);
        if !configuration.sources.contains_key(&spec) {
            return Err(Refusal::NotFound(text!(error_resolver_spec_not_found, spec)).about("resolvers"));
        }
        if !resolvers.contains(&spec) {
            resolvers.push(spec);
        }
    }
    Ok(resolvers)
}

/// Prevents administrator lockout.
///
/// The admin realm must keep the local administrators, who can log in even if every other resolver is down or empty.
/// Administrators also cannot remove the resolver that authenticated them from their own realm.
fn check_lockout(cx: &Context<'_>, name: &RealmName, resolvers: &[ResolverSpec]) -> Result<(), Refusal> {
    if name.as_str() == ADMIN_REALM && !resolvers.iter().any(is_local_admin_resolver) {
        return Err(Refusal::Conflict(text!(
            error_realm_name_must_include,
            name,
            local_admin_resolver = LOCAL_ADMIN_RESOLVER
        )));
    }
    let Some(admin) = &cx.facts.caller.administrator else { return Ok(()) };
    if admin.realm != name.as_str() || resolvers.contains(&admin.resolver) {
        return Ok(());
    }
    let own_resolver = name_of(&admin.resolver);
    Err(Refusal::Conflict(text!(error_resolver_own_resolver_cannot, own_resolver, name)))
}

impl Request for DelRealm {
    /// Whether the realm existed.
    type Reply = bool;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let name = RealmName::normalized(required(self.realm.as_deref(), "realm")?);
        cx.audit.realm = name.as_str().into();
        if name.as_str() == ADMIN_REALM {
            return Err(Refusal::Denied(text!(error_admin_realm_name_cannot, name)).into());
        }
        let configuration = cx.view.configuration();
        if !configuration.realms.contains_key(&name) {
            return Ok(false);
        }
        let granted = granted_realms(cx, &[MANAGE_TOKEN.name])?;
        let members = IndexKey::TokensInRealm(name.clone());
        let count = cx.view.untracked_state().index_len(&members);
        if count > DELETION_TOKENS_MAX {
            return Err(Refusal::too_large().into());
        }
        if count > SMALL_REALM_MAX {
            cx.acquire_permit(LongList::Tokens, None)?;
        }
        let (placeholder, mut disabled) = (placeholder_for(&name), 0_usize);
        for serial in serials(cx.view.index(&members)) {
            let Some(mut token) = cx.view.token(&serial).map(Arc::unwrap_or_clone) else { continue };
            token.realms.retain(|realm| *realm != name);
            granted.check_empty_realm_list(MANAGE_TOKEN.name, &token.realms)?;
            if token.realms.is_empty() && token.owner.is_some() {
                (token.realms, token.active) = (vec![placeholder.clone()], false);
                disabled += 1;
            }
            cx.view.put_token(&serial, token);
        }
        if disabled > 0 {
            cx.note(&format!("tokens disabled because they have no other realm: {disabled}"));
        }
        if configuration.settings.default_realm().as_ref() == Some(&name) {
            remove_setting(cx, DEFAULT_REALM);
        }
        if configuration.settings.prefers_first_resolver(name.as_str()) {
            remove_setting(cx, &first_resolver_key(name.as_str()));
        }
        realm_aliases::remove_all(cx, &configuration, &name);
        cx.view.delete(Key::Realm(name));
        mark_modified(cx);
        cx.audit.success = true;
        Ok(true)
    }
}

impl Request for SetDefaultRealm {
    /// Whether a default realm is set after the change.
    type Reply = bool;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let name = cx.view.configuration().canonical_realm(self.realm.as_deref().unwrap_or_default());
        cx.audit.realm = name.as_str().into();
        if name.as_str().is_empty() {
            remove_setting(cx, DEFAULT_REALM);
            mark_modified(cx);
            return Ok(false);
        }
        if !cx.view.configuration().realms.contains_key(&name) {
            return Ok(false);
        }
        set_plaintext_setting(cx, DEFAULT_REALM, name.as_str());
        mark_modified(cx);
        cx.audit.success = true;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_token, as_root, root_admin, state_with_admins};
    use crate::decide::test_state::TestState;
    use crate::decision::facts::Administrator;

    const STAFF: &str = "useridresolver.PasswdIdResolver.IdResolver.staff";
    const GUESTS: &str = "useridresolver.PasswdIdResolver.IdResolver.guests";

    fn set(realm: &str, resolvers: &str) -> SetRealm {
        SetRealm { realm: Some(realm.to_owned()), resolvers: Some(resolvers.to_owned()) }
    }

    fn names(realms: &[RealmView]) -> Vec<&str> {
        realms.iter().map(|realm| realm.name.as_str()).collect()
    }

    fn get(state: &mut TestState, realm: &str) -> Vec<RealmView> {
        state.run(&GetRealms { realm: Some(realm.to_owned()) }).unwrap()
    }

    /// Requesting an unknown realm name returns all realms.
    #[test]
    fn realms_are_listed() {
        let mut state = state_with_admins();
        let one = RealmView {
            name: RealmName::from("corp"),
            entry: "linotp.useridresolver.group.corp".into(),
            resolvers: vec![TestState::spec("staff")],
            aliases: Vec::new(),
            default: true,
            admin: false,
        };
        assert_eq!(get(&mut state, "CORP"), std::slice::from_ref(&one));
        for unknown in ["typo", ""] {
            let all = get(&mut state, unknown);
            assert_eq!(names(&all), ["corp", "lab", "linotp_admins"]);
            assert_eq!(all.iter().map(|realm| realm.admin).collect::<Vec<_>>(), [false, false, true]);
        }
        assert_eq!(state.run(&GetDefaultRealm).unwrap(), [one]);
        assert_eq!(state.run(&SetDefaultRealm::default()), Ok(false));
        assert_eq!(names(&state.run(&GetDefaultRealm).unwrap()), ["corp", "lab", "linotp_admins"]);
    }

    #[test]
    fn creates_and_replaces_realm() {
        let mut state = TestState::with_users();
        assert_eq!(state.run(&set(" My Realm ", &format!("\"{GUESTS}\" , {STAFF},{STAFF}"))), Ok(()));
        let realm = get(&mut state, "my-realm");
        assert_eq!(realm[0].resolvers, [TestState::spec("guests"), TestState::spec("staff")]);
        assert_eq!(
            state.run(&set("my-realm", &STAFF.replace("useridresolver.", "useridresolveree."))),
            Ok(())
        );
        assert_eq!(&*state.last_audit().realm, "my-realm");
        assert_eq!(get(&mut state, "my-realm")[0].resolvers, [TestState::spec("staff")]);
        // The format used by older setup scripts.
        for old in ["passwdresolver.guests", "useridresolver.passwdresolver.guests"] {
            assert_eq!(state.run(&set("old", old)), Ok(()), "{old}");
            assert_eq!(get(&mut state, "old")[0].resolvers, [TestState::spec("guests")]);
        }
    }

    #[test]
    fn rejects_invalid_realms() {
        let mut state = TestState::with_users();
        state.unavailable_resolvers.insert(TestState::spec("guests"));
        let table = [
            (set("", STAFF), "Missing parameter: 'realm'"),
            (set("new", ""), "not a resolver specification"),
            (SetRealm { resolvers: None, ..set("new", "") }, "Missing parameter: 'resolvers'"),
            (set("ümlaut", STAFF), "realm name"),
            (set("a/b", STAFF), "realm name"),
            (set("new", "staff"), "not a resolver specification"),
            (set("new", &format!("{STAFF},")), "not a resolver specification"),
            (set("new", &STAFF.replace("staff", "nobody")), "not found"),
            (set("new", &STAFF.replace("Passwd", "LDAP")), "not found"),
            (set("new", GUESTS), "unable to instantiate"),
        ];
        for (request, part) in table {
            let text = state.run(&request).unwrap_err().to_string();
            assert!(text.contains(part), "{text} should contain {part}");
            assert_eq!(names(&get(&mut state, "")), ["corp", "lab"]);
        }
    }

    #[test]
    fn first_non_admin_realm_becomes_the_default() {
        let mut state = state_with_admins();
        state.set("DefaultRealm", "");
        let admins = format!("{},{STAFF}", root_admin().resolver);
        state.run(&set("linotp_admins", &admins)).unwrap();
        assert_eq!(state.run(&GetDefaultRealm).unwrap().len(), 3);
        state.run(&set("first", STAFF)).unwrap();
        state.run(&set("second", STAFF)).unwrap();
        assert_eq!(names(&state.run(&GetDefaultRealm).unwrap()), ["first"]);
    }

    #[test]
    fn administrators_cannot_lock_themselves_out() {
        let mut state = as_root();
        let text = state.run(&set("linotp_admins", STAFF)).unwrap_err().to_string();
        assert!(text.contains("lock yourself out"), "{text}");
        assert_eq!(state.run(&set("linotp_admins", root_admin().resolver.as_str())), Ok(()));
        assert_eq!(state.run(&set("corp", GUESTS)), Ok(()));
    }

    /// No caller can remove the local administrators' resolver. This applies to external administrators, API keys and
    /// the cluster itself.
    #[test]
    fn local_administrators_can_always_log_in() {
        let key = Administrator { realm: "api-keys".to_owned(), ..root_admin() };
        let member = Administrator { resolver: TestState::spec("staff"), ..root_admin() };
        for caller in [Some(member), Some(key), None] {
            let mut state = state_with_admins();
            let local = root_admin().resolver;
            state.run(&set("linotp_admins", &format!("{STAFF},{local}"))).unwrap();
            state.caller.administrator = caller;
            let text = state.run(&set("Linotp_Admins", STAFF)).unwrap_err().to_string();
            assert!(text.contains("LinOTP_local_admins"), "{text}");
            assert_eq!(state.run(&set("linotp_admins", &format!("{local},{STAFF}"))), Ok(()));
        }
    }

    #[test]
    fn deleting_a_realm_updates_tokens_and_the_default() {
        let mut state = state_with_admins();
        add_token(&mut state, "H1", Some(("staff", "u1")), &["corp", "lab"]);
        let delete = |realm: &str| DelRealm { realm: Some(realm.to_owned()) };
        assert_eq!(state.run(&delete("CORP")), Ok(true));
        assert_eq!(state.run(&delete("corp")), Ok(false));
        assert_eq!(state.token("H1").realms, [RealmName::from("lab")]);
        assert_eq!(names(&state.run(&GetDefaultRealm).unwrap()), ["lab", "linotp_admins"]);
        assert!(matches!(state.run(&delete("LinOTP_admins")), Err(Refusal::Denied(_))));
        assert_eq!(state.run(&DelRealm::default()), Err(Refusal::MissingParameter("realm")));
    }

    #[test]
    fn deleting_a_large_realm_needs_a_permit_or_is_rejected() {
        for (count, expected, permits) in
            [(1000, Ok(true), 0), (1001, Ok(true), 1), (100_001, Err(Refusal::too_large()), 0)]
        {
            let mut state = state_with_admins();
            for number in 0..count {
                add_token(&mut state, &format!("H{number}"), None, &["corp"]);
            }
            assert_eq!(state.run(&DelRealm { realm: Some("corp".to_owned()) }), expected);
            assert_eq!(state.permits.len(), permits);
        }
    }

    #[test]
    fn only_existing_realms_become_the_default() {
        let mut state = TestState::with_users();
        let set = |realm: &str| SetDefaultRealm { realm: Some(realm.to_owned()) };
        assert_eq!(state.run(&set("LAB")), Ok(true));
        assert_eq!(state.run(&set("typo")), Ok(false));
        assert_eq!(names(&state.run(&GetDefaultRealm).unwrap()), ["lab"]);
        assert_eq!(state.run(&set("")), Ok(false));
        assert_eq!(state.run(&GetDefaultRealm).unwrap().len(), 2);
    }
}
