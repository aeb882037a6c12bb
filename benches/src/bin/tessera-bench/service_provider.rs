//! A SAML service. It checks whom a response names, and leaves the signatures to the tests.

use anyhow::{Context as _, ensure};
use http::{Request, StatusCode};
use tessera_client::{ApplicationKind, Client, RemoveApplication, SamlChange, SetApplication};
use tessera_core::text::base64url;

use crate::browser::{Balancer, Browser, attribute, location};
use crate::setup::{PASSWORD, REALM};

const NAME: &str = "tessera-bench-saml";

pub(crate) async fn register(admin: &Client) -> anyhow::Result<()> {
    let acs_urls = Some(vec!["https://bench.invalid/acs".to_owned()]);
    let change = SetApplication {
        name: NAME.to_owned(),
        kind: Some(ApplicationKind::Saml),
        realm: Some(REALM.to_owned()),
        saml: SamlChange { entity_id: Some(NAME.to_owned()), acs_urls, ..SamlChange::default() },
        ..SetApplication::default()
    };
    admin.run(&change).await?;
    // This creates the key, which the first sign-in would otherwise wait for.
    admin.fetch_text("/saml/metadata", &[]).await?;
    Ok(())
}

pub(crate) async fn remove(admin: &Client) -> anyhow::Result<()> {
    admin.run(&RemoveApplication { name: NAME.to_owned(), dry_run: false }).await?;
    Ok(())
}

/// Signs in with a new browser, in five requests.
pub(crate) async fn sign_in(nodes: &mut Balancer<'_>, login: &str, otp: &str) -> anyhow::Result<()> {
    let request = format!(
        "<AuthnRequest xmlns='urn:oasis:names:tc:SAML:2.0:protocol' ID='_{otp}' Version='2.0'>\
         <Issuer xmlns='urn:oasis:names:tc:SAML:2.0:assertion'>{NAME}</Issuer></AuthnRequest>"
    );
    let form = format!("SAMLRequest={}", base64url::encode(request.as_bytes()));
    let url = location(&nodes.send(Request::post("/saml/sso"), form, StatusCode::SEE_OTHER).await?)?;
    let mut browser = Browser::default();
    let url = browser.fill_in(nodes, &url, &[("username", login), ("password", PASSWORD)]).await?;
    let page = browser.submit(nodes, &url, &[("otp", otp)], StatusCode::OK).await?;
    let (_, field) = str::from_utf8(page.body())?
        .split_once("name=\"SAMLResponse\"")
        .context("the OTP was not accepted")?;
    let response = attribute(field, "value")
        .and_then(|value| base64url::decode(&value))
        .context("malformed response")?;
    let response = String::from_utf8(response)?;
    ensure!(
        response.contains(&format!(">{login}</saml:AttributeValue>"))
            && response.contains(&format!("InResponseTo=\"_{otp}\"")),
        "the response is for another user or request"
    );
    Ok(())
}
