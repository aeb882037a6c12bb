//! Hash functions for OTP algorithms.

use serde::{Deserialize, Serialize};

/// The hash function that OATH algorithms use for HMAC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum HashAlgorithm {
    #[default]
    Sha1,
    Sha256,
    Sha512,
}
