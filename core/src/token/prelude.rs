//! What a token type needs to implement [`TokenRules`].

pub(crate) use tessera_texts::text;

pub(crate) use crate::context::Context;
pub(crate) use crate::decide::messages::outbox::Trigger;
pub(crate) use crate::decision::{Refusal, Stop};
pub(crate) use crate::record::{InfoValue, TokenInfo, TokenType, TokenV1, UsageV1, token_info};
pub(crate) use crate::secret::{Keyring, SecretText};
pub(crate) use crate::settings::Settings;
pub(crate) use crate::token::init::{EnrollmentDetail, Init};
pub(crate) use crate::token::{
    Attempt, LoginModes, NewChallenge, Profile, Proof, ResponseMode, RestoreWindow, TokenDraft, TokenError,
    TokenRules, Verification, seed_text,
};
pub(crate) use crate::user::Serial;
