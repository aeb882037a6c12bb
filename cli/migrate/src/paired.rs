//! Tokens that are not defined by a seed: paired phones, passkeys, security keys and TAN lists.

mod linotp;
mod passkey;
mod privacyidea;

use tessera_core::decide::migration::source::SourceToken;

use crate::installation::{Installation, Product};
use crate::token_fields::OldToken;

/// Sets the type-specific fields of a token whose common fields are already filled in. On error, returns the reason for
/// skipping the token.
pub(crate) fn translate(
    source: &OldToken,
    installation: &Installation,
    token: &mut SourceToken,
) -> Result<(), String> {
    // For these types, the old server's seed and counter columns are unused or have another meaning.
    token.seed = None;
    token.usage.next_counter = 0;
    match installation.product {
        Product::LinOtp => linotp::translate(source, &installation.config, token),
        Product::PrivacyIdea => privacyidea::translate(source, token),
    }
}
