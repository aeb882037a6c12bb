//! `tessera key`: manage the cluster key file and rotate the cluster key.

#[cfg(feature = "server")]
mod file;

use std::time::Instant;

use tessera_client::{GetKeyStatus, KeyState, KeyStatus, RotateKey};

use super::connection::Connection;
use crate::command::prelude::*;
use crate::exit::is_transient;

/// Interval between status requests.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long to wait for an unreachable cluster. Re-encryption continues even if this command exits.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for the nodes to reload a modified key file.
const KEY_LOAD_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum Key {
    #[cfg(feature = "server")]
    #[command(flatten)]
    File(file::FileCommand),
    /// Show which nodes hold each key, and how many secrets it encrypts.
    Status,
    /// Switch to a new key that all nodes hold, and wait until all secrets are re-encrypted.
    ///
    /// Fails if a node is unreachable or lacks the key. All nodes switch at the same moment; the `active` line in the
    /// key file matters only for a new cluster. Existing PINs keep working without the old key.
    #[command(after_help = "Procedure:\n  1. tessera key add cluster.key\n  \
        2. copy the file to every node, and check with `tessera key status`\n  3. tessera key \
        rotate\n  4. tessera key remove cluster.key OLD, and copy the file again\n\nLogins keep working \
        during the rotation. You can interrupt and rerun the command; the rotation continues in the \
        background.")]
    Rotate(Rotate),
}

#[derive(Args, Debug)]
pub(crate) struct Rotate {
    /// ID of the key to switch to [default: the newest key on the contacted node]
    #[arg(long, value_name = "NUMBER")]
    to: Option<u32>,
}

impl Key {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        match self {
            #[cfg(feature = "server")]
            Self::File(command) => command.run(connection.format()),
            Self::Status => connection.run((), status),
            Self::Rotate(rotate) => connection.run(rotate, Rotate::run),
        }
    }
}

async fn status((): (), client: &Client, format: Format) -> anyhow::Result<()> {
    let status = client.run(&GetKeyStatus).await?;
    let head = ["KEY", "CURRENT", "CHECK VALUE", "SECRETS", "PINS", "HELD BY", "NEEDED"];
    output::list(format, &json!(status), &head, status.keys.iter().map(|key| row(&status, key)))
}

fn row(status: &KeyStatus, key: &KeyState) -> Vec<String> {
    let node_ids: Vec<String> = status
        .nodes
        .iter()
        .filter(|node| node.keys.contains(&key.id))
        .map(|node| node.id.to_string())
        .collect();
    let is_current = status.current == Some(key.id);
    let needed = match (key.needed, node_ids.is_empty()) {
        (true, _) => "yes",
        (false, true) => "no",
        (false, false) if status.current < Some(key.id) => "not yet",
        (false, false) => "no, can be removed",
    };
    let none_as_dash = |text: String| if text.is_empty() { "-".to_owned() } else { text };
    vec![
        key.id.to_string(),
        if is_current { "yes" } else { "" }.to_owned(),
        none_as_dash(key.check.clone()),
        key.sealed.to_string(),
        key.pins.to_string(),
        none_as_dash(node_ids.join(",")),
        needed.to_owned(),
    ]
}

impl Rotate {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let before = status_after_reload(client, self.to).await?;
        let rotation = client.run(&RotateKey { key: self.to }).await?;
        if rotation.from == rotation.to && before.stale == 0 {
            anyhow::bail!(
                "key {} is already current and encrypts all secrets; first add a new key to every \
                 node's key file (`tessera key add`)",
                rotation.to
            );
        }
        if format == Format::Text && rotation.from != rotation.to {
            output::line(&format!("switched to key {} from key {}", rotation.to, rotation.from));
        }
        let status = wait(client, format).await?;
        let is_loaded = |id: u32| status.nodes.iter().any(|node| node.keys.contains(&id));
        let old_keys =
            status.keys.iter().filter(|key| !key.needed && key.id < rotation.to && is_loaded(key.id));
        let removable_ids: Vec<u32> = old_keys.map(|key| key.id).collect();
        let mut lines = vec![format!("all secrets are encrypted with key {}", rotation.to)];
        let advice = |id: &u32| format!("key {id} is no longer needed; remove it from every node's key file");
        lines.extend(removable_ids.iter().map(advice));
        let value = json!({ "current": rotation.to, "stale": 0, "removable": removable_ids });
        output::print_results(format, lines, &value)
    }
}

/// Fetches the key status. Nodes poll their key files, so this waits briefly for them to load a newly added key.
async fn status_after_reload(client: &Client, to: Option<u32>) -> Result<KeyStatus, ClientError> {
    let started = Instant::now();
    loop {
        let status = client.run(&GetKeyStatus).await?;
        let is_target = |id: u32| to.map_or(Some(id) > status.current, |target| target == id);
        let is_loaded = |id: u32| status.nodes.iter().all(|node| !node.reachable || node.keys.contains(&id));
        if status.stale > 0
            || status.keys.iter().any(|key| is_target(key.id) && is_loaded(key.id))
            || started.elapsed() > KEY_LOAD_TIMEOUT
        {
            return Ok(status);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until all secrets are sealed under the current key, printing progress.
async fn wait(client: &Client, format: Format) -> anyhow::Result<KeyStatus> {
    let (mut last_response, mut last_printed) = (Instant::now(), None);
    loop {
        match client.run(&GetKeyStatus).await {
            Ok(status) => {
                last_response = Instant::now();
                if format == Format::Text && last_printed != Some(status.stale) && status.stale > 0 {
                    output::note(&format!("{} secrets left to re-encrypt", status.stale));
                    last_printed = Some(status.stale);
                }
                if status.stale == 0 {
                    return Ok(status);
                }
            }
            Err(error) if is_transient(&error) && last_response.elapsed() < UNREACHABLE_TIMEOUT => {}
            Err(error) => {
                return Err(error).context(
                    "cannot get the key status; the rotation continues in the background, see `tessera \
                     key status`",
                );
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use tessera_client::KeyHolder;

    use super::*;

    #[test]
    fn the_status_shows_key_holders_and_whether_a_key_is_needed() {
        let key = |id, needed| KeyState { id, sealed: 7, pins: 2, needed, ..KeyState::default() };
        let status = KeyStatus {
            current: Some(2),
            stale: 7,
            keys: vec![key(1, false), key(2, true), key(3, false), key(4, false)],
            nodes: vec![
                KeyHolder { id: 1, reachable: true, keys: vec![1, 2, 4] },
                KeyHolder { id: 2, reachable: true, keys: vec![1] },
            ],
        };
        assert_eq!(row(&status, &status.keys[0]), ["1", "", "-", "7", "2", "1,2", "no, can be removed"]);
        assert_eq!(row(&status, &status.keys[1]), ["2", "yes", "-", "7", "2", "1", "yes"]);
        assert_eq!(row(&status, &status.keys[2])[5..], ["-", "no"], "a removed key with hashed PINs");
        assert_eq!(row(&status, &status.keys[3])[5..], ["1", "not yet"]);
        let json = json!(status);
        assert_eq!((json["current"].as_u64(), json["nodes"][1]["keys"][0].as_u64()), (Some(2), Some(1)));
    }
}
