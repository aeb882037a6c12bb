//! `tessera login` and `tessera logout`.

use super::connection::{Connection, log_in};
use super::prompt;
use super::session_file::{self, SavedSession};
use crate::command::prelude::*;

/// Timeout for fetching the node URLs. The login succeeds even if this request fails.
const NODES_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  tessera login --url https://otp1:7480 --url https://otp2:7480\n  \
    tessera login --user admin --password - < password.txt\n  tessera login --list\n  \
    tessera login --use https://otp1:7480\n\n\
    Prompts for missing credentials. One session per cluster is saved in \
    $XDG_STATE_HOME/tessera/session.json or ~/.local/state/tessera/session.json, and on Windows in \
    %LOCALAPPDATA%\\tessera\\session.json. Later commands use the \
    most recent login, unless --url selects another cluster. On a node, `sudo tessera login` needs no --url.")]
pub(crate) struct Login {
    /// List saved sessions
    #[arg(long)]
    list: bool,
    /// Make the saved session for this server the default, without logging in again
    #[arg(long = "use", value_name = "URL", conflicts_with = "list")]
    chosen: Option<String>,
}

impl Login {
    pub(super) async fn run(&self, connection: Connection) -> anyhow::Result<()> {
        if self.list {
            return list(connection.format());
        }
        if let Some(url) = &self.chosen {
            return select_session(url, &connection);
        }
        if !prompt::is_interactive() && (connection.user.is_none() || connection.password.is_none()) {
            let text =
                "without a terminal, login requires --user and --password (`-` reads it from standard input)";
            return Err(usage(text));
        }
        let path = session_file::path().context(session_file::NO_PATH)?;
        #[cfg(feature = "server")]
        let connection = connection.for_login().await?;
        // Check that a server is specified before prompting for a password.
        let client = connection.anonymous()?;
        let (user, password) = credentials(&connection)?;
        let session = log_in(&client, &user, &password).await?;
        let nodes = nodes(&client).await;
        let saved = SavedSession { urls: connection.urls()?, nodes, ca: connection.trusted_ca()?, session };
        session_file::add(&path, saved)?;
        output::result(connection.format(), &format!("logged in as {user}"), &json!({ "user": user }))
    }
}

/// Returns the login and password from the options, prompting for missing ones.
fn credentials(connection: &Connection) -> anyhow::Result<(String, Secret)> {
    let user = match &connection.user {
        Some(user) => user.clone(),
        None => {
            // Ignore an unreadable session file: the login replaces it.
            let last = connection.saved_session().ok().flatten().map(|saved| saved.session.user);
            prompt::ask("Administrator", last.as_deref().unwrap_or("admin"))?
        }
    };
    let password = match connection.password()? {
        Some(password) => password,
        None => prompt::prompt_secret(&format!("Password for {user}"))?,
    };
    Ok((user, password))
}

/// Fetches the node URLs, so that the saved session can be looked up by any of them. Returns an empty list for LinOTP
/// servers and for administrators who are not allowed to view the cluster status.
async fn nodes(client: &Client) -> Vec<String> {
    match tokio::time::timeout(NODES_TIMEOUT, client.cluster_status()).await {
        Ok(Ok(status)) => {
            status.nodes.into_iter().map(|node| node.api_url).filter(|url| !url.is_empty()).collect()
        }
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}

/// Makes the saved session for `url` the default for commands that specify no URL.
fn select_session(url: &str, connection: &Connection) -> anyhow::Result<()> {
    let path = session_file::path().context(session_file::NO_PATH)?;
    if !session_file::set_default(&path, &[url.to_owned()])? {
        return Err(Connection { url: vec![url.to_owned()], ..connection.clone() }.not_logged_in().into());
    }
    output::result(
        connection.format(),
        &format!("using the session at {url} by default"),
        &json!({ "url": url }),
    )
}

fn list(format: Format) -> anyhow::Result<()> {
    let sessions = Connection::sessions()?;
    // If no URL is given, use the most recent session.
    let last = sessions.for_urls(&[]).map(|saved| &saved.urls);
    let is_last = |saved: &SavedSession| last == Some(&saved.urls);
    let as_json = |saved: &SavedSession| json!({ "urls": saved.urls, "user": saved.session.user, "last": is_last(saved) });
    let rows = sessions.all().map(|saved| {
        vec![
            saved.urls.join(" "),
            saved.session.user.clone(),
            if is_last(saved) { "yes" } else { "" }.to_owned(),
        ]
    });
    output::list(format, &Value::from_iter(sessions.all().map(as_json)), &["URL", "USER", "LAST LOGIN"], rows)
}

pub(super) async fn logout(connection: Connection) -> anyhow::Result<()> {
    let sessions = Connection::sessions()?;
    // If there is only one session, end it regardless of TESSERA_URL.
    let saved = sessions.for_urls(&connection.url).or_else(|| sessions.sole_session()).cloned();
    let saved = saved.ok_or_else(|| connection.not_logged_in())?;
    let path = session_file::path().context(session_file::NO_PATH)?;
    // Authenticate with the session even if an API key is set.
    let connection = Connection { url: saved.urls.clone(), api_key: None, ..connection };
    let client = connection.with_session(&saved.urls, Some(saved.session))?;
    let outcome = client.logout().await;
    session_file::forget_session(&path, &saved.urls)?;
    match outcome {
        // An expired session counts as logged out.
        Ok(()) | Err(ClientError::NotAuthenticated { .. }) => {}
        Err(error) => {
            return Err(error).context(
                "the local session was deleted, but the logout failed and the session may still be \
                     valid on the server",
            );
        }
    }
    output::result(connection.format(), "logged out", &json!({}))
}
