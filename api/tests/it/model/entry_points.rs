//! Presents a password or code at each entry point, and reads the reply as a client would.

use data_encoding::{BASE32, BASE64};
use http::StatusCode;
use http::header::{AUTHORIZATION, LOCATION};
use serde_json::Value;

use super::keys::KeyId;
use super::site::{Site, encode};
use super::state::{Account, Actor, PASSWORD, Realm};
use crate::oidc::browser::Params;
use crate::server::{TestResponse, form_request};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Area {
    Login,
    SelfService,
    Admin,
    Oidc,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryPoint {
    Check,
    CheckSerial,
    SimpleCheck,
    SamlCheck,
    PluginCheck,
    PluginRadiusCheck,
    Radius,
    Userservice,
    UserserviceWithSerial,
    UserserviceAuth,
    Portal,
    AdminApi,
    AdminPage,
    AdminBasic,
    PluginAuth,
    Oidc,
}

impl EntryPoint {
    pub(super) const ALL: [Self; 16] = [
        Self::Check,
        Self::CheckSerial,
        Self::SimpleCheck,
        Self::SamlCheck,
        Self::PluginCheck,
        Self::PluginRadiusCheck,
        Self::Radius,
        Self::Userservice,
        Self::UserserviceWithSerial,
        Self::UserserviceAuth,
        Self::Portal,
        Self::AdminApi,
        Self::AdminPage,
        Self::AdminBasic,
        Self::PluginAuth,
        Self::Oidc,
    ];

    pub(super) const fn path(self) -> &'static str {
        match self {
            Self::Check => "/validate/check",
            Self::CheckSerial => "/validate/check_s",
            Self::SimpleCheck => "/validate/simplecheck",
            Self::SamlCheck => "/validate/samlcheck",
            Self::PluginCheck => "/privacyidea/validate/check",
            Self::PluginRadiusCheck => "/privacyidea/validate/radiuscheck",
            Self::Radius => "RADIUS",
            Self::Userservice | Self::UserserviceWithSerial => "/userservice/login",
            Self::UserserviceAuth => "/userservice/auth",
            Self::Portal => "/selfservice/login",
            Self::AdminApi => "/admin/login",
            Self::AdminPage => "/manage/login",
            Self::AdminBasic => "/admin/getsession",
            Self::PluginAuth => "/privacyidea/auth",
            Self::Oidc => "/oidc/login",
        }
    }

    pub(super) const fn area(self) -> Area {
        match self {
            Self::Check
            | Self::CheckSerial
            | Self::SimpleCheck
            | Self::SamlCheck
            | Self::PluginCheck
            | Self::PluginRadiusCheck
            | Self::Radius => Area::Login,
            Self::Userservice | Self::UserserviceWithSerial | Self::UserserviceAuth | Self::Portal => {
                Area::SelfService
            }
            Self::AdminApi | Self::AdminPage | Self::AdminBasic | Self::PluginAuth => Area::Admin,
            Self::Oidc => Area::Oidc,
        }
    }

    pub(super) const fn takes_code(self) -> bool {
        !matches!(self, Self::AdminBasic | Self::PluginAuth)
    }
}

/// What the oracle needs to know about an attempt.
#[derive(Clone, Copy)]
pub(super) struct Claim {
    pub(super) area: Area,
    pub(super) account: Account,
    pub(super) realm: Realm,
    /// The key and counter of the code, or `None` for the password alone.
    pub(super) code: Option<(KeyId, u64)>,
}

pub(super) struct Attempt {
    pub(super) actor: Actor,
    pub(super) entry: EntryPoint,
    pub(super) claim: Claim,
    /// The login and realm as typed.
    pub(super) user: String,
    pub(super) serial: String,
    /// The PIN or password that precedes the answer.
    pub(super) prefix: &'static str,
    /// The code, or whatever the thief types in its place.
    pub(super) answer: String,
    /// Whether to send both in OpenVPN's static challenge format.
    pub(super) is_split: bool,
}

#[derive(Default)]
pub(super) struct Outcome {
    pub(super) is_accepted: bool,
    pub(super) session_cookie: Option<String>,
    pub(super) oidc_cookies: Option<Params>,
    pub(super) detail: Value,
}

impl Attempt {
    pub(super) fn pass(&self) -> String {
        if self.is_split {
            format!(
                "SCRV1:{}:{}",
                BASE64.encode(self.prefix.as_bytes()),
                BASE64.encode(self.answer.as_bytes())
            )
        } else {
            format!("{}{}", self.prefix, self.answer)
        }
    }

    pub(super) async fn send(&self, site: &mut Site) -> Outcome {
        if self.entry == EntryPoint::Radius {
            return Outcome {
                is_accepted: site.radius_accepts(&self.user, &self.pass()).await,
                ..Outcome::default()
            };
        }
        let reply = match self.entry.area() {
            Area::Login => self.log_in(site).await,
            Area::SelfService => self.sign_in_as_user(site).await,
            Area::Oidc => return Box::pin(self.sign_in_to_application(site)).await,
            Area::Admin => self.sign_in_as_administrator(site).await,
        };
        assert!(!reply.status.is_server_error(), "{:?}: {reply:?}", self.entry);
        let json: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        let value = &json["result"]["value"];
        let is_accepted = match self.entry {
            EntryPoint::Check
            | EntryPoint::CheckSerial
            | EntryPoint::PluginCheck
            | EntryPoint::Radius
            | EntryPoint::Oidc
            | EntryPoint::Userservice
            | EntryPoint::UserserviceWithSerial
            | EntryPoint::UserserviceAuth => value == true,
            EntryPoint::SimpleCheck => reply.text() == ":-)",
            EntryPoint::SamlCheck => value["auth"] == true,
            EntryPoint::PluginRadiusCheck => reply.status == StatusCode::NO_CONTENT,
            EntryPoint::Portal => {
                let asks_for_factor = reply
                    .headers
                    .get(LOCATION)
                    .is_some_and(|to| to.as_bytes().starts_with(b"/selfservice/confirm"));
                reply.cookie("__Host-tessera").is_some() && !asks_for_factor
            }
            EntryPoint::AdminApi | EntryPoint::AdminPage | EntryPoint::AdminBasic => {
                reply.cookie("access_token_cookie").is_some_and(|cookie| !cookie.is_empty())
            }
            EntryPoint::PluginAuth => value["token"].is_string(),
        };
        Outcome {
            is_accepted,
            session_cookie: reply.cookie("user_selfservice"),
            oidc_cookies: None,
            detail: json["detail"].clone(),
        }
    }

    async fn sign_in_to_application(&self, site: &Site) -> Outcome {
        let (client, mut browser) = (site.add_oidc_client(self.claim.realm).await.unwrap(), site.browser());
        let reply = browser.sign_in(&client.url(""), &self.user, PASSWORD, &self.pass()).await;
        let is_accepted = site.finish_with_oidc_client(&client, &reply).await;
        Outcome { is_accepted, oidc_cookies: Some(browser.cookies), ..Outcome::default() }
    }

    async fn log_in(&self, site: &Site) -> TestResponse {
        let mut form = format!("user={}&pass={}", self.user, encode(&self.pass()));
        if self.entry == EntryPoint::CheckSerial {
            form += &format!("&serial={}", self.serial);
        }
        site.server.post(self.entry.path(), &form).await
    }

    async fn sign_in_as_user(&self, site: &Site) -> TestResponse {
        let (path, user, otp) = (self.entry.path(), &self.user, encode(&self.pass()));
        if self.entry == EntryPoint::UserserviceAuth {
            let parts = [&self.pass(), PASSWORD].map(|part| BASE32.encode(part.as_bytes()));
            return site
                .server
                .post(path, &format!("login={user}&password={}", encode(&parts.join(":"))))
                .await;
        }
        let form = format!("username={user}&password={PASSWORD}");
        if self.entry != EntryPoint::UserserviceWithSerial {
            return site.server.post(path, &format!("{form}&otp={otp}")).await;
        }
        let first = site.server.post(path, &form).await;
        let Some(cookie) = first.cookie("user_selfservice").filter(|_| first.value() == false) else {
            return first;
        };
        let serial = if self.serial.is_empty() { String::new() } else { format!("&serial={}", self.serial) };
        site.post_in_session(&cookie, path, &format!("otp={otp}{serial}")).await
    }

    async fn sign_in_as_administrator(&self, site: &Site) -> TestResponse {
        let (path, user, otp) = (self.entry.path(), &self.user, encode(&self.pass()));
        if self.entry == EntryPoint::AdminBasic {
            let header = format!("Basic {}", BASE64.encode(format!("{user}:{PASSWORD}").as_bytes()));
            return site
                .server
                .send(form_request(path).header(AUTHORIZATION, header).body("".into()).unwrap())
                .await;
        }
        let first = site.server.post(path, &format!("username={user}&password={PASSWORD}&otp={otp}")).await;
        let page = first.text();
        let Some((_, rest)) = page.split_once("name=\"proof\" value=\"") else { return first };
        let (proof, _) = rest.split_once('"').unwrap();
        site.server.post(path, &format!("proof={proof}&code={otp}")).await
    }
}
