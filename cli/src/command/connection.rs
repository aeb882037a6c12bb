//! Connection options and authentication, shared by all client commands.

#[cfg(feature = "server")]
mod local_node;

use clap::builder::{OsStringValueParser, TypedValueParser as _};
use tessera_client::{ClientBuilder, Session};

use super::prompt;
use super::session_file::{self, SavedSession, Sessions};
use crate::command::prelude::*;
use crate::exit::{NotLoggedIn, UsageError};

/// Options of every command that talks to a server.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Connection")]
pub(crate) struct Connection {
    /// Node URL; repeat to fail over between several nodes
    ///
    /// Reads, and requests that certainly did not reach a node, are retried at the next node. A change whose outcome
    /// is unknown is not repeated.
    ///
    /// The default is the saved session's URL, or else the node in `/etc/tessera/node.toml` if you can read that file.
    #[arg(long, global = true, env = "TESSERA_URL", value_delimiter = ',', value_name = "URL")]
    pub(super) url: Vec<String>,
    /// Administrator login [default: the session saved by `tessera login`]
    ///
    /// With `--user` and `--password`, a command logs in by itself and saves no session.
    #[arg(long, global = true, env = "TESSERA_USER", value_name = "LOGIN")]
    pub(super) user: Option<String>,
    /// Administrator password; `-` reads it from standard input
    ///
    /// Prefer `-` or the environment variable: arguments appear in the process list and the shell history.
    #[arg(long, global = true, env = "TESSERA_PASSWORD", hide_env_values = true, value_name = "PASSWORD")]
    pub(super) password: Option<String>,
    /// API key to use instead of an administrator login (see `tessera admin api-key create`)
    #[arg(
        long,
        global = true,
        env = "TESSERA_API_KEY",
        hide_env_values = true,
        value_name = "KEY",
        conflicts_with = "user"
    )]
    pub(super) api_key: Option<String>,
    /// Print JSON instead of text
    ///
    /// A command prints one JSON value, except that `token export`, `policy export` and `audit key` keep their
    /// formats, and the commands that program hardware print one value per device. `server`, `dev`, `completion` and
    /// `manual` ignore the option.
    ///
    /// Text output escapes control characters, which anyone can put into a login name. JSON and exports preserve
    /// them.
    #[arg(long, global = true)]
    pub(super) json: bool,
    /// PEM file with CA certificates to trust instead of the public CAs; `tessera login` saves them
    ///
    /// Defaults to `TESSERA_CA`. Run `tessera login --ca ''` to forget the saved certificates.
    #[arg(long, global = true, value_name = "FILE", value_parser = OsStringValueParser::new().map(PathBuf::from))]
    pub(super) ca: Option<PathBuf>,
    /// Timeout for a request to one node, in seconds
    #[arg(long, global = true, value_name = "SECONDS", default_value_t = 10)]
    pub(super) timeout: u64,
    /// Seconds to keep trying while no node accepts a connection
    ///
    /// This never repeats a request that was sent. Use 30 for unattended jobs.
    #[arg(long, global = true, env = "TESSERA_CONNECT_RETRY", value_name = "SECONDS", default_value_t = 0)]
    pub(super) connect_retry: u64,
}

/// Runs a client command on a single-threaded runtime.
pub(super) fn block_on(command: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(command)
}

/// Logs in, and asks for the OTP on a terminal if the administrator has a token.
pub(super) async fn log_in(client: &Client, user: &str, password: &Secret) -> anyhow::Result<Session> {
    Ok(match client.login(user, password.expose()).await {
        Err(ClientError::OtpRequired { .. }) if prompt::is_interactive() => {
            let otp = prompt::prompt_secret(&format!("OTP for {user}"))?;
            client.login_with_otp(user, password.expose(), otp.expose()).await?
        }
        other => other?,
    })
}

/// An authenticated client. Tracks its saved session so that the session file can be updated when the server renews the
/// session.
pub(super) struct AdminClient {
    pub(super) client: Client,
    saved_session: Option<Session>,
}

impl Connection {
    /// Returns options for one server, with no credentials and a short timeout.
    #[cfg(feature = "server")]
    pub(super) fn for_url(url: &str, ca: Option<PathBuf>) -> Self {
        Self {
            url: vec![url.to_owned()],
            user: None,
            password: None,
            api_key: None,
            json: false,
            ca,
            timeout: 3,
            connect_retry: 0,
        }
    }

    pub(super) const fn format(&self) -> Format {
        if self.json { Format::Json } else { Format::Text }
    }

    /// Returns the `--password` value, reading it from standard input if it is `-`.
    pub(super) fn password(&self) -> anyhow::Result<Option<Secret>> {
        match self.password.as_deref() {
            None => Ok(None),
            Some("-") => prompt::secret_from_stdin("Password").map(Some),
            Some(password) => Ok(Some(Secret::new(password))),
        }
    }

    fn builder(&self, urls: &[String], ca: Option<String>) -> anyhow::Result<ClientBuilder> {
        if urls.is_empty() {
            return Err(Self::no_server_error().into());
        }
        let mut builder = Client::builder()
            .on_warning(output::server_warning)
            .on_unserved(crate::exit::remember_cause)
            .urls(urls.iter().cloned())
            .timeout(Duration::from_secs(self.timeout))
            .connect_retry(Duration::from_secs(self.connect_retry));
        if let Some(key) = &self.api_key {
            builder = builder.api_key(Secret::new(key.as_str()));
        }
        if let Some(pem) = ca {
            builder = builder.ca_certificate_pem(pem);
        }
        Ok(builder)
    }

    fn no_server_error() -> UsageError {
        let sessions = Self::sessions().unwrap_or_default();
        UsageError(match sessions.server_urls().as_slice() {
            [] => "no server specified: pass --url, set TESSERA_URL, or run `tessera login --url URL`"
                .to_owned(),
            server_urls => format!(
                "no server specified: you have sessions at {}; select one with --url, or set the \
                 default with `tessera login --use URL`",
                server_urls.join(" and ")
            ),
        })
    }

    /// Returns the PEM CA certificates to trust instead of the public CAs. They come from the options or, if not
    /// given, from a saved login to the same URLs.
    ///
    /// Node URLs reported by a cluster are not considered. Otherwise one cluster could vouch for a server
    /// that then receives another cluster's password.
    pub(super) fn trusted_ca(&self) -> anyhow::Result<Option<String>> {
        // A broken session file must not block commands that do not need a session.
        self.explicit_ca_or(|| Self::sessions().ok()?.by_login_url(&self.url)?.ca.clone())
    }

    /// Returns the CA certificates from `--ca` or `TESSERA_CA`, falling back to `saved_ca`.
    fn explicit_ca_or(&self, saved_ca: impl FnOnce() -> Option<String>) -> anyhow::Result<Option<String>> {
        // `TESSERA_CA` is read manually, not through `--ca`, because `tessera cert` uses `--ca` for the cluster CA.
        let from_env = || std::env::var_os("TESSERA_CA").filter(|path| !path.is_empty()).map(PathBuf::from);
        match self.ca.clone().or_else(from_env) {
            // `--ca ''` selects the public CAs.
            Some(path) if path.as_os_str().is_empty() => Ok(None),
            Some(path) => prompt::read_text(path).map(Some),
            None => Ok(saved_ca()),
        }
    }

    /// Loads all saved sessions.
    pub(super) fn sessions() -> anyhow::Result<Sessions> {
        session_file::path().map_or_else(|| Ok(Sessions::default()), |path| session_file::load(&path))
    }

    /// Returns the saved session for `--url`, or the default session if no URL was given.
    pub(super) fn saved_session(&self) -> anyhow::Result<Option<SavedSession>> {
        Ok(Self::sessions()?.for_urls(&self.url).cloned())
    }

    /// Builds the error for a missing session, listing the servers for which a session is saved.
    pub(super) fn not_logged_in(&self) -> NotLoggedIn {
        let sessions = Self::sessions().unwrap_or_default();
        match (self.url.first(), sessions.server_urls().as_slice()) {
            (_, []) => NotLoggedIn(String::new()),
            (Some(url), servers) => {
                NotLoggedIn(format!(" at {url} (you have sessions at {})", servers.join(" and ")))
            }
            (None, servers) => NotLoggedIn(format!(
                " by default (use --url to select the session at {})",
                servers.join(" or ")
            )),
        }
    }

    /// Returns the `--url` values, or else the URLs of the saved session.
    pub(super) fn urls(&self) -> anyhow::Result<Vec<String>> {
        if self.url.is_empty() {
            return Ok(self.saved_session()?.map(|saved| saved.urls).unwrap_or_default());
        }
        Ok(self.url.clone())
    }

    /// Builds a client without a session.
    pub(super) fn anonymous(&self) -> anyhow::Result<Client> {
        self.anonymous_client(&self.urls()?)
    }

    /// Builds a client for `urls` without a session.
    pub(super) fn anonymous_client(&self, urls: &[String]) -> anyhow::Result<Client> {
        Ok(self.builder(urls, self.trusted_ca()?)?.build()?)
    }

    /// Builds a client for `urls` that reuses another client's session.
    pub(super) fn with_session(&self, urls: &[String], session: Option<Session>) -> anyhow::Result<Client> {
        let builder = self.builder(urls, self.explicit_ca_or(|| self.saved_session().ok()??.ca)?)?;
        Ok(match session {
            Some(session) => builder.session(session).build()?,
            None => builder.build()?,
        })
    }

    /// Authenticates with the API key, with the login and password, or with the saved session.
    pub(super) async fn connect(&self) -> anyhow::Result<AdminClient> {
        let connection = self;
        #[cfg(feature = "server")]
        let connection = &connection.or_local_node().await?;
        connection.authenticate().await
    }

    async fn authenticate(&self) -> anyhow::Result<AdminClient> {
        if self.api_key.is_some() {
            return Ok(AdminClient { client: self.anonymous()?, saved_session: None });
        }
        match (&self.user, self.password()?) {
            (Some(user), Some(password)) => {
                let client = self.anonymous()?;
                log_in(&client, user, &password).await?;
                Ok(AdminClient { client, saved_session: None })
            }
            (None, Some(_)) => Err(usage("--password requires --user")),
            (user, None) => self.resume_saved_session(user.as_deref()),
        }
    }

    /// Authenticates, runs a command and saves the session if the server renewed it.
    pub(super) fn run<C>(
        &self,
        command: C,
        run: impl AsyncFnOnce(C, &Client, Format) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        block_on(async {
            let admin = self.connect().await?;
            run(command, &admin.client, self.format()).await?;
            admin.finish()
        })
    }

    fn resume_saved_session(&self, user: Option<&str>) -> anyhow::Result<AdminClient> {
        let saved = self.saved_session()?;
        let builder = self.builder(&self.urls()?, self.explicit_ca_or(|| saved.as_ref()?.ca.clone())?)?;
        let session = saved.ok_or_else(|| self.not_logged_in())?.session;
        if let Some(user) = user.filter(|user| *user != session.user) {
            let hint = format!("--user names the administrator; for a user's tokens, pass --owner {user}");
            return Err(NotLoggedIn(format!(" as {user}, but as {} ({hint})", session.user)).into());
        }
        Ok(AdminClient { client: builder.session(session.clone()).build()?, saved_session: Some(session) })
    }
}

impl AdminClient {
    /// Like [`Self::finish`], after the node at this URL has left the cluster.
    pub(super) fn finish_without(self, removed: &[String]) -> anyhow::Result<()> {
        let path = session_file::path().filter(|_| self.saved_session.is_some());
        self.finish()?;
        path.map_or(Ok(()), |path| session_file::forget_url(&path, removed))
    }

    /// Saves a renewed session, so that a session in use does not expire.
    pub(super) fn finish(self) -> anyhow::Result<()> {
        match (session_file::path(), self.saved_session, self.client.session()) {
            (Some(path), Some(before), Some(after)) if !after.is_same(&before) => {
                session_file::renew(&path, &before, after)
            }
            _ => Ok(()),
        }
    }
}
