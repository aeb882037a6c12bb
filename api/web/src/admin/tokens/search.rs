//! Finds the tokens and users that match a search on the token list page.

use std::time::Duration;

use tessera_core::decide::tokens::find_by_otp::SerialByOtp;
use tessera_core::decide::tokens::show::{ShowTokens, TokenPage};
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::users::search::{FindUsers, UserSearchResult};
use tessera_core::user::Serial;

use super::row;
use crate::admin::context::AdminContext;
use crate::prelude::*;

/// How long a live search waits for resolvers. Slower results are loaded afterwards.
const USER_SEARCH_TIMEOUT: Duration = Duration::from_millis(250);

/// Minimum query length for a user search, since one letter matches almost every user.
const MIN_USER_QUERY_LEN: usize = 2;

pub(super) struct Search {
    pub(super) query: String,
    pub(super) filter: Option<TokenState>,
    pub(super) users: UserSearchResult,
    /// Whether resolver results are still outstanding.
    pub(super) users_pending: bool,
    pub(super) page: TokenPage,
    /// The token whose current code matches the query.
    pub(super) otp_match: Option<Serial>,
    /// Why the search by code has no answer.
    pub(super) otp_refusal: Option<Refusal>,
}

impl Search {
    pub(super) async fn run(
        call: &Call,
        ctx: &AdminContext,
        (page, size): (u64, u64),
    ) -> Result<Self, Failure> {
        let params = &call.params;
        // Forms on a token's page do not always include the search fields.
        let query = params.text("q").unwrap_or_default().trim().to_owned();
        let filter = TokenState::COUNTED.into_iter().find(|state| params.text("show") == Some(state.name()));
        let token_type = query.strip_prefix("type:").and_then(TokenType::find);
        let (by_code, otp_refusal) = match find_by_code(call, ctx, &query).await {
            // The digits may still be part of a serial.
            Err(Failure::Refused { refusal, .. }) => (None, Some(refusal)),
            found => (found?, None),
        };
        let include_users = token_type.is_none()
            && !query.starts_with("/:")
            && query.chars().count() >= MIN_USER_QUERY_LEN
            && ctx.has_right("admin/userlist");
        let user_search = async {
            match include_users {
                true => {
                    call.run_as_action("admin/userlist", FindUsers { text: query.clone(), realm: None }).await
                }
                false => Ok(UserSearchResult::default()),
            }
        };
        let found = match call.page_request.is_fragment && !params.is_set("wait") {
            true => tokio::time::timeout(USER_SEARCH_TIMEOUT, user_search).await.ok().transpose()?,
            false => Some(user_search.await?),
        };
        let (users_pending, users) = (found.is_none(), found.unwrap_or_default());
        let show = ShowTokens {
            serial: by_code.as_ref().map(ToString::to_string),
            filter: (by_code.is_none() && token_type.is_none()).then(|| query.clone()),
            token_type,
            matching_owners: users.users.iter().map(|user| user.owner.clone()).collect(),
            states: Some(filter.into_iter().collect()),
            sort_by: Some("State".to_owned()),
            page: Some(page.to_string()),
            page_size: Some(size.to_string()),
            allow_page_past_end: true,
            user_fields: row::OWNER_FIELDS.map(str::to_owned).to_vec(),
            ..ShowTokens::default()
        };
        let page = call.run_as_action("admin/show", show).await?;
        Ok(Self { query, filter, users, users_pending, page, otp_match: by_code, otp_refusal })
    }
}

/// Looks up a token by its current OTP, if the query looks like an OTP.
async fn find_by_code(call: &Call, ctx: &AdminContext, query: &str) -> Result<Option<Serial>, Failure> {
    let is_code = (6..=10).contains(&query.len()) && query.bytes().all(|byte| byte.is_ascii_digit());
    if !is_code || !ctx.has_right("admin/getserial") {
        return Ok(None);
    }
    let request =
        SerialByOtp { otp: Some(SecretText::from(query)), token_type: None, realm: None, assigned: None };
    Ok(call.run_as_action("admin/getSerialByOtp", request).await?.map(|found| found.serial))
}
