//! Styles and scripts: one file each, so that a first visit needs three requests.
//!
//! During an upgrade a page may come from a new node and its styles from an old one. So the names are always the same, and the
//! version is only a part of the query: every node answers, and only its own version may be kept for ever.

pub(crate) mod handler;

use std::io::Write as _;
use std::sync::LazyLock;

use flate2::Compression;
use flate2::write::GzEncoder;

/// A file that pages refer to.
#[derive(Debug)]
pub(crate) struct Asset {
    /// Its path.
    pub(crate) path: &'static str,
    /// Its media type.
    pub(crate) media_type: &'static str,
    /// Stands for the content.
    pub(crate) version: String,
    /// The content.
    pub(crate) text: String,
    /// The content for clients that accept gzip. It has no secrets, so its length may tell what it likes.
    pub(crate) gzip: Vec<u8>,
}

impl Asset {
    fn new(path: &'static str, media_type: &'static str, files: &[&str]) -> Self {
        let text = files.concat();
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        // Writing to a vector cannot fail; without a result the content is sent as it is.
        let gzip = encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).unwrap_or_default();
        Self { path, media_type, version: format!("{:08x}", crc32fast::hash(text.as_bytes())), text, gzip }
    }

    /// The address in pages.
    pub(crate) fn address(&self) -> String {
        format!("{}?v={}", self.path, self.version)
    }
}

/// The styles, in the order of their layers.
pub(crate) static STYLES: LazyLock<Asset> = LazyLock::new(|| {
    Asset::new(
        "/static/tessera.css",
        "text/css; charset=utf-8",
        &[
            include_str!("../css/layers.css"),
            include_str!("../css/tokens.css"),
            include_str!("../css/base.css"),
            include_str!("../css/parts.css"),
            include_str!("../css/frames.css"),
            include_str!("../css/pages.css"),
            include_str!("../css/list.css"),
            include_str!("../css/enroll.css"),
            include_str!("../css/audit.css"),
            include_str!("../css/cluster.css"),
            include_str!("../css/imports.css"),
            include_str!("../css/messages.css"),
            include_str!("../css/policies.css"),
            include_str!("../css/reports.css"),
            include_str!("../css/settings.css"),
            include_str!("../css/resolvers.css"),
            include_str!("../css/portal.css"),
        ],
    )
});

/// The scripts. They share one scope; `part.js` is the only one that others use.
pub(crate) static SCRIPTS: LazyLock<Asset> = LazyLock::new(|| {
    Asset::new(
        "/static/tessera.js",
        "text/javascript; charset=utf-8",
        &[
            include_str!("../js/part.js"),
            include_str!("../js/session.js"),
            include_str!("../js/again.js"),
            include_str!("../js/keys.js"),
            include_str!("../js/code.js"),
            include_str!("../js/passkey.js"),
            include_str!("../js/draft.js"),
            include_str!("../js/follow.js"),
            include_str!("../js/resolvers.js"),
            include_str!("../js/send.js"),
            include_str!("../js/upload.js"),
            include_str!("../js/wait.js"),
        ],
    )
});

#[cfg(test)]
mod tests {
    use super::*;

    /// A first visit stays small: what a browser loads once is 20 KB at most.
    #[test]
    fn styles_and_scripts_are_small() {
        for asset in [&*STYLES, &*SCRIPTS] {
            assert!(
                !asset.gzip.is_empty() && asset.gzip.len() <= 10 * 1024,
                "{}: {}",
                asset.path,
                asset.gzip.len()
            );
        }
    }
}
