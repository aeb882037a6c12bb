//! A stand-in for a SCIM server.
//!
//! RFC 7644 sets no limits, so it has those that AWS IAM Identity Center documents: 100 resources per page, and 40
//! reads per second.

use std::time::Duration;

use serde_json::{Value, json};

use super::json_server::{OK, Quota, Request, Response};

pub(crate) const BEARER_TOKEN: &str = "open sesame";
const BAD_REQUEST: &str = "400 Bad Request";
const NOT_FOUND: &str = "404 Not Found";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    Standard,
    /// Reports the page's length as `totalResults`.
    PageAsTotal,
    /// Also ignores `startIndex`.
    FirstPageOnly,
    /// Also pages by cursor on request, rejects a large `count` and unknown members, and lists groups as empty.
    Aws,
    /// Ignores `startIndex` and `count`, and reports the page's length.
    Unpaged,
    /// Ignores `startIndex`, but reports the true total.
    CountOnly,
}

/// What becomes of a filter with `or`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Or {
    Applied,
    Rejected,
    MatchesAll,
    MatchesNothing,
    FirstTenOnly,
    LastOnly,
}

pub(crate) struct Scim {
    /// IDs.
    pub(crate) users: Vec<String>,
    /// The users' names, in the same order. Without them, the IDs are the names.
    pub(crate) logins: Vec<String>,
    /// Each group's ID and its members, separated by commas.
    pub(crate) groups: Vec<(String, String)>,
    pub(crate) page_size: usize,
    pub(crate) dialect: Dialect,
    pub(crate) or: Or,
    pub(crate) quota: Quota,
}

impl Scim {
    pub(crate) fn new(users: Vec<String>) -> Self {
        let quota = Quota::new(40, Duration::from_secs(1));
        Self {
            users,
            logins: Vec::new(),
            groups: Vec::new(),
            page_size: 100,
            dialect: Dialect::Standard,
            or: Or::Applied,
            quota,
        }
    }

    pub(crate) fn respond(&mut self, request: &Request) -> Response {
        if request.authorization.strip_prefix("Bearer ") != Some(BEARER_TOKEN) {
            return error("401 Unauthorized");
        }
        if !self.quota.admits(1) {
            return error("429 Too Many Requests");
        }
        self.read(request).map_or_else(error, |body| (OK, body))
    }

    fn read(&self, request: &Request) -> Result<Value, &'static str> {
        let filter = self.filter(&request.param("filter"))?;
        let matches = |id: &str| filter.as_ref().is_none_or(|values| values.iter().any(|value| value == id));
        let is_aws = self.dialect == Dialect::Aws;
        let has_members = !is_aws && request.param("excludedAttributes") != "members";
        let logins = if self.logins.is_empty() { &self.users } else { &self.logins };
        let mut users = self.users.iter().zip(logins);
        let by_login = request.param("filter").starts_with("userName");
        let user = |(id, login): (&String, &String)| json!({ "id": id, "userName": login });
        let group = |(id, members): &(String, String)| {
            let members = members.split(',').filter(|_| has_members).map(|member| json!({ "value": member }));
            json!({ "id": id, "displayName": id, "members": Vec::from_iter(members) })
        };
        let found: Vec<_> = match *request.url.path_segments().unwrap().collect::<Vec<_>>() {
            ["Users", id] => return users.find(|user| user.0 == id).map(user).ok_or(NOT_FOUND),
            ["Groups", id] => {
                return self.groups.iter().find(|group| group.0 == id).map(group).ok_or(NOT_FOUND);
            }
            ["Users"] => {
                users.filter(|(id, login)| matches(if by_login { login } else { id })).map(user).collect()
            }
            ["Groups"] if !is_aws || self.users.iter().any(|id| matches(id)) => {
                self.groups.iter().filter(|group| group.1.split(',').any(matches)).map(group).collect()
            }
            _ => return Err(NOT_FOUND),
        };
        self.page(request, &found)
    }

    /// Returns the values that match, or `None` if all do.
    fn filter(&self, filter: &str) -> Result<Option<Vec<String>>, &'static str> {
        if filter.is_empty() {
            return Ok(None);
        }
        let value = |comparison: &str| match comparison.split_once(" eq ")? {
            ("id" | "userName" | "members.value", value) => serde_json::from_str::<String>(value).ok(),
            _ => None,
        };
        let mut values = filter.split(" or ").map(value).collect::<Option<Vec<_>>>().ok_or(BAD_REQUEST)?;
        match if values.len() > 1 { self.or } else { Or::Applied } {
            Or::Applied => {}
            Or::Rejected => return Err(BAD_REQUEST),
            Or::MatchesAll => return Ok(None),
            Or::MatchesNothing => values.clear(),
            Or::FirstTenOnly => values.truncate(10),
            Or::LastOnly => values = Vec::from_iter(values.pop()),
        }
        Ok(Some(values))
    }

    fn page(&self, request: &Request, found: &[Value]) -> Result<Value, &'static str> {
        let count = request.param("count").parse().unwrap_or(self.page_size);
        let count = if self.dialect == Dialect::Unpaged { self.page_size } else { count };
        let start: usize = match self.dialect {
            Dialect::Standard | Dialect::PageAsTotal => {
                request.param("startIndex").parse().unwrap_or(1_usize) - 1
            }
            Dialect::FirstPageOnly | Dialect::Unpaged | Dialect::CountOnly => 0,
            Dialect::Aws if count > self.page_size => return Err(BAD_REQUEST),
            Dialect::Aws => request.param("cursor").parse().unwrap_or(0),
        };
        let page: Vec<_> = found.iter().skip(start).take(count.min(self.page_size)).collect();
        if self.dialect == Dialect::Aws && request.url.query_pairs().any(|(name, _)| name == "cursor") {
            let next =
                Some(start + page.len()).filter(|next| *next < found.len()).map(|next| next.to_string());
            return Ok(json!({ "itemsPerPage": page.len(), "nextCursor": next, "Resources": page }));
        }
        let total = if matches!(self.dialect, Dialect::Standard | Dialect::CountOnly) {
            found.len()
        } else {
            page.len()
        };
        Ok(
            json!({ "totalResults": total, "itemsPerPage": page.len(), "startIndex": start + 1, "Resources": page }),
        )
    }
}

fn error(status: &'static str) -> Response {
    let schemas = ["urn:ietf:params:scim:api:messages:2.0:Error"];
    (status, json!({ "schemas": schemas, "status": status.get(..3), "detail": status }))
}
