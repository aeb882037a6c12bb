//! SAML starts and ends the same sign-in. `api/web-tests/saml.test.js` has the real services, schemas and signatures.

use data_encoding::BASE64;
use serde_json::Value;

use super::browser::{ANSWER_FIELD, Browser, ISSUER, PASSWORD_FIELD, attribute, encode, merge, parse};
use super::client::Client;
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::{Server, TestResponse};

const ACS: &str = "https://vpn.example.com/acs";
const LINK: &str = "/saml/sso?app=vpn";
const MULTI_FACTOR: &str = "https://refeds.org/profile/mfa";

cases! {
    saml_shares_the_sign_in: run_cases(&[Server::start().await]);
    a_response_answers_its_request_and_tells_only_what_was_chosen,
    a_request_that_cannot_be_trusted_gets_a_page,
    force_authn_and_is_passive_are_honoured,
    a_remembered_browser_is_not_called_multi_factor,
    a_user_without_a_name_id_is_turned_away,
    the_protocols_do_not_mix,
    settings_that_cannot_work_are_refused,
    the_certificate_changes_only_on_request,
}

pub(crate) struct Xml(pub(crate) String);

impl Xml {
    /// Returns the text of every element of this name.
    pub(crate) fn text(&self, name: &str) -> Vec<&str> {
        let end = format!("</{name}>");
        self.0.match_indices(&end).map(|(at, _)| self.0[..at].rsplit('>').next().unwrap()).collect()
    }

    pub(crate) fn has_assertion(&self) -> bool {
        self.0.contains("<saml:Assertion ")
    }

    fn attribute_names(&self) -> Vec<String> {
        self.0
            .split("<saml:Attribute")
            .filter_map(|rest| attribute(rest.split('>').next()?, "Name"))
            .collect()
    }
}

impl TestResponse {
    pub(crate) fn saml_response(&self) -> Option<Xml> {
        let encoded = parse(&self.find_form("SAMLResponse")?.fields).remove("SAMLResponse")?;
        Some(Xml(String::from_utf8(BASE64.decode(encoded.as_bytes()).unwrap()).unwrap()))
    }
}

fn registration(changes: &str) -> String {
    merge(&format!("name=vpn&type=saml&entity_id=urn:vpn&acs_urls={ACS}+{ACS}2"), changes)
}

pub(super) async fn add(site: &Site<'_>, changes: &str) {
    site.configure("/system/setApplication", &registration(changes)).await;
}

fn sso_url(xml: &str) -> String {
    format!("/saml/sso?SAMLRequest={}&RelayState=a%26b", encode(&BASE64.encode(xml.as_bytes())))
}

pub(super) fn request(attributes: &str) -> String {
    sso_url(&format!("<AuthnRequest ID='_1' {attributes}><Issuer>urn:vpn</Issuer></AuthnRequest>"))
}

pub(super) async fn sign_in(site: &Site<'_>, browser: &mut Browser<'_>, url: &str, user: &str) -> Xml {
    let form = browser.enter_password(url, user, PASSWORD).await.form(ANSWER_FIELD);
    browser.submit(&form, &format!("otp={}", site.otp())).await.saml_response().unwrap()
}

async fn a_response_answers_its_request_and_tells_only_what_was_chosen(site: &Site<'_>) {
    add(site, "").await;
    let mut browser = site.browser();
    let response = sign_in(site, &mut browser, &request(""), "alice").await;
    assert_ne!(
        response.text("saml:NameID"),
        ["alice"],
        "the next holder of the login would inherit the account"
    );
    assert_eq!(response.text("saml:Audience"), ["urn:vpn"]);
    assert_eq!(response.text("saml:AuthnContextClassRef"), [MULTI_FACTOR]);
    assert_eq!(response.attribute_names(), ["username", "name", "given_name", "family_name"]);
    let addressed =
        ["InResponseTo", "Destination", "Recipient"].map(|name| attribute(&response.0, name).unwrap());
    assert_eq!(addressed, ["_1", ACS, ACS]);

    add(site, "claim_email=true&claim_groups=admins&attributes=groups%3DmemberOf,name%3D").await;
    let page = browser.open(&request(&format!("AssertionConsumerServiceURL='{ACS}2'"))).await;
    let (form, response) = (page.form("SAMLResponse"), page.saml_response().unwrap());
    assert_eq!((form.action, parse(&form.fields)["RelayState"].as_str()), (format!("{ACS}2"), "a&b"));
    assert_eq!(response.attribute_names(), ["username", "given_name", "family_name", "email", "memberOf"]);
    assert_eq!(
        response.text("saml:AttributeValue"),
        ["alice", "Alice", "Adams", "alice@example.com", "admins"]
    );
    let tokens = site.tokens(&mut browser, &site.wiki, "").await;
    assert_eq!(tokens.claims["sub"], response.text("saml:NameID")[0]);
    assert!(!browser.open(LINK).await.saml_response().unwrap().0.contains("InResponseTo"));
}

async fn a_request_that_cannot_be_trusted_gets_a_page(site: &Site<'_>) {
    add(site, "").await;
    let (mut browser, _) = site.sign_in("alice").await;
    for (url, cause) in [
        (request("AssertionConsumerServiceURL='https://vpn.example.com/acs/'"), "not registered"),
        (format!("/oidc/authorize?client_id=vpn&redirect_uri={ACS}3"), "not registered"),
        (sso_url("<AuthnRequest ID='_1'><Issuer>urn:other</Issuer></AuthnRequest>"), "No SAML application"),
        ("/saml/sso?app=wiki".to_owned(), "No SAML application"),
        (sso_url("<!DOCTYPE a><AuthnRequest ID='_1'><Issuer>urn:vpn</Issuer></AuthnRequest>"), "DOCTYPE"),
        (format!("{LINK}&RelayState={}", "a".repeat(5000)), "too long"),
    ] {
        let page = browser.open(&url).await;
        assert!(page.status == 400 && page.text().contains(cause), "{cause}: {}", page.summary());
    }
}

async fn force_authn_and_is_passive_are_honoured(site: &Site<'_>) {
    add(site, "").await;
    let mut browser = site.browser();
    let is_denied = |page: TestResponse, status: &str| {
        page.saml_response().is_some_and(|response| !response.has_assertion() && response.0.contains(status))
    };
    assert!(is_denied(browser.open(&request("IsPassive='true'")).await, "status:NoPassive"));
    sign_in(site, &mut browser, LINK, "bob").await;
    assert!(browser.open(&request("IsPassive='true'")).await.saml_response().unwrap().has_assertion());
    assert!(is_denied(browser.open(&request("IsPassive='1' ForceAuthn='1'")).await, "status:NoPassive"));
    assert!(sign_in(site, &mut browser, &request("ForceAuthn='true'"), "bob").await.has_assertion());
    add(site, "groups=admins").await;
    assert!(is_denied(browser.open(&request("IsPassive='true'")).await, "status:RequestDenied"));
    assert_eq!(browser.open(LINK).await.status, 403);
}

async fn a_remembered_browser_is_not_called_multi_factor(site: &Site<'_>) {
    add(site, "remember=14d").await;
    let (mut browser, typed) = (site.browser(), format!("username=alice&password={PASSWORD}&remember=true"));
    let form = browser.open(LINK).await.form(PASSWORD_FIELD);
    let form = browser.submit(&form, &typed).await.form(ANSWER_FIELD);
    browser.submit(&form, &format!("otp={}", site.otp())).await;
    browser.cookies.retain(|name, _| !name.ends_with("tessera-oidc"));
    let response = browser.enter_password(LINK, "alice", PASSWORD).await.saml_response().unwrap();
    let password = "urn:oasis:names:tc:SAML:2.0:ac:classes:PasswordProtectedTransport";
    assert_eq!(response.text("saml:AuthnContextClassRef"), [password]);
    let response = sign_in(site, &mut browser, &request("ForceAuthn='true'"), "alice").await;
    assert_eq!(response.text("saml:AuthnContextClassRef"), [MULTI_FACTOR]);
}

async fn a_user_without_a_name_id_is_turned_away(site: &Site<'_>) {
    add(site, "name_id=email&claim_email=true").await;
    assert_eq!(
        sign_in(site, &mut site.browser(), LINK, "alice").await.text("saml:NameID"),
        ["alice@example.com"]
    );
    assert_eq!(site.browser().enter_password(LINK, "bob", PASSWORD).await.status, 403);
    assert_eq!(site.sign_in("bob").await.0.open(LINK).await.status, 403);
    let listed = site.configure("/system/getApplications", "name=vpn").await;
    assert_eq!(listed["applications"][0]["recent_logins"][0]["reason"], "no_name_id");
}

async fn the_protocols_do_not_mix(site: &Site<'_>) {
    add(site, "").await;
    let (mut browser, _) = site.sign_in("alice").await;
    let service = Client::without_secret("vpn");
    let page = browser.open(&service.url(&format!("redirect_uri={ACS}"))).await;
    assert!(page.returned("code").is_none() && page.saml_response().is_some());
    let code = browser.open(&site.wiki.url("saml_request_id=_1")).await.code();
    service.redeem(site.node(), &code, "").await.assert_token_error("invalid_client", "a SAML service");
}

async fn settings_that_cannot_work_are_refused(site: &Site<'_>) {
    add(site, "").await;
    for (changes, cause) in [
        ("name=twin", "already has this entity ID"),
        ("name=other&entity_id", "entity_id"),
        ("acs_urls=http://vpn.example.com/acs", "https"),
        ("name_id=email", "claim_email"),
        ("attributes=given_name%3DGroups", "same name"),
        ("attributes=mail%3Da", "ATTRIBUTE=NAME"),
        ("public=true", "type oidc"),
        ("name=wiki&type=oidc", "type saml"),
    ] {
        let reply = site.admin.post("/system/setApplication", &registration(changes)).await;
        assert!(
            reply.json()["result"]["status"] == false && reply.text().contains(cause),
            "{}",
            reply.text()
        );
    }
    assert!(site.admin.post("/system/setApplicationKey", "name=vpn").await.text().contains("no secret"));
}

async fn the_certificate_changes_only_on_request(site: &Site<'_>) {
    assert_eq!(site.node().get("/saml/metadata").await.status, 404);
    add(site, "").await;
    let both = site.configure("/system/addSamlCertificate", "").await;
    let body = |one: &Value| {
        one["pem"].as_str().unwrap().lines().filter(|line| !line.starts_with('-')).collect::<String>()
    };
    let [(old, old_id), (new, new_id)] =
        [0, 1].map(|at| (body(&both[at]), format!("id={}", both[at]["id"].as_str().unwrap())));
    let (mut browser, _) = site.sign_in("alice").await;
    let mut expect = async |published: &[&str]| {
        let metadata = Xml(site.node().get("/saml/metadata").await.text());
        assert_eq!(attribute(&metadata.0, "entityID").unwrap(), format!("{ISSUER}/saml/metadata"));
        assert_eq!(metadata.text("ds:X509Certificate"), published);
        let response = browser.open(LINK).await.saml_response().unwrap();
        assert_eq!(response.text("ds:X509Certificate"), [published[0]; 2]);
    };
    site.configure("/system/rotateSigningKeys", "now=true").await;
    expect(&[&old, &new]).await;
    assert!(
        site.admin
            .post("/system/delSamlCertificate", &old_id)
            .await
            .text()
            .contains("this certificate signs")
    );
    site.configure("/system/useSamlCertificate", &new_id).await;
    expect(&[&new, &old]).await;
    site.configure("/system/delSamlCertificate", &old_id).await;
    expect(&[&new]).await;
}
