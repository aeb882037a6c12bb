//! E-mail templates, either inline in the provider's settings or in a file on the node.

use std::path::Path;

use super::ProviderError;
use super::settings::{Settings, read_text};

/// Loads the provider's template, if any. `file://name` must be inside the template directory, so that an admin who
/// can edit providers cannot have arbitrary files mailed to them.
pub(super) async fn find(settings: &Settings, dir: Option<&Path>) -> Result<Option<String>, ProviderError> {
    let Some(template) = settings.text("TEMPLATE") else { return Ok(None) };
    let Some(name) = template.strip_prefix("file://") else { return Ok(Some(template.to_owned())) };
    let refused_error = |problem: String| ProviderError::Refused(format!("TEMPLATE {template}: {problem}"));
    let dir = dir.ok_or_else(|| {
        refused_error("this node has no template directory; set mail_template_dir in [node]".to_owned())
    })?;
    let unreadable = |error: std::io::Error| refused_error(error.to_string());
    let root = tokio::fs::canonicalize(dir).await.map_err(unreadable)?;
    // Resolves symlinks and `..`.
    let path = tokio::fs::canonicalize(root.join(name.trim_start_matches('/'))).await.map_err(unreadable)?;
    if !path.starts_with(&root) {
        return Err(refused_error("the file is outside the template directory".to_owned()));
    }
    read_text(&path).await.map(Some).map_err(unreadable)
}
