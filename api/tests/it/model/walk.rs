//! One world: a node, its model, and the random changes that are applied to both.

mod attempts;
mod single_sign_on;

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::changes::{self, Caller, Change, Draw, Route};
use super::entry_points::{Claim, EntryPoint};
use super::keys::Secret;
use super::old_server::OldToken;
use super::oracle::{Authority, Violation};
use super::random::Random;
use super::site::Site;
use super::state::{Account, Actor, Model, Policy, Session, Staff, all_realms};
use crate::oidc::browser::Params;
use crate::server::TestResponse;

/// The number of successful changes in a walk.
const STEPS: usize = 20;
const DRAWS_MAX: usize = 8 * STEPS;
/// The routes that may prepare a world, whether or not its walk uses them. The Owner calls all but the last.
const PREPARATIONS: [&str; 9] = [
    "/admins/roles/set",
    "/system/changeRealmAliases",
    "/system/setSelfEnrollment",
    "/system/setPolicy",
    "/system/setPolicy",
    "/admin/init",
    "/admin/tokenrealm",
    "/admin/loadtokens",
    "/admin/init",
];

pub(super) struct Report {
    /// The violation, with the seed and the steps that led to it.
    pub(super) failure: Option<String>,
    /// The routes, entry points and justifications of successful requests.
    pub(super) successes: BTreeSet<String>,
}

struct Walk {
    site: Site,
    model: Model,
    random: Random,
    staff: Vec<Staff>,
    policies: Vec<Policy>,
    entry_points: Vec<EntryPoint>,
    sessions: Vec<Session>,
    /// The OIDC sign-ins with a local token, and their cookies.
    browsers: Vec<(Claim, Params)>,
    /// The accounts that ever had a role. Only their logins and persons are tried as administrators, which is slow.
    administrators: Vec<Account>,
    log: Vec<String>,
    successes: BTreeSet<String>,
}

pub(super) async fn run(seed: u64) -> Report {
    let mut walk = Box::pin(Walk::start(Random(seed))).await;
    let failure = Box::pin(walk.run()).await.err().map(|violation| {
        format!("TESSERA_MODEL_SEED={seed} TESSERA_MODEL_WORLDS=1: {violation}\n{}", walk.log.join("\n"))
    });
    walk.site.stop().await;
    Report { failure, successes: walk.successes }
}

/// Returns the reply's JSON, unless it reports an error or that nothing was changed.
fn confirmation(reply: &TestResponse) -> Option<Value> {
    assert!(!reply.status.is_server_error(), "{reply:?}");
    let json = reply.json();
    let value = &json["result"]["value"];
    let is_noop = [json!(false), json!(0), json!({})].contains(value) || value["restored"] == json!([]);
    (json["result"]["status"] == true && !is_noop).then_some(json)
}

impl Walk {
    async fn start(mut random: Random) -> Self {
        let (mut site, mut model) = (Site::start().await, Model::default());
        model.config.realms = all_realms().into_iter().map(|realm| (realm, "users")).collect();
        model.config.realms.insert("wifi", random.pick(&["users", "users", "mirror"]));
        model.config.default_realm = Some("office");
        model.directory = ["alice", "bob"].map(|login| Account { login, person: model.add_person() }).into();

        let secret = Secret::numbered(0);
        let key = model.add_key(secret.clone(), Actor::User, "OLD");
        (model.persons[0].old_key, model.keys[key].is_copied) = (Some(key), true);
        site.old_server
            .lock()
            .unwrap()
            .tokens
            .insert(0, OldToken { serial: "OLD".to_owned(), secret, counter: 0 });

        let mut staff = vec![random.pick(&Staff::OF_ONE_REALM)];
        staff.extend(random.choose(Staff::OF_ALL_REALMS).filter(|_| random.one_in(3)));
        site.set_up(&model, &staff).await;
        let forward = random.pick(&[Policy::ForwardAll, Policy::ForwardTokenless]);
        let mut policies = vec![Policy::Passthru, Policy::Autoenrollment, Policy::Autoassignment, forward];
        policies.retain(|_| random.below(5) < 2);
        let entry_points = EntryPoint::ALL.into_iter().filter(|_| !random.one_in(3)).collect();
        let log = vec![format!("alice has key 0 on the old server; resolvers: {:?}", model.config.realms)];
        let (sessions, browsers, administrators, successes) = Default::default();
        Self {
            site,
            model,
            random,
            staff,
            policies,
            entry_points,
            sessions,
            browsers,
            administrators,
            log,
            successes,
        }
    }

    async fn run(&mut self) -> Result<(), Violation> {
        let empty = self.model.clone();
        for (number, path) in (1..).zip(PREPARATIONS) {
            let staff = if number == PREPARATIONS.len() { self.staff[0] } else { Staff::OWNER };
            if !self.random.one_in(5) {
                let route = changes::routes().find(|route| route.path == path).unwrap();
                self.change(route, staff, None).await?;
            }
        }
        self.try_secrets(&empty).await?;

        let routes: Vec<Route> = changes::routes()
            .filter(|route| self.random.below(7) <= route.weight)
            .flat_map(|route| std::iter::repeat_n(route, route.weight + 1))
            .collect();
        let restores_config = routes.iter().any(|route| route.path.starts_with("/system/config/"));
        let mut steps = 0;
        for _ in 0..DRAWS_MAX {
            if restores_config && self.model.saved_config.is_none() && self.random.one_in(6) {
                self.log.push("owner exports the configuration".to_owned());
                self.model.saved_config = Some(self.site.save_config(self.model.config.clone()).await);
            }
            let route = self.random.pick(&routes);
            steps += usize::from(self.step(route).await?);
            if steps == STEPS {
                break;
            }
        }
        self.try_secrets(&empty).await
    }

    /// Lets a random actor call the route. Returns true if the call succeeded.
    async fn step(&mut self, route: Route) -> Result<bool, Violation> {
        let is_restricted = self.random.one_in(if route.caller == Caller::Owner { 6 } else { 2 });
        let staff = if is_restricted { self.random.pick(&self.staff) } else { Staff::OWNER };
        let session = if route.caller == Caller::User { self.find_session().await? } else { None };
        if route.caller == Caller::User && session.is_none() {
            return Ok(false);
        }
        let Some(before) = self.change(route, staff, session.as_ref()).await? else { return Ok(false) };
        if route.caller == Caller::Owner && is_restricted {
            return Err("a restricted role changes the configuration");
        }
        self.try_secrets(&before).await?;
        Ok(true)
    }

    /// Calls the route in the session, or else as `staff`. If that succeeds, returns the previous model.
    async fn change(
        &mut self,
        route: Route,
        staff: Staff,
        session: Option<&Session>,
    ) -> Result<Option<Model>, Violation> {
        let actor = session.map_or(Actor::Staff(staff), |session| session.actor);
        let mut model = self.model.clone();
        let mut draw = Draw {
            random: &mut self.random,
            model: &mut model,
            actor,
            session,
            policies: &self.policies,
            old_server_url: &self.site.old_server_url,
        };
        let Some(Change { forms, effect, removal }) = (route.generate)(&mut draw) else { return Ok(None) };
        let mut json = Value::Null;
        for form in &forms {
            let reply = match session {
                Some(session) => self.site.post_in_session(&session.cookie, route.path, form).await,
                None => self.site.post_as(staff, route.path, form).await,
            };
            if let Some(ended) = session.filter(|_| reply.status == 401) {
                self.sessions.retain(|session| session.cookie != ended.cookie);
            }
            let Some(confirmed) = confirmation(&reply) else { return Ok(None) };
            json = confirmed;
        }
        let context = session
            .map(|session| format!(" as {}@{} ({:?})", session.account.login, session.realm, session.proof));
        let (name, value) =
            (actor.name() + &context.unwrap_or_default(), json["result"]["value"].to_string());
        self.log.push(format!("{name}: {} {:.200} -> {value:.60}", route.path, forms[0]));
        self.successes.insert(route.path.to_owned());

        effect(&mut model, &json);
        let mut authority = Authority::Staff(staff);
        if let Some(session) = session {
            self.model.check_session(session, route.path, &model)?;
            for open in self.sessions.iter_mut().filter(|open| open.cookie == session.cookie) {
                open.has_enrolled |= matches!(route.path, "/userservice/enroll" | "/userservice/assign");
            }
            authority = Authority::User(session.realm, session.proof);
        }
        model.settle(&self.model, authority, removal);
        let holders =
            model.directory.iter().filter(|account| model.config.role_holders.contains(&account.person));
        self.administrators.extend(holders);
        Ok(Some(std::mem::replace(&mut self.model, model)))
    }
}
