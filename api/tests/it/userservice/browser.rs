//! A test client that acts like LinOTP's self-service application, plus an administrator session.

use std::cell::{Cell, RefCell};

use axum::body::Body;
use http::Request;
use http::header::{CONTENT_TYPE, COOKIE};
use serde_json::{Value, json};

use crate::server::{Admin, Server, TestResponse};

/// The hash of `demo`, generated with `openssl passwd -5 -salt tessera demo`.
const HASH: &str = "$5$tessera$7zEXYkOjTZ43cj7Gin3YmG6lcswLeZoO9xmqIbMIf/4";
pub(super) const PASSWORD: &str = "demo";

pub(crate) struct Browser<'a> {
    nodes: Vec<&'a Server>,
    next_node: Cell<usize>,
    /// The cookie's name and value.
    pub(super) cookie: RefCell<(&'static str, String)>,
    pub(crate) admin: Admin<'a>,
}

impl<'a> Browser<'a> {
    /// Creates the users alice and bob. Requests rotate through `nodes`.
    pub(crate) async fn open(nodes: Vec<&'a Server>) -> Self {
        let first = nodes[0];
        let file = first.dir.path().join("passwd");
        let users = std::fs::read_to_string(&file).unwrap().replace(":x:", &format!(":{HASH}:"));
        std::fs::write(file, users).unwrap();
        let admin = first.admin().await;
        first.realm(&admin).await;
        Self { nodes, next_node: Cell::new(0), cookie: RefCell::new(("none", String::new())), admin }
    }

    pub(super) fn node(&self) -> &Server {
        self.nodes[self.next_node.replace(self.next_node.get() + 1) % self.nodes.len()]
    }

    /// Sets the policy for a scope, replacing the previous one.
    pub(crate) async fn policy(&self, scope: &str, action: &str) {
        let form = format!("name={scope}&scope={scope}&realm=*&user=*&client=*&action={action}");
        self.admin.post("/system/setPolicy", &form).await.value();
    }

    /// Most cases only check the replies, so users sign in and make changes without a second factor, as in LinOTP.
    pub(crate) async fn allow(&self, action: &str) {
        let step_up = if action.contains("fresh_factor") { "" } else { ", fresh_factor=0" };
        let sign_in = if action.contains("mfa_login") { "" } else { ", mfa_login=false" };
        self.policy("selfservice", &format!("{action}{step_up}{sign_in}")).await;
    }

    pub(super) fn session(&self) -> String {
        self.cookie.borrow().1.clone()
    }

    pub(super) fn request(&self, method: &str, call: &str) -> http::request::Builder {
        let cookie = format!("{}={}", self.cookie.borrow().0, self.session());
        Request::builder().method(method).uri(format!("/userservice/{call}")).header(COOKIE, cookie)
    }

    async fn send(&self, request: Request<Body>) -> TestResponse {
        let answer = self.node().send(request).await;
        for name in ["userauthcookie", "user_selfservice"] {
            if let Some(value) = answer.cookie(name) {
                self.cookie.replace((name, value));
            }
        }
        answer
    }

    /// Posts `body` with the cookie but without the `session` parameter.
    pub(super) async fn post_raw(&self, call: &str, body: Value) -> TestResponse {
        self.send(
            self.request("POST", call)
                .header(CONTENT_TYPE, "application/json")
                .body(body.to_string().into())
                .unwrap(),
        )
        .await
    }

    pub(crate) async fn post(&self, call: &str, mut body: Value) -> TestResponse {
        body["session"] = self.session().into();
        self.post_raw(call, body).await
    }

    pub(crate) async fn get(&self, call: &str, query: &str) -> TestResponse {
        let call = format!("{call}?session={}&{query}", self.session());
        self.send(self.request("GET", &call).body(Body::empty()).unwrap()).await
    }

    /// Signs alice in with her password.
    pub(crate) async fn sign_in(&self) -> TestResponse {
        self.post_raw("login", json!({ "username": "alice", "password": PASSWORD })).await
    }

    /// Returns a token as the administrator sees it; null if there is none.
    pub(super) async fn token(&self, serial: &str) -> Value {
        self.admin.get(&format!("/admin/show?serial={serial}")).await.value()["data"][0].clone()
    }

    /// Returns true if `/validate/check` accepts `pass` for alice.
    pub(super) async fn can_log_in(&self, pass: &str) -> bool {
        self.node().post("/validate/check", &format!("user=alice&pass={pass}")).await.value() == true
    }
}

impl TestResponse {
    /// Returns `result.value` and `detail`. A missing `detail` is returned as null.
    #[track_caller]
    pub(super) fn value_and_detail(&self) -> (Value, Value) {
        (self.value(), self.json()["detail"].clone())
    }

    /// Asserts that there is no detail and returns the result.
    #[track_caller]
    pub(super) fn is_accepted(&self) -> bool {
        assert_eq!(self.json().get("detail"), None);
        self.value().as_bool().unwrap()
    }

    #[track_caller]
    pub(super) fn assert_signed_out(&self) {
        let error = json!({ "code": -311, "message": "No valid session", "kind": "unauthenticated" });
        assert_eq!((self.status.as_u16(), &self.json()["result"]["error"]), (401, &error));
    }
}
