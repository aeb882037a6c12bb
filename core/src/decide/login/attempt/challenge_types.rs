//! Decides whether to use challenge-response for token types that also accept PIN and OTP in one step.

use super::{Context, LoginInput};
use crate::decide::pin::policy_realms;
use crate::decide::policy_lookup::{PolicyTarget, value, value_for_entry_point};
use crate::decide::token_holder::TokenHolder;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::CHALLENGE_RESPONSE;
use crate::policy::value::words;
use crate::record::TokenType;
use crate::user::Serial;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ChallengeTypes {
    all: bool,
    types: Vec<TokenType>,
}

impl ChallengeTypes {
    /// Reads the token types that issue challenges from the policies of the user's realm, or of the tokens' realms if
    /// there is no user. In self-service, and at an application with an OTP prompt, every token type issues one.
    pub(super) fn for_login(
        cx: &mut Context<'_>,
        login: &LoginInput<'_>,
        serials: &[Serial],
    ) -> Result<Self, Stop> {
        let entry = login.auth.entry;
        let all = (login.is_second_step && entry.is_self_service()) || cx.login_rules().prompts_for_otp;
        let mut preference = Self { all, types: Vec::new() };
        match login.auth.user {
            Some(user) => {
                preference.add(
                    value_for_entry_point(cx, entry, &CHALLENGE_RESPONSE, PolicyTarget::user(user))?
                        .as_deref(),
                );
            }
            None => {
                let holder = TokenHolder::of_first(cx, &CHALLENGE_RESPONSE, serials)?;
                for realm in policy_realms(cx, serials) {
                    preference.add(value(cx, &CHALLENGE_RESPONSE, holder.in_realm(&realm))?.as_deref());
                }
            }
        }
        Ok(preference)
    }

    /// Adds the listed types, ignoring unknown names.
    fn add(&mut self, list: Option<&str>) {
        for word in words(list.unwrap_or_default()) {
            self.all |= word == "*";
            self.types.extend(TokenType::find(word));
        }
    }

    pub(super) fn includes(&self, token_type: TokenType) -> bool {
        self.all || self.types.contains(&token_type)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_list_is_case_insensitive_and_accepts_wildcard() {
        let read = |list: &str| {
            let mut preference = ChallengeTypes::default();
            preference.add(Some(list));
            [TokenType::Hmac, TokenType::Totp, TokenType::Pw].map(|kind| preference.includes(kind))
        };
        assert_eq!(read("HMAC totp"), [true, true, false]);
        assert_eq!(read("  pW nosuch"), [false, false, true]);
        assert_eq!(read("*"), [true; 3]);
        assert_eq!(read(""), [false; 3]);
    }
}
