//! `/admin/show`: token listing.

mod row_splitter;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::row_splitter::RowSplitter;
use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::reply::Reply;
use crate::token::TokenSelector;
use crate::transport::{REPLY_BYTES_MAX, Request, present};

const PATH: &str = "/admin/show";
/// A longer list is streamed by [`Client::for_each_token`].
const SHORT_LIST_ROWS: u64 = 200;

/// Filters, sort order and pagination for a token list. `None` fields are not sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShowRequest {
    /// Serial number; `*` is a wildcard.
    pub serial: Option<String>,
    /// Owner: a login, or a pattern with `*`.
    pub user: Option<String>,
    /// If `user` is a literal login name, the realm to look it up in. Otherwise, filters tokens by realm.
    pub realm: Option<String>,
    /// A string to search for across several columns.
    pub filter: Option<String>,
    /// Column to sort by, for example `TokenSerialnumber`.
    pub sort_by: Option<String>,
    /// Sort in descending order.
    pub descending: bool,
    /// One-based page number; `None` returns all tokens.
    pub page: Option<u64>,
    /// Tokens per page.
    pub page_size: Option<u64>,
    /// Owner attributes to include in each row. They appear as `User.<name>` in [`TokenRow::extra`].
    pub user_fields: Vec<String>,
    /// Asks for [`TokenRow::state`].
    pub with_state: bool,
}

/// One page of a token list.
#[derive(Debug, Clone, PartialEq, Default, Deserialize)]
#[serde(default)]
pub struct TokenPage {
    /// The tokens on this page.
    #[serde(skip)]
    pub rows: Vec<TokenRow>,
    /// Number of pages.
    pub pages: i64,
    /// One-based number of this page.
    pub page: i64,
    /// Tokens per page.
    #[serde(rename = "pagesize")]
    pub page_size: i64,
    /// Number of tokens across all pages.
    pub tokens: i64,
}

/// A token as listed by the server. It is written under the names of `tessera token list --json`.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TokenRow {
    /// Internal id.
    #[serde(rename(deserialize = "LinOtp.TokenId"))]
    pub id: i64,
    /// Serial number.
    #[serde(rename(deserialize = "LinOtp.TokenSerialnumber"))]
    pub serial: String,
    /// Token type; compare case-insensitively.
    #[serde(rename(deserialize = "LinOtp.TokenType", serialize = "type"))]
    pub token_type: String,
    /// The token's free-form description.
    #[serde(rename(deserialize = "LinOtp.TokenDesc"))]
    pub description: String,
    /// Additional token data: JSON text, or an object if requested.
    #[serde(rename(deserialize = "LinOtp.TokenInfo"))]
    pub info: Value,
    /// The id of the owner's resolver. Its format depends on the resolver type.
    #[serde(rename(deserialize = "LinOtp.IdResolver"), skip_serializing)]
    pub resolver_id: String,
    /// Specification of the owner's resolver.
    #[serde(rename(deserialize = "LinOtp.IdResClass"))]
    pub resolver: String,
    /// User id of the owner, empty if unassigned.
    #[serde(rename(deserialize = "LinOtp.Userid"))]
    pub user_id: String,
    /// Number of digits in an OTP.
    #[serde(rename(deserialize = "LinOtp.OtpLen"))]
    pub digits: i64,
    /// Number of failed attempts at which the token locks.
    #[serde(rename(deserialize = "LinOtp.MaxFail"))]
    pub fail_count_max: i64,
    /// Current number of failed attempts.
    #[serde(rename(deserialize = "LinOtp.FailCount"))]
    pub fail_count: i64,
    /// The next expected counter value.
    #[serde(rename(deserialize = "LinOtp.Count"))]
    pub next_counter: i64,
    /// Look-ahead window.
    #[serde(rename(deserialize = "LinOtp.CountWindow"))]
    pub count_window: i64,
    /// Look-ahead window for resynchronization.
    #[serde(rename(deserialize = "LinOtp.SyncWindow"))]
    pub sync_window: i64,
    /// False if the token is disabled.
    #[serde(rename(deserialize = "LinOtp.Isactive"))]
    pub active: bool,
    /// Creation time as an RFC 1123 date, or empty.
    #[serde(rename(deserialize = "LinOtp.CreationDate"))]
    pub created_at: String,
    /// Time of the last successful login as an RFC 1123 date, or empty.
    #[serde(rename(deserialize = "LinOtp.LastAuthSuccess"))]
    pub last_success_at: String,
    /// When a login attempt last matched this token (RFC 1123 date), or empty.
    #[serde(rename(deserialize = "LinOtp.LastAuthMatch"))]
    pub last_match_at: String,
    /// The token's realms.
    #[serde(rename(deserialize = "LinOtp.RealmNames"), deserialize_with = "lenient::strings")]
    pub realms: Vec<String>,
    /// Login name of the owner, empty if unassigned.
    #[serde(rename(deserialize = "User.username", serialize = "owner"))]
    pub login: String,
    /// Description of the owner.
    #[serde(rename(deserialize = "User.description"), skip_serializing)]
    pub user_description: String,
    /// The state that the admin UI shows, such as `ready` or `locked`, if it was requested. LinOTP reports none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// When the token unlocks automatically, as an RFC 1123 date. `None` if the token is not locked, or stays locked
    /// until its fail counter is reset.
    #[serde(rename(deserialize = "LinOtp.LockedUntil"), skip_serializing_if = "Option::is_none")]
    pub locked_until: Option<String>,
    /// Fields unknown to this client version, and the requested `User.<name>` fields.
    #[serde(flatten, skip_serializing)]
    pub extra: BTreeMap<String, Value>,
}

/// Returns true if `owner` is a literal login name, rather than a pattern or a marker for "no owner" or "any
/// owner".
fn is_login(owner: &str) -> bool {
    let owner = owner.trim();
    !matches!(owner, "" | "''" | "\"\"") && !owner.contains('*') && !owner.starts_with("/:")
}

/// The two realm parameters of `/admin/show`.
#[derive(Clone, Copy)]
struct RealmParams<'a> {
    /// `realm`: the realm in which the server looks up the owner.
    owner: Option<&'a str>,
    /// `viewrealm`: the realm by which the server filters tokens.
    tokens: Option<&'a str>,
}

impl ShowRequest {
    /// Returns parameters that use the realm to look up the owner, if the owner is a literal login name; the server
    /// would otherwise use the default realm. This also finds the owner's tokens that are in no realm, which a realm
    /// filter would omit.
    fn realm_for_owner(&self) -> Option<RealmParams<'_>> {
        let is_single_realm = |realm: &str| {
            realm == "*" || !(realm.is_empty() || realm.contains(['*', '?', ',', ':', '\'', '"']))
        };
        let realm = self.realm.as_deref().filter(|realm| is_single_realm(realm.trim()))?;
        is_login(self.user.as_deref()?).then_some(RealmParams { owner: Some(realm), tokens: Some("*") })
    }

    /// Uses the realm to filter tokens.
    fn realm_as_filter(&self) -> RealmParams<'_> {
        RealmParams { owner: None, tokens: self.realm.as_deref() }
    }

    fn parameters(&self, realms: RealmParams<'_>) -> Vec<(String, String)> {
        let (page, page_size) = (self.page.map(|n| n.to_string()), self.page_size.map(|n| n.to_string()));
        let fields = self.user_fields.join(",");
        let parameters = present(&[
            ("serial", self.serial.as_deref()),
            ("user", self.user.as_deref()),
            ("realm", realms.owner),
            ("viewrealm", realms.tokens),
            ("filter", self.filter.as_deref()),
            ("sortby", self.sort_by.as_deref()),
            ("sortdir", self.descending.then_some("desc")),
            ("page", page.as_deref()),
            ("pagesize", page_size.as_deref()),
            ("user_fields", (!fields.is_empty()).then_some(fields.as_str())),
            ("state", self.with_state.then_some("true")),
        ]);
        parameters.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }
}

fn borrowed(parameters: &[(String, String)]) -> Vec<(&str, &str)> {
    parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
}

impl Client {
    /// Lists tokens (`/admin/show`).
    ///
    /// The owner is first looked up in the request's realm. If that finds no tokens, the realm is used as a token
    /// filter instead: the login may name its own realm (`alice@shop`), or belong to a user in the default realm who
    /// has tokens in the requested realm.
    ///
    /// # Errors
    /// Transport and API errors, including when the page is out of range.
    pub async fn show_tokens(&self, request: &ShowRequest) -> Result<TokenPage, ClientError> {
        Ok(self.find_token_page(request).await?.0)
    }

    /// Calls `visit` for every token that matches, whatever page the request names. The list may have any length.
    ///
    /// A long list is one streamed reply. For each further page, the server would scan all tokens and list the directory
    /// again.
    ///
    /// # Errors
    /// Transport and API errors, which may occur after some tokens have been visited.
    pub async fn for_each_token(
        &self,
        request: &ShowRequest,
        visit: &mut (dyn FnMut(TokenRow) + Send),
    ) -> Result<(), ClientError> {
        // Unlike a stream, this request finds a node that works.
        let first = ShowRequest { page: Some(1), page_size: Some(SHORT_LIST_ROWS), ..request.clone() };
        let (page, realms) = self.find_token_page(&first).await?;
        if page.pages <= 1 {
            page.rows.into_iter().for_each(visit);
            return Ok(());
        }
        let all = ShowRequest { page: None, page_size: None, ..request.clone() }.parameters(realms);
        let mut download = self.download(&Request::get(PATH, &borrowed(&all)), "application/json").await?;
        let mut splitter = RowSplitter::default();
        while let Some(chunk) = download.next().await? {
            for row in splitter.push(&chunk) {
                let row = serde_json::from_slice(&row).and_then(lenient::read);
                visit(row.map_err(|_| ClientError::bad_reply(PATH, "unexpected `result.value`"))?);
            }
            if splitter.buffered_bytes() > REPLY_BYTES_MAX {
                return Err(ClientError::bad_reply(PATH, "exceeds the 256 MiB limit"));
            }
        }
        Reply::parse(PATH, &self.transport.finish_stream(download, splitter.envelope))?.ensure_ok().map(drop)
    }

    /// Also returns the realm parameters that found the page.
    async fn find_token_page<'a>(
        &self,
        request: &'a ShowRequest,
    ) -> Result<(TokenPage, RealmParams<'a>), ClientError> {
        let filter = request.realm_as_filter();
        let Some(realms) = request.realm_for_owner() else {
            return Ok((self.fetch_token_page(request, filter).await?, filter));
        };
        let found = self.fetch_token_page(request, realms).await;
        let needs_fallback = match &found {
            Ok(page) => page.rows.is_empty(),
            // The server rejects an out-of-range page number even if the result is empty.
            Err(ClientError::Api { .. }) => request.page.is_some_and(|page| page > 1),
            Err(_) => false,
        };
        if needs_fallback {
            // Do not fall back if the owner has other tokens in this realm; that could match a different
            // user.
            let (user, realm) = (request.user.clone(), request.realm.clone());
            let probe =
                ShowRequest { user, realm, page: Some(1), page_size: Some(1), ..ShowRequest::default() };
            if self.fetch_token_page(&probe, realms).await?.rows.is_empty() {
                return Ok((self.fetch_token_page(request, filter).await?, filter));
            }
        }
        Ok((found?, realms))
    }

    /// Lists the tokens that an operation with this selector would affect. The owner is resolved just as it would be
    /// for that operation.
    pub async fn selected_tokens(&self, selector: &TokenSelector) -> Result<Vec<TokenRow>, ClientError> {
        let user = selector.user.as_ref();
        if user.is_some_and(|user| !is_login(&user.login)) {
            return Ok(Vec::new());
        }
        let request = ShowRequest {
            serial: selector.serial.clone(),
            user: user.map(|user| user.login.clone()),
            sort_by: Some("TokenSerialnumber".to_owned()),
            ..ShowRequest::default()
        };
        let realms = RealmParams { owner: user.and_then(|user| user.realm.as_deref()), tokens: Some("*") };
        Ok(self.fetch_token_page(&request, realms).await?.rows)
    }

    async fn fetch_token_page(
        &self,
        request: &ShowRequest,
        realms: RealmParams<'_>,
    ) -> Result<TokenPage, ClientError> {
        #[derive(Deserialize)]
        struct Listing {
            data: Vec<TokenRow>,
            #[serde(default)]
            resultset: TokenPage,
        }
        let listing: Listing =
            self.get(PATH, &borrowed(&request.parameters(realms))).await?.into_lenient()?;
        Ok(TokenPage { rows: listing.data, ..listing.resultset })
    }
}
