//! Reads the application's key.

use std::fs;
use std::path::Path;

use tessera_client::{Secret, wire};

use crate::Failure;

/// Fails unless the file holds a key. A request without one would not be subject to the application's rules.
pub(crate) fn read(path: &Path) -> Result<Secret, Failure> {
    let failed = |cause: String| {
        Failure::Misconfigured(format!("failed to read the application key from {}: {cause}", path.display()))
    };
    let content = Secret::new(fs::read_to_string(path).map_err(|error| failed(error.to_string()))?);
    wire::application_key(&content).map(Secret::new).map_err(|error| failed(error.to_string()))
}
