//! SAML services, and the certificates with which they verify a sign-in.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::named_enum::choice_enum;
use crate::operation::{Route, operation};

/// The options that only a SAML service has.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct SamlChange {
    /// The exact entity ID of the service.
    #[arg(long, value_name = "ID", help_heading = "SAML")]
    pub entity_id: Option<String>,
    /// The exact URLs of its assertion consumer service, with https unless they are on localhost; the first is the default.
    #[arg(long = "acs-url", value_name = "URL", help_heading = "SAML")]
    pub acs_urls: Option<Vec<String>>,
    /// The service's metadata as XML, which replaces `entity_id` and `acs_urls`.
    #[arg(skip)]
    pub metadata: Option<String>,
    /// What identifies a user to the service; a new application sends the persistent ID.
    #[arg(long, help_heading = "SAML")]
    pub name_id: Option<NameIdKind>,
    /// Other names for attributes, such as `groups=memberOf`; an empty name leaves the attribute out.
    ///
    /// The attributes are `username`, `name`, `given_name`, `family_name`, `email` and `groups`.
    #[arg(long = "attribute", value_name = "ATTRIBUTE=NAME", help_heading = "SAML")]
    pub attributes: Option<Vec<String>>,
}

choice_enum! {
    /// Variants are stored by position, so only append new ones.
    #[derive(Default)]
    pub enum NameIdKind {
        /// The login, as the directory spells it. The next holder of a login inherits its account at the service.
        Login = "login",
        /// The email address, which must be claimed too.
        Email = "email",
        /// An ID that outlasts a renaming, and never passes to another person.
        #[default]
        Persistent = "persistent",
    }
}

/// A SAML service, and what to enter there.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationSaml {
    /// The entity ID of the service.
    pub entity_id: String,
    /// The exact URLs to which responses may be posted. The first is the default.
    pub acs_urls: Vec<String>,
    /// `login`, `email` or `persistent`.
    pub name_id: String,
    /// The attributes that have another name, each as `ATTRIBUTE=NAME`.
    pub attributes: Vec<String>,
    /// The only groups that are sent. `null` for all.
    pub claim_groups: Option<Vec<String>>,
    /// Whether the email address is sent.
    pub claim_email: bool,
    /// `null` if the public URL is unset or does not use https.
    pub provider: Option<SamlProvider>,
}

/// Tessera's addresses for a SAML service.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SamlProvider {
    /// Tessera's entity ID, which is also the URL of its metadata.
    pub entity_id: String,
    /// Where the service sends its requests.
    pub sso_url: String,
    /// The page that signs a browser out. It does not return to the service.
    pub logout_url: String,
    /// Starts a sign-in without a request.
    pub link: String,
}

/// Lists the certificates of the keys that sign SAML responses.
///
/// The first one is created once a SAML application exists.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListSamlCertificates;

operation!(ListSamlCertificates, Route::any("/system/getSamlCertificates").listing(), Vec<SamlCertificate>);

/// Publishes a second SAML certificate, which does not sign yet.
///
/// Requires the Owner role. There are at most two certificates.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AddSamlCertificate;

operation!(AddSamlCertificate, Route::post("/system/addSamlCertificate").listing(), Vec<SamlCertificate>);

/// Chooses the certificate whose key signs SAML responses.
///
/// Requires the Owner role. Services that do not know this certificate reject every sign-in from now on.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct UseSamlCertificate {
    /// The ID of the certificate.
    pub id: String,
}

operation!(UseSamlCertificate, Route::post("/system/useSamlCertificate"), Vec<SamlCertificate>);

/// Deletes the SAML certificate that does not sign, with its key.
///
/// Requires the Owner role.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RemoveSamlCertificate {
    /// The ID of the certificate.
    pub id: String,
}

operation!(RemoveSamlCertificate, Route::post("/system/delSamlCertificate"), Vec<SamlCertificate>);

/// A certificate in Tessera's SAML metadata.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SamlCertificate {
    /// The first eight digits of the fingerprint.
    pub id: String,
    /// Whether its key signs the responses.
    pub signs: bool,
    /// In Unix seconds.
    pub expires: u64,
    /// The certificate's SHA-256, in hexadecimal.
    pub fingerprint: String,
    /// The certificate in PEM format.
    pub pem: String,
}
