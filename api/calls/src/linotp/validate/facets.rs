//! `/u2f/valid_facets`: lists the origins on which U2F keys may be used.

use http::HeaderValue;
use http::header::CONTENT_TYPE;
use tessera_core::decide::login::u2f_facets::TrustedFacets;

use crate::prelude::*;

const MEDIA_TYPE: &str = "application/fido.trusted-apps+json";

/// The trusted facet list that U2F clients fetch from the application ID.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TrustedFacetList {
    trusted_facets: [Facets; 1],
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TrustedFacets")]
struct Facets {
    version: Version,
    ids: Vec<String>,
}

/// The protocol version.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "FacetVersion")]
struct Version {
    major: u32,
    minor: u32,
}

pub(crate) const FACETS: Doc = Doc::new(
    "Lists the trusted U2F facets of the default realm.",
    &[bare_with_media_type::<TrustedFacetList>(MEDIA_TYPE)],
)
.notes("Set by the `u2f_valid_facets` policy.")
.differs_from_linotp("This endpoint is enabled by default.");

pub(crate) async fn facets(call: Call) -> Result<Reply, Failure> {
    facets_reply(&call, None).await
}

pub(crate) const REALM_FACETS: Doc = Doc::new(
    "Lists the trusted U2F facets of a realm.",
    &[bare_with_media_type::<TrustedFacetList>(MEDIA_TYPE)],
)
.with_params(&[&[path_param("realm", "the realm")]])
.notes("Set by the `u2f_valid_facets` policy.");

pub(crate) async fn realm_facets(call: Call) -> Result<Reply, Failure> {
    facets_reply(&call, Some(call.path_param("realm").to_owned())).await
}

async fn facets_reply(call: &Call, realm: Option<String>) -> Result<Reply, Failure> {
    let ids = call.run(TrustedFacets { realm }).await?;
    let facets = Facets { version: Version { major: 1, minor: 0 }, ids };
    let mut reply = Reply::bare_json(&TrustedFacetList { trusted_facets: [facets] });
    reply.headers.insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    Ok(reply)
}
