//! `/system/previewLostRights`: the permissions that the caller would lose through a policy change.

use std::collections::BTreeMap;

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::config_params::set_policy_request;
use tessera_core::decide::system::policy::PreviewLostRights;

pub(crate) const PREVIEW: Doc = Doc::new(
    "Lists, by scope, the permissions that the caller would lose through a policy change. Changes nothing.",
    &[value::<BTreeMap<String, Vec<String>>>()],
)
.with_params(&[&[
    optional("name", Text, "name of a policy to save"),
    optional("scope", Text, "as for `setPolicy`"),
    optional("action", Text, "as for `setPolicy`"),
    optional("realm", Text, "as for `setPolicy`"),
    optional("user", Text, "as for `setPolicy`"),
    optional("client", Text, "as for `setPolicy`"),
    optional("time", Text, "as for `setPolicy`"),
    optional("active", Text, "as for `setPolicy`"),
    optional("import", Text, "contents of a policy file to import"),
    optional("delete", Text, "comma-separated names of policies to delete"),
]]);

pub(crate) async fn preview(call: Call) -> Result<Reply, Failure> {
    let text = |name: &str| call.params.get_owned(name);
    let saved = text("name").map(|_| set_policy_request(&call.params));
    let deleted = text("delete").iter().flat_map(|names| names.split(',')).map(str::to_owned).collect();
    let lost = call.run(PreviewLostRights { saved, imported: text("import"), deleted }).await?;
    Ok(reply::value(
        lost.into_iter().map(|(scope, actions)| (scope.name(), actions)).collect::<BTreeMap<_, _>>(),
    ))
}
