//! Realm aliases, and login names with a domain part.

use std::sync::Arc;

use tessera_core::decide::diagnosis::{Diagnose, Diagnosis};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::radius::RadiusLogin;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, SignInFields};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::system::radius_clients::SetRadiusClient;
use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::users::realm::{DelRealm, SetRealm};
use tessera_core::decide::users::realm_aliases::ChangeRealmAliases;
use tessera_core::decide::users::userlist::UserList;
use tessera_core::decision::facts::Question;
use tessera_core::record::{Key, Parameter, RealmV1, Record, ResolverKind, ResolverV1};
use tessera_core::resolver::resolver_name::spec;

use super::cases;
use super::site::{
    HOTP_CODES, Site, TestPolicy, answer, init_request, pin_and_otp, policy_with_action, request,
};
use crate::state::TestState;
use crate::tokens::some_string;

/// Different login names for the user hans. Only the resolver recognizes the last three.
const LOGIN_NAME_VARIANTS: [&str; 8] = [
    "hans",
    "hans@r1",
    r"R1\hans",
    r"CORP\hans",
    "hans@Corp.Example",
    r"NT\hans",
    "h.meyer@example.com",
    "eva@corp.example",
];

const fn authorization_policy(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).name("A").scope("authorization")
}

fn add(realm: &str, alias: &str) -> ChangeRealmAliases {
    ChangeRealmAliases { realm: some_string(realm), add: vec![alias.to_owned()], remove: Vec::new() }
}

fn in_realm(user: &str, realm: &str) -> UserParams {
    UserParams { realm: some_string(realm), ..UserParams::login(user) }
}

impl Site {
    fn with_aliases(&mut self) -> &mut Self {
        for (realm, alias) in [("r1", "CORP"), ("r1", "corp.example"), ("r2", "lab")] {
            self.state.run(&add(realm, alias)).unwrap();
        }
        let names = LOGIN_NAME_VARIANTS.iter().skip(5).map(ToString::to_string).collect();
        let hans = self.state.directory.first_mut().unwrap();
        Arc::make_mut(&mut hans.entry).multi_valued.insert("username".to_owned(), names);
        self
    }

    /// Moves the users `hans` and `eva` to Active Directory, which becomes the only resolver of this realm.
    fn with_windows_realm(&mut self, realm: &str) {
        let parameters = [("UIDTYPE".into(), Parameter::Plain("objectGUID".into()))].into();
        let resolver = ResolverV1 { kind: ResolverKind::Ldap, parameters, readonly: false };
        self.state.put(Key::Resolver("ad".into()), Record::Resolver(resolver.into()));
        let directory = spec(ResolverKind::Ldap, "ad");
        self.state.directory.iter_mut().take(2).for_each(|user| user.resolver = directory.clone());
        self.state
            .put(Key::Realm(realm.into()), Record::Realm(RealmV1 { resolvers: vec![directory] }.into()));
    }

    fn explain_login(&mut self, user: &str) -> Diagnosis {
        self.state.run(&Diagnose { user: UserParams::login(user), ..Diagnose::default() }).unwrap()
    }
}

cases! {
    aliases_are_valid_and_unique(site) {
        site.with_aliases().state.add_realm("linotp_admins", &["res2"]);
        for (request, expected) in [
            (add("r2", "Corp"), "already an alias of realm r1"),
            (add("r2", "R1"), "already the name of a realm"),
            (add("r2", "r2"), "already the name of a realm"),
            (add("typo", "new"), "not found"),
            (add("linotp_admins", "new"), "cannot have aliases"),
            (add("r2", ""), "1 to 200"),
            (add("r2", "*"), "1 to 200"),
            (add("r2", "a b"), "1 to 200"),
            (add("r2", &"a".repeat(201)), "1 to 200"),
            (ChangeRealmAliases { add: (0..100).map(|number| format!("a{number}")).collect(), ..add("r2", "") }, "at most 100"),
        ] {
            let message = site.state.run(&request).unwrap_err().to_string();
            assert!(message.contains(expected), "{message}");
        }
        assert_eq!(site.state.run(&add("r1", "corp")).unwrap().len(), 2);
    }

    aliases_last_as_long_as_their_realm(site) {
        let set = |name| SetRealm { realm: some_string(name), resolvers: some_string(TestState::spec("res2").as_str()) };
        site.with_aliases().state.run(&set("r2")).unwrap();
        site.state.run(&ChangeRealmAliases { remove: vec!["lab".to_owned()], ..add("r1", "corp") }).unwrap();
        assert!(site.state.run(&set("LAB")).unwrap_err().to_string().contains("alias of realm r2"));
        assert_eq!(site.state.run(&DelRealm { realm: some_string("lab") }), Ok(false));
        assert_eq!(site.state.run(&DelRealm { realm: some_string("r2") }), Ok(true));
        assert_eq!(site.state.run(&set("lab")), Ok(()));
    }

    all_spellings_share_token_and_audit_identity(site) {
        site.with_aliases();
        for (counter, name) in LOGIN_NAME_VARIANTS.into_iter().enumerate() {
            site.check(name, &pin_and_otp(counter), true);
            let row = site.state.last_audit();
            assert_eq!((&*row.user, &*row.realm), ("hans", "r1"), "{name}");
            site.check("hans", &pin_and_otp(counter), false);
            assert_eq!(site.explain_login(name).login, "hans");
        }
        let before = site.failures("H1");
        for name in LOGIN_NAME_VARIANTS {
            site.check(name, "1234000000", false);
        }
        assert_eq!(site.failures("H1"), before + 8);
    }

    radius_client_accepts_its_own_realm_and_no_other(site) {
        site.with_aliases().enroll("M1", "1234", "max", "lab");
        site.state.set("DefaultRealm", "r2");
        let client = SetRadiusClient { name: "vpn".to_owned(), address: Some(vec!["192.0.2.9".into()]), realm: some_string("corp"), ..SetRadiusClient::default() };
        site.state.run(&client).unwrap();
        let mut accepts = |user: &str, counter| {
            let password = Some(pin_and_otp(counter).as_str().into());
            let login = RadiusLogin { radius_client: "vpn".to_owned(), user: user.to_owned(), password, ..RadiusLogin::default() };
            site.state.run(&login).unwrap().accepted()
        };
        for name in ["max", "max@r2", r"LAB\max", "max@lab@r1", "max@r2@nowhere", "hans@r2", "hans@r12", r"OTHER\hans", "eva"] {
            assert!(!accepts(name, 0), "{name}");
        }
        for (counter, name) in LOGIN_NAME_VARIANTS.into_iter().enumerate() {
            assert!(accepts(name, counter), "{name}");
        }
        site.check(r"LAB\max", &pin_and_otp(0), true);
    }

    exclusions_apply_to_all_spellings(site) {
        site.with_aliases();
        for users in ["*, !hans", "*, !hans@r1", "eva"] {
            site.policy(authorization_policy("authorize").user(users));
            for name in LOGIN_NAME_VARIANTS {
                site.check(name, &pin_and_otp(0), false);
            }
        }
    }

    no_spelling_skips_the_token(site) {
        site.with_aliases().policy(policy_with_action("passthru"));
        site.state.set("PassOnUserNotFound", "True");
        site.state.set("PassOnUserNoToken", "True");
        let unrecognized = [r"OTHER\hans", "hans@other", "hans@", r"\hans", r"A\hans@b", r"A\B\hans", "hans @a@b", "hans@a@b@c", r"X\h.meyer@example.com"];
        for name in LOGIN_NAME_VARIANTS.into_iter().chain(unrecognized) {
            for realm in ["", "r1", "corp", "typo"] {
                site.assert_no_challenge(&Check { user: in_realm(name, realm), ..request("", "pw-hans") });
            }
            assert!(site.explain_login(name).rules.is_empty(), "{name}");
        }
        site.state.set("DefaultRealm", "r2");
        site.check("h.meyer@example.com", "pw-hans", false).check(r"NT\hans", "pw-hans", false);
        for name in ["guest", r"CORP\guest", "guest@other"] {
            site.check(name, "anything", true);
        }
        site.state.unavailable_resolvers.insert(TestState::spec("res1"));
        site.check("h.meyer@example.com", "pw-hans", false);
    }

    all_spellings_share_the_cached_login(site) {
        site.with_aliases().policy(policy_with_action("auth_cache=60s/7"));
        site.check("hans", &pin_and_otp(0), true).check("eva", &pin_and_otp(0), false);
        for name in &LOGIN_NAME_VARIANTS[1..] {
            site.check(name, &pin_and_otp(0), true);
        }
        site.check("hans", &pin_and_otp(0), false);
    }

    challenge_can_be_answered_under_another_spelling(site) {
        site.with_aliases().policy(policy_with_action("challenge_response=*"));
        for (name, otp) in LOGIN_NAME_VARIANTS.into_iter().zip(HOTP_CODES) {
            let transaction = site.challenge(&request(r"CORP\hans", "1234"));
            site.assert_no_challenge(&answer(r"CORP\eva", otp, &transaction));
            assert!(site.state.run(&answer(name, otp, &transaction)).unwrap().accepted(), "{name}");
        }
    }

    portal_accepts_all_spellings(site) {
        site.with_aliases().enable_portal();
        for (name, owner) in LOGIN_NAME_VARIANTS.map(|name| (name, "hans")).into_iter().chain([(r"LAB\max", "max")]) {
            for user in [owner, "eva"] {
                let password = format!("pw-{user}").as_str().into();
                let credentials = Credentials::Password(SignInFields { login: name.to_owned(), password, ..SignInFields::default() });
                let session = site.state.run(&SignIn { kind: SessionKind::Portal, credentials }).unwrap();
                assert_eq!(session.is_some(), user == owner, "{name} {user}");
            }
        }
    }

    domain_distinguishes_users_with_the_same_login(site) {
        site.with_aliases().enable_portal();
        site.state.add_user("res2", "hans", "another");
        site.state.add_realm("r1", &["res1", "res2"]);
        site.check("hans", &pin_and_otp(0), false).check(r"NT\hans", &pin_and_otp(0), true);
        site.state.directory[0].password = r"pw-NT\hans".to_owned();
        let session = site.sign_in(SessionKind::Portal, r"NT\hans");
        assert!(site.is_valid_session(&session));
    }

    aliases_grant_no_permissions(site) {
        site.with_aliases().policy(policy_with_action("*").scope("admin").realm("r2"));
        for (user, realm, is_allowed) in [("max@lab", "", true), ("", "LAB", true), (r"CORP\hans", "", false), (r"NT\hans", "", false), ("", "corp", false)] {
            let listed = site.state.run(&UserList { user: in_realm(user, realm), terms: Vec::new() });
            assert_eq!(listed.ok().map(|found| found.users.len()), is_allowed.then_some(1), "{user} {realm}");
            let serial = format!("N{}", user.len() + realm.len());
            assert_eq!(site.init(&init_request(&serial, "", user, realm)).is_ok(), is_allowed, "{user} {realm}");
            assert!(!is_allowed || site.state.token(&serial).realms == ["r2".into()]);
        }
    }

    setrealm_moves_all_spellings(site) {
        site.with_aliases().add_user("res2", "hans", &[]);
        site.enroll("H2", "other", "hans", "r2");
        site.policy(authorization_policy("setrealm=lab").realm("r1").user("hans"));
        for (name, otp) in LOGIN_NAME_VARIANTS.into_iter().zip(HOTP_CODES) {
            site.check(name, &format!("other{otp}"), true);
        }
    }

    setrealm_maps_domains_that_are_not_realms(site) {
        site.enroll("M1", "1234", "max", "r2");
        site.policy(authorization_policy("setrealm=r2")).check("max@lab.example", &pin_and_otp(0), true);
        site.add_user("res1", "max@lab.example", &[]);
        site.policy(authorization_policy("setrealm=r2").realm("lab.example")).check("max@lab.example", &pin_and_otp(1), true);
        site.assert_no_challenge(&Check { user: in_realm("max@lab.example", "r1"), ..request("", &pin_and_otp(2)) });
    }

    name_that_is_also_another_users_principal_name_is_ambiguous(site) {
        site.with_aliases().with_windows_realm("example.com");
        assert_eq!(site.explain_login("h.meyer@example.com").login, "hans");
        Arc::make_mut(&mut site.state.directory[1].entry).login = "h.meyer".to_owned();
        assert_eq!(site.explain_login("h.meyer@example.com").reason.name(), "ambiguous_user");
        assert_eq!(site.explain_login("hans@example.com").login, "hans");
    }

    upstream_server_gets_the_login_without_the_windows_domain(site) {
        site.with_aliases().with_windows_realm("r1");
        site.policy(policy_with_action("forward_server=https://old.example/validate/check"));
        site.verdict(r"NT\hans", "pw-hans");
        assert!(matches!(site.state.questions.last(), Some(Question::ForwardLogin { login, .. }) if login.user == "hans"));
    }

    unavailable_resolver_is_queried_for_only_one_spelling(site) {
        site.with_aliases().state.unavailable_resolvers.insert(TestState::spec("res1"));
        site.state.questions.clear();
        site.check(r"CORP\hans", &pin_and_otp(0), false);
        assert_eq!(site.state.questions.len(), 1);
    }
}

#[test]
fn a_name_that_a_policy_uses_for_a_realm_becomes_no_alias() {
    let ban = authorization_policy("authorize=false");
    for (policy, is_added) in [
        (ban.realm("r2"), false),
        (ban.realm("r2").inactive(), false),
        (ban.realm("*").user("max@r2"), false),
        (policy_with_action("passthru").name("A").realm("*, !r2"), false),
        (authorization_policy("setrealm=r2").realm("r1"), false),
        (ban.realm("r12"), true),
        (authorization_policy("setrealm=r1").realm("r2"), true),
    ] {
        let mut site = Site::new();
        site.policy(policy).state.run(&DelRealm { realm: some_string("r2") }).unwrap();
        let result = site.state.run(&Checked { request: add("r12", "R2"), is_strict: true });
        assert_eq!(result.is_ok(), is_added, "{result:?}");
        assert!(result.err().is_none_or(|error| error.to_string().contains("policy A names the realm r2")));
    }
}
