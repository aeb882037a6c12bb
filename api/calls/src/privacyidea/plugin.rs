//! Recognizes a plugin by its `User-Agent`.
//!
//! Any caller can claim any name, so the name may affect only how requests are read and replies are presented.

use http::header::USER_AGENT;
use tessera_api_http::call::Call;

/// The default `User-Agent` names of generic HTTP tools and libraries. These clients URL-encode parameters only once.
/// PowerShell identifies itself as Mozilla.
const HTTP_CLIENTS: [&str; 22] = [
    "apache-httpclient",
    "axios",
    "curl",
    "faraday",
    "go-http-client",
    "guzzlehttp",
    "httpie",
    "java",
    "java-http-client",
    "libwww-perl",
    "mozilla",
    "node",
    "node-fetch",
    "postmanruntime",
    "python",
    "python-httpx",
    "python-requests",
    "python-urllib",
    "python-urllib3",
    "ruby",
    "undici",
    "wget",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Plugin {
    Windows,
    /// The PAM module for OTPs and push.
    Pam,
    PamPasskey,
    FreeRadius,
    /// A plugin built on the Java client before 1.6, which form-encodes its parameters twice.
    LegacyJava,
    /// Any other caller that is known to encode its parameters only once.
    SingleEncoding,
    Unknown,
}

impl Plugin {
    pub(super) fn detect(call: &Call) -> Self {
        Self::parse(call.headers.get(USER_AGENT).map_or(&[], |agent| agent.as_bytes()))
    }

    /// Takes bytes because Windows appends the computer's name, which need not be ASCII.
    pub(super) fn parse(user_agent: &[u8]) -> Self {
        let user_agent = String::from_utf8_lossy(user_agent).to_ascii_lowercase();
        let product = user_agent.split(' ').next().unwrap_or_default();
        let (name, version) = product.split_once('/').unwrap_or((product, ""));
        let mut numbers = version.split(['.', '-']).map(|number| number.parse::<u32>().unwrap_or(0));
        let version = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
        match name {
            "privacyidea-cp" => Self::Windows,
            "pam" | "privacyidea-pam" | "pam-privacyidea" => Self::Pam,
            "pam-passkey" => Self::PamPasskey,
            "freeradius" => Self::FreeRadius,
            "privacyidea-keycloak" | "entraid-via-keycloak" if version <= (1, 8) => Self::LegacyJava,
            "privacyidea-shibboleth" if version <= (1, 3) => Self::LegacyJava,
            "privacyidea-adfs" | "privacyidea-ldap-proxy" | "simplesamlphp" | "privacyidea-simplesamlphp" => {
                Self::SingleEncoding
            }
            _ if name.is_empty() || HTTP_CLIENTS.contains(&name) => Self::SingleEncoding,
            _ => Self::Unknown,
        }
    }

    /// Returns true if the plugin stores offline data for this kind of login. Sending offline data to any other plugin
    /// would waste 100 OTPs.
    pub(super) fn supports_offline(self, uses_webauthn: bool) -> bool {
        matches!(self, Self::Windows | Self::Pam) || (self == Self::PamPasskey && uses_webauthn)
    }
}
