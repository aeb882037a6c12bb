//! Draws a site and its history from a seed, and tries every kind of login after each change.
//!
//! `record.sh` compiles this file against release 0.3.0, so it may use only what that release has. No draw depends on a
//! reply, so both versions get the same requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tessera_core::configuration::application::hash_key;
use tessera_core::context::Request;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, SignInFields};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::system::policy::SetPolicy;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove};
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::decide::users::realm::{DelRealm, SetRealm};
use tessera_core::decide::users::resolver::{DelResolver, MigrateResolver, SetResolver};
use tessera_core::decision::facts::Administrator;
use tessera_core::record::{
    AdminV1, ApplicationKeyV1, ApplicationKind, ApplicationV1, ConnectionV1, FirstFactor, Key, Record,
    ResolverKind, ResolverV1, SessionStage,
};
use tessera_core::secret::{Purpose, hmac_sha256};
use tessera_core::settings::organizations::organization_key;
use tessera_core::settings::user_lookup::first_resolver_key;
use tessera_core::state::StateRead as _;
use tessera_core::token::init::{Init, SeedSource};

use crate::state::TestState;
use crate::tokens::check_request;

/// `part` reads the same directory as `main`. `next` may replace them, and `shop` has other people.
pub(crate) const RESOLVERS: [&str; 4] = ["main", "part", "next", "shop"];
const REALMS: [&str; 4] = ["office", "wifi", "lab", "store"];
const LOGINS: [&str; 2] = ["anna", "ben"];
const PASSWORD: &str = "secret";
const FILE: &str = "/srv/users";
pub(crate) const STEPS: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Way {
    Exemption,
    NamedExemption,
    Grace,
    Token,
    PortalPassword,
    PortalToken,
}

pub(crate) const WAYS: [Way; 6] =
    [Way::Exemption, Way::NamedExemption, Way::Grace, Way::Token, Way::PortalPassword, Way::PortalToken];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Probe {
    pub(crate) login: &'static str,
    pub(crate) realm: &'static str,
    pub(crate) way: Way,
}

pub(crate) fn probes() -> impl Iterator<Item = Probe> {
    let users = REALMS.into_iter().flat_map(|realm| LOGINS.map(|login| (login, realm)));
    users.flat_map(|(login, realm)| WAYS.map(|way| Probe { login, realm, way }))
}

pub(crate) struct World {
    pub(crate) state: TestState,
    /// What has happened, for the message of a failure.
    pub(crate) log: Vec<String>,
    /// The resolvers that have had an organization, or a part in a replacement.
    pub(crate) replaced: BTreeSet<&'static str>,
    /// The number of steps after which the cluster is upgraded.
    pub(crate) upgrade_after: usize,
    members: BTreeMap<&'static str, Vec<&'static str>>,
    changes_resolvers: bool,
    seed: u32,
    draws: u32,
    tokens: usize,
}

impl World {
    pub(crate) fn new(seed: u32) -> Self {
        let mut world = Self {
            state: TestState::new(),
            log: Vec::new(),
            replaced: BTreeSet::new(),
            upgrade_after: 0,
            members: BTreeMap::new(),
            changes_resolvers: !seed.is_multiple_of(3),
            seed,
            draws: 0,
            tokens: 0,
        };
        world.upgrade_after = world.below(STEPS);
        world.state.set_format_level(6);
        world.add_directories();
        world.add_realms();
        world.add_rules();
        world.enroll();
        world
    }

    fn below(&mut self, limit: usize) -> usize {
        self.draws += 1;
        usize::from(hmac_sha256(&self.seed.to_be_bytes(), &[&self.draws.to_be_bytes()])[0]) % limit
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    fn add_directories(&mut self) {
        let forms = ["", "0123456789abcdef", "uid="];
        let (old, new) = (self.pick(&forms), self.pick(&forms));
        let numbers = self.pick(&[[1, 2], [2, 1], [3, 4]]);
        let shop = self.pick(&[[1, 2], [2, 1], [5, 6]]);
        let directories = [(old, [1, 2]), (old, [1, 2]), (new, numbers), ("", shop)];
        for (resolver, (form, numbers)) in RESOLVERS.into_iter().zip(directories) {
            self.state.add_realm("office", &[resolver]);
            for (login, number) in LOGINS.into_iter().zip(numbers) {
                self.add_user(resolver, login, &format!("{form}{number}"));
            }
        }
    }

    fn add_user(&mut self, resolver: &str, login: &str, id: &str) {
        self.log.push(format!("{resolver} has {login} as {id}"));
        self.state.add_user(resolver, login, id);
        PASSWORD.clone_into(&mut self.state.directory.last_mut().unwrap().password);
    }

    fn add_realms(&mut self) {
        let wifi = self.pick(&[&["main"][..], &["part"], &["main", "part"]]);
        let lab = self.pick(&[&["next"][..], &["next"], &["part"], &["main", "shop"]]);
        for (realm, resolvers) in REALMS.into_iter().zip([&["main"][..], wifi, lab, &["shop"]]) {
            self.log.push(format!("{realm} uses {resolvers:?}"));
            self.state.add_realm(realm, resolvers);
            self.members.insert(realm, resolvers.to_vec());
        }
        if self.below(2) == 0 {
            self.log.push("lab prefers its first resolver".to_owned());
            self.state.set(&first_resolver_key("lab"), "True");
        }
    }

    fn add_rules(&mut self) {
        let admins = ResolverV1 { kind: ResolverKind::Sql, parameters: BTreeMap::new(), readonly: true };
        self.state.put(Key::Resolver("LinOTP_local_admins".into()), Record::Resolver(admins.into()));
        let password = self.state.keyring.seal(Purpose::Administrator, "root", b"hash", [1; 12]).unwrap();
        self.state.put(Key::Admin("root".into()), Record::Admin(AdminV1 { password }.into()));
        self.policy("all", "authentication", "passOnNoToken", "*", "192.0.2.1");
        self.policy("named", "authentication", "passOnNoToken", &REALMS.join(","), "192.0.2.2");
        self.policy("portal", "selfservice", "mfa_login, mfa_passOnNoToken, enrollTOTP", "*", "*");
        if self.below(6) == 0 {
            let realm = self.pick(&REALMS);
            self.policy("relay", "authentication", "forward_server=https://otp.example/", realm, "192.0.2.9");
        }
        for realm in REALMS {
            let keys = vec![ApplicationKeyV1 { hash: hash_key(realm), created_at: self.state.now }];
            let application = ApplicationV1 {
                kind: ApplicationKind::Api,
                enabled: true,
                connection: ConnectionV1 { keys, ..ConnectionV1::default() },
                realm: realm.into(),
                groups: Vec::new(),
                first_factor: FirstFactor::Password,
                methods: None,
                grace_until: Some(self.state.now.plus_seconds(86_400)),
                prompts_for_otp: false,
                replies: Vec::new(),
            };
            self.state.put(Key::Application(realm.into()), Record::Application(Arc::new(application)));
        }
    }

    fn policy(&mut self, name: &str, scope: &str, action: &str, realm: &str, client: &str) {
        let [name, scope, action, realm, client, user] =
            [name, scope, action, realm, client, "*"].map(|text| Some(text.to_owned()));
        let note = format!("policy {name:?} in {realm:?}");
        let policy = SetPolicy { name, scope, action, realm, client, user, ..SetPolicy::default() };
        assert!(self.administer(&note, &policy));
    }

    fn administer<R: Request>(&mut self, note: &str, request: &R) -> bool {
        self.state.now = self.state.now.plus_seconds(1);
        self.state.caller.administrator = Some(Administrator {
            login: "root".to_owned(),
            lowercase_login: None,
            realm: "linotp_admins".to_owned(),
            resolver: "useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins".into(),
        });
        let is_done = self.state.run(request).is_ok();
        self.state.caller.administrator = None;
        self.log.push(format!("{note}{}", if is_done { "" } else { " (refused)" }));
        is_done
    }

    fn user(&mut self) -> UserParams {
        let (login, realm) = (self.pick(&["anna", "anna", "ben"]), self.pick(&REALMS));
        UserParams { user: login.to_owned(), realm: Some(realm.to_owned()), res_conf: None }
    }

    fn serial(&mut self) -> String {
        format!("T{}", 1 + self.below(self.tokens))
    }

    fn enroll(&mut self) {
        self.tokens += 1;
        let (serial, user) = (format!("T{}", self.tokens), self.user());
        let note = format!("enroll {serial} for {}@{:?}", user.user, user.realm);
        let request = Init {
            serial: Some(serial),
            token_type: Some("pw".to_owned()),
            seed: SeedSource { provided: Some("otp".into()), generate: false },
            user,
            ..Init::default()
        };
        self.administer(&note, &request);
    }

    pub(crate) fn step(&mut self) {
        match self.below(if self.changes_resolvers { 22 } else { 12 }) {
            0 => self.enroll(),
            1..6 => self.change_token(),
            6..10 => self.change_directory(),
            10..12 => {
                let resolver = self.pick(&RESOLVERS);
                let was_down = self.state.unavailable_resolvers.contains(&TestState::spec(resolver));
                self.state.unavailable_resolvers.clear();
                self.state.unavailable_resolvers.extend((!was_down).then(|| TestState::spec(resolver)));
                self.log.push(format!("down: {:?}", (!was_down).then_some(resolver)));
            }
            12..16 => self.change_realm(),
            _ => self.change_resolver(),
        }
    }

    fn change_token(&mut self) {
        let (serial, user) = (self.serial(), self.user());
        let (serials, name) = (vec![serial.clone()], format!("{}@{:?}", user.user, user.realm));
        match self.below(6) {
            0 => self.administer(&format!("remove {serial}"), &Remove { serials, ..Remove::default() }),
            1 => self.administer(&format!("remove all of {name}"), &Remove { user, ..Remove::default() }),
            2 | 3 => self.administer(&format!("{serial} to {name}"), &Assign { serials, user, pin: None }),
            4 => {
                let realms = self.pick(&["", "", "office", "lab", "wifi,store"]);
                let request =
                    SetTokenRealms { serial: Some(serial.clone()), realms: Some(realms.to_owned()) };
                self.administer(&format!("{serial} in {realms:?}"), &request)
            }
            _ => {
                self.state.now = self.state.now.plus_seconds(1);
                self.log.push(format!("{name} logs in"));
                self.state
                    .run(&check_request(&format!("{}@{}", user.user, user.realm.unwrap()), "otp"))
                    .is_ok()
            }
        };
    }

    fn change_directory(&mut self) {
        let resolvers =
            self.pick(&[&["main", "part"][..], &["main", "part"], &["part"], &["next"], &["shop"]]);
        let (login, change, id) = (self.pick(&LOGINS), self.below(4), 100 + self.draws);
        self.log.push(format!(
            "{resolvers:?}: {login} {}",
            ["is gone", "has a new ID"].get(change).unwrap_or(&"swaps logins")
        ));
        for resolver in resolvers {
            let spec = TestState::spec(resolver);
            self.state
                .directory
                .retain(|user| change != 0 || user.resolver != spec || user.entry.login != login);
            for user in self.state.directory.iter_mut().filter(|user| user.resolver == spec && change != 0) {
                let entry = Arc::make_mut(&mut user.entry);
                if change > 1 {
                    entry.login = if entry.login == "anna" { "ben" } else { "anna" }.to_owned();
                } else if entry.login == login {
                    entry.user_id = format!("{}{id}", entry.user_id).as_str().into();
                }
            }
        }
    }

    fn change_realm(&mut self) {
        let (realm, other) = (self.pick(&REALMS), self.pick(&RESOLVERS));
        let mut resolvers = self.members[realm].clone();
        self.replaced.extend(resolvers.iter().chain([&other]));
        match self.below(5) {
            0 => {
                // A realm that an application uses cannot be deleted.
                let key = Key::Application(realm.into());
                let application = self.state.record(&key).unwrap().record;
                self.state.delete(key.clone());
                self.administer(&format!("delete {realm}"), &DelRealm { realm: Some(realm.to_owned()) });
                self.state.put(key, application);
                resolvers = vec![other];
            }
            1 if !resolvers.contains(&other) => resolvers.push(other),
            2 if resolvers.len() > 1 => drop(resolvers.remove(0)),
            _ => resolvers = vec![other],
        }
        let specs: Vec<_> = resolvers.iter().map(|name| TestState::spec(name).to_string()).collect();
        let request = SetRealm { realm: Some(realm.to_owned()), resolvers: Some(specs.join(",")) };
        self.administer(&format!("{realm} uses {resolvers:?}"), &request);
        self.members.insert(realm, resolvers);
    }

    fn change_resolver(&mut self) {
        let (one, other) = (self.pick(&RESOLVERS), self.pick(&RESOLVERS));
        let name = Some(one.to_owned());
        self.replaced.insert(one);
        match self.below(7) {
            0..2 => {
                self.replaced.insert(other);
                let request = MigrateResolver { from: name, to: Some(other.to_owned()) };
                self.administer(&format!("move tokens from {one} to {other}"), &request);
            }
            2 => drop(self.administer(&format!("delete {one}"), &DelResolver { resolver: name })),
            3 => {
                let exists = self.state.record(&Key::Resolver(one.into())).is_some();
                let request = SetResolver {
                    previous_name: name.clone().filter(|_| exists),
                    name,
                    kind: Some("passwdresolver".to_owned()),
                    parameters: [("fileName".to_owned(), format!("{FILE}{}", self.draws))].into(),
                    readonly: None,
                };
                self.administer(&format!("point {one} at another file"), &request);
            }
            _ => {
                let organization = self.pick(&["corp", "corp", "corp", "acme"]);
                self.log.push(format!("{one} is in {organization}"));
                self.state.set(&organization_key(one), organization);
            }
        }
    }

    /// Stores nothing.
    pub(crate) fn admits(&mut self, Probe { login, realm, way }: Probe) -> bool {
        let name = format!("{login}@{realm}");
        self.state.caller.application_key = (way == Way::Grace).then(|| hash_key(realm));
        let client = [(Way::Exemption, "192.0.2.1"), (Way::NamedExemption, "192.0.2.2")];
        let client = client.into_iter().find(|(other, _)| *other == way);
        client.map_or("192.0.2.7", |(_, address)| address).clone_into(&mut self.state.caller.client);
        let fields = |otp: &str| SignInFields {
            login: login.to_owned(),
            realm: Some(realm.to_owned()),
            password: PASSWORD.into(),
            otp: otp.into(),
        };
        let mut signs_in = |credentials| {
            let reply = self.state.decide(&SignIn { kind: SessionKind::Userservice, credentials }).reply;
            matches!(reply, Ok(Some((_, SessionStage::Complete))))
        };
        let is_admitted = match way {
            Way::PortalPassword => signs_in(Credentials::Password(fields(""))),
            Way::PortalToken => signs_in(Credentials::SingleStep(fields("otp"))),
            Way::Exemption | Way::NamedExemption | Way::Grace | Way::Token => {
                let request = check_request(&name, if way == Way::Token { "otp" } else { PASSWORD });
                self.state.decide(&request).reply.is_ok_and(|verdict| verdict.accepted())
            }
        };
        self.state.caller.application_key = None;
        "192.0.2.7".clone_into(&mut self.state.caller.client);
        is_admitted
    }
}
