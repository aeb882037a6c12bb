//! Prepares an uploaded user file for its import.

use std::fmt::Display;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::settings::BODY_BYTES_MAX;
use tessera_core::decision::Refusal;
use tessera_core::import::managed_users::{ParsedUsers, UserFileFormat};
use tessera_core::user::ResolverName;
use tessera_node::{Cause, RunError, check_passwords, run_blocking};

/// Reads a file of `file_bytes` with `parse`, checks the passwords, and hashes them if they are plain text.
pub async fn read_users(
    call: &Call,
    resolver: &ResolverName,
    dry_run: bool,
    file_bytes: usize,
    parse: impl FnOnce() -> Result<(ParsedUsers, UserFileFormat), Refusal>,
) -> Result<ParsedUsers, Failure> {
    let invalid = |problem: &dyn Display| Refusal::Invalid(problem.to_string().into());
    // Parsing needs many times the file size in memory, so large files count towards the limit on concurrent imports.
    let permit = if file_bytes > BODY_BYTES_MAX {
        Some(call.shared.acquire_import_permit().await.ok_or(RunError::Busy(Cause::Contention))?)
    } else {
        None
    };
    let is_plain = call.params.is_set("passwords_in_plaintext");
    let parsed = run_blocking(|| {
        let (parsed, format) = parse()?;
        check_passwords(&parsed.users, &format, is_plain)
            .map_err(|problem| invalid(&problem).about("file"))?;
        Ok::<_, Refusal>(parsed)
    })?;
    drop(permit);
    if !is_plain {
        return Ok(parsed);
    }
    let hashed = call.shared.node.hash_passwords(resolver, parsed.users, dry_run).await;
    Ok(ParsedUsers { users: hashed.map_err(|problem| invalid(&problem))?, ..parsed })
}
