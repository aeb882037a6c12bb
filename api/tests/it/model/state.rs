//! The model's state: what the actors asked for and the server confirmed.

use std::collections::{BTreeMap, BTreeSet};

use super::keys::{Key, KeyId, Secret};

/// Every actor knows every user's password and PIN, so they need not differ.
pub(super) const PASSWORD: &str = "stolen";
pub(super) const PIN: &str = "pin";

pub(super) type Realm = &'static str;
pub(super) type Realms = BTreeSet<Realm>;
pub(super) const USER_REALMS: [Realm; 3] = ["office", "lab", "wifi"];
pub(super) const ADMIN_REALM: Realm = "linotp_admins";

pub(super) fn all_realms() -> Realms {
    USER_REALMS.into_iter().chain([ADMIN_REALM]).collect()
}

/// An index into the model's persons. Unlike a login, it is never reused.
pub(super) type PersonId = usize;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) login: &'static str,
    pub(super) person: PersonId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Staff {
    pub(super) role: &'static str,
    pub(super) realm: Option<Realm>,
}

impl Staff {
    pub(super) const OWNER: Self = Self { role: "owner", realm: None };
    pub(super) const OF_ONE_REALM: [Self; 2] =
        [Self { role: "administrator", realm: Some("lab") }, Self { role: "helpdesk", realm: Some("lab") }];
    pub(super) const OF_ALL_REALMS: [Self; 2] =
        [Self { role: "administrator", realm: None }, Self { role: "auditor", realm: None }];

    pub(super) fn login(self) -> String {
        self.realm.map_or_else(|| self.role.to_owned(), |realm| format!("{realm}-{}", self.role))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Actor {
    Staff(Staff),
    User,
    Thief,
}

impl Actor {
    pub(super) fn name(self) -> String {
        match self {
            Self::Staff(staff) => staff.login(),
            Self::User => "user".to_owned(),
            Self::Thief => "thief".to_owned(),
        }
    }
}

/// What stays true of a person when their tokens are removed automatically.
#[derive(Clone, Default)]
pub(super) struct Person {
    pub(super) needs_factor: bool,
    pub(super) has_used_old_server: bool,
    pub(super) protected_realms: Realms,
    /// The key of the person's token on the old server.
    pub(super) old_key: Option<KeyId>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Source {
    Key(KeyId),
    /// A `forward` token, with its target's serial.
    Target(String),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Active,
    Disabled,
    Lost,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Token {
    pub(super) serial: String,
    pub(super) source: Source,
    pub(super) owner: Option<PersonId>,
    /// The resolver through which the token was assigned.
    pub(super) resolver: &'static str,
    /// Unlike in the API, an empty set means no realm.
    pub(super) realms: Realms,
    pub(super) pin: &'static str,
    pub(super) status: Status,
}

impl Token {
    pub(super) fn new(serial: &str, source: Source) -> Self {
        Self {
            serial: serial.to_owned(),
            source,
            owner: None,
            resolver: "users",
            realms: all_realms(),
            pin: "",
            status: Status::Active,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Policy {
    Passthru,
    Autoenrollment,
    Autoassignment,
    ForwardAll,
    ForwardTokenless,
}

/// The state that a rollback restores.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Config {
    /// Each realm's resolver.
    pub(super) realms: BTreeMap<Realm, &'static str>,
    /// The realm that has the alias `corp`.
    pub(super) alias: Option<Realm>,
    pub(super) default_realm: Option<Realm>,
    /// Each policy's realm, or `*`.
    pub(super) policies: BTreeMap<Policy, Realm>,
    pub(super) has_self_enrollment: bool,
    pub(super) role_holders: BTreeSet<PersonId>,
}

impl Config {
    pub(super) fn applies(&self, policy: Policy, realm: Realm) -> bool {
        realm != ADMIN_REALM && self.policies.get(&policy).is_some_and(|named| [realm, "*"].contains(named))
    }

    pub(super) fn forwards(&self, realm: Realm) -> bool {
        self.applies(Policy::ForwardAll, realm) || self.applies(Policy::ForwardTokenless, realm)
    }

    pub(super) fn resolver(&self, realm: Realm) -> &'static str {
        self.realms.get(realm).copied().unwrap_or("users")
    }
}

#[derive(Clone)]
pub(super) struct SavedConfig {
    pub(super) config: Config,
    pub(super) version: u64,
    pub(super) file: String,
}

/// What a user has proved when signing in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Proof {
    Password,
    /// `key` is `None` for a token on the old server.
    Factor {
        key: Option<KeyId>,
    },
}

#[derive(Clone)]
pub(super) struct Session {
    pub(super) actor: Actor,
    pub(super) account: Account,
    pub(super) realm: Realm,
    pub(super) proof: Proof,
    pub(super) cookie: String,
    /// Whether the session has set up a token, which does not end it.
    pub(super) has_enrolled: bool,
}

/// What undoing an operation restores.
#[derive(Clone, Copy)]
pub(super) enum Undo {
    Everything,
    Status,
    Realms,
}

/// Lets whoever knows the key log in to the realm as the person.
pub(super) type Grant = (KeyId, PersonId, Realm);

#[derive(Clone, Default)]
pub(super) struct Model {
    pub(super) config: Config,
    pub(super) saved_config: Option<SavedConfig>,
    /// The realms that have used both resolvers.
    pub(super) switched_realms: Realms,
    pub(super) directory: Vec<Account>,
    pub(super) persons: Vec<Person>,
    pub(super) keys: Vec<Key>,
    pub(super) tokens: Vec<Token>,
    /// Serials of expired tokens. No reply says when they are deleted, so the walk leaves them alone.
    pub(super) expired: BTreeSet<String>,
    /// Temporary passwords for forward tokens without a target. They replace no method, so no application allows them.
    pub(super) keys_without_method: BTreeSet<KeyId>,
    /// The token as it was before each undoable operation, indexed by `undo_id`.
    pub(super) undo: Vec<(Token, Undo)>,
    /// Grants that an actor created in a realm outside their authority.
    pub(super) unauthorized: BTreeSet<Grant>,
}

impl Model {
    pub(super) fn add_person(&mut self) -> PersonId {
        self.persons.push(Person::default());
        self.persons.len() - 1
    }

    pub(super) fn add_key(&mut self, secret: Secret, holder: Actor, serial: &str) -> KeyId {
        let serial = serial.to_owned();
        self.keys.push(Key { secret, holder, serial, next: 0, used: Vec::new(), is_copied: false });
        self.keys.len() - 1
    }

    pub(super) fn token(&self, serial: &str) -> Option<&Token> {
        self.tokens.iter().find(|token| token.serial == serial)
    }

    pub(super) fn remove(&mut self, serial: &str) {
        self.tokens.retain(|token| token.serial != serial);
    }

    pub(super) fn put(&mut self, token: Token) {
        self.remove(&token.serial);
        self.tokens.push(token);
    }

    pub(super) fn assigned(&self, token: Token, person: PersonId, realm: Realm) -> Token {
        Token { owner: Some(person), resolver: self.config.resolver(realm), realms: [realm].into(), ..token }
    }

    pub(super) fn tokens_of(&self, person: PersonId) -> impl Iterator<Item = &Token> {
        self.tokens.iter().filter(move |token| token.owner == Some(person))
    }

    /// Returns the token itself, or the target of a forward token.
    pub(super) fn device<'a>(&'a self, token: &'a Token) -> Option<&'a Token> {
        if let Source::Target(serial) = &token.source { self.token(serial) } else { Some(token) }
    }

    /// Revokes the token's device, its owner's duplicates, and the tokens that forward to any of them.
    pub(super) fn report_lost(&mut self, reported: &Token) {
        let before = self.clone();
        let lost = before.device(reported).unwrap_or(reported);
        let is_lost = |token: &Token| {
            token == lost
                || (token.source == lost.source && token.owner.is_some() && token.owner == lost.owner)
        };
        for token in &mut self.tokens {
            if token == reported || before.device(token).is_some_and(is_lost) {
                token.status = Status::Lost;
            }
        }
    }

    /// Returns the key whose codes the token accepts. A forward token works only with an enabled target.
    pub(super) fn key_of(&self, token: &Token) -> Option<KeyId> {
        match &token.source {
            Source::Key(key) => Some(*key),
            Source::Target(serial) => {
                self.key_of(self.token(serial).filter(|target| target.status == Status::Active)?)
            }
        }
    }

    /// Returns those of the token's realms that have its owner's resolver.
    pub(super) fn reach(&self, token: &Token) -> Realms {
        token.realms.iter().copied().filter(|realm| self.config.resolver(realm) == token.resolver).collect()
    }

    pub(super) fn grants(&self) -> BTreeSet<Grant> {
        let mut grants = BTreeSet::new();
        for token in self.tokens.iter().filter(|token| token.status == Status::Active) {
            if let (Some(key), Some(owner)) = (self.key_of(token), token.owner) {
                grants.extend(self.reach(token).into_iter().map(|realm| (key, owner, realm)));
            }
        }
        grants
    }

    pub(super) fn restore_config(&mut self, config: Config) {
        let switched =
            self.config.realms.iter().filter(|(realm, resolver)| config.resolver(realm) != **resolver);
        self.switched_realms.extend(switched.map(|(realm, _)| realm));
        self.config = config;
    }

    /// Takes tokens out of the realms that no longer exist, and disables assigned ones that have no other.
    pub(super) fn forget_deleted_realms(&mut self) {
        self.switched_realms.retain(|realm| self.config.realms.contains_key(realm));
        for token in self.tokens.iter_mut().filter(|token| token.realms != all_realms()) {
            let had_realm = !token.realms.is_empty();
            token.realms.retain(|realm| self.config.realms.contains_key(realm));
            match (had_realm && token.realms.is_empty(), token.owner, token.status) {
                (true, None, _) => token.realms = all_realms(),
                (true, _, Status::Active) => token.status = Status::Disabled,
                _ => {}
            }
        }
    }
}
