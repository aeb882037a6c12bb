//! `/u2f/valid_facets`: where U2F keys may be used.

use http::HeaderValue;
use http::header::CONTENT_TYPE;
use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, at, bare_as};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::login::facets::TrustedFacets;

const MEDIA: &str = "application/fido.trusted-apps+json";

/// The file that U2F clients look for at the address of an application.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Trusted {
    trusted_facets: [Facets; 1],
}

#[derive(Serialize, JsonSchema)]
struct Facets {
    version: Version,
    ids: Vec<String>,
}

/// That of the protocol.
#[derive(Serialize, JsonSchema)]
struct Version {
    major: u32,
    minor: u32,
}

pub(crate) const FACETS: Doc = Doc::new(
    "Tells U2F clients where the keys of the default realm may be used.",
    &[bare_as::<Trusted>(MEDIA)],
)
.notes("From the policies `u2f_valid_facets`.");

pub(crate) async fn facets(call: Call) -> Result<Reply, Failure> {
    trusted(&call, None).await
}

pub(crate) const FACETS_OF_REALM: Doc =
    Doc::new("Tells U2F clients where the keys of a realm may be used.", &[bare_as::<Trusted>(MEDIA)])
        .takes(&[&[at("realm", "the realm")]])
        .notes("From the policies `u2f_valid_facets`.");

pub(crate) async fn facets_of_realm(call: Call) -> Result<Reply, Failure> {
    trusted(&call, Some(call.at("realm").to_owned())).await
}

async fn trusted(call: &Call, realm: Option<String>) -> Result<Reply, Failure> {
    let ids = call.run(TrustedFacets { realm }).await?;
    let facets = Facets { version: Version { major: 1, minor: 0 }, ids };
    let mut reply = Reply::bare_json(&Trusted { trusted_facets: [facets] });
    reply.headers.insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA));
    Ok(reply)
}
