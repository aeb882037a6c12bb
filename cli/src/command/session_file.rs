//! The sessions saved by `tessera login`, one per cluster, in a file that only its owner can read.

use std::fs::File;
use std::io::ErrorKind;

use serde::{Deserialize, Serialize};
use tessera_client::Session;

use crate::command::prelude::*;
use crate::private_file;

/// A separate lock file, because the session file gets replaced and cannot be locked itself.
const LOCK_FILE: &str = "session.lock";
/// Size limit for the session file. It may embed a system CA bundle of a few hundred kilobytes.
const FILE_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// The saved session for one cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct SavedSession {
    /// The server URLs passed to `tessera login`.
    pub(super) urls: Vec<String>,
    /// Node URLs reported by the cluster. The session is also valid for these URLs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) nodes: Vec<String>,
    /// The CA certificates used at login, stored inline as PEM because the original file may be deleted later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ca: Option<String>,
    /// The session cookies.
    pub(super) session: Session,
}

impl SavedSession {
    /// Returns true if the login used one of these servers.
    fn matches_login_url(&self, urls: &[String]) -> bool {
        urls_overlap(&self.urls, urls)
    }

    /// Whether the session is valid on one of these servers.
    pub(super) fn is_valid_for(&self, urls: &[String]) -> bool {
        self.matches_login_url(urls) || urls_overlap(&self.nodes, urls)
    }
}

fn urls_overlap(urls: &[String], others: &[String]) -> bool {
    let normalize = |url: &String| url.trim().trim_end_matches('/').to_ascii_lowercase();
    let urls: Vec<String> = urls.iter().map(normalize).collect();
    others.iter().any(|url| urls.contains(&normalize(url)))
}

/// The contents of the session file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Sessions {
    /// The session from the most recent login, used when a command specifies no URL.
    #[serde(flatten)]
    current: Option<SavedSession>,
    /// Sessions for other clusters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    others: Vec<SavedSession>,
}

impl Sessions {
    /// Returns the session that is valid on one of `urls`, or the default session if `urls` is empty.
    pub(super) fn for_urls(&self, urls: &[String]) -> Option<&SavedSession> {
        self.by_login_url(urls).or_else(|| self.all().find(|saved| saved.is_valid_for(urls)))
    }

    /// Like [`Self::for_urls`], but matches only the URLs given at login, not those that the cluster reported.
    pub(super) fn by_login_url(&self, urls: &[String]) -> Option<&SavedSession> {
        match urls {
            [] => self.current.as_ref(),
            urls => self.all().find(|saved| saved.matches_login_url(urls)),
        }
    }

    /// Returns all sessions, the default one first.
    pub(super) fn all(&self) -> impl Iterator<Item = &SavedSession> {
        self.current.iter().chain(&self.others)
    }

    /// Returns the first URL of each session.
    pub(super) fn server_urls(&self) -> Vec<&str> {
        self.all().filter_map(|saved| Some(saved.urls.first()?.as_str())).collect()
    }

    /// Returns the session if there is exactly one.
    pub(super) fn sole_session(&self) -> Option<&SavedSession> {
        let mut all = self.all();
        all.next().filter(|_| all.next().is_none())
    }

    /// Adds a new session, replacing any existing session for the same cluster.
    fn add(&mut self, new: SavedSession) {
        self.others.extend(self.current.take());
        self.others.retain(|saved| !new.is_valid_for(&saved.urls) && !saved.is_valid_for(&new.urls));
        self.current = Some(new);
    }

    /// Removes a session. No other session becomes the default, so that the next command cannot reach a
    /// different cluster by accident.
    fn remove(&mut self, urls: &[String]) {
        self.current.take_if(|saved| saved.urls == urls);
        self.others.retain(|saved| saved.urls != urls);
    }

    /// Takes a removed node out of the sessions, so that later commands do not try it. Returns true if one had it.
    fn remove_url(&mut self, removed: &[String]) -> bool {
        let had_it = self.all().any(|saved| urls_overlap(&saved.urls, removed));
        for saved in self.current.iter_mut().chain(&mut self.others) {
            saved.urls.retain(|url| !urls_overlap(std::slice::from_ref(url), removed));
        }
        self.remove(&[]);
        had_it
    }

    /// Makes the session that matches `urls` the default. Returns `false` if there is none.
    fn set_default(&mut self, urls: &[String]) -> bool {
        let Some(selected) = self.for_urls(urls).map(|saved| saved.urls.clone()) else { return false };
        let all: Vec<SavedSession> = self.current.take().into_iter().chain(self.others.drain(..)).collect();
        let (mut chosen, others): (Vec<SavedSession>, Vec<SavedSession>) =
            all.into_iter().partition(|saved| saved.urls == selected);
        self.others = others;
        self.current = chosen.pop();
        true
    }

    /// Replaces `before` with `after`. Does nothing if another command has already replaced or removed `before`.
    fn renew(&mut self, before: &Session, after: Session) -> bool {
        let mut all = self.current.iter_mut().chain(&mut self.others);
        let Some(saved) = all.find(|saved| saved.session.is_same(before)) else { return false };
        saved.session = after;
        true
    }
}

/// The error if [`path`] returns `None`.
pub(super) const NO_PATH: &str = if cfg!(windows) {
    "cannot locate the session file: LOCALAPPDATA is not set"
} else {
    "cannot locate the session file: neither HOME nor XDG_STATE_HOME is set"
};

/// Returns `$XDG_STATE_HOME/tessera/session.json`. The state directory defaults to `~/.local/state`.
///
/// On Windows it is `%LOCALAPPDATA%`, which a roaming profile does not copy to other machines.
pub(super) fn path() -> Option<PathBuf> {
    if cfg!(windows) {
        return resolve_path(std::env::var_os("LOCALAPPDATA").map(PathBuf::from), None);
    }
    resolve_path(
        std::env::var_os("XDG_STATE_HOME").map(PathBuf::from),
        std::env::var_os("HOME").map(PathBuf::from),
    )
}

fn resolve_path(state: Option<PathBuf>, home: Option<PathBuf>) -> Option<PathBuf> {
    // The XDG specification says that relative paths are invalid and ignored.
    let state = state.filter(|path| path.is_absolute());
    let directory = state.or_else(|| home.map(|home| home.join(".local/state")))?;
    Some(directory.join("tessera").join("session.json"))
}

/// Loads the saved sessions. A missing or corrupt file counts as empty.
pub(super) fn load(path: &Path) -> anyhow::Result<Sessions> {
    match private_file::read(path, FILE_BYTES_MAX) {
        Ok(content) => Ok(serde_json::from_slice(&content).unwrap_or_default()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Sessions::default()),
        Err(error) => Err(error).with_context(|| format!("cannot read the session file {}", path.display())),
    }
}

/// Saves a new session, replacing the file if it is corrupt or readable by other users.
pub(super) fn add(path: &Path, new: SavedSession) -> anyhow::Result<()> {
    let _lock = lock(path)?;
    let mut sessions = load(path).unwrap_or_default();
    sessions.add(new);
    store(path, &sessions)
}

/// Saves a session that the server has renewed.
pub(super) fn renew(path: &Path, before: &Session, after: Session) -> anyhow::Result<()> {
    update_session_file(path, |sessions| sessions.renew(before, after)).map(drop)
}

/// Makes the saved session that matches `urls` the default. Returns `false` if there is none.
pub(super) fn set_default(path: &Path, urls: &[String]) -> anyhow::Result<bool> {
    update_session_file(path, |sessions| sessions.set_default(urls))
}

/// Forgets the URL of a removed node, and a session that has no other.
pub(super) fn forget_url(path: &Path, removed: &[String]) -> anyhow::Result<()> {
    update_session_file(path, |sessions| sessions.remove_url(removed)).map(drop)
}

/// Deletes the session that was created by a login at `urls`.
pub(super) fn forget_session(path: &Path, urls: &[String]) -> anyhow::Result<()> {
    let remove = |sessions: &mut Sessions| {
        sessions.remove(urls);
        true
    };
    update_session_file(path, remove).map(drop)
}

/// Applies `change` under the lock and writes the file if `change` returns true. Returns the result of `change`.
fn update_session_file(path: &Path, change: impl FnOnce(&mut Sessions) -> bool) -> anyhow::Result<bool> {
    let _lock = lock(path)?;
    let mut sessions = load(path)?;
    let has_changed = change(&mut sessions);
    if has_changed {
        store(path, &sessions)?;
    }
    Ok(has_changed)
}

fn store(path: &Path, sessions: &Sessions) -> anyhow::Result<()> {
    if sessions.all().next().is_none() {
        private_file::remove(path).with_context(|| format!("cannot remove {}", path.display()))
    } else {
        private_file::replace(path, &serde_json::to_vec(sessions)?)
            .with_context(|| format!("cannot write {}", path.display()))
    }
}

/// Locks the session file until the returned handle is dropped. Returns `None` if locking is not possible.
fn lock(path: &Path) -> anyhow::Result<Option<File>> {
    let directory = path.parent().context("the session file has no parent directory")?;
    std::fs::create_dir_all(directory).with_context(|| format!("cannot create {}", directory.display()))?;
    // Only the owner may open the lock file. Otherwise another user could hold the lock and block every command.
    Ok(private_file::open_or_create(&directory.join(LOCK_FILE)).ok().filter(|lock| lock.lock().is_ok()))
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn urls(list: &str) -> Vec<String> {
        list.split(' ').filter(|url| !url.is_empty()).map(str::to_owned).collect()
    }

    fn saved_session(list: &str, token: &str) -> SavedSession {
        let session = format!(r#"{{"user":"admin","url":"","access_token":"{token}","csrf_token":"c"}}"#);
        SavedSession {
            urls: urls(list),
            nodes: Vec::new(),
            ca: None,
            session: serde_json::from_str(&session).unwrap(),
        }
    }

    /// Returns the access token of the session for the listed URLs.
    fn token(path: &Path, list: &str) -> Option<String> {
        let sessions = load(path).unwrap();
        let session = serde_json::to_value(&sessions.for_urls(&urls(list))?.session).unwrap();
        Some(session["access_token"].as_str().unwrap().to_owned())
    }

    #[test]
    fn the_path_follows_the_xdg_specification() {
        let path = |text: &str| Some(PathBuf::from(text));
        assert_eq!(resolve_path(path("/s"), path("/h")), path("/s/tessera/session.json"));
        assert_eq!(resolve_path(None, path("/h")), path("/h/.local/state/tessera/session.json"));
        assert_eq!(resolve_path(path("relative"), path("/h")), path("/h/.local/state/tessera/session.json"));
        assert_eq!(resolve_path(None, None), None);
    }

    #[test]
    fn a_session_is_saved_privately_and_deleted() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a/b/session.json");
        assert_eq!(token(&path, ""), None);
        add(&path, saved_session("http://a", "t")).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(token(&path, "").as_deref(), Some("t"));
        std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        assert!(load(&path).is_err(), "a session others can read must not be used");
        std::fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
        forget_session(&path, &urls("http://a")).unwrap();
        forget_session(&path, &urls("http://a")).unwrap();
        assert!(!path.exists());
    }

    #[test]
    fn sessions_are_saved_per_cluster() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("session.json");
        add(&path, saved_session("https://live1 https://live2", "live")).unwrap();
        add(&path, SavedSession { nodes: urls("https://test3"), ..saved_session("https://test1", "test") })
            .unwrap();
        for (at, expected) in [
            ("", Some("test")),
            ("https://live2/", Some("live")),
            ("https://test3", Some("test")),
            ("https://live3", None),
        ] {
            assert_eq!(token(&path, at).as_deref(), expected, "{at}");
        }
        // The node URLs that a cluster reports are untrusted.
        let rogue_session = SavedSession {
            nodes: urls("https://live1 https://new"),
            ..saved_session("https://evil", "evil")
        };
        let sessions =
            Sessions { current: Some(rogue_session), others: vec![saved_session("https://live1", "live")] };
        assert_eq!(sessions.for_urls(&urls("https://live1")).unwrap().urls, urls("https://live1"));
        assert!(
            sessions.for_urls(&urls("https://new")).is_some()
                && sessions.by_login_url(&urls("https://new")).is_none()
        );
        assert!(
            set_default(&path, &urls("https://live2")).unwrap()
                && !set_default(&path, &urls("https://no")).unwrap()
        );
        assert_eq!((token(&path, "").as_deref(), load(&path).unwrap().all().count()), (Some("live"), 2));
        assert!(set_default(&path, &urls("https://test3")).unwrap(), "a node's URL must match");
        forget_session(&path, &urls("https://test1")).unwrap();
        assert_eq!(token(&path, ""), None, "the next command would reach another cluster");
        add(&path, saved_session("https://live2", "again")).unwrap();
        assert_eq!(load(&path).unwrap().all().count(), 1);
    }

    #[test]
    fn a_renewal_replaces_only_the_renewed_session() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("session.json");
        let session = |token: &str| saved_session("", token).session;
        add(&path, saved_session("https://a", "first")).unwrap();
        renew(&path, &session("first"), session("second")).unwrap();
        assert_eq!(token(&path, "").as_deref(), Some("second"));
        renew(&path, &session("first"), session("late")).unwrap();
        assert_eq!(token(&path, "").as_deref(), Some("second"), "renewed by another command");
        forget_session(&path, &urls("https://a")).unwrap();
        renew(&path, &session("second"), session("late")).unwrap();
        assert_eq!(token(&path, ""), None, "logged out by another command");
        add(&path, saved_session("https://a", "again")).unwrap();
        renew(&path, &session("second"), session("late")).unwrap();
        assert_eq!(token(&path, "").as_deref(), Some("again"), "logged in again");
    }

    #[test]
    fn login_replaces_an_unusable_session_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("session.json");
        let is_replaced = || {
            add(&path, saved_session("http://a", "new")).unwrap();
            let mode = std::fs::metadata(&path).unwrap().permissions().mode() & 0o777;
            (mode, load(&path).unwrap().all().count()) == (0o600, 1)
        };
        add(&path, saved_session("http://b", "seen by others")).unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        assert!(is_replaced());
        std::fs::write(&path, "{\"urls\":").unwrap();
        assert!(is_replaced());
        File::options().write(true).open(&path).unwrap().set_len(FILE_BYTES_MAX + 1).unwrap();
        assert!(is_replaced());
    }

    #[test]
    fn other_users_cannot_hold_the_lock() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("session.json");
        let lock = directory.path().join(LOCK_FILE);
        std::fs::write(&lock, "").unwrap();
        std::fs::set_permissions(&lock, Permissions::from_mode(0o644)).unwrap();
        add(&path, saved_session("http://a", "t")).unwrap();
        assert_eq!(std::fs::metadata(&lock).unwrap().permissions().mode() & 0o777, 0o600);
        // A lock on the directory does not block the session file.
        let other = File::open(directory.path()).unwrap();
        other.lock().unwrap();
        add(&path, saved_session("http://a", "t")).unwrap();
    }

    #[test]
    fn concurrent_logins_are_all_saved() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("session.json");
        std::thread::scope(|scope| {
            for cluster in 0..16 {
                let path = &path;
                scope.spawn(move || add(path, saved_session(&format!("http://{cluster}"), "t")).unwrap());
            }
        });
        assert_eq!(load(&path).unwrap().all().count(), 16);
    }

    #[test]
    fn a_session_file_from_an_older_version_is_accepted() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("session.json");
        let text = r#"{"urls":["http://a"],"session":{"user":"admin","url":"http://a","access_token":"t","csrf_token":"c"}}"#;
        private_file::replace(&path, text.as_bytes()).unwrap();
        assert_eq!(token(&path, "").as_deref(), Some("t"));
        assert_eq!(token(&path, "http://a").as_deref(), Some("t"));
    }
}
