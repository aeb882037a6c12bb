//! Tokens that are not defined by a seed: paired phones, passkeys, security keys and TAN lists.

mod linotp;
mod passkey;
mod privacyidea;

use tessera_client::migration::MigratedToken;

use crate::installation::{Installation, Product};
use crate::source_token::SourceToken;

/// Sets the type-specific fields of a token whose common fields are already filled in. On error, returns the reason for
/// skipping the token.
pub(crate) fn translate(
    source: &SourceToken,
    installation: &Installation,
    token: &mut MigratedToken,
) -> Result<(), String> {
    // For these types, the old server's seed and counter columns are unused or have another meaning.
    token.seed = None;
    token.usage.next_counter = 0;
    match installation.product {
        Product::LinOtp => linotp::translate(source, &installation.config, token),
        Product::PrivacyIdea => privacyidea::translate(source, token),
    }
}
