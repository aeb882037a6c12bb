//! Applications as decisions see them, and the names of their choices.

use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;
use sha2::{Digest as _, Sha256};

use crate::policy::radius_reply::RadiusReply;
use crate::record::{
    ApplicationKind, ApplicationV1, EntryPoint, FirstFactor, OidcClientV1, SamlServiceV1, TokenType,
};
use crate::secret::{SecretText, constant_time_eq};
use crate::user::ApplicationName;

/// Lets secret scanners recognize a generated key.
const KEY_PREFIX: &str = "tak.";

/// The methods that a new site chooses from. The others serve particular devices, or sites that come from LinOTP.
pub const USUAL_METHODS: [TokenType; 6] =
    [TokenType::Totp, TokenType::Fido2, TokenType::Push, TokenType::Sms, TokenType::Email, TokenType::Tan];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Application {
    pub name: ApplicationName,
    pub record: Arc<ApplicationV1>,
    pub(crate) networks: Vec<IpNet>,
    /// The attributes of each of the record's replies.
    pub(crate) replies: Vec<Result<RadiusReply, String>>,
}

impl Application {
    pub(crate) fn new(name: ApplicationName, record: Arc<ApplicationV1>) -> Self {
        let networks = record.connection.networks.iter().filter_map(|text| text.parse().ok()).collect();
        let replies = record.replies.iter().map(|reply| RadiusReply::parse(&reply.attributes)).collect();
        Self { name, record, networks, replies }
    }

    /// Returns what its users call it.
    #[must_use]
    pub fn title(&self) -> &str {
        if self.record.title.is_empty() { self.name.as_str() } else { &self.record.title }
    }

    /// Returns true for OpenID Connect and SAML, which share one sign-in.
    #[must_use]
    pub fn is_web(&self) -> bool {
        self.web_client().is_some()
    }

    #[must_use]
    pub fn web_client(&self) -> Option<&OidcClientV1> {
        self.record.connection.oidc.as_ref()
    }

    #[must_use]
    pub fn oidc(&self) -> Option<&OidcClientV1> {
        self.web_client().filter(|_| self.record.kind == ApplicationKind::Oidc)
    }

    #[must_use]
    pub fn saml(&self) -> Option<(&OidcClientV1, &SamlServiceV1)> {
        self.web_client().zip(self.record.saml.as_ref())
    }

    /// Returns the address that stands for its HTTP callers in a test. A network of all addresses has none.
    pub(crate) fn sample_address(&self) -> Option<IpAddr> {
        self.networks.iter().find(|network| network.prefix_len() > 0).map(IpNet::addr)
    }

    /// Returns where its logins arrive, unless they come by RADIUS.
    pub(crate) fn http_entry_point(&self) -> EntryPoint {
        if self.is_web() { EntryPoint::Oidc } else { EntryPoint::Validate }
    }

    /// Returns the reason if no login can arrive.
    pub(crate) fn check_reachable(&self, issuer: Option<&str>) -> Result<(), &'static str> {
        match (self.web_client(), self.record.is_reachable()) {
            (Some(_), _) if issuer.is_none() => Err("the application needs a public URL with https"),
            (Some(_), false) => Err("the application has no client secret"),
            (None, false) => Err("the application has no connection"),
            (_, true) => Ok(()),
        }
    }

    /// Takes the result of [`hash_key`].
    pub(crate) fn has_key(&self, hash: &[u8; 32]) -> bool {
        self.record.connection.keys.iter().any(|key| constant_time_eq(&key.hash, hash))
    }

    /// Returns true if users have nothing to type, so that the gateway may well send no password.
    pub(crate) fn is_push_only(&self) -> bool {
        self.record.kind == ApplicationKind::Radius
            && self.record.first_factor == FirstFactor::Application
            && matches!(self.record.methods.as_deref(), Some([TokenType::Push]))
    }

    /// Returns true if only methods that resist phishing are allowed.
    pub(crate) fn demands_passkeys(&self) -> bool {
        let is_key = |method: &TokenType| matches!(method, TokenType::Fido2 | TokenType::U2f);
        self.allows_method(TokenType::Fido2)
            && self.record.methods.as_ref().is_some_and(|all| all.iter().all(is_key))
    }

    /// Returns true if a passkey approves its logins as a push. A client that can ask for the passkey itself does so,
    /// unless its logins wait.
    #[must_use]
    pub fn takes_passkeys_as_push(&self) -> bool {
        !(self.record.kind.is_web() || self.record.is_linotp())
            && self.allows_method(TokenType::Push)
            && (self.record.push_wait.is_some() || !self.allows_method(TokenType::Fido2))
    }

    /// Returns true if tokens of this type can log in here, as whatever method.
    pub(crate) fn takes_type(&self, token_type: TokenType) -> bool {
        self.allows_method(token_type) || (token_type == TokenType::Fido2 && self.takes_passkeys_as_push())
    }

    #[must_use]
    pub fn allows_method(&self, method: TokenType) -> bool {
        can_carry(self.record.kind, method)
            && self
                .record
                .methods
                .as_ref()
                .map_or(is_second_factor(method), |chosen| chosen.contains(&method))
    }
}

/// Whose rules a login follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginClient {
    Application(Arc<Application>),
    /// The request comes from the address of an application that must send its key.
    MissingKey(Arc<Application>),
    InvalidKey,
    /// A caller that belongs to no application, and is rejected.
    Unknown,
    /// A phone, or a diagnosis without a client. It follows the policies, and needs no application.
    Exempt,
}

/// Returns the command that lets a caller without an application log users in under LinOTP's rules.
#[must_use]
pub fn admitting_command(address: IpAddr) -> String {
    format!(
        "tessera app add linotp-{} --type linotp --address {address}",
        address.to_string().replace(':', "-")
    )
}

/// Returns false for token types that are only another password.
#[must_use]
pub const fn is_second_factor(method: TokenType) -> bool {
    !matches!(method, TokenType::Pw | TokenType::Spass)
}

pub(crate) fn generate_key(random: &[u8; 32]) -> SecretText {
    SecretText::new(format!("{KEY_PREFIX}{}", crate::text::base64url::encode(random)))
}

/// Hashes a whole key. Keys are long and random, so they need neither a salt nor a slow hash.
#[must_use]
pub fn hash_key(key: &str) -> [u8; 32] {
    Sha256::digest(key).into()
}

/// Returns false if the method needs a browser or a picture, and the connection carries only text. The sign-in pages
/// accept only second factors, and browsers have dropped U2F.
#[must_use]
pub const fn can_carry(kind: ApplicationKind, method: TokenType) -> bool {
    match kind {
        ApplicationKind::Api | ApplicationKind::Linotp => true,
        ApplicationKind::Oidc | ApplicationKind::Saml => {
            is_second_factor(method) && !matches!(method, TokenType::U2f)
        }
        ApplicationKind::Radius | ApplicationKind::Pam => {
            !matches!(method, TokenType::Fido2 | TokenType::U2f | TokenType::Qr)
        }
    }
}
