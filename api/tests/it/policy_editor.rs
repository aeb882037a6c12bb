//! Saves every choice in the policy editor's menus, and checks that it changes the reply to a real request.
//!
//! The choices are read from the editor's pages, so a new one fails until `policy_editor/choices.txt` has a case for it.

use std::collections::BTreeMap;

use axum::body::Body;
use http::header::COOKIE;
use http::{Request, StatusCode};
use tessera_api::ApiSettings;
use tessera_core::policy::value::ValueType;
use tessera_core::policy::{Scope, catalogue};
use tessera_core::record::{Key, Record};

use crate::server::{ADMIN, Admin, Server, form_request};
use crate::test_cluster::{records, restore_records};

const EDITOR: &str = "/manage/policies/new";
/// The hash of `demo`, generated with `openssl passwd -5 -salt tessera demo`.
const HASH: &str = "$5$tessera$7zEXYkOjTZ43cj7Gin3YmG6lcswLeZoO9xmqIbMIf/4";

fn read_source(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Returns the text between each occurrence of `prefix` and the next quote.
fn values_after(html: &str, prefix: &str) -> Vec<String> {
    html.split(prefix).skip(1).map(|rest| rest.split('"').next().unwrap().to_owned()).collect()
}

#[derive(Debug)]
struct Choice {
    scope: Scope,
    action: String,
    value: String,
    /// The value that the choice has to override.
    previous: String,
    /// Whether the choice is offered only in a policy that also has `*`.
    is_exception: bool,
}

/// Returns the menu for the first action of a draft. It is empty for a text field.
async fn menu(admin: &Admin<'_>, scope: Scope, draft: &str) -> Vec<String> {
    let page = admin.get(&format!("{EDITOR}?scope={scope}&do={draft}")).await.text();
    let Some((_, rest)) = page.split_once(r#"<select class="blank" name="do.0."#) else { return Vec::new() };
    let mut values = values_after(rest.split("</select>").next().unwrap(), "<option value=\"");
    values.retain(|value| !value.is_empty());
    values
}

async fn offered_choices(admin: &Admin<'_>, scope: Scope) -> Vec<Choice> {
    let page = admin.get(&format!("{EDITOR}?scope={scope}")).await.text();
    let actions = values_after(&page, r#"name="add" value=""#);
    let mut choices = Vec::new();
    for action in &actions {
        let draft = if is_flag(scope, action) { action.clone() } else { format!("{action}=") };
        let values = menu(admin, scope, &draft).await;
        let all_values = match actions.iter().any(|name| name == "*") {
            true => menu(admin, scope, &format!("{action},*")).await,
            false => values.clone(),
        };
        choices.extend(all_values.iter().map(|value| Choice {
            scope,
            action: action.clone(),
            value: value.clone(),
            previous:
                all_values.iter().find(|other| *other != value).map_or("false", String::as_str).to_owned(),
            is_exception: !values.contains(value),
        }));
    }
    choices
}

fn is_flag(scope: Scope, action: &str) -> bool {
    catalogue::find(scope, action).is_none_or(|definition| definition.kind == ValueType::Bool)
}

impl Choice {
    /// Returns the first matching line of the table, without its key.
    fn find_case(&self, table: &str) -> Option<String> {
        let Self { scope, action, value, .. } = self;
        let family = action.trim_end_matches(|letter: char| !letter.is_ascii_lowercase());
        let keys = [format!("{action}={value}"), action.clone(), format!("{family}TYPE")];
        let case = keys.iter().find_map(|key| {
            let prefix = format!("{scope} {key} | ");
            table.lines().find_map(|line| line.strip_prefix(&prefix))
        })?;
        Some(case.replace("VALUE", value).replace("TYPE", &action.strip_prefix(family)?.to_lowercase()))
    }

    fn user(&self) -> &'static str {
        if self.scope.applies_to_administrators() { "eve" } else { "*" }
    }
}

struct Site<'a> {
    server: &'a Server,
    admin: Admin<'a>,
    eve: Admin<'a>,
    initial_records: BTreeMap<Key, Record>,
}

impl<'a> Site<'a> {
    async fn open(server: &'a Server, table: &str) -> Self {
        let file = server.dir.path().join("passwd");
        let users = std::fs::read_to_string(&file).unwrap().replace(":x:", &format!(":{HASH}:"));
        std::fs::write(file, users).unwrap();
        let admin = server.admin_with_realm().await;
        for request in table.lines().filter_map(|line| line.strip_prefix("setup ")) {
            let (path, form) = request.split_once('?').unwrap();
            admin.post(path, form).await.value();
        }
        for scope in Scope::ALL.into_iter().filter(|scope| scope.applies_to_administrators()) {
            let name = scope.name().replace('.', "_");
            admin
                .post(
                    "/system/setPolicy",
                    &format!("name={name}&scope={scope}&action=*&realm=*&user={ADMIN}"),
                )
                .await
                .value();
        }
        admin
            .post("/admins/add", "username=eve&password=violet+harbour+lantern&password_only=true")
            .await
            .value();
        let eve = server.login("eve", "violet+harbour+lantern").await;
        Self { server, admin, eve, initial_records: records(server).await }
    }

    async fn set_policy(&self, name: &str, scope: &str, action: &str, user: &str) {
        let form = format!("name={name}&scope={scope}&action={action}&realm=*&user={user}");
        self.admin.post("/system/setPolicy", &form).await.value();
    }

    async fn save_in_editor(&self, choice: &Choice) {
        let Choice { scope, action, value, .. } = choice;
        let wildcard = if choice.is_exception { "&do.1.*=true" } else { "" };
        let realm = if scope.applies_to_administrators() { "*" } else { "myrealm" };
        let form = format!(
            "csrf_token={}&action=save&name=chosen&s.scope={scope}&s.action=&s.active=True&who={}&where={realm}&from=\
             &do.0.{action}={value}{wildcard}",
            self.admin.csrf,
            choice.user()
        );
        let mut reply = self.admin.post(EDITOR, &form).await;
        // A choice that affects earlier logins has to be confirmed.
        if let Some((_, rest)) = reply.text().split_once("name=\"reviewed_impact\" value=\"") {
            let (impact, _) = rest.split_once('"').unwrap();
            reply = self.admin.post(EDITOR, &format!("{form}&reviewed_impact={impact}")).await;
        }
        assert_eq!(reply.status, StatusCode::SEE_OTHER, "{choice:?}: {}", reply.text());
    }

    async fn as_alice(&self, method: &str, path: &str, query: &str) -> String {
        let signed_in = self.server.post("/userservice/login", "username=alice&password=demo").await;
        let Some(session) = signed_in.cookie("user_selfservice") else { return signed_in.text() };
        let query = format!("session={session}&{query}");
        let (request, body) = match method {
            "GET" => (Request::get(format!("{path}?{query}")), Body::empty()),
            _ => (form_request(path), query.into()),
        };
        self.server
            .send(request.header(COOKIE, format!("user_selfservice={session}")).body(body).unwrap())
            .await
            .text()
    }

    async fn run_step(&self, step: &str) -> String {
        let [actor, verb, target] = step.split(' ').collect::<Vec<_>>()[..] else {
            panic!("invalid step: {step}")
        };
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let administrator = if actor == "eve" { &self.eve } else { &self.admin };
        match (actor, verb) {
            ("policy", scope) => {
                let is_for_eve = Scope::named(scope).unwrap().applies_to_administrators();
                self.set_policy(
                    &format!("also_{scope}"),
                    scope,
                    target,
                    if is_for_eve { "eve" } else { "*" },
                )
                .await;
                String::new()
            }
            ("alice", method) => self.as_alice(method, path, query).await,
            ("client", _) => self.server.post(path, query).await.text(),
            (_, "GET") => administrator.get(target).await.text(),
            _ => administrator.post(path, query).await.text(),
        }
    }

    /// Runs a case without and with the choice. Returns the reply that is not as expected, if any.
    async fn check(&self, choice: &Choice, case: &str) -> Option<String> {
        let (marker, steps) = case.split_once(" | ").unwrap();
        if marker == "see" {
            let (file, test) = steps.split_once(' ').unwrap();
            let source = read_source(file);
            let exists = source.contains(&format!(" {test}(")) && source.contains(&choice.action);
            return (!exists).then(|| format!("{file} has no such test"));
        }
        let should_appear = marker.starts_with('!') == (choice.value == "false");
        for is_saved in [false, true] {
            restore_records(self.server, &self.initial_records).await;
            let previous = if choice.is_exception {
                "*".to_owned()
            } else {
                format!("{}={}", choice.action, choice.previous)
            };
            if !(is_saved && choice.is_exception) {
                self.set_policy("before", choice.scope.name(), &previous, choice.user()).await;
            }
            if is_saved {
                self.save_in_editor(choice).await;
            }
            let mut reply = String::new();
            for step in steps.split(" ; ") {
                reply = self.run_step(step).await;
            }
            if reply.contains(marker.trim_start_matches('!')) != (is_saved == should_appear) {
                return Some(format!("saved: {is_saved}, {reply:?}"));
            }
        }
        None
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_choice_in_the_editor_changes_a_real_request() {
    let table = read_source("api/tests/it/policy_editor/choices.txt");
    let settings =
        ApiSettings { disabled_controllers: Vec::new(), serves_privacyidea: true, ..ApiSettings::default() };
    let server = Server::start_with_settings(settings).await;
    let site = Site::open(&server, &table).await;
    let mut choices = Vec::new();
    for scope in Scope::ALL {
        choices.extend(offered_choices(&site.admin, scope).await);
    }
    assert!(choices.iter().any(|choice| choice.action == "authorize" && choice.value == "false"));
    let mut problems = Vec::new();
    for choice in &choices {
        let problem = match choice.find_case(&table) {
            Some(case) => site.check(choice, &case).await,
            None => Some("no case".to_owned()),
        };
        problems.extend(
            problem.map(|problem| format!("{} {}={}: {problem}", choice.scope, choice.action, choice.value)),
        );
    }
    assert!(problems.is_empty(), "{} of {} choices:\n{}", problems.len(), choices.len(), problems.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_value_without_effect_is_kept_and_marked() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for (draft, values, is_marked) in [("reset", &["true"][..], false), ("!reset", &["true", "false"], true)]
    {
        assert_eq!(menu(&admin, Scope::Selfservice, draft).await, values);
        let page = admin.get(&format!("{EDITOR}?scope=selfservice&do={draft}")).await.text();
        assert_eq!(page.contains("This rule has no effect"), is_marked);
    }
}
