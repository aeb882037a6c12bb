//! Dispatches each [`Question`] from the core to the connector that can answer it.

mod passwords;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::message::OutgoingMessage;
use tessera_core::record::ResolverKind;
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::secret::Keyring;
use tessera_core::user::group::VisibleGroups;
use tessera_core::user::{UserEntry, UserId};

use crate::admission::{Bottleneck, Sender, Ticket, TurnedAway};
use crate::directory_gates::{CallKind, DirectoryGates};
use crate::error::error_chain;
use crate::hasher::Hasher;
use crate::message::Messenger;
use crate::message::attempts::DeliveryAttempts;
use crate::message::error::DeliveryError;
use crate::message::last_delivery::LastDeliveries;
use crate::resolver::failed_servers::FailedServers;
use crate::resolver::{
    Definition, Entra, HttpResolver, LdapResolver, ManagedResolver, PasswdResolver, ResolverError,
    ResolverFuture, Scim, SqlResolver, UserIdResolver, file_path, prove,
};
use crate::resolver_cache::{PendingLoad, ResolverCache};
use crate::roster_cache::RosterCache;
use crate::rsa_key;
use crate::server_list::ServerList;
use crate::subscription_signature;
use crate::upstream::forward::{ForwardError, ForwardServers};
use crate::upstream::yubico::{YubicoError, YubicoServers};
use crate::user_cache::{LookupKey, UserCache};

/// The passwd resolver parameter that holds the file's content when it is stored in the cluster.
const CONTENT_PARAMETER: &str = "content";

/// How long the node's own questions wait for a hash.
const BACKGROUND_WAIT: Duration = Duration::from_secs(60);
/// How long a failed password check is remembered if no other follows it.
const PASSWORD_FAILURE_MEMORY: Duration = Duration::from_secs(300);

/// The node's connections to the outside world.
#[derive(derive_more::Debug)]
#[debug("Connectors(root_dir: {root_dir:?})")]
pub struct Connectors {
    root_dir: PathBuf,
    resolvers: ResolverCache,
    users: UserCache,
    rosters: RosterCache,
    /// The resolvers that fail to check passwords, so that unknown names can get the same reply as known ones.
    password_failures: ServerList,
    failed_servers: Arc<FailedServers>,
    directories: DirectoryGates,
    hasher: Hasher,
    yubico: YubicoServers,
    forward: Arc<ForwardServers>,
    messenger: Messenger,
}

/// This node's view of external servers and files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectorStatus {
    /// Number of servers that have failed recently, and are tried last.
    pub blocked_servers: u64,
    /// Name and file fingerprint of each passwd resolver in use.
    pub passwd_file_fingerprints: Vec<(String, u64)>,
    /// The result of the last delivery through each provider.
    pub last_deliveries: LastDeliveries,
}

impl Connectors {
    /// Creates the connectors. `root_dir` replaces `%(here)s` in file names.
    #[must_use]
    pub fn new(root_dir: PathBuf) -> Self {
        Self {
            resolvers: ResolverCache::default(),
            users: UserCache::default(),
            rosters: RosterCache::default(),
            password_failures: ServerList::new(|_| PASSWORD_FAILURE_MEMORY),
            failed_servers: Arc::default(),
            directories: DirectoryGates::default(),
            hasher: Hasher::new(),
            yubico: YubicoServers::default(),
            forward: Arc::default(),
            messenger: Messenger::new(root_dir.clone(), None),
            root_dir,
        }
    }

    /// Sets the directory for e-mail template files (`file://name`). Without one, templates must be inline.
    #[must_use]
    pub fn with_mail_templates(self, dir: Option<PathBuf>) -> Self {
        Self { messenger: Messenger::new(self.root_dir.clone(), dir), ..self }
    }

    /// Like [`Self::answer_with`], for a question that no client is waiting for.
    pub async fn answer(&self, question: &Question, keyring: &Keyring) -> Answer {
        let ticket = Ticket::new(Sender::Node, tokio::time::Instant::now() + BACKGROUND_WAIT).in_bulk();
        let answer = self.answer_with(&ticket, question, keyring).await;
        answer.unwrap_or_else(|bottleneck| Answer::Unavailable(bottleneck.to_string()))
    }

    /// Answers a question. Failures become [`Answer::ResolverFailed`] or [`Answer::Unavailable`] with a message for
    /// administrators. `keyring` decrypts the secrets in resolver definitions.
    ///
    /// Must be called within a tokio runtime.
    ///
    /// # Errors
    /// Fails if the ticket expires in a queue, or if a crowded directory gives no answer.
    pub async fn answer_with(
        &self,
        ticket: &Ticket,
        question: &Question,
        keyring: &Keyring,
    ) -> Result<Answer, Bottleneck> {
        // Fast paths for the questions of an ordinary login. The future for the others is tens of KB in size, so it is
        // boxed.
        let result = if let Question::UserByLogin { resolver, login } = question {
            self.by_login(ticket, resolver, login, keyring).await
        } else if let Question::CheckPassword { resolver, user_id, password } = question {
            self.check_password(ticket, resolver, user_id, password, keyring).await
        } else {
            self.answer_boxed(ticket, question, keyring).await
        };
        result.or_else(|error| match &error {
            ConnectorError::Busy(bottleneck) => Err(*bottleneck),
            ConnectorError::Resolver(failure) => {
                Ok(Answer::ResolverFailed(ResolverFailure::new(failure.cause.clone(), error_chain(&error))))
            }
            ConnectorError::Signature(_)
            | ConnectorError::Hash(_)
            | ConnectorError::Key(_)
            | ConnectorError::Yubico(_)
            | ConnectorError::Forward(_)
            | ConnectorError::Interrupted(_) => Ok(Answer::Unavailable(error_chain(&error))),
        })
    }

    fn answer_boxed<'a>(
        &'a self,
        ticket: &'a Ticket,
        question: &'a Question,
        keyring: &'a Keyring,
    ) -> BoxFuture<'a, Result<Answer, ConnectorError>> {
        Box::pin(self.try_answer(ticket, question, keyring))
    }

    /// Returns when a lookup last timed out, if the resolver is down.
    #[must_use]
    pub fn last_outage(&self, resolver: &ResolverRef) -> Option<tokio::time::Instant> {
        self.directories.last_outage(resolver)
    }

    /// Returns true if the question's resolver has a crowd, so that a late answer is no outage.
    #[must_use]
    pub fn is_busy(&self, question: &Question) -> bool {
        if let Question::CheckPassword { resolver, .. } = question {
            return self.directories.is_busy(resolver, CallKind::PasswordCheck);
        }
        let resolver = if let Question::PasswordFingerprint { resolver, .. } = question {
            Some(resolver)
        } else {
            question.reads_from()
        };
        resolver.is_some_and(|resolver| self.directories.is_busy(resolver, CallKind::Lookup))
    }

    /// Returns the last known status of external servers and files, without contacting them.
    #[must_use]
    pub fn status(&self) -> ConnectorStatus {
        let now = Instant::now();
        let blocked = self.failed_servers.count()
            + self.messenger.blocked_provider_count(now)
            + self.forward.down_count(now)
            + self.yubico.down_count(now);
        let mut files = self.resolvers.fingerprints();
        files.sort_unstable();
        ConnectorStatus {
            blocked_servers: u64::try_from(blocked).unwrap_or(u64::MAX),
            passwd_file_fingerprints: files,
            last_deliveries: self.messenger.deliveries.snapshot(),
        }
    }

    /// Delivers a message. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// On error, the message was not sent, as far as this node can tell.
    pub fn deliver<'a>(
        &'a self,
        message: &'a OutgoingMessage,
        keyring: &'a Keyring,
    ) -> BoxFuture<'a, Result<(), DeliveryError>> {
        Box::pin(self.messenger.deliver(message, keyring))
    }

    /// Like [`Self::deliver`], but one provider at a time.
    pub fn delivery_attempts<'a>(&'a self, message: &'a OutgoingMessage) -> DeliveryAttempts<'a> {
        DeliveryAttempts::new(&self.messenger, message)
    }

    async fn try_answer(
        &self,
        ticket: &Ticket,
        question: &Question,
        keyring: &Keyring,
    ) -> Result<Answer, ConnectorError> {
        Ok(match question {
            Question::UserByLogin { resolver, login } => {
                self.by_login(ticket, resolver, login, keyring).await?
            }
            Question::UserById { resolver, user_id } => {
                Answer::User(self.user_by_id(ticket, resolver, user_id, keyring).await?)
            }
            Question::CheckPassword { resolver, user_id, password } => {
                self.check_password(ticket, resolver, user_id, password, keyring).await?
            }
            Question::PasswordCheckHealth { resolver } => self.password_check_health(resolver),
            Question::PasswordFingerprint { resolver, user_id } => {
                self.fingerprint(ticket, resolver, user_id, keyring).await?
            }
            Question::InspectPasswordHash { resolver, user_id } => {
                self.inspect_hash(ticket, resolver, user_id, keyring).await?
            }
            Question::SearchUsers { resolver, terms } => {
                let opened = self.resolver(resolver, keyring).await?;
                search_answer(self.directories.list(resolver, opened.search(terms)).await?)
            }
            Question::Roster { resolver, freshness } => {
                self.rosters.get(resolver, self.resolver(resolver, keyring).await?, *freshness).await
            }
            Question::UserGroups { resolver, user_id } => {
                self.user_groups(ticket, resolver, user_id, keyring).await?
            }
            Question::GroupIsReadable { resolver, id } => {
                let opened = self.resolver(resolver, keyring).await?;
                Answer::Verdict(self.look_up(ticket, resolver, || opened.can_read_group(id)).await?)
            }
            Question::GroupIsHidden { resolver, group, gap } => {
                let opened = self.resolver(resolver, keyring).await?;
                Answer::Verdict(self.look_up(ticket, resolver, || opened.hides_group(group, *gap)).await?)
            }
            Question::LoadResolver { resolver } => {
                // The definition might never be stored, so the resolver is not cached.
                self.open(resolver, keyring, true, &mut PendingLoad::default()).await?;
                Answer::Loaded
            }
            Question::TestResolver { resolver } => self.test(resolver, keyring).await?,
            Question::TestProvider { channel, provider, content } => Answer::ProviderTested(
                self.messenger.test(*channel, provider, content.as_deref(), keyring).await,
            ),
            Question::VerifyPasswordHash { hash, password } => {
                self.verify_admin(ticket, hash, password).await?
            }
            Question::VerifyForeignHash { hash, password } => {
                self.verify_foreign(ticket, hash, password).await?
            }
            Question::HashPassword { password } => self.hash_admin(ticket, password.clone()).await?,
            Question::GenerateSigningKey => self.generate_key(ticket).await?,
            Question::ValidateYubico { urls, client_id, secret, otp } => {
                self.yubico.verify(urls, client_id, secret, otp).await?
            }
            Question::ForwardLogin { servers, login } => {
                Answer::Remote(Arc::clone(&self.forward).forward(servers, login).await?)
            }
            Question::UsersById { resolver, user_ids, .. } => {
                Answer::Users(self.users_by_id(resolver, user_ids, keyring).await?)
            }
            // The node handles queueing itself.
            Question::ListPermit { .. } | Question::Reserve { .. } => Answer::Loaded,
            Question::VerifySignature { public_key, message, signature } => {
                Answer::Verdict(subscription_signature::verify(public_key, message.as_bytes(), signature)?)
            }
        })
    }

    async fn test(&self, resolver: &ResolverRef, keyring: &Keyring) -> Result<Answer, ConnectorError> {
        let opened = self.resolver(resolver, keyring).await?;
        Ok(Answer::ResolverTested(prove(resolver.spec.resolver().as_str(), &*opened).await?))
    }

    async fn user_groups(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        id: &UserId,
        keyring: &Keyring,
    ) -> Result<Answer, ConnectorError> {
        let opened = self.resolver(resolver, keyring).await?;
        Ok(groups_answer(self.look_up(ticket, resolver, || opened.user_groups(id)).await?))
    }

    async fn generate_key(&self, ticket: &Ticket) -> Result<Answer, ConnectorError> {
        Ok(Answer::SigningKey(self.hash(ticket, rsa_key::generate_base64).await??))
    }

    async fn look_up<'a, T>(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        call: impl FnOnce() -> ResolverFuture<'a, T>,
    ) -> Result<T, ConnectorError> {
        Ok(self.directories.call(resolver, CallKind::Lookup, ticket, call).await??)
    }

    async fn by_login(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        login: &str,
        keyring: &Keyring,
    ) -> Result<Answer, ConnectorError> {
        let key = LookupKey::Login(login.into());
        if let Some(user) = self.users.get(resolver, &key, Instant::now()) {
            return Ok(Answer::User(Some(user)));
        }
        let opened = self.resolver(resolver, keyring).await?;
        let probe = || -> ResolverFuture<'static, _> {
            let (opened, login) = (Arc::clone(&opened), login.to_owned());
            Box::pin(async move { opened.find_by_login(&login).await })
        };
        let mut users = match self.directories.probe_while_down(resolver, probe).await {
            Some(result) => result?,
            None => self.look_up(ticket, resolver, || opened.find_by_login(login)).await?,
        };
        let unique_user = users.first().filter(|_| users.len() == 1);
        self.users.put(resolver, key, unique_user, Instant::now());
        Ok(if users.len() > 1 { Answer::Users(users) } else { Answer::User(users.pop()) })
    }

    async fn user_by_id(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        id: &UserId,
        keyring: &Keyring,
    ) -> Result<Option<Arc<UserEntry>>, ConnectorError> {
        let key = LookupKey::Id(id.as_str().into());
        if let Some(user) = self.users.get(resolver, &key, Instant::now()) {
            return Ok(Some(user));
        }
        let opened = self.resolver(resolver, keyring).await?;
        let user = self.look_up(ticket, resolver, || opened.find_by_uid(id)).await?;
        self.users.put(resolver, key, user.as_ref(), Instant::now());
        Ok(user)
    }

    async fn users_by_id(
        &self,
        resolver: &ResolverRef,
        ids: &[UserId],
        keyring: &Keyring,
    ) -> Result<Vec<Arc<UserEntry>>, ConnectorError> {
        let key = |id: &UserId| LookupKey::Id(id.as_str().into());
        let (mut users, mut uncached) = (Vec::with_capacity(ids.len()), Vec::new());
        for id in ids {
            match self.users.get(resolver, &key(id), Instant::now()) {
                Some(user) => users.push(user),
                None => uncached.push(id.clone()),
            }
        }
        if uncached.is_empty() {
            return Ok(users);
        }
        let opened = self.resolver(resolver, keyring).await?;
        let found = self.directories.list(resolver, opened.find_by_uids(&uncached)).await?;
        // Logins share the cache, and these entries may lack the attributes that policies use.
        if resolver.attributes.is_empty() {
            for user in &found {
                self.users.put(resolver, key(&user.user_id), Some(user), Instant::now());
            }
        }
        users.extend(found);
        Ok(users)
    }

    /// Returns the resolver for this definition, opening it on first use and whenever the definition changes.
    async fn resolver(
        &self,
        requested: &ResolverRef,
        keyring: &Keyring,
    ) -> Result<Arc<dyn UserIdResolver>, ConnectorError> {
        match self.resolvers.get(requested, Instant::now()) {
            Some(cached) => Ok(cached),
            None => self.open_once(requested, keyring).await,
        }
    }

    /// Not `async`, or the calling crate would compile every resolver again.
    #[inline(never)]
    fn open_once<'a>(
        &'a self,
        requested: &'a ResolverRef,
        keyring: &'a Keyring,
    ) -> BoxFuture<'a, Result<Arc<dyn UserIdResolver>, ConnectorError>> {
        Box::pin(async move {
            let mut guard = self.resolvers.lock_for_open(requested).await;
            if let Some(cached) = self.resolvers.get(requested, Instant::now()) {
                return Ok(cached);
            }
            let resolver = self.open(requested, keyring, false, &mut guard).await?;
            self.resolvers.put(requested, Arc::clone(&resolver), Instant::now());
            Ok(resolver)
        })
    }

    /// Opens a resolver. If `must_work` is set, fails unless the resolver is usable right away.
    async fn open(
        &self,
        requested: &ResolverRef,
        keyring: &Keyring,
        must_work: bool,
        pending: &mut PendingLoad,
    ) -> Result<Arc<dyn UserIdResolver>, ConnectorError> {
        let name = requested.spec.resolver();
        let definition = Definition::new(name.as_str(), requested, keyring);
        let misconfigured = |error| definition.misconfigured(error);
        Ok(match requested.definition.kind {
            ResolverKind::Passwd if requested.definition.parameters.contains_key(CONTENT_PARAMETER) => {
                let (name, content) =
                    (name.to_string(), definition.secret(CONTENT_PARAMETER).map_err(misconfigured)?);
                let read = move || PasswdResolver::from_text(&name, &content);
                Arc::new(pending.finish(&requested.definition, read).await??)
            }
            ResolverKind::Passwd => {
                let file_name = definition.required("fileName").map_err(misconfigured)?;
                let (name, path) = (name.to_string(), file_path(&self.root_dir, file_name));
                let read = move || {
                    if must_work {
                        PasswdResolver::open(&name, path)
                    } else {
                        Ok(PasswdResolver::new(&name, path))
                    }
                };
                Arc::new(pending.finish(&requested.definition, read).await??)
            }
            ResolverKind::Ldap => {
                Arc::new(LdapResolver::new(&definition, Arc::clone(&self.failed_servers)).await?)
            }
            ResolverKind::Scim => Arc::new(HttpResolver::open(&definition, Scim::new).await?),
            ResolverKind::Entra => Arc::new(HttpResolver::open(&definition, Entra::new).await?),
            ResolverKind::Sql if requested.definition.readonly => {
                Arc::new(ManagedResolver::new(&definition)?)
            }
            ResolverKind::Sql => {
                let resolver =
                    SqlResolver::new(&definition, &self.root_dir, Arc::clone(&self.failed_servers))?;
                if must_work {
                    resolver.probe().await?;
                }
                Arc::new(resolver)
            }
        })
    }
}

fn search_answer((users, is_truncated): (Vec<Arc<UserEntry>>, bool)) -> Answer {
    if is_truncated { Answer::TruncatedUsers(users) } else { Answer::Users(users) }
}

/// The request may still use the entry of a user who has vanished, so the groups are unknown rather than empty.
fn groups_answer(groups: Option<VisibleGroups>) -> Answer {
    groups.map_or_else(
        || Answer::ResolverFailed(ResolverFailure::other("the user no longer exists")),
        Answer::Groups,
    )
}

#[derive(Debug, thiserror::Error)]
enum ConnectorError {
    #[error(transparent)]
    Resolver(#[from] ResolverError),
    #[error(transparent)]
    Signature(#[from] subscription_signature::NoPublicKey),
    #[error("failed to hash the password")]
    Hash(#[from] crate::admin_password::HashError),
    #[error(transparent)]
    Key(#[from] rsa_key::KeyError),
    #[error(transparent)]
    Yubico(#[from] YubicoError),
    #[error(transparent)]
    Forward(#[from] ForwardError),
    #[error("task cancelled because the node is shutting down")]
    Interrupted(#[from] tokio::task::JoinError),
    #[error(transparent)]
    Busy(#[from] Bottleneck),
}

impl From<TurnedAway> for ConnectorError {
    fn from(TurnedAway: TurnedAway) -> Self {
        Self::Busy(Bottleneck::Directory)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::try_join_all;

    use super::*;
    use crate::test_servers::support::{keyring, resolver};

    #[tokio::test]
    async fn concurrent_requests_open_a_resolver_once() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("users"), "alice:x:1:1:Alice:/:/\n").unwrap();
        let requested = resolver(ResolverKind::Passwd, &[("fileName".into(), "users".into())].into());
        let (connectors, keyring) = (Connectors::new(dir.path().to_owned()), keyring());
        let opened = try_join_all((0..20).map(|_| connectors.resolver(&requested, &keyring))).await.unwrap();
        assert!(opened.iter().all(|resolver| Arc::ptr_eq(resolver, &opened[0])));
    }
}
