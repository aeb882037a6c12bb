//! Access control: runs every call in `table.txt` as every kind of caller.
//!
//! The realms `ours` and `theirs` each have one user and one token. Another token is in both `ours` and a third realm.
//! A rejected call must not change any of these, or reveal anything about `theirs`.

mod escalation;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use axum::body::Body;
use futures::future::join_all;
use http::header::{AUTHORIZATION, COOKIE};
use http::{Request, StatusCode};
use serde_json::Value;
use tessera_core::audit::action::ActionClass;
use tessera_core::decide::admins::api_key::SCOPES;
use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead as _;

use crate::oidc::client::Client;
use crate::server::{ADMIN, Admin, SEED, Server, TEST_TIMEOUT, TestResponse, form_request};

const TABLE: &str = include_str!("rights/table.txt");

/// The source code of the web UI's route table, used to find out which paths are pages.
const ROUTES: &str = include_str!("../../web/src/routes.rs");

/// Returns true for UI pages, which never accept API keys.
fn is_page(path: &str) -> bool {
    pages().any(|page| page == path)
}

/// Returns the paths of all pages.
fn pages() -> impl Iterator<Item = &'static str> {
    let lines = ROUTES
        .split("_page(")
        .skip(1)
        .filter_map(|line| line.trim_start().strip_prefix('"')?.split('"').next());
    lines.filter(|path| path.starts_with('/'))
}

/// Administrators and their policies: scope, action and realm. Every scope has a policy, so administrators who have no
/// policy in a scope are denied access to that scope. The first administrator needs no `cluster` policy, because full
/// `system` access implies it.
const ADMINISTRATORS: &[(&str, &[[&str; 3]])] = &[
    (
        ADMIN,
        &[
            ["system", "*", "*"],
            ["admin", "*", "*"],
            ["audit", "*", "*"],
            ["monitoring", "*", "*"],
            ["reporting.access", "*", "*"],
            ["tools", "*", "*"],
        ],
    ),
    ("ours", &[["admin", "*", "ours"]]),
    ("show", &[["admin", "show", "ours"]]),
    ("auditor", &[["audit", "view", "*"]]),
    ("numbers", &[["monitoring", "*", "ours"], ["reporting.access", "*", "ours"]]),
    ("reader", &[["system", "read", "*"]]),
    ("watcher", &[["cluster", "read", "*"]]),
    ("saver", &[["cluster", "backup", "*"]]),
    ("nothing", &[]),
];
/// The table's role columns: role and realms.
const ROLES: [(&str, &str); 4] =
    [("owner", "*"), ("administrator", "*"), ("helpdesk", "ours"), ("auditor", "*")];
const PASSWORD: &str = "long+enough";

/// The tokens that must exist before each line of the table is tested: serial, seed, owner, realms.
const TOKENS: [(&str, &str, &str, &str); 3] = [
    ("OURS", "3132333435363738393031323334353637383931", "user=anna&realm=ours", "ours"),
    ("THEIRS", SEED, "user=bert&realm=theirs", "theirs"),
    ("SHARED", "3132333435363738393031323334353637383932", "", "others,ours"),
];

/// Strings that must not appear in a reply, because they would reveal the realm `theirs` or its resolver, token or
/// user.
const LEAK_MARKERS: [&str; 2] = ["theirs", "bert"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallerKind {
    /// No valid credentials.
    Anonymous,
    /// The first administrator, without the CSRF token.
    WithoutCsrf,
    /// An administrator with a session.
    Session,
    /// An administrator with the role in this column.
    Role(usize),
    /// An API key for one scope.
    ApiKey { scope: &'static str, can_read: bool },
}

struct Caller {
    name: String,
    kind: CallerKind,
    headers: Vec<(http::HeaderName, String)>,
}

impl Caller {
    fn has_key(&self) -> bool {
        self.headers.iter().any(|(name, _)| name == AUTHORIZATION)
    }
}

/// A line of the permissions table.
#[derive(Debug)]
struct Line {
    is_post: bool,
    path: &'static str,
    key: &'static str,
    roles: [&'static str; ROLES.len()],
    params: &'static str,
    allowed: BTreeSet<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// The reply has status 401.
    Unauthenticated,
    /// The API key lacks the scope.
    OutOfScope,
    /// A permission is missing.
    Forbidden,
    /// Any other response. Even a parameter error counts as allowed.
    Allowed,
}

impl Line {
    fn all() -> Vec<Self> {
        TABLE.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(Self::parse).collect()
    }

    fn parse(line: &'static str) -> Self {
        let mut columns = line.split_whitespace();
        let mut next = || columns.next().unwrap_or_else(|| panic!("a column is missing: {line}"));
        let (method, path, key, roles, sent) = (next(), next(), next(), ROLES.map(|_| next()), next());
        assert!(roles.iter().all(|mark| ["y", "o", "-"].contains(mark)), "invalid role columns: {line}");
        assert!(matches!(method, "GET" | "POST"), "{line}");
        let allowed = columns.collect();
        Self {
            is_post: method == "POST",
            path,
            key,
            roles,
            params: if sent == "-" { "" } else { sent },
            allowed,
        }
    }

    /// Returns the expected outcome for this caller, and whether they may see data from the realm named `theirs`.
    fn expected(&self, caller: &Caller) -> (Outcome, bool) {
        let is_listed = |name: &str| self.allowed.contains(name);
        let user = |name: &str| match name {
            _ if is_listed("administrators") || is_listed(name) => (Outcome::Allowed, true),
            _ if is_listed(&format!("({name})")) => (Outcome::Allowed, false),
            _ => (Outcome::Forbidden, false),
        };
        match caller.kind {
            _ if is_listed("everybody") => (Outcome::Allowed, true),
            _ if is_listed("local") && !caller.has_key() => (Outcome::Allowed, true),
            _ if is_listed("users") => (Outcome::Unauthenticated, false),
            CallerKind::Anonymous => (Outcome::Unauthenticated, false),
            CallerKind::WithoutCsrf if self.is_post => (Outcome::Unauthenticated, false),
            CallerKind::WithoutCsrf => user(ADMIN),
            CallerKind::Role(column) => match self.roles[column] {
                "-" => (Outcome::Forbidden, ROLES[column].1 == "*"),
                mark => (Outcome::Allowed, mark == "y"),
            },
            CallerKind::Session => user(&caller.name),
            CallerKind::ApiKey { .. } if is_page(self.path) => (Outcome::Unauthenticated, false),
            CallerKind::ApiKey { scope, can_read: reads }
                if !self.key.split(',').any(|key| key == scope) || (reads && self.is_post) =>
            {
                (Outcome::OutOfScope, false)
            }
            CallerKind::ApiKey { .. } => user("keys"),
        }
    }

    /// Builds the request, substituting path parameters.
    fn request(&self, caller: &Caller) -> Request<Body> {
        let mut path = self.path.to_owned();
        let mut form_data = Vec::new();
        for pair in self.params.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap();
            let placeholder = format!("{{{name}}}");
            if path.contains(&placeholder) {
                path = path.replace(&placeholder, value);
            } else {
                form_data.push(pair);
            }
        }
        // Page forms send the CSRF token in a field.
        let csrf = caller
            .headers
            .iter()
            .find(|(name, _)| name == "x-csrf-token" && self.is_post && is_page(self.path));
        let field = csrf.map(|(_, value)| format!("csrf_token={value}"));
        form_data.extend(field.as_deref());
        let form_data = form_data.join("&");
        let mut request =
            if self.is_post { form_request(&path) } else { Request::get(format!("{path}?{form_data}")) };
        for (name, value) in &caller.headers {
            request = request.header(name, value);
        }
        request.body(if self.is_post { Body::from(form_data) } else { Body::empty() }).unwrap()
    }

    /// Sends the request and returns a description of the problem if the result is not as expected.
    async fn check(&self, server: &Server, caller: &Caller) -> Option<String> {
        let mut answer = server.send(self.request(caller)).await;
        let began = std::time::Instant::now();
        // Simultaneous imports take turns.
        while answer.headers.get("tessera-error-cause").is_some_and(|cause| cause == "contention")
            && began.elapsed() < TEST_TIMEOUT
        {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
            answer = server.send(self.request(caller)).await;
        }
        if self.path.starts_with("/oidc/") {
            // No administrator's credential stands in for a user's or a client's.
            answer.assert_no_code(&caller.name);
            assert!(answer.status != 404 && !answer.text().contains("\"sub\""), "{}", answer.summary());
        }
        let (expected, may_see) = self.expected(caller);
        let got = classify(&answer, self.is_post);
        let is_expected = got == expected && !answer.status.is_server_error();
        if is_expected && may_see {
            return None;
        }
        let text = answer.text().to_lowercase();
        let is_leaked =
            |secret: &&&str| text.contains(**secret) && !self.params.to_lowercase().contains(**secret);
        let leak = LEAK_MARKERS.iter().find(is_leaked).filter(|_| !may_see);
        if is_expected && leak.is_none() {
            return None;
        }
        let mut problem = String::new();
        let method = if self.is_post { "POST" } else { "GET" };
        write!(problem, "{method} {} {} as {}: ", self.path, self.params, caller.name).unwrap();
        write!(problem, "expected {expected:?}, got {got:?} ({})", answer.status).unwrap();
        if let Some(secret) = leak {
            write!(problem, ", and it leaks '{secret}'").unwrap();
        }
        write!(
            problem,
            ": {}",
            text.split("<main").last().unwrap_or_default().chars().take(200).collect::<String>()
        )
        .unwrap();
        Some(problem)
    }
}

fn classify(answer: &TestResponse, is_post: bool) -> Outcome {
    let text = answer.text();
    // A failed login also returns 401, but in that case the caller was allowed to use the endpoint.
    if answer.status == StatusCode::UNAUTHORIZED
        && (text.contains("Not authenticated") || text.contains("No valid session"))
    {
        return Outcome::Unauthenticated;
    }
    let location = answer.headers.get("location").and_then(|to| to.to_str().ok()).unwrap_or_default();
    if answer.status == StatusCode::SEE_OTHER
        && ["/manage/login", "/selfservice/login"].iter().any(|page| location.starts_with(page))
    {
        return Outcome::Unauthenticated;
    }
    // Some pages show the denial next to the form.
    let is_page = text.starts_with("<!DOCTYPE html>");
    if is_page && (text.contains("Access denied") || is_post && is_denial(&text)) {
        return Outcome::Forbidden;
    }
    let reply: Value = serde_json::from_str(&text).unwrap_or_default();
    let error = &reply["result"]["error"];
    let message = error["message"].as_str().unwrap_or_default();
    if answer.status == StatusCode::FORBIDDEN && message.contains("lacks the scope required") {
        return Outcome::OutOfScope;
    }
    // Imports report denials without the error code.
    if error["code"] == 410 || is_denial(message) { Outcome::Forbidden } else { Outcome::Allowed }
}

fn is_denial(text: &str) -> bool {
    ["the right", "the '", "permission"].iter().any(|end| text.contains(&format!("do not have {end}")))
}

async fn session(server: &Server, name: &str) -> (String, String) {
    let admin = if name == ADMIN { server.admin().await } else { server.login(name, PASSWORD).await };
    (admin.cookie(), admin.csrf)
}

/// Creates administrators, keys and their policies.
async fn callers(server: &Server, admin: &Admin<'_>) -> Vec<Caller> {
    let csrf_header = http::HeaderName::from_static("x-csrf-token");
    let caller = |name: &str, kind, headers: Vec<(http::HeaderName, String)>| Caller {
        name: name.to_owned(),
        kind,
        headers,
    };
    let (gone, gone_csrf) = session(server, ADMIN).await;
    let (bare, _) = session(server, ADMIN).await;
    let mut callers = vec![
        caller("nobody", CallerKind::Anonymous, Vec::new()),
        caller("made-up key", CallerKind::Anonymous, vec![(AUTHORIZATION, "Bearer tsk.admin.x".to_owned())]),
        caller("session without CSRF token", CallerKind::WithoutCsrf, vec![(COOKIE, bare)]),
        caller(
            "ended session",
            CallerKind::Anonymous,
            vec![(COOKIE, gone.clone()), (csrf_header.clone(), gone_csrf)],
        ),
    ];
    let logout = Request::get("/admin/logout").header(COOKIE, gone).body(Body::empty()).unwrap();
    assert_eq!(server.send(logout).await.value(), true);
    for scope in SCOPES {
        for (suffix, reads) in [("", false), (":read", true)] {
            let form = format!("name=key_{scope}_{reads}&scope={scope}{suffix}");
            let created = admin.post("/admins/keys/create", &form).await.value();
            let key = format!("Bearer {}", created["key"].as_str().unwrap());
            let kind = CallerKind::ApiKey { scope, can_read: reads };
            callers.push(caller(&format!("key for {scope}{suffix}"), kind, vec![(AUTHORIZATION, key)]));
        }
    }
    for (name, policies) in ADMINISTRATORS {
        if *name != ADMIN {
            let form = format!("username={name}&password={PASSWORD}&password_only=true");
            assert_eq!(admin.post("/admins/add", &form).await.value(), true);
        }
        for [scope, action, realm] in *policies {
            let policy = format!("{name}_{}", scope.replace('.', "_"));
            let form =
                format!("name={policy}&scope={scope}&action={action}&realm={realm}&user={name}&client=*");
            assert!(admin.post("/system/setPolicy", &form).await.value().is_object());
        }
        let (cookie, csrf) = session(server, name).await;
        callers.push(caller(name, CallerKind::Session, vec![(COOKIE, cookie), (csrf_header.clone(), csrf)]));
    }
    for (column, (role, realms)) in ROLES.into_iter().enumerate() {
        let name = format!("role-{role}");
        admin
            .post(
                "/admins/add",
                &format!(
                    "username={name}&password={PASSWORD}&role={role}&realms={realms}&password_only=true"
                ),
            )
            .await
            .value();
        let (cookie, csrf) = session(server, &name).await;
        callers.push(caller(
            &name,
            CallerKind::Role(column),
            vec![(COOKIE, cookie), (csrf_header.clone(), csrf)],
        ));
    }
    callers
}

/// Creates the realms and their users.
async fn realms(server: &Server, admin: &Admin<'_>) {
    for (realm, user, id) in [("ours", "anna", 1001), ("theirs", "bert", 2001), ("others", "otto", 3001)] {
        let file = server.dir.path().join(realm);
        std::fs::write(&file, format!("{user}:x:{id}:{id}:{user}:/:/\n")).unwrap();
        let form = format!("name=res{realm}&type=passwdresolver&fileName={}", file.display());
        assert_eq!(admin.post("/system/setResolver", &form).await.value(), true);
        let form = format!("realm={realm}&resolvers=useridresolver.PasswdIdResolver.IdResolver.res{realm}");
        assert_eq!(admin.post("/system/setRealm", &form).await.value(), true);
    }
    assert_eq!(admin.post("/system/setDefaultRealm", "realm=ours").await.value(), true);
    admin.post("/system/setConfig", "linotpGetotp.active=True").await.value();
}

/// Creates the tokens, or resets them.
async fn reset_tokens(admin: &Admin<'_>) {
    // While it exists, the forward token keeps its target from being created again.
    admin.post("/admin/remove", "serial=F").await;
    for (serial, seed, owner, realms) in TOKENS {
        admin.post("/admin/remove", &format!("serial={serial}")).await;
        let form = format!("type=hmac&serial={serial}&otpkey={seed}&{owner}");
        assert_eq!(admin.post("/admin/init", &form).await.value(), true);
        let form = format!("serial={serial}&realms={realms}");
        assert_eq!(admin.post("/admin/tokenrealm", &form).await.value(), 1);
    }
}

fn token_records(server: &Server) -> Vec<Option<Record>> {
    let state = server.node.store().view();
    let keys =
        TOKENS.iter().flat_map(|(serial, ..)| [Key::Token((*serial).into()), Key::Usage((*serial).into())]);
    keys.map(|key| state.record(&key).map(|slot| slot.record)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn viewing_a_page_is_not_audited_as_a_change() {
    let server = Server::with_all_endpoints().await;
    let admin = server.admin().await;
    realms(&server, &admin).await;
    Client::register(&admin, "wiki", "").await;
    reset_tokens(&admin).await;
    let changes = async || {
        let rows = admin.get("/api/v2/auditlog/?pageSize=1000").await.value();
        let actions = rows["pageRecords"]
            .as_array()
            .unwrap()
            .iter()
            .map(|row| row["action"].as_str().unwrap().to_owned());
        actions.filter(|action| ActionClass::of(action) == Some(ActionClass::Change)).collect::<Vec<_>>()
    };
    let before = changes().await;
    assert!(!before.is_empty());
    for line in Line::all()
        .iter()
        .filter(|line| !line.is_post && line.path.starts_with("/manage") && is_page(line.path))
    {
        let pairs = line.params.split('&').filter_map(|pair| pair.split_once('='));
        let path = pairs
            .fold(line.path.to_owned(), |path, (name, value)| path.replace(&format!("{{{name}}}"), value));
        admin.get(&path).await;
        assert_eq!(changes().await, before, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn access_rights_match_the_expected_table() {
    let server = Server::with_all_endpoints().await;
    let admin = server.admin().await;
    realms(&server, &admin).await;
    Client::register(&admin, "wiki", "").await;
    let callers = callers(&server, &admin).await;
    reset_tokens(&admin).await;
    let mut problems = Vec::new();
    for line in Line::all() {
        let (answered, refused): (Vec<&Caller>, Vec<&Caller>) =
            callers.iter().partition(|caller| line.expected(caller).0 == Outcome::Allowed);
        // Denied calls must not change anything, so they can run concurrently.
        let before = token_records(&server);
        problems.extend(join_all(refused.iter().map(|caller| line.check(&server, caller))).await);
        if token_records(&server) != before {
            problems.push(Some(format!("{} {}: a denied call changed a token", line.path, line.params)));
        }
        if line.allowed.contains("everybody") {
            problems.extend(join_all(answered.iter().map(|caller| line.check(&server, caller))).await);
        } else {
            for caller in answered {
                problems.push(line.check(&server, caller).await);
            }
        }
        if line.is_post && ["/admin/", "/manage/"].iter().any(|prefix| line.path.starts_with(prefix)) {
            reset_tokens(&admin).await;
        }
    }
    let problems: Vec<String> = problems.into_iter().flatten().collect();
    assert!(
        problems.is_empty(),
        "{} calls had unexpected outcomes:\n{}",
        problems.len(),
        problems.join("\n")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn table_lists_exactly_the_served_routes() {
    let server = Server::with_all_endpoints().await;
    let document = server.get("/openapi.json").await.json();
    let openapi_paths = document["paths"].as_object().unwrap();
    let mut table_routes: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for line in Line::all() {
        table_routes.entry(line.path).or_default().insert(if line.is_post { "post" } else { "get" });
    }
    let missing: Vec<&String> =
        openapi_paths.keys().filter(|path| !table_routes.contains_key(path.as_str())).collect();
    assert!(missing.is_empty(), "missing from table.txt: {missing:?}");
    // Signing out needs no right, and leads everyone to the sign-in form, which the table would take for a denial.
    let sign_outs = ["/manage/logout", "/selfservice/logout"];
    let unlisted: Vec<&str> =
        pages().filter(|path| !sign_outs.contains(path) && !table_routes.contains_key(path)).collect();
    assert!(unlisted.is_empty(), "pages missing from table.txt: {unlisted:?}");
    for (path, methods) in table_routes.into_iter().filter(|(path, _)| !is_page(path)) {
        let operations =
            openapi_paths.get(path).unwrap_or_else(|| panic!("{path} of table.txt does not exist"));
        for method in methods {
            assert!(operations.get(method).is_some(), "{path} of table.txt has no {method}");
        }
    }
}

#[test]
fn table_lists_only_known_callers() {
    let admin_names: BTreeSet<&str> = ADMINISTRATORS.iter().map(|(name, _)| *name).collect();
    for line in Line::all() {
        for name in &line.allowed {
            let name = name.trim_matches(['(', ')']);
            let is_group = ["everybody", "users", "local", "administrators", "keys"].contains(&name);
            assert!(is_group || admin_names.contains(name), "{}: unknown caller '{name}'", line.path);
        }
        assert!(!line.allowed.is_empty(), "{}: no callers listed", line.path);
        assert!(
            line.key == "-" || line.key.split(',').all(|key| SCOPES.contains(&key)),
            "{}: scope '{}'",
            line.path,
            line.key
        );
    }
}
