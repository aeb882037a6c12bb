//! Files in the commands' words, short exports, and the files of 0.4.0.

use tessera_core::decide::admins::api_key::{DeclareApiKey, VerifiedApiKey};
use tessera_core::decide::admins::local_accounts::AddAdmin;
use tessera_core::decide::admins::roles::{
    ListRoles, RemoveRole, RoleHolder, RoleParams, SetRole, unbound_roles,
};
use tessera_core::decide::config::ExportConfig;
use tessera_core::decide::system::applications::{AddApplicationKey, RevokeApplicationKey};
use tessera_core::decide::system::policy::ImportPolicy;
use tessera_core::decide::system::self_enrollment::{GetSelfEnrollment, SetSelfEnrollment};
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::policy::import_export;
use tessera_core::resolver::roster::{Freshness, Roster};
use tessera_core::user::UserEntry;
use tessera_core::user::group::Group;

use super::*;

const GUIDE: &str = include_str!("../../../../docs/guides/config-file.md");
const REFERENCE: &str = include_str!("../../../../docs/reference/config-file.md");
const SECRET: &str = "hush-0123456789abcdef0123456789abcdef";

/// The examples of 0.4.0's guide and reference.
const MANUAL_OF_0_4_0: [&str; 3] = [
    r#"
    [settings]
    DefaultRealm = "office"
    DefaultMaxFailCount = 5

    [resolvers.staff]
    type = "passwdresolver"
    fileName = "staff"
    content = { from_file = "users" }

    [realms.office]
    resolvers = ["staff"]

    [radius_clients.vpn]
    addresses = ["192.0.2.10"]
    secret = { from_env = "VPN_SECRET" }

    [applications.vpn]
    type = "radius"
    realm = "office"
    radius_clients = ["vpn"]
    "#,
    r#"
    [realm_aliases]
    "corp.example" = "office"

    [policies.token_limit]
    scope = "enrollment"
    realm = "office"
    action = "maxtoken=3"
    "#,
    r#"
    [applications.vpn]
    type = "radius"
    realm = "office"
    radius_clients = ["vpn"]
    groups = ["vpn"]
    replies = [{ group = "admins", attributes = "Filter-Id=full" }]
    "#,
];

/// Reads a file as the CLI does. Every reference has the same value.
fn from_toml(text: &str) -> Value {
    let resolve = |line: &str| match line.split_once("{ from_") {
        Some((start, _)) => format!("{start}'{SECRET}'\n"),
        None => format!("{line}\n"),
    };
    toml::from_str(&text.lines().map(resolve).collect::<String>()).unwrap()
}

/// Returns a page's examples, for a cluster whose Owner is `admin`.
fn examples(page: &str) -> Vec<Value> {
    let blocks = page.split("```").filter_map(|block| block.strip_prefix("toml"));
    blocks.map(|block| from_toml(&block.replace("olga", "admin"))).collect()
}

/// Returns a new cluster, with users for an LDAP or a passwd resolver `staff`.
fn new_site() -> TestState {
    let mut state = cluster();
    state.directory[0].set_groups(&["vpn", "admins", "helpdesk"]);
    state.add_user("staff", "audra", "u2");
    state.directory.last_mut().unwrap().set_groups(&["vpn", "admins", "helpdesk"]);
    state.directory.last_mut().unwrap().resolver = "useridresolver.LDAPIdResolver.IdResolver.staff".into();
    state
}

fn guide_site() -> TestState {
    let mut state = new_site();
    apply(&mut state, &examples(GUIDE)[0]).unwrap();
    state
}

fn short(state: &mut TestState) -> Value {
    state.run(&ExportConfig { short: true }).unwrap()
}

fn roles(state: &mut TestState) -> Vec<String> {
    let entries = state.run(&ListRoles).unwrap().into_iter();
    entries.map(|entry| format!("{} {}", entry.holder.name(), entry.role.name())).collect()
}

fn with_secrets(document: &Value) -> Value {
    serde_json::from_str(&document.to_string().replace(MASK, SECRET)).unwrap()
}

#[track_caller]
fn assert_export_changes_nothing(state: &mut TestState) {
    let exported = short(state);
    assert!(!exported.to_string().contains("hush"), "{exported}");
    for request in [request(&exported), pruning(&exported)] {
        let decision = state.decide(&request);
        assert_eq!(lines(&decision.reply.unwrap().items), [""; 0]);
        assert_eq!(decision.txn.writes, []);
    }
}

#[test]
fn the_guides_site_is_exported_as_it_was_written() {
    let mut state = guide_site();
    let stored = export(&mut state);
    for (key, value) in
        [("LDAPURI", "ldaps://ldap.example.com"), ("LOGINNAMEATTRIBUTE", "uid"), ("BINDPW", MASK)]
    {
        assert_eq!(stored["resolvers"]["staff"][key], value);
    }
    assert_eq!(stored["email_providers"]["mail"]["config"]["EMAIL_FROM"], "otp@example.com");
    assert_eq!(stored["realms"]["linotp_admins"]["resolvers"], json!(["LinOTP_local_admins", "staff"]));
    assert_eq!(roles(&mut state), ["admin owner", "audra auditor", "helpdesk helpdesk"]);

    let mut expected = examples(GUIDE).remove(0);
    assert_eq!(state.run(&pruning(&expected)).unwrap().items, []);
    expected["applications"]["ssh"].as_object_mut().unwrap().remove("secret");
    expected["applications"]["vpn"]["groups"] = json!([{ "id": "vpn", "name": "vpn", "resolver": "staff" }]);
    expected["roles"]["helpdesk"][0]["id"] = json!("helpdesk");
    expected["roles"]["auditor"][0]["id"] = json!("u2");
    expected["email_providers"]["mail"]["default"] = json!(true);
    assert_eq!(with_secrets(&short(&mut state)), expected);
}

#[test]
fn a_short_export_changes_nothing_and_rebuilds_the_configuration() {
    let mut state = guide_site();
    for example in examples(REFERENCE) {
        apply(&mut state, &example).unwrap();
    }
    let more = json!({
        "settings": { "DefaultMaxFailCount": 5 },
        "realms": { "lab": { "resolvers": ["people"], "aliases": ["lab.example", "test"] } },
        "resolvers": {
            "people": { "type": "sql", "driver": "sqlite", "database": "a.db", "table": "users", "map": { "phone": "" } },
            "cloud": { "type": "entra", "tenant": "t", "account": "a", "secret": SECRET, "include_guests": true },
            "idp1": { "type": "scim", "server": "https://id.example", "secret": SECRET, "groups": { "vpn": "1" } },
            "directory": site()["resolvers"]["directory"],
        },
        "email_providers": { "relay": { "server": "relay.example", "from": "a@example.com", "plain": true, "seconds": 3 } },
        "sms_providers": { "rest": { "class": "RestSMSProvider", "server": "https://sms.example", "seconds": "7" } },
        "voice_providers": { "calls": { "server": "https://v.example", "account": "A", "secret": SECRET, "from": "+4930" } },
        "sinks": { "siem": site()["sinks"]["siem"] },
        "self_enrollment": { "mode": "enable" },
    });
    apply(&mut state, &more).unwrap();
    assert_export_changes_nothing(&mut state);
    let exported = short(&mut state);
    assert_eq!(exported["policies"].as_object().unwrap().keys().collect::<Vec<_>>(), ["token_limit"]);
    assert_eq!(exported["realms"]["lab"], more["realms"]["lab"]);
    assert_eq!(exported["resolvers"]["people"], more["resolvers"]["people"]);
    assert_eq!(export(&mut state)["email_providers"]["relay"]["config"]["START_TLS"], false);

    let mut new = new_site();
    apply(&mut new, &with_secrets(&exported)).unwrap();
    assert_eq!(export(&mut new), export(&mut state));
    assert_export_changes_nothing(&mut configured());
}

#[test]
fn a_secret_is_taken_as_the_command_takes_it() {
    let mut state = cluster();
    let people = json!({ "type": "sql", "server": "db", "account": "otp", "secret": "hush%41" });
    apply(&mut state, &json!({ "resolvers": { "people": people } })).unwrap();
    assert_eq!(stored_secrets(&state), ["hush%2541"]);
    let mut moved = short(&mut state);
    moved["resolvers"]["people"]["server"] = json!("other");
    assert_rejected(&mut state, request(&moved), "Password is also called 'secret'");
}

#[test]
fn the_files_of_0_4_0_apply() {
    let mut state = new_site();
    for file in MANUAL_OF_0_4_0 {
        assert!(!apply(&mut state, &from_toml(file)).unwrap().items.is_empty());
    }

    let mut state = cluster();
    // A grace period must end within a year.
    let text = include_str!("export-0.4.0.json").replace("2066-12-31", "2026-12-31");
    let mut file = with_secrets(&serde_json::from_str(&text).unwrap());
    file["radius_clients"]["vpn2"]["secret"] = json!("hush-another-secret");
    assert_rejected(&mut state, pruning(&file), "no longer exists");
    apply(&mut state, &file).unwrap();
    assert_eq!(export(&mut state)["resolvers"]["people"], file["resolvers"]["people"]);
    assert_eq!(apply(&mut state, &file).unwrap().items, []);
    assert_export_changes_nothing(&mut state);
    file["settings"]["security.passkey_origins"] = json!("False");
    assert_rejected(&mut state, request(&file), "no longer exists");
}

#[test]
fn a_value_under_two_names_or_an_unknown_word_is_an_error() {
    let mut state = new_site();
    let first_token =
        json!({ "self_enrollment": { "scope": "selfservice", "action": "mfa_login", "realm": "*" } });
    for (path, value, expected) in [
        (
            "resolvers.staff.LDAPURI",
            json!("ldap://a"),
            "resolvers.staff: 'server' and 'LDAPURI' are the same field",
        ),
        ("resolvers.staff.BINDPW", json!("hush"), "'secret' and 'BINDPW' are the same field"),
        (
            "resolvers.staff.sever",
            json!("a"),
            "unknown field 'sever'; expected server, base, account, secret",
        ),
        ("resolvers.staff.table", json!("a"), "unknown field 'table'"),
        ("resolvers.staff.base", json!(""), "LDAPBASE is also called 'base'"),
        ("resolvers.staff.map", json!({ "email": 1 }), "expected a table of strings"),
        ("resolvers.staff.secret", json!({ "file": "hush" }), "from_file"),
        ("resolvers.staff.type", json!("openldap"), "expected passwd, ldap, ad"),
        ("email_providers.mail.config", json!({ "SMTP_SERVER": "a" }), "'server' and 'SMTP_SERVER'"),
        ("email_providers.mail.config", json!("hush"), "needs 'config' to be a table"),
        ("email_providers.mail.secret", json!({ "file": "hush" }), "from_file"),
        ("settings.DefaultRealm", json!("office"), "settings.DefaultRealm: defined twice"),
        ("policies", first_token, "also has the policy self_enrollment"),
        ("self_enrollment.mode", json!("on"), "expected mode"),
        ("roles.boss", json!(["eve"]), "roles: "),
        ("roles.owner", json!("admin"), "expected a list"),
        ("roles.auditor", json!(["admin"]), "administrator admin is listed twice"),
        ("roles.auditor", json!([{ "login": "eve", "realm": "office" }]), "unknown field 'realm'"),
        ("roles.auditor", json!([{ "login": "eve", "realms": [] }]), "at least one"),
        ("roles.auditor", json!([{ "login": "eve", "realms": ["lab"] }]), "lab"),
        ("roles.auditor", json!([{ "login": "eve", "resolver": "staf" }]), "staf"),
        ("roles.auditor", json!([{ "group": "nobody", "resolver": "staff" }]), "nobody"),
    ] {
        let mut file = examples(GUIDE).remove(0);
        file["self_enrollment"] = json!({ "mode": "invite-only" });
        *path.split('.').fold(&mut file, |table, name| &mut table[name]) = value;
        assert_rejected(&mut state, request(&file), expected);
    }
    let mut state = guide_site();
    let mut both = export(&mut state);
    both["roles"] = json!({ "owner": ["admin"] });
    assert_rejected(&mut state, request(&both), "also has the policy role_owner_admin");
}

#[test]
fn the_first_roles_of_a_file_neither_lock_out_nor_leave_a_scope_open() {
    let helpdesk = json!({ "roles": { "helpdesk": ["eve"] } });
    let mut state = cluster();
    state.run(&AddAdmin { login: Some("eve".into()), password: Some(PASSWORD.into()) }).unwrap();
    assert_rejected(&mut state, pruning(&helpdesk), "name an owner");
    assert_rejected(&mut state, pruning(&json!({ "roles": { "owner": ["eve"] } })), "no local Owner");
    apply(&mut state, &helpdesk).unwrap();
    assert_eq!(roles(&mut state), ["admin owner", "eve helpdesk"]);

    // The directory that joins the admin realm in the same file gets no role.
    let (mut state, mut file) = (new_site(), examples(GUIDE).remove(0));
    file["realms"]["linotp_admins"] = json!({ "resolvers": ["LinOTP_local_admins", "staff"] });
    let key = format!("tsk.jobs.{}", "a".repeat(32));
    state.caller.administrator = None;
    state.run(&DeclareApiKey::new(&key.as_str().into(), &["system".to_owned()]).unwrap()).unwrap();
    state.caller.administrator = VerifiedApiKey::verify(&state, &key, state.now).map(|key| key.administrator);
    state.run(&pruning(&file)).unwrap();
    assert_eq!(state.run(&pruning(&file)).unwrap().items, []);
    assert_eq!(roles(&mut state), ["admin owner", "audra auditor", "helpdesk helpdesk", "jobs owner"]);
}

#[test]
fn pruning_removes_roles_only_if_the_file_has_some_and_keeps_an_owner() {
    let mut state = guide_site();
    let (all, mut file) = (roles(&mut state), short(&mut state));
    for table in [json!({}), json!({ "owner": [] })] {
        file["roles"] = table;
        assert_rejected(&mut state, pruning(&file), "name a holder");
    }
    file.as_object_mut().unwrap().remove("roles");
    assert_eq!(state.run(&pruning(&file)).unwrap().items, []);
    for (table, expected) in [
        (json!({ "auditor": ["admin"] }), "name an owner"),
        (json!({ "owner": ["amdin"] }), "no local Owner"),
    ] {
        file["roles"] = table;
        assert_rejected(&mut state, pruning(&file), expected);
    }
    assert_eq!(
        apply(&mut state, &file).unwrap().warnings,
        ["roles: local administrator amdin does not exist"]
    );
    file["roles"] = json!({ "owner": ["admin"] });
    state.run(&pruning(&file)).unwrap();
    assert_eq!(roles(&mut state), ["admin owner"]);
    roll_back(&mut state, RollbackTarget::Version(1)).unwrap();
    assert_eq!(roles(&mut state), all);
}

#[test]
fn a_listed_holder_keeps_no_role_under_another_name() {
    let mut state = guide_site();
    std::sync::Arc::make_mut(&mut state.directory.last_mut().unwrap().entry).ignores_case = true;
    let user = |login: &str| json!({ "resolver": "staff", "login": login });
    let group = |name: &str| json!({ "resolver": "staff", "group": name, "id": "helpdesk" });
    for twice in [[user("audra"), user("AUDRA")], [group("a"), group("b")]] {
        assert_rejected(&mut state, request(&json!({ "roles": { "auditor": twice } })), "listed twice");
    }
    let file = json!({ "roles": { "helpdesk": [user("Audra")], "auditor": [group("desk")] } });
    apply(&mut state, &file).unwrap();
    assert_eq!(roles(&mut state), ["admin owner", "audra helpdesk", "helpdesk auditor"]);
    assert_eq!(apply(&mut state, &file).unwrap().items, []);

    // Without the directory, nobody can tell whether a new name is that of a user who has a role.
    let other = json!({ "roles": { "helpdesk": [user("audra")], "auditor": [user("audrey")] } });
    state.unavailable_resolvers.insert(state.directory.last().unwrap().resolver.clone());
    assert_rejected(&mut state, request(&other), "unavailable");
    assert_export_changes_nothing(&mut state);
    state.unavailable_resolvers.clear();
    assert_rejected(&mut state, request(&other), "not found");
}

#[test]
fn a_rename_lets_no_earlier_role_come_back_or_stay() {
    let mut state = guide_site();
    let change_user = |state: &mut TestState, change: &dyn Fn(&mut UserEntry)| {
        change(std::sync::Arc::make_mut(&mut state.directory.last_mut().unwrap().entry));
    };
    change_user(&mut state, &|user| user.user_id = "0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a11".into());
    let set_role = |state: &mut TestState, login: &str, role: &str| {
        let (username, resolver) = (Some(login.to_owned()), Some("staff".to_owned()));
        let holder = RoleHolder { username, resolver, ..RoleHolder::default() };
        state.run(&SetRole { holder, role: RoleParams { name: Some(role.into()), realms: None } }).unwrap();
    };
    set_role(&mut state, "audra", "administrator");
    let older = json!({ "policies": export(&mut state)["policies"] });
    change_user(&mut state, &|user| user.login = "emma".to_owned());
    set_role(&mut state, "emma", "auditor");
    assert_rejected(&mut state, request(&older), "both the roles");

    // Once that has been enforced, a file that lists the user takes the second role away, though its own is unchanged.
    let mut enforced = request(&older);
    enforced.options.enforce = true;
    state.run(&enforced).unwrap();
    apply(&mut state, &json!({ "roles": { "auditor": [{ "resolver": "staff", "login": "emma" }] } }))
        .unwrap();
    assert_eq!(roles(&mut state), ["admin owner", "emma auditor", "helpdesk helpdesk"]);
}

#[test]
fn a_files_role_stays_with_the_user_whom_it_found() {
    let mut state = guide_site();
    let add_user = |state: &mut TestState, login: &str, id: &str| {
        let resolver = state.directory.last().unwrap().resolver.clone();
        state.add_user("staff", login, id);
        state.directory.last_mut().unwrap().resolver = resolver;
    };
    add_user(&mut state, "doro", "0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a11");
    add_user(&mut state, "emma", "0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a12");
    let user = |login: &str| json!([{ "resolver": "staff", "login": login }]);
    apply(&mut state, &json!({ "roles": { "administrator": user("doro"), "auditor": user("emma") } }))
        .unwrap();
    assert_eq!(unbound_roles(&Configuration::load(&state).policies), []);

    for (user, login) in state.directory.iter_mut().rev().zip(["doro", "dorothy"]) {
        std::sync::Arc::make_mut(&mut user.entry).login = login.to_owned();
    }
    assert_eq!(apply(&mut state, &json!({ "roles": { "administrator": user("doro") } })).unwrap().items, []);
}

#[test]
fn an_export_gives_a_namesake_on_a_new_cluster_nothing() {
    const ID: &str = "0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a11";
    let site_with = |users: &[(&str, &str)]| {
        let mut state = new_site();
        let resolver = state.directory.pop().unwrap().resolver;
        for (login, id) in users {
            state.add_user("staff", login, id);
            state.directory.last_mut().unwrap().resolver = resolver.clone();
            state.directory.last_mut().unwrap().set_groups(&["vpn", "admins", "helpdesk"]);
        }
        state
    };
    let account = |state: &TestState| {
        let bindings =
            state.record(&tessera_core::record::Key::RoleBindings).map(|record| format!("{record:?}"));
        assert_eq!(unbound_roles(&Configuration::load(state).policies), []);
        bindings.unwrap()
    };
    let mut old = site_with(&[("audra", ID)]);
    apply(&mut old, &examples(GUIDE)[0]).unwrap();
    for file in [short(&mut old), export(&mut old)].map(|file| with_secrets(&file)) {
        // She has been renamed, or has left.
        for users in [&[("audra", "namesake"), ("audrey", ID)][..], &[("audra", "namesake")]] {
            let mut new = site_with(users);
            apply(&mut new, &file).unwrap();
            assert!(account(&new).contains(ID) && !account(&new).contains("namesake"), "{}", account(&new));
            assert_export_changes_nothing(&mut new);
        }
    }

    // The namesake gets the role by mistake, which is undone.
    let mut taken = site_with(&[("audra", "namesake")]);
    apply(&mut taken, &with_secrets(&short(&mut old))).unwrap();
    let before = short(&mut taken);
    let (username, resolver) = (Some("audra".to_owned()), Some("staff".to_owned()));
    let holder = RoleHolder { username, resolver, ..RoleHolder::default() };
    let set_role =
        SetRole { holder: holder.clone(), role: RoleParams { name: Some("auditor".into()), realms: None } };
    taken.run(&set_role).unwrap();
    assert_rejected(&mut taken, request(&before), "not found");
    roll_back(&mut taken, RollbackTarget::Undo(2)).unwrap();
    assert_eq!(short(&mut taken), before);
    // A rollback passes through changes of the account alone.
    roll_back(&mut taken, RollbackTarget::Undo(3)).unwrap();
    assert!(taken.run(&RemoveRole { holder }).unwrap());
    roll_back(&mut taken, RollbackTarget::Version(3)).unwrap();
    assert_eq!(short(&mut taken), before);

    // A renamed user's role does not come back beside itself, and one removal takes all of it.
    let (full, mut renamed) = (export(&mut old), site_with(&[("audra", "namesake"), ("audrey", ID)]));
    apply(&mut renamed, &with_secrets(&short(&mut old))).unwrap();
    renamed.run(&set_role).unwrap();
    let mut twice = request(&json!({ "policies": full["policies"] }));
    assert_rejected(&mut renamed, twice.clone(), "both the roles");
    twice.options.enforce = true;
    renamed.run(&twice).unwrap();
    let (username, resolver) = (Some("audrey".to_owned()), Some("staff".to_owned()));
    let holder = RoleHolder { username, resolver, ..RoleHolder::default() };
    assert!(renamed.run(&RemoveRole { holder }).unwrap());
    assert_eq!(roles(&mut renamed), ["admin owner", "helpdesk helpdesk"]);

    // A policy file has no IDs.
    let policies = Configuration::load(&old).policies;
    let auditor = policies.iter().filter(|policy| policy.name.as_str().starts_with("role_auditor"));
    let import = ImportPolicy {
        file: Some(import_export::export(auditor.map(AsRef::as_ref))),
        ..ImportPolicy::default()
    };
    assert!(old.decide(&import).reply.is_ok());
    let refusal = site_with(&[("audra", "namesake")]).run(&import).unwrap_err();
    assert!(refusal.to_string().contains("which account"), "{refusal}");

    let mut file = with_secrets(&short(&mut old));
    file["roles"]["auditor"] = json!([{ "resolver": "staff", "login": "audra", "ended": true }]);
    let mut new = site_with(&[("audra", "namesake")]);
    apply(&mut new, &file).unwrap();
    assert!(account(&new).contains("Removed"));
    assert_eq!(short(&mut new)["roles"], file["roles"]);
}

#[test]
fn a_group_without_an_id_is_the_one_that_has_the_name_now() {
    let mut state = guide_site();
    let (user, group) =
        (state.directory.last_mut().unwrap(), |id, name| std::sync::Arc::new(Group::new(id, name)));
    std::sync::Arc::make_mut(&mut user.entry).groups.list =
        vec![group("helpdesk", "alumni"), group("new", "desk")];
    let mut file = json!({ "roles": { "auditor": [{ "resolver": "staff", "group": "desk" }] } });
    apply(&mut state, &file).unwrap();
    // The node still has the list of users from before the rename.
    let user = state.directory.last().unwrap();
    let resolver = Configuration::load(&state).sources[&user.resolver].clone();
    let listed = Answer::Roster(Roster::from_entries(std::slice::from_ref(&user.entry)).into());
    state.answers.push((Question::Roster { resolver, freshness: Freshness::Cached }, listed));
    let user = state.directory.last_mut().unwrap();
    std::sync::Arc::make_mut(&mut user.entry).groups.list =
        vec![group("new", "former"), group("newer", "desk")];
    file["roles"] = json!({ "administrator": file["roles"]["auditor"] });
    apply(&mut state, &file).unwrap();
    assert_eq!(
        short(&mut state)["roles"]["administrator"],
        json!([{ "resolver": "staff", "group": "desk", "id": "newer" }])
    );
}

#[test]
fn an_older_role_does_not_come_back_beside_the_current_one() {
    let mut state = guide_site();
    let older = export(&mut state);
    let [first, second] = ["helpdesk", "administrator"].map(|role| {
        let file = json!({ "roles": { role: [{ "resolver": "staff", "login": "audra" }] } });
        apply(&mut state, &file).unwrap().version
    });
    let refusal = roll_back(&mut state, RollbackTarget::Undo(first)).unwrap_err().to_string();
    assert!(refusal.contains("both the roles"), "{refusal}");
    assert_rejected(&mut state, request(&json!({ "policies": older["policies"] })), "both the roles");
    for version in [second, first] {
        roll_back(&mut state, RollbackTarget::Undo(version)).unwrap();
    }
    assert_eq!(roles(&mut state), ["admin owner", "audra auditor", "helpdesk helpdesk"]);
}

#[test]
fn a_limited_administrator_can_apply_an_export_but_not_change_its_roles() {
    let mut state = guide_site();
    state.run(&AddAdmin { login: Some("eve".into()), password: Some(PASSWORD.into()) }).unwrap();
    let holder = RoleHolder { username: Some("eve".into()), ..RoleHolder::default() };
    state.run(&SetRole { holder, role: RoleParams { name: Some("helpdesk".into()), realms: None } }).unwrap();
    let writer = json!({ "scope": "system", "action": "read, write", "user": "eve", "realm": "*" });
    apply(&mut state, &json!({ "policies": { "eve": writer } })).unwrap();
    sign_in(&mut state, "eve");
    assert_export_changes_nothing(&mut state);
    assert_rejected(
        &mut state,
        request(&json!({ "roles": { "owner": ["eve"] } })),
        "requires the Owner role",
    );
}

#[test]
fn edited_policies_of_roles_and_of_the_portal_stay_policies() {
    let mut state = guide_site();
    state.run(&SetSelfEnrollment { enabled: true, ..SetSelfEnrollment::default() }).unwrap();
    assert_eq!(short(&mut state)["self_enrollment"]["mode"], "enable");
    let mut file = export(&mut state);
    let policies = file["policies"].as_object_mut().unwrap();
    policies.retain(|name, _| name.starts_with("role_helpdesk") || name == "self_enrollment_portal");
    policies.values_mut().for_each(|policy| policy["client"] = json!("10.0.0.0/8"));
    apply(&mut state, &file).unwrap();
    let mut exported = short(&mut state);
    assert_eq!(exported["policies"].as_object().unwrap().len(), 2);
    assert!(exported["roles"].get("helpdesk").is_none());
    assert_export_changes_nothing(&mut state);

    exported["self_enrollment"]["mode"] = json!("invite-only");
    assert_eq!(apply(&mut state, &exported).unwrap().items.len(), 1);
    let portal = state.run(&GetSelfEnrollment).unwrap();
    assert!(portal.portal && !portal.enabled);
}

#[test]
fn a_file_never_revives_a_revoked_key() {
    let (mut state, file) = (guide_site(), examples(GUIDE).remove(0));
    let keys = |state: &TestState| {
        Configuration::load(state).applications[&"ssh".into()].record.connection.keys.len()
    };
    let add = |key: Option<&str>| AddApplicationKey { name: "ssh".into(), secret: key.map(SecretText::from) };
    assert!(state.run(&add(Some(SECRET))).unwrap_err().to_string().contains("already"));
    let second = state.run(&add(None)).unwrap().id;
    assert_eq!(apply(&mut state, &file).unwrap().items, []);
    for (id, left) in [(None, 1), (Some(second), 0)] {
        state.run(&RevokeApplicationKey { name: "ssh".into(), id }).unwrap();
        assert_rejected(&mut state, request(&file), "is not one of its keys");
        assert_eq!(keys(&state), left);
    }
}
