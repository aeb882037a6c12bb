//! Test helpers: resolver fixtures and misbehaving servers.

use std::collections::BTreeMap;
use std::io::{BufReader, ErrorKind};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tessera_connectors::Connectors;
use tessera_core::decision::facts::{Answer, Question, SearchTerm};
use tessera_core::record::{Parameter, ResolverKind, ResolverV1};
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::secret::{KeyId, Keyring, Purpose, SecretText};
use tessera_core::user::{ResolverSpec, UserEntry};

/// A test that is still waiting after this long is considered hung.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the keyring that encrypts test secrets.
pub(crate) fn keyring() -> Keyring {
    Keyring::new(KeyId(1), &[7; 32])
}

/// Answers a question with fresh connectors, so that nothing is cached.
pub(crate) async fn ask_once(question: &Question) -> Answer {
    Connectors::new(PathBuf::new()).answer(question, &keyring()).await
}

/// Builds a resolver definition as the cluster stores it, with encrypted secrets.
pub(crate) fn resolver(kind: ResolverKind, parameters: &BTreeMap<String, String>) -> ResolverRef {
    let parameters = parameters.iter().map(|(name, text)| {
        let value = if ["BINDPW", "Password", "content", "Users"].contains(&name.as_str()) {
            let context = format!("test/{name}");
            Parameter::Secret(keyring().seal(Purpose::Resolver, &context, text.as_bytes(), [3; 12]).unwrap())
        } else {
            Parameter::Plain(text.as_str().into())
        };
        (name.as_str().into(), value)
    });
    let definition = ResolverV1 { kind, parameters: parameters.collect(), readonly: false };
    let spec = ResolverSpec::from("useridresolver.IdResolver.test");
    ResolverRef { spec, definition: Arc::new(definition), max_age: None, attributes: Arc::default() }
}

/// A test fixture that pairs a `Connectors` instance with a single resolver.
pub(crate) struct TestResolver {
    pub(crate) connectors: Connectors,
    pub(crate) resolver: ResolverRef,
}

impl TestResolver {
    pub(crate) fn new(resolver: ResolverRef) -> Self {
        Self { connectors: Connectors::new(PathBuf::new()), resolver }
    }

    pub(crate) async fn ask(&self, question: &Question) -> Answer {
        self.connectors.answer(question, &keyring()).await
    }

    pub(crate) async fn by_login(&self, login: &str) -> Result<Option<Arc<UserEntry>>, String> {
        let (resolver, login) = (self.resolver.clone(), login.to_owned());
        user(self.ask(&Question::UserByLogin { resolver, login }).await)
    }

    pub(crate) async fn find_by_id(&self, id: &str) -> Result<Option<Arc<UserEntry>>, String> {
        let (resolver, user_id) = (self.resolver.clone(), id.into());
        user(self.ask(&Question::UserById { resolver, user_id }).await)
    }

    /// Looks up the owners of a page of tokens, and sorts them by login.
    pub(crate) async fn owners<S: AsRef<str> + Sync>(&self, ids: &[S]) -> Vec<Arc<UserEntry>> {
        let user_ids = ids.iter().map(|id| id.as_ref().into()).collect();
        let answer =
            self.ask(&Question::UsersById { resolver: self.resolver.clone(), user_ids, page: None }).await;
        let Answer::Users(mut users) = answer else { panic!("{answer:?}") };
        users.sort_by(|a, b| a.login.cmp(&b.login));
        users
    }

    /// Looks up the owners of a token list, and returns the sorted IDs of those who exist.
    pub(crate) async fn existing_ids(&self, ids: &[String]) -> Result<Vec<String>, String> {
        let user_ids = ids.iter().map(|id| id.as_str().into()).collect();
        match self.ask(&Question::UsersById { resolver: self.resolver.clone(), user_ids, page: None }).await {
            Answer::Users(users) => {
                let mut ids: Vec<_> = users.iter().map(|user| user.user_id.as_str().to_owned()).collect();
                ids.sort();
                Ok(ids)
            }
            Answer::ResolverFailed(failure) => Err(failure.message),
            other => panic!("{other:?}"),
        }
    }

    /// Checks the password of the user with this login.
    pub(crate) async fn accepts(&self, login: &str, password: &str) -> Result<bool, String> {
        let Some(user) = self.by_login(login).await? else { return Ok(false) };
        self.accepts_id(user.user_id.as_str(), password).await
    }

    pub(crate) async fn accepts_id(&self, id: &str, password: &str) -> Result<bool, String> {
        let (resolver, user_id, password) = (self.resolver.clone(), id.into(), SecretText::from(password));
        match self.ask(&Question::CheckPassword { resolver, user_id, password }).await {
            Answer::Verdict(verdict) => Ok(verdict),
            Answer::PasswordRefused(_) => Ok(false),
            Answer::ResolverFailed(failure) => Err(failure.message),
            other => panic!("{other:?}"),
        }
    }

    /// Returns a value that changes with the user's password.
    pub(crate) async fn password_version(&self, login: &str) -> String {
        let user_id = self.by_login(login).await.unwrap().unwrap().user_id.clone();
        match self.ask(&Question::PasswordFingerprint { resolver: self.resolver.clone(), user_id }).await {
            Answer::Hash(mark) => mark.expose().to_owned(),
            other => panic!("{other:?}"),
        }
    }

    /// Returns the logins that match, sorted.
    pub(crate) async fn search(&self, terms: &[(&str, &str)]) -> Result<Vec<String>, String> {
        let term = |(field, pattern): &(&str, &str)| SearchTerm {
            field: (*field).to_owned(),
            pattern: (*pattern).to_owned(),
        };
        let (resolver, terms) = (self.resolver.clone(), terms.iter().map(term).collect());
        match self.ask(&Question::SearchUsers { resolver, terms }).await {
            Answer::Users(users) => {
                let mut logins: Vec<String> = users.iter().map(|user| user.login.clone()).collect();
                logins.sort();
                Ok(logins)
            }
            Answer::ResolverFailed(failure) => Err(failure.message),
            other => panic!("{other:?}"),
        }
    }

    pub(crate) async fn test(&self) -> Answer {
        self.ask(&Question::TestResolver { resolver: self.resolver.clone() }).await
    }
}

fn user(answer: Answer) -> Result<Option<Arc<UserEntry>>, String> {
    match answer {
        Answer::User(user) => Ok(user),
        Answer::Users(several) => Err(format!("{} users", several.len())),
        Answer::ResolverFailed(failure) => Err(failure.message),
        other => panic!("{other:?}"),
    }
}

/// Fails the test unless the program is installed. `version` is the flag that prints its version.
pub(crate) fn require_program(program: &str, version: &str) {
    let found = Command::new(program)
        .arg(version)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    assert!(found.is_ok(), "{program} is not installed; `./test servers` installs it");
}

/// A server process that is killed on drop.
pub(crate) struct ServerProcess(Child);

impl ServerProcess {
    pub(crate) fn spawn(command: &mut Command) -> Self {
        Self(command.stdin(Stdio::null()).spawn().unwrap())
    }

    /// Starts a server and waits until it accepts connections.
    pub(crate) fn listen(command: &mut Command, port: u16) -> Self {
        let (mut server, started) = (Self::spawn(command), Instant::now());
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert_eq!(server.0.try_wait().unwrap(), None, "{command:?} has exited");
            assert!(started.elapsed() < TEST_TIMEOUT, "{command:?} is not listening");
            std::thread::yield_now();
        }
        server
    }

    /// Takes the piped standard output.
    pub(crate) fn output(&mut self) -> BufReader<ChildStdout> {
        BufReader::new(self.0.stdout.take().unwrap())
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts a mock server that handles one connection at a time. Returns its port.
pub(crate) fn mock_server(handle: impl FnMut(TcpStream) + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || listener.incoming().map_while(Result::ok).for_each(handle));
    port
}

/// A server that accepts connections but never responds.
pub(crate) struct UnresponsiveServer(TcpListener);

impl UnresponsiveServer {
    pub(crate) fn new() -> Self {
        Self::at(0)
    }

    pub(crate) fn at(port: u16) -> Self {
        let listener = TcpListener::bind(SocketAddr::from(([127, 0, 0, 1], port))).unwrap();
        listener.set_nonblocking(true).unwrap();
        Self(listener)
    }

    pub(crate) fn port(&self) -> u16 {
        self.0.local_addr().unwrap().port()
    }

    /// Returns true if a client has connected since the last call.
    pub(crate) fn was_contacted(&self) -> bool {
        match self.0.accept() {
            Ok(_) => true,
            Err(error) if error.kind() == ErrorKind::WouldBlock => false,
            Err(error) => panic!("{error}"),
        }
    }
}

/// Builds a resolver for a cluster that has a policy on groups.
pub(crate) fn resolver_with_groups(kind: ResolverKind, parameters: &[(&str, &str)]) -> TestResolver {
    let parameters = parameters.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    let mut resolver = resolver(kind, &parameters);
    resolver.attributes = vec![Box::<str>::from("memberOf")].into();
    TestResolver::new(resolver)
}

#[track_caller]
pub(crate) fn assert_fails<T: std::fmt::Debug>(result: Result<T, String>, expected: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(expected), "expected '{expected}' in: {error}");
}

/// Returns sorted UUIDs. Different series have none in common.
pub(crate) fn uuids(series: u8, count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{series:08}-0000-4000-8000-{number:012}")).collect()
}
