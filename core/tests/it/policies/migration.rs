//! The server side of a migration. The API tests cover real hashes and a real old server.

mod configuration;
mod forward_learn;
mod pins;
mod tokens;

use serde_json::{Value, json};
use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::cluster::key_rotation::{Reseal, SwitchKey};
use tessera_core::decide::migration::outcome::Outcome;
use tessera_core::decide::migration::source::SourceToken;
use tessera_core::decide::migration::tokens::MigrateTokens;
use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply, RemoteServer};
use tessera_core::record::Key;
use tessera_core::secret::{KeyId, Keyring};
use tessera_proto::migration::{GetMigrationStatus, MigrationStatus};

use super::site::Site;
use crate::state::slow_hash;
use crate::tokens::RFC_SEED;

pub(super) const FORWARD_AND_LEARN: &str = "forward_server=https://old.example.org/, forward_learn";

/// Returns eva's HOTP token `M1`, with `changes` applied. LinOTP 4.0 computed the hash of its PIN, 1234.
pub(super) fn source(changes: Value) -> SourceToken {
    let mut token = json!({
        "serial": "M1", "token_type": "HMAC", "seed": RFC_SEED, "active": true, "realms": ["r1"],
        "owner": { "resolver": "res1", "user_id": "id-eva" },
        "pin": { "hashed": { "salted_sha256": {
            "salt": "9bdb7ded1a2fc35f041434ec846cd977",
            "digest": "adb4cc34183094c2d9068b3a5bfb7b49b97e186b8a2e3f24157b4d9b2d18ba0e",
        } } },
    });
    let Value::Object(changes) = changes else { panic!("expected an object") };
    token.as_object_mut().unwrap().extend(changes);
    serde_json::from_value(token).unwrap()
}

pub(super) fn slow_pin(pin: &str) -> Value {
    json!({ "hashed": slow_hash(pin) })
}

impl Site {
    /// Migrates the token that [`source`] returns.
    pub(super) fn migrate(&mut self, changes: Value) -> Outcome {
        self.state.run(&MigrateTokens { tokens: vec![source(changes)], dry_run: false }).unwrap().remove(0)
    }

    /// Makes the upstream server in [`FORWARD_AND_LEARN`] answer one login.
    pub(super) fn mock_old_server(&mut self, (user, realm): (&str, &str), pass: &str, reply: RemoteReply) {
        let servers =
            vec![RemoteServer::Http { url: "https://old.example.org/".to_owned(), verify_tls: true }];
        let login = ForwardedLogin {
            client: self.state.caller.client.parse().ok(),
            user: user.to_owned(),
            pass: pass.into(),
            transaction: None,
            parameters: vec![("realm".to_owned(), realm.to_owned())],
            timeout_seconds: None,
            http: Default::default(),
        };
        self.state
            .answers
            .insert(0, (Question::ForwardLogin { servers, login: Box::new(login) }, Answer::Remote(reply)));
    }

    fn migration_status(&mut self) -> MigrationStatus {
        self.state.run(&GetMigrationStatus).unwrap()
    }

    /// Rotates the cluster key for these records and destroys the old key.
    pub(super) fn rotate_cluster_key(&mut self, keys: Vec<Key>) {
        let state = &mut self.state;
        state.run(&Bootstrap::default()).unwrap();
        state.keyring.add(KeyId(2), &[9; 32]);
        state.run(&SwitchKey { to: KeyId(2) }).unwrap();
        state.keyring.activate(KeyId(2));
        state.run(&Reseal { keys }).unwrap();
        let pin_key = *state.keyring.pin_key(KeyId(1)).unwrap();
        state.keyring = Keyring::new(KeyId(2), &[9; 32]);
        state.keyring.add_pin_key(KeyId(1), &pin_key);
    }
}
