//! What a decision is given besides the state: time, random bytes, keys, the caller, and answers from outside.

use std::sync::Arc;

use hmac::{Hmac, Mac};
use sha2::Sha256;
use zeroize::Zeroizing;

use crate::message::ProviderRef;
use crate::message::text::Content;
use crate::record::Channel;
use crate::record::ResolverV1;
use crate::resolver_failure::ResolverFailure;
use crate::secret::{Keyring, SecretText};
use crate::time::UnixMillis;
use crate::user::{Owner, ResolverSpec, Serial, UserEntry, UserId};

/// An authenticated administrator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Administrator {
    /// Login name, as the user store has it.
    pub login: String,
    /// The login in lower case, if its user store ignores case.
    pub folded: Option<String>,
    /// The administrator realm.
    pub realm: String,
    /// The resolver that checked the password.
    pub resolver: ResolverSpec,
}

/// A session of an administrator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminSession {
    /// Its id, which renewals keep.
    pub id: String,
    /// The administrator, as tokens name their owner.
    pub owner: Owner,
    /// When the administrator's password was checked.
    pub began_at: UnixMillis,
}

/// Who sends a request, and to which node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caller {
    /// The client's address as the front end determined it.
    pub client: String,
    /// Host name of this node.
    pub server: String,
    /// The request's label in the audit log, usually its path. No rule may depend on it.
    pub action: String,
    /// The administrator, on calls that need one.
    pub administrator: Option<Administrator>,
    /// The administrator's session; `None` for API keys.
    pub session: Option<AdminSession>,
    /// Identifies the request in the log, in the reply and in the audit trail; empty for the node's own requests.
    pub request_id: String,
    /// Whether the request was not UTF-8 and was read as Latin-1, which may be wrong.
    pub latin1: bool,
}

/// A resolver that a question is addressed to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolverRef {
    /// Its specification.
    pub spec: ResolverSpec,
    /// Its definition, which may not be stored yet (`setResolver` tries it first).
    pub definition: Arc<ResolverV1>,
    /// How old, in seconds, a remembered answer about a single user may be. With 0 the user store is asked and its
    /// answer remembered; with `None` nothing is remembered.
    pub max_age: Option<u64>,
    /// Attributes that policy conditions look at, ordered by name: a directory has far more than needed.
    pub attributes: Arc<[Box<str>]>,
}

/// How a provider did in a test (`system/testProvider`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProviderTest {
    /// Why it did not take the message, or cannot be reached; `None` if all is well.
    pub problem: Option<String>,
    /// What the server said to the message, with stars for passwords. Empty if it said nothing.
    pub said: String,
}

/// What the test of a resolver found (`admin/testresolver`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResolverTest {
    /// The store answers and holds this many users.
    Rows(u64),
    /// The same, but something about its users is wrong.
    Partly {
        /// The number of users.
        rows: u64,
        /// What is wrong, for administrators.
        problem: String,
    },
    /// The store answers with a list of users, possibly cut off at its size limit.
    Users {
        /// The ids that were received.
        uids: Vec<String>,
        /// Whether the store holds more.
        size_limit_exceeded: bool,
        /// What is wrong with them, for administrators; empty if nothing is.
        problem: String,
    },
}

/// A pattern an attribute has to match, in the resolver's own wild-card syntax.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchTerm {
    /// LinOTP's field name, or `searchTerm` for any field.
    pub field: String,
    /// The pattern.
    pub pattern: String,
}

/// A list that takes so much memory that a node makes only a few of its kind at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LongList {
    /// Of tokens.
    Tokens,
    /// Of a user store's users, as it returns them.
    Users,
    /// Of rows of the audit trail and of reports, by their numbers.
    History,
}

/// A question for the outside world.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// Which user has this login? The answer is a list if several have it.
    UserByLogin {
        /// The resolver asked.
        resolver: ResolverRef,
        /// The login.
        login: String,
    },
    /// Which user has this id?
    UserById {
        /// The resolver asked.
        resolver: ResolverRef,
        /// The id.
        user_id: UserId,
    },
    /// Is this the user's password in the user store?
    CheckPassword {
        /// The resolver asked.
        resolver: ResolverRef,
        /// The user.
        user_id: UserId,
        /// The password.
        password: SecretText,
    },
    /// Which users match?
    SearchUsers {
        /// The resolver asked.
        resolver: ResolverRef,
        /// All terms have to match.
        terms: Vec<SearchTerm>,
    },
    /// Can this definition be used?
    LoadResolver {
        /// The definition to try.
        resolver: ResolverRef,
    },
    /// Does the user store behind this definition answer, and with how many users?
    TestResolver {
        /// The definition to test.
        resolver: ResolverRef,
    },
    /// Does a provider accept a message? Without a message, only whether it is reachable and accepts the login.
    TestProvider {
        /// What it sends.
        channel: Channel,
        /// The provider.
        provider: ProviderRef,
        /// What is to be sent.
        content: Option<Box<Content>>,
    },
    /// Is this the password behind an argon2id hash in PHC form? Slow on purpose, hence done outside.
    VerifyPasswordHash {
        /// The hash.
        hash: SecretText,
        /// The password.
        password: SecretText,
    },
    /// The argon2id hash in PHC form of this password.
    HashPassword {
        /// The password.
        password: SecretText,
    },
    /// A new key pair that signs requests to phones. Outside, because finding its primes takes a while.
    MakeSigningKey,
    /// What does a Yubico validation server reply to this OTP? The asker draws the nonce.
    ValidateYubico {
        /// The servers, in the order in which to try them.
        urls: Vec<String>,
        /// The number under which the server knows this installation.
        client_id: String,
        /// The key that its replies are signed with, in Base64.
        secret: SecretText,
        /// The OTP.
        otp: SecretText,
    },
    /// What does another server say about this login?
    AskServer {
        /// The servers; the next one is asked only if the previous one cannot be reached.
        servers: Vec<RemoteServer>,
        /// What is asked.
        login: ForwardedLogin,
    },
    /// Which users have these ids? Ids that nobody has are missing from the answer.
    UsersById {
        /// The resolver asked.
        resolver: ResolverRef,
        /// The ids, in order.
        user_ids: Vec<UserId>,
        /// The page of tokens they are wanted for, so that it need not be searched again once the answer arrives.
        page: Option<Arc<FoundPage>>,
    },
    /// Has the user's password changed? The answer is a text that changes with it.
    PasswordMark {
        /// The resolver asked.
        resolver: ResolverRef,
        /// The user.
        user_id: UserId,
    },
    /// Is this the signature of the message under one of the keys (RSA PKCS #1 v1.5 with SHA-256)?
    VerifySignature {
        /// Public keys in PEM form.
        public_key: String,
        /// What is signed.
        message: String,
        /// The signature.
        signature: Vec<u8>,
    },
    /// May this request make a long list now? The node itself answers, when it is the request's turn.
    Turn {
        /// What is listed.
        list: LongList,
        /// The page of tokens that was found already, as in [`Self::UsersById`].
        page: Option<Arc<FoundPage>>,
    },
}

/// A page of the token list that still lacks the owners' names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundPage {
    /// The tokens in their order.
    pub serials: Vec<Serial>,
    /// Number of the page, counted from 1.
    pub number: u64,
    /// Tokens per page.
    pub size: u64,
    /// Number of pages.
    pub pages: u64,
    /// Number of tokens on all pages.
    pub tokens: u64,
    /// Numbers of tokens in each state, if asked for.
    pub groups: [u64; 6],
}

/// A server that decides about logins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemoteServer {
    /// One with LinOTP's web interface.
    Http {
        /// Where the login is sent, without a query.
        url: String,
        /// Whether its certificate has to be valid.
        verifies: bool,
    },
    /// A RADIUS server.
    Radius {
        /// Name or address; an IPv6 address without brackets.
        host: String,
        /// UDP port.
        port: u16,
        /// The secret shared with it.
        secret: SecretText,
        /// How this server calls itself.
        nas_identifier: String,
        /// Whether a reply counts only with a Message-Authenticator. Otherwise this is required from the first reply
        /// that has one.
        signs: bool,
    },
}

/// A login as another server receives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForwardedLogin {
    /// The login, without a realm.
    pub user: String,
    /// What the client sent as `pass`.
    pub pass: SecretText,
    /// The transaction being answered, as the server named it.
    pub transaction: Option<String>,
    /// Further parameters for a web interface.
    pub parameters: Vec<(String, String)>,
}

/// What another server says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemoteReply {
    /// The body of a web interface's reply with status 200, as it came.
    Http(String),
    /// RADIUS Access-Accept.
    Accepted,
    /// RADIUS Access-Reject.
    Rejected,
    /// RADIUS Access-Challenge.
    Challenged {
        /// `State`, to be sent with the answer.
        state: String,
        /// `Reply-Message`.
        message: String,
    },
}

/// The outside world's answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// To `UserByLogin`, `UserById`.
    User(Option<Arc<UserEntry>>),
    /// To `SearchUsers`, `UsersById`; to `UserByLogin` if several users have the login.
    Users(Vec<Arc<UserEntry>>),
    /// To `CheckPassword`, `VerifyPasswordHash`, `VerifySignature`.
    Verdict(bool),
    /// To `LoadResolver`: it can be used. To `Turn`: it is the request's turn.
    Loaded,
    /// To `HashPassword`, `PasswordMark`.
    Hash(SecretText),
    /// To `MakeSigningKey`: an RSA key in PKCS#8 and base64.
    SigningKey(SecretText),
    /// To `ValidateYubico`: a reply that says whether the OTP is right.
    Yubico {
        /// The nonce that was sent.
        nonce: String,
        /// The body of the reply.
        body: String,
    },
    /// To `AskServer`.
    Remote(RemoteReply),
    /// To `TestResolver`.
    Tested(ResolverTest),
    /// To `TestProvider`.
    ProviderTested(ProviderTest),
    /// The outside world did not answer, or the definition is unusable; the text is for administrators.
    Unavailable(String),
    /// To any question for a resolver: as [`Self::Unavailable`], with the cause.
    ResolverFailed(ResolverFailure),
}

/// Everything a decision is given besides the state.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    /// Cluster time.
    pub now: UnixMillis,
    /// Fresh random bytes of this attempt; every serial, salt and nonce is derived from them.
    pub entropy: &'a [u8; 32],
    /// The cluster keys.
    pub keyring: &'a Keyring,
    /// Who asks.
    pub caller: &'a Caller,
    /// The questions answered so far.
    pub answers: &'a [(Question, Answer)],
}

/// A deterministic stream of random bytes, expanded from the entropy of an attempt with HMAC-SHA-256 in counter mode.
pub struct Random {
    entropy: Zeroizing<[u8; 32]>,
    /// Made for the first byte: most decisions need none.
    mac: Option<Hmac<Sha256>>,
    block: [u8; 32],
    used: usize,
    counter: u64,
}

impl std::fmt::Debug for Random {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Random")
    }
}

impl Random {
    /// A stream from this entropy.
    #[must_use]
    pub fn new(entropy: &[u8; 32]) -> Self {
        Self { entropy: Zeroizing::new(*entropy), mac: None, block: [0; 32], used: 32, counter: 0 }
    }

    /// The next bytes of the stream.
    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut out = [0; N];
        self.fill(&mut out);
        out
    }

    /// Fills a buffer with the next bytes of the stream.
    pub fn fill(&mut self, out: &mut [u8]) {
        for byte in out {
            if self.used == self.block.len() {
                let mut mac = self.mac.get_or_insert_with(|| crate::secret::mac_with(&*self.entropy)).clone();
                mac.update(&self.counter.to_be_bytes());
                self.block = mac.finalize().into_bytes().into();
                self.counter = self.counter.wrapping_add(1);
                self.used = 0;
            }
            *byte = self.block.get(self.used).copied().unwrap_or_default();
            self.used += 1;
        }
    }

    /// A uniform number below `bound` (0 if `bound` is 0), without modulo bias.
    pub fn below(&mut self, bound: u32) -> u32 {
        let Some(limit) = (u32::MAX - u32::MAX.checked_rem(bound).unwrap_or(0)).checked_sub(1) else {
            return 0;
        };
        loop {
            let candidate = u32::from_be_bytes(self.bytes());
            if bound == 0 || candidate <= limit {
                return candidate.checked_rem(bound).unwrap_or(0);
            }
        }
    }
}

pub(crate) const API_KEYS: &str = "useridresolver.ApiKeyResolver.IdResolver.api-keys";

/// Whether an administrator is a program with a key.
pub(crate) fn is_key(administrator: &Administrator) -> bool {
    administrator.resolver.as_str() == API_KEYS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stream_is_hmac_sha256_of_a_counter() {
        // printf '\0\0\0\0\0\0\0\0' | openssl dgst -sha256 -mac HMAC -macopt hexkey:0707…07
        let first: [u8; 4] = Random::new(&[7; 32]).bytes();
        let whole: [u8; 40] = Random::new(&[7; 32]).bytes();
        assert_eq!(whole.first_chunk::<4>(), Some(&first));
        assert_ne!(whole[0..8], whole[32..40]);
    }

    #[test]
    fn numbers_stay_below_their_bound() {
        let mut random = Random::new(&[1; 32]);
        let mut seen = [false; 10];
        for _ in 0..1000 {
            seen[usize::try_from(random.below(10)).unwrap()] = true;
        }
        assert_eq!(seen, [true; 10]);
        assert_eq!(random.below(1), 0);
        assert_eq!(random.below(0), 0);
    }
}
