//! Tests for assigning roles and for the resulting permissions.

mod groups;
mod holders;
mod links;
mod recovery;
mod setup_tokens;
mod strict_accounts;
mod token_requirement;

use std::sync::Arc;

use tessera_core::configuration::Configuration;
use tessera_core::decide::admins::api_key::{CreateApiKey, RevokeApiKey, VerifiedApiKey};
use tessera_core::decide::admins::local_accounts::{AddAdmin, AddAdminWithRole, RemoveAdmin};
use tessera_core::decide::admins::mfa::{SecondFactor, SecondFactorResult};
use tessera_core::decide::admins::own_permissions::{AdminView, GetOwnRights};
use tessera_core::decide::admins::roles::{ListRoles, RemoveRole, RoleEntry, RoleParams, SetRole};
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::cluster::setup_token::IssueSetupToken;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::oidc::signing_keys::RotateSigningKeys;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::policy::{DelPolicy, ImportPolicy, PreviewLostRights, SetPolicy};
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::decide::tokens::find_by_otp::SerialByOtp;
use tessera_core::decide::tokens::lifecycle::{Reset, SetActive};
use tessera_core::decide::tokens::replace_by_link::ReplaceByLink;
use tessera_core::decide::tokens::verify_enrollment::VerifyEnrollment;
use tessera_core::decide::users::resolver::SetResolver;
use tessera_core::decision::Refusal;
use tessera_core::policy::role::{Holder, Role};
use tessera_core::policy::{Scope, import_export};
use tessera_core::token::init::{Init, SeedSource};
use tessera_core::user::group::Group;

use crate::state::TestState;

const GROUP: &str = "cn=IT\\, Berlin,ou=groups,dc=example";
const LOCAL_PASSWORD: &str = "long enough";

/// Returns a cluster in which `admin` is signed in. `alice` is a member of [`GROUP`].
fn cluster() -> TestState {
    let mut state = TestState::with_users();
    state
        .run(&Bootstrap { admin: Some(("admin".into(), LOCAL_PASSWORD.into())), ..Bootstrap::default() })
        .unwrap();
    state.delete(tessera_core::record::Key::Policy("self_enrollment_portal".into()));
    let group = Group { full_name: GROUP.into(), ..Group::new("g1", "IT, Berlin") };
    Arc::make_mut(&mut state.directory[0].entry).groups.list = vec![group.into()];
    as_local(&mut state, "admin");
    state
}

fn user(login: &str) -> Holder {
    Holder::User { resolver: "staff".into(), login: login.into() }
}

fn remove_admin(state: &mut TestState, login: &str) -> Result<(), Refusal> {
    state.run(&RemoveAdmin { username: login.into() })
}

/// Deletes the directory user `old`, and adds one with this login and ID.
fn replace_user(state: &mut TestState, old: &str, login: &str, id: &str) {
    state.directory.retain(|user| user.entry.login != old);
    state.add_user("staff", login, id);
}

fn sign_in(state: &mut TestState, login: &str, password: &str) -> Option<AdminView> {
    let request = AdminLogin { login: login.into(), password: password.into() };
    state.caller.administrator = Some(state.run(&request).unwrap()?.administrator);
    state.run(&GetOwnRights).ok()
}

fn as_local(state: &mut TestState, login: &str) -> AdminView {
    sign_in(state, login, LOCAL_PASSWORD).unwrap()
}

fn role(name: &str, realms: &str) -> RoleParams {
    RoleParams { name: Some(name.into()), realms: Some(vec![realms.into()]) }
}

fn add(state: &mut TestState, login: &str, role: RoleParams) -> Result<(), Refusal> {
    let account = AddAdmin { login: Some(login.into()), password: Some(LOCAL_PASSWORD.into()) };
    state.run(&AddAdminWithRole { account, role, password_only: false })
}

/// Adds an account without a role, as a migration does.
fn add_migrated(state: &mut TestState, login: &str) {
    state.run(&AddAdmin { login: Some(login.into()), password: Some(LOCAL_PASSWORD.into()) }).unwrap();
}

fn assign(state: &mut TestState, holder: &Holder, name: &str, realms: &str) -> Result<RoleEntry, Refusal> {
    state.run(&SetRole { holder: holder.into(), role: role(name, realms) })
}

fn group(name: &str) -> Holder {
    Holder::Group { resolver: "staff".into(), group: name.into(), id: None }
}

fn policy(scope: &str, action: &str, user: &str) -> SetPolicy {
    let [name, scope, action, user, realm] =
        [scope, scope, action, user, "*"].map(|text| Some(text.to_owned()));
    SetPolicy { name, scope, action, user, realm, ..SetPolicy::default() }
}

/// Enrolls the HOTP token of RFC 4226, appendix D.
fn enroll(state: &mut TestState, serial: &str, user: &str) -> Result<(), Refusal> {
    let seed =
        SeedSource { provided: Some("3132333435363738393031323334353637383930".into()), generate: false };
    let (serial, user, pin) = (Some(serial.into()), UserParams::login(user), Some("1234".into()));
    state.run(&Init { serial, seed, user, pin, ..Init::default() }).map(drop)
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T, Refusal>, expected: &str) {
    let message = result.unwrap_err().to_string();
    assert!(message.contains(expected), "{message}");
}

#[test]
fn existing_administrators_keep_their_permissions() {
    for policies in [vec![], vec![policy("system", "*", "admin"), policy("admin", "reset", "eve")]] {
        let mut state = cluster();
        add_migrated(&mut state, "eve");
        for policy in &policies {
            state.run(policy).unwrap();
        }
        let before = ["eve", "admin"].map(|login| as_local(&mut state, login));
        add(&mut state, "helen", role("helpdesk", "corp")).unwrap();
        assert_eq!(["eve", "admin"].map(|login| as_local(&mut state, login)), before);

        let helen = as_local(&mut state, "helen");
        assert!(helen.global_permissions.is_empty());
        assert!(helen.has_right_in_realms("admin/reset", &["corp".into()]));
        assert!(!helen.has_right_in_realms("admin/show", &["lab".into()]));
    }
}

#[test]
fn api_keys_get_the_role_that_their_scopes_need() {
    let mut state = cluster();
    let create = |state: &mut TestState, name: &str, scope: &str| {
        state.run(&CreateApiKey { name: name.into(), scope: vec![scope.into()], lifetime: None }).unwrap().key
    };
    let old = create(&mut state, "old.key", "system");
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    for (name, scope) in [("new", "admin"), ("nightly", "backup"), ("revoked", "system")] {
        create(&mut state, name, scope);
    }
    state.run(&RevokeApiKey { name: "revoked".into() }).unwrap();

    state.caller.administrator =
        Some(VerifiedApiKey::verify(&state, old.expose(), state.now).unwrap().administrator);
    let roles = state.run(&ListRoles).unwrap();
    let keys: Vec<_> = roles.iter().skip(2).map(|entry| (entry.holder.name(), entry.role)).collect();
    assert_eq!(keys, [("new", Role::Administrator), ("old.key", Role::Owner)]);
}

#[test]
fn similar_names_do_not_share_a_role() {
    let mut state = cluster();
    assign(&mut state, &group(GROUP), "owner", "*").unwrap();
    for login in ["a.b", "-c", "bob", "d@linotp_admins"] {
        add(&mut state, login, role("owner", "*")).unwrap();
        assert!(as_local(&mut state, login).has_right_in_any_realm("system/write"), "{login}");
    }
    for login in ["axb", "c", "alice", "d", "Bob"] {
        as_local(&mut state, "admin");
        add(&mut state, login, RoleParams::default()).unwrap();
        assert!(as_local(&mut state, login).global_permissions.is_empty(), "{login}");
    }
    assert_eq!(sign_in(&mut state, "bob", "bob-password"), None);
}

#[test]
fn group_and_user_roles_add_up_and_follow_the_resolver() {
    let mut state = cluster();
    assign(&mut state, &group(GROUP), "helpdesk", "corp").unwrap();
    assign(&mut state, &Holder::User { resolver: "staff".into(), login: "alice".into() }, "helpdesk", "lab")
        .unwrap();
    sign_in(&mut state, "alice", "alice-password").unwrap();
    enroll(&mut state, "B", "bob@corp").unwrap();
    enroll(&mut state, "C", "carol@lab").unwrap();
    state.directory[0].set_groups(&[]);
    assert_fails(enroll(&mut state, "D", "bob@corp"), "permission");

    as_local(&mut state, "admin");
    let [name, previous_name, kind] = ["people", "staff", "passwdresolver"].map(|text| Some(text.to_owned()));
    let parameters = [("fileName".to_owned(), "/users".to_owned())].into();
    state.run(&SetResolver { name, previous_name, kind, parameters, readonly: None }).unwrap();
    let roles = state.run(&ListRoles).unwrap();
    assert_eq!(roles.iter().filter_map(|entry| entry.holder.directory()).collect::<Vec<_>>(), ["people"; 2]);
}

#[test]
fn a_group_member_is_protected_in_every_resolver_and_during_an_outage() {
    let mut state = cluster();
    state.add_user("guests", "alice", "u1");
    enroll(&mut state, "A", "alice").unwrap();
    assign(&mut state, &group(GROUP), "owner", "*").unwrap();
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    let search = SerialByOtp { otp: Some("755224".into()), ..SerialByOtp::default() };
    assert!(state.run(&search).unwrap().is_some());

    as_local(&mut state, "helen");
    assert_eq!(state.run(&search), Ok(None));
    assert_fails(enroll(&mut state, "X", "alice@corp"), "permissions that you lack");
    assert_fails(enroll(&mut state, "X", "alice@lab"), "permissions that you lack");
    enroll(&mut state, "B", "bob").unwrap();
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert_fails(enroll(&mut state, "X", "alice@lab"), "staff is unavailable");
    as_local(&mut state, "admin");
    enroll(&mut state, "X", "alice@lab").unwrap();
}

#[test]
fn invalid_assignments_change_nothing() {
    let mut state = cluster();
    for (holder, name, realms, expected) in [
        (group("cn=a,*"), "auditor", "*", "not found"),
        (group("cn=a\nb"), "auditor", "*", "one line"),
        (group(GROUP), "custom", "*", "expected owner"),
        (group(GROUP), "auditor", "", "at least one realm"),
        (group(GROUP), "auditor", "corp,*", "not found"),
        (group(GROUP), "owner", "corp", "cannot be limited"),
        (Holder::Local("nobody".into()), "auditor", "*", "not found"),
        (Holder::Local("admin".into()), "auditor", "*", "last local Owner"),
    ] {
        assert_fails(assign(&mut state, &holder, name, realms), expected);
    }
    state.add_user("staff", "admin", "u9");
    for users in ["*", "admin"] {
        state.run(&policy("system", "*", users)).unwrap();
        assert_fails(assign(&mut state, &group(GROUP), "auditor", "*"), "would also grant");
    }
    assert_eq!(state.run(&ListRoles), Ok(vec![]));
}

#[test]
fn the_last_local_owner_stays() {
    let mut state = cluster();
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    let remove_admin = RemoveAdmin { username: "admin".into() };
    assert_fails(state.run(&remove_admin), "last local Owner");
    assert_fails(
        state.run(&RemoveRole { holder: (&Holder::Local("admin".into())).into() }),
        "last local Owner",
    );
    for policy in
        Configuration::load(&state).policies.iter().filter(|policy| policy.scope != Some(Scope::Admin))
    {
        assert_fails(
            state.run(&DelPolicy { name: Some(policy.name.to_string()), enforce: true }),
            "every role",
        );
    }
    assign(&mut state, &Holder::Local("helen".into()), "owner", "*").unwrap();
    enroll(&mut state, "H", "helen@linotp_admins").unwrap();
    state.run(&remove_admin).unwrap();
    as_local(&mut state, "helen");
    add(&mut state, "admin", RoleParams::default()).unwrap();
    assert!(as_local(&mut state, "admin").global_permissions.is_empty());
}

#[test]
fn roles_survive_export_and_import() {
    let mut state = cluster();
    add(&mut state, "helen.h@example.com", role("helpdesk", "corp,lab")).unwrap();
    add(&mut state, "adam", role("administrator", "*")).unwrap();
    assign(&mut state, &group(GROUP), "auditor", "lab").unwrap();
    let file = import_export::export(Configuration::load(&state).policies.iter().map(Arc::as_ref));
    let mut other = cluster();
    for login in ["helen.h@example.com", "adam"] {
        add_migrated(&mut other, login);
    }
    other.run(&ImportPolicy { file: Some(file), dry_run: false, is_strict: false }).unwrap();
    let roles = other.run(&ListRoles).unwrap();
    assert!(roles.len() == 4 && roles.iter().all(|entry| !entry.is_modified), "{roles:?}");
    assert_eq!(state.run(&ListRoles), Ok(roles));
}

#[test]
fn the_preview_names_the_scopes_that_the_caller_would_lose() {
    let mut state = cluster();
    let request = PreviewLostRights { saved: Some(policy("admin", "reset", "helen")), ..Default::default() };
    assert_eq!(state.run(&request).unwrap().into_keys().collect::<Vec<_>>(), [Scope::Admin, Scope::Cluster]);
    add(&mut state, "helen", role("auditor", "*")).unwrap();
    assert!(state.run(&request).unwrap().is_empty());
}

#[test]
fn the_help_desk_replaces_a_lost_token_with_a_link_at_the_token_limit() {
    let mut state = cluster();
    state.set("selfservice.url", "https://otp.example.com");
    state.run(&policy("enrollment", "maxtoken=1", "*")).unwrap();
    enroll(&mut state, "B", "bob").unwrap();
    add(&mut state, "helen", role("helpdesk", "corp")).unwrap();
    as_local(&mut state, "helen");
    let invitation = state.run(&ReplaceByLink { serial: "B".into(), also: Vec::new() }).unwrap();
    let (lost, new) = (state.token("B"), state.token(invitation.serial.as_str()));
    assert!(!lost.active);
    assert_eq!((&new.owner, &new.pin), (&lost.owner, &lost.pin));
    state.change_token(invitation.serial.as_str(), |token| {
        token.active = true;
        token.info.clone_from(&lost.info);
        token.info.remove("reported_lost");
    });
    state.run(&ReplaceByLink { serial: invitation.serial, also: Vec::new() }).unwrap();
    assert_eq!(state.token("B"), lost, "an earlier loss is neither counted nor changed");
}

#[test]
fn write_access_alone_does_not_yield_the_cluster_keys() {
    let mut state = cluster();
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    state.run(&policy("system", "*", "helen")).unwrap();
    as_local(&mut state, "helen");
    assert_fails(state.run(&IssueSetupToken::default()), "requires the Owner role");
}

#[test]
fn an_owners_sessions_and_limits_are_protected_even_if_no_token_changes() {
    let mut state = cluster();
    for (serial, user) in [("A", "alice"), ("B", "bob")] {
        enroll(&mut state, serial, user).unwrap();
        state.change_token(serial, |token| token.active = false);
    }
    assign(&mut state, &group(GROUP), "owner", "*").unwrap();
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    as_local(&mut state, "helen");
    for (serial, is_allowed) in [("A", false), ("B", true)] {
        let selection = Selection::serial(serial);
        assert_eq!(state.run(&Reset { selection: selection.clone() }).is_ok(), is_allowed, "{serial}");
        assert_eq!(state.run(&SetActive { selection, active: false }).is_ok(), is_allowed, "{serial}");
    }
    let verify = VerifyEnrollment { serial: Some("A".into()), otp: "000000".into() };
    assert_fails(state.run(&verify), "permissions that you lack");
}

/// Some resolvers use the login name as the ID, as local accounts do. Admin sign-in then accepts either account's tokens.
#[test]
fn a_local_and_a_directory_account_of_one_person_protect_each_other() {
    let mut state = cluster();
    for login in ["admin", "olga"] {
        state.add_user("staff", login, login);
    }
    let olga = Holder::User { resolver: "staff".into(), login: "olga".into() };
    assign(&mut state, &olga, "owner", "*").unwrap();
    for login in ["helen", "olga"] {
        add(&mut state, login, role("helpdesk", "*")).unwrap();
    }
    as_local(&mut state, "helen");
    assert_fails(enroll(&mut state, "X", "admin@corp"), "permissions that you lack");
    let init = |login: &str| {
        let (realm, res_conf) = (Some("linotp_admins".into()), Some("LinOTP_local_admins".into()));
        let seed = SeedSource { provided: None, generate: true };
        Init { user: UserParams { user: login.into(), realm, res_conf }, seed, ..Init::default() }
    };
    assert_fails(state.run(&init("olga")).map(drop), "permissions that you lack");
    state.run(&init("helen")).unwrap();
}

#[test]
fn a_namesake_in_the_directory_does_not_lock_out_a_local_administrator() {
    let mut state = cluster();
    state.add_user("staff", "admin", "u9");
    enroll(&mut state, "N", "admin@corp").unwrap();
    assign(&mut state, &group(GROUP), "auditor", "*").unwrap();
    let administrator = state.caller.administrator.take().unwrap();
    let request = SecondFactor { administrator, otp: None, transaction: None };
    assert!(matches!(state.run(&request), Ok(SecondFactorResult::NotNeeded(_))));
}

#[test]
fn nobody_can_log_in_through_the_admin_realm() {
    let mut state = cluster();
    for (serial, user) in [("A", "alice"), ("B", "bob")] {
        enroll(&mut state, serial, user).unwrap();
        state.change_token(serial, |token| token.realms.clear());
    }
    state.add_user("staff", "dave", "u4");
    state.set("PassOnUserNotFound", "True");
    state.run(&policy("authentication", "passthru", "*")).unwrap();
    assign(&mut state, &group(GROUP), "auditor", "*").unwrap();
    state.caller.administrator = None;
    for (user, pass, is_accepted) in [
        ("alice@linotp_admins", "1234755224", false),
        ("bob@linotp_admins", "1234755224", false),
        ("bob@corp", "1234755224", true),
        ("dave@linotp_admins", "dave-password", false),
        ("dave@corp", "dave-password", true),
    ] {
        let check = Check { user: UserParams::login(user), pass: Some(pass.into()), ..Check::default() };
        assert_eq!(state.run(&check).unwrap().accepted(), is_accepted, "{user}");
    }
}

#[test]
fn a_policy_change_does_not_make_a_whole_directory_administrators() {
    let mut state = cluster();
    state.run(&policy("system", "*", "admin")).unwrap();
    assign(&mut state, &group(GROUP), "auditor", "*").unwrap();
    for users in ["*", "*, !bob", "*@linotp_admins", "*.staff:"] {
        assert_fails(state.run(&policy("audit", "view", users)), "every user of resolver staff");
    }
    // Without the last role, the scopes that it closed would be open to the directory.
    state.run(&RemoveRole { holder: (&group(GROUP)).into() }).unwrap();
    let remove_last = RemoveRole { holder: (&Holder::Local("admin".into())).into() };
    assert_fails(state.run(&remove_last), "every user of resolver staff");
    assert_eq!(sign_in(&mut state, "bob", "bob-password"), None);

    state.run(&policy("audit", "view", "bob")).unwrap();
    assign(&mut state, &Holder::Resolver("staff".into()), "auditor", "*").unwrap();
}

#[test]
fn write_access_alone_changes_nothing_that_administrators_depend_on() {
    let mut state = cluster();
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    state.run(&policy("system", "*", "helen")).unwrap();
    let resolver = |file: &str| SetResolver {
        name: Some("guests".into()),
        previous_name: Some("guests".into()),
        kind: Some("passwdresolver".into()),
        parameters: [("fileName".to_owned(), file.to_owned())].into(),
        readonly: None,
    };
    let set = |key: &str, value: &str| SetConfig::Bulk([(key.to_owned(), value.to_owned())].into());
    as_local(&mut state, "helen");
    assert_fails(state.run(&set("selfservice.url", "https://helen.example")), "requires the Owner role");
    let rotate = RotateSigningKeys { new_keys: Vec::new(), is_immediate: true };
    assert_fails(state.run(&rotate), "requires the Owner role");
    state.run(&set("site_name", "Example")).unwrap();
    state.run(&resolver("/first")).unwrap();

    as_local(&mut state, "admin");
    state.run(&policy("tools", "*", "*.guests:")).unwrap();
    as_local(&mut state, "helen");
    assert_fails(state.run(&resolver("/second")), "requires the Owner role");
}
