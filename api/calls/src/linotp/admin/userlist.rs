//! `ANY /admin/userlist`: user search.

use tessera_api_http::reply::Page;
use tessera_core::decide::users::userlist::{ListedUser, UserList};
use tessera_core::decision::facts::SearchTerm;

use crate::prelude::*;

/// Parameters that are not search fields.
const RESERVED_PARAMS: [&str; 5] = ["user", "realm", "resConf", "page", "rp"];

pub(crate) const USERLIST: Doc = Doc::new("Searches users.", &[streamed::<Members<String>>()])
    .with_params(&[USER, PAGE])
    .extra_params("filter on the user attribute of the same name; `*` is a wildcard")
    .listing();

pub(crate) async fn userlist(call: Call) -> Result<Reply, Failure> {
    let page = Page::read(&call.params)?;
    let fields = call.params.iter().filter(|(name, _)| !RESERVED_PARAMS.contains(name));
    let terms =
        fields.map(|(name, text)| SearchTerm { field: name.to_owned(), pattern: text.to_owned() }).collect();
    let (found, list) = call.run_list(UserList { user: call.user(), terms }).await?;
    Ok(page.render(found.users, row, list.into_permits(), found.warnings).not_found_unless(
        found.is_realm_found,
        "realm",
        "realm",
    ))
}

fn row(user: &ListedUser) -> Members<String> {
    let attributes = user.entry.attributes.iter().filter(|(name, _)| *name != "cryptpass");
    let mut members: Vec<(String, String)> =
        attributes.map(|(name, text)| (name.clone(), text.clone())).collect();
    for name in ["useridresolver", "resolver"] {
        members.push((name.to_owned(), user.resolver.to_string()));
    }
    Members(members)
}
