//! The installation under test: users in a SQLite table, and the application `wiki`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use futures::future::LocalBoxFuture;
use ring::hmac;
use serde_json::Value;
use sqlx::{Connection as _, SqliteConnection};
use tessera_core::record::{Record, UserSession};

use super::browser::{Browser, encode};
use super::client::{Client, Tokens};
use crate::cases::{Run, failure_of};
use crate::server::{Admin, Server, TestResponse};
use crate::test_cluster::{records, restore_records};

pub(crate) const PASSWORD: &str = "stolen";
/// The hash is that of [`PASSWORD`] from crypt(3).
const USERS: &str = "DROP TABLE IF EXISTS users;
    CREATE TABLE users (id TEXT, login TEXT, given TEXT, family TEXT, mail TEXT, teams TEXT,
        active INTEGER DEFAULT 1, hash TEXT DEFAULT 'ab0zLCrnwq.LQ');
    INSERT INTO users (id, login, given, family, mail, teams) VALUES
        ('1001', 'alice', 'Alice', 'Adams', 'alice@example.com', 'admins,staff'),
        ('1002', 'bob', '', '', '', 'staff'),
        ('1003', 'carol', 'Carol', 'Clark', 'carol@example.com', 'admins,staff')";
const MAP: &str = r#"{"userid": "id", "username": "login", "password": "hash", "givenname": "given",
    "surname": "family", "email": "mail", "groups": "teams", "account_enabled": "active"}"#;
pub(crate) const RESOLVER: &str = "useridresolver.SQLIdResolver.IdResolver.users";

/// Computes a code of the test seed (RFC 4226, section 5.3).
pub(crate) fn hotp(counter: u64) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, b"12345678901234567890");
    let tag = hmac::sign(&key, &counter.to_be_bytes());
    let bytes = tag.as_ref()[usize::from(tag.as_ref()[19] & 0xf)..].first_chunk().unwrap();
    format!("{:06}", (u32::from_be_bytes(*bytes) & 0x7fff_ffff) % 1_000_000)
}

/// Returns a sign-in page without the random challenge that it offers to a passkey.
pub(crate) fn without_challenge(page: &TestResponse) -> String {
    let is_random =
        |tag: &&str| tag.starts_with("form class=\"question\"") || tag.contains("name=\"transaction\"");
    page.text().split('<').filter(|tag| !is_random(tag)).collect()
}

/// In the realm `office`, alice and bob each have an HOTP token whose serial is their login. Carol has none.
pub(crate) struct Site<'a> {
    pub(crate) nodes: &'a [Server],
    pub(crate) admin: Admin<'a>,
    pub(crate) wiki: Client,
    requests: AtomicUsize,
    counter: AtomicU64,
}

impl<'a> Site<'a> {
    pub(crate) async fn open(nodes: &'a [Server]) -> Self {
        let (admin, wiki) = (nodes[0].admin().await, Client::without_secret("wiki"));
        let mut site = Self { nodes, admin, wiki, requests: 0.into(), counter: 0.into() };
        site.sql(USERS).await;
        let file = site.database();
        let form = format!(
            "name=users&type=sqlresolver&Driver=sqlite&Database={file}&Password=&Table=users&Map={MAP}"
        );
        site.configure("/system/setResolver", &form).await;
        site.configure("/system/setRealm", &format!("realm=office&resolvers={RESOLVER}")).await;
        site.configure("/system/setDefaultRealm", "realm=office").await;
        // All tokens share the test's counter, and a lock would hide a hole.
        site.configure("/system/setConfig", "DefaultCountWindow=200&DefaultMaxFailCount=1000").await;
        for user in ["alice", "bob"] {
            site.admin.enroll(user, &format!("user={user}")).await;
        }
        site.wiki = site.add("wiki", "").await;
        site
    }

    fn database(&self) -> String {
        self.nodes[0].dir.path().join("users.db").display().to_string()
    }

    pub(crate) async fn sql(&self, statements: &'static str) {
        let mut database =
            SqliteConnection::connect(&format!("sqlite://{}?mode=rwc", self.database())).await.unwrap();
        sqlx::raw_sql(statements).execute(&mut database).await.unwrap();
        database.close().await.unwrap();
    }

    pub(crate) async fn configure(&self, path: &str, form: &str) -> Value {
        let value = Box::pin(self.admin.post(path, form)).await.value();
        assert_ne!(value, false, "{path} {form}");
        value
    }

    /// Replaces the policy of a scope.
    pub(crate) async fn policy(&self, scope: &str, action: &str) {
        let form = format!("name={scope}&scope={scope}&realm=office&user=*&action={}", encode(action));
        self.configure("/system/setPolicy", &form).await;
    }

    pub(crate) async fn add(&self, id: &str, changes: &str) -> Client {
        Box::pin(Client::register(&self.admin, id, changes)).await
    }

    /// Returns each node in turn.
    pub(crate) fn node(&self) -> &'a Server {
        &self.nodes[self.requests.fetch_add(1, Ordering::Relaxed) % self.nodes.len()]
    }

    pub(crate) const fn browser(&self) -> Browser<'a> {
        Browser::new(self.nodes)
    }

    pub(crate) fn otp(&self) -> String {
        hotp(self.counter.fetch_add(1, Ordering::Relaxed))
    }

    /// Tries the user's password and a fresh OTP in a new browser.
    pub(crate) async fn attempt(&self, url: &str, user: &str) -> TestResponse {
        self.browser().sign_in(url, user, PASSWORD, &self.otp()).await
    }

    /// Signs in to the wiki in a new browser.
    pub(crate) async fn sign_in(&self, user: &str) -> (Browser<'a>, Tokens) {
        let mut browser = self.browser();
        let code = browser.sign_in(&self.wiki.url(""), user, PASSWORD, &self.otp()).await.code();
        (browser, self.wiki.tokens(self.node(), &code).await)
    }

    /// Gets tokens by single sign-on.
    pub(crate) async fn tokens(&self, browser: &mut Browser<'_>, client: &Client, changes: &str) -> Tokens {
        client.tokens(self.node(), &browser.open(&client.url(changes)).await.code()).await
    }

    /// Makes all sessions, codes and access tokens older, because a test cannot advance the cluster's time.
    pub(crate) async fn age_sessions(&self, seconds: u64) {
        let mut all = records(self.node()).await;
        for record in all.values_mut() {
            let Record::ProvenSession(proven) = record else { continue };
            let proven = Arc::make_mut(proven);
            let UserSession::Oidc(session) = &mut proven.session else { continue };
            let session = Arc::make_mut(session);
            let mut times = vec![&mut session.created_at, &mut Arc::make_mut(&mut session.base).expires_at];
            times.extend(session.proof.as_mut().map(|proof| &mut proof.at));
            times.extend(session.authorizations.iter_mut().map(|entry| &mut entry.expires_at));
            times.extend(
                proven
                    .refresh_grants
                    .iter_mut()
                    .filter_map(|grant| Some(&mut grant.last_rotation.as_mut()?.at)),
            );
            for time in times {
                time.0 -= seconds * 1000;
            }
        }
        restore_records(self.node(), &all).await;
    }
}

type Case = for<'a> fn(&'a Site<'a>) -> LocalBoxFuture<'a, ()>;

/// Runs each case on the same records and users, and reports all that fail.
pub(crate) async fn run_cases(nodes: &[Server], _: Run, cases: &[(&str, Case)]) {
    let site = Box::pin(Site::open(nodes)).await;
    // Have the signing keys generated only once.
    site.node().get("/oidc/jwks").await;
    let (initial, mut failed) = (records(site.node()).await, Vec::new());
    for (name, case) in cases {
        failed.extend(failure_of(name, case(&site)).await);
        restore_records(site.node(), &initial).await;
        site.sql(USERS).await;
        site.counter.store(0, Ordering::Relaxed);
    }
    assert!(failed.is_empty(), "{failed:#?}");
}
