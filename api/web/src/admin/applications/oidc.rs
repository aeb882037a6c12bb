//! The parts of the pages and the form that only OpenID Connect applications have.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::params::Params;
use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::record::{OidcClientV1, OidcOptionsV1, SigningAlgorithm};

use crate::components::field;
use crate::components::form::dropdown;

const fn client_type(language: Language, is_public: bool) -> &'static str {
    match is_public {
        false => language.say("Confidential, with a secret", "Vertraulich, mit Secret"),
        true => language.say("Public, without a secret", "Öffentlich, ohne Secret"),
    }
}

const fn email_state(language: Language, is_verified: bool) -> &'static str {
    match is_verified {
        false => language.say("Not reported as verified", "Nicht als bestätigt gemeldet"),
        true => language.say("Reported as verified", "Als bestätigt gemeldet"),
    }
}

const fn email_claim(language: Language, is_sent: bool) -> &'static str {
    match is_sent {
        false => language.say("Not sent", "Nicht gesendet"),
        true => language.say("Sent to the application", "An die Anwendung gesendet"),
    }
}

const fn refresh_state(language: Language, is_on: bool) -> &'static str {
    if is_on { language.say("On", "Ein") } else { language.say("Off", "Aus") }
}

/// Renders rows of a description list.
pub(super) fn facts(language: Language, client: &OidcClientV1) -> Html {
    html! {
        @for uri in &client.redirect_uris { dt { (language.say("Redirect URI", "Redirect-URI")) } dd.code { (uri) } }
        @for uri in &client.logout_uris { dt { (language.say("Logout URI", "Logout-URI")) } dd.code { (uri) } }
        dt { (language.say("Client type", "Client-Typ")) } dd { (client_type(language, client.is_public)) }
        dt { (language.say("Email addresses", "E-Mail-Adressen")) }
        dd { (if client.options.omits_email { email_claim(language, false) } else { email_state(language, client.email_verified) }) }
        dt { (language.say("Claimed groups", "Gemeldete Gruppen")) }
        dd {
            @match client.options.claimed_groups.as_deref() {
                None => (language.say("All", "Alle")),
                Some([]) => (language.say("None", "Keine")),
                Some(groups) => (groups.iter().map(|group| &*group.name).collect::<Vec<_>>().join(", ")),
            }
        }
        dt { (language.say("Refresh tokens", "Refresh-Token")) } dd { (refresh_state(language, client.options.has_refresh_tokens)) }
        dt { (language.say("Token lifetime", "Token-Gültigkeit")) } dd { (client.options.token_lifetime()) " s" }
    }
}

pub(super) fn client_settings(language: Language, entry: &ApplicationEntry) -> Html {
    let Some(client) = entry.application.oidc() else { return Html::default() };
    html! {
        dl.facts {
            @if let Some(issuer) = &entry.issuer {
                dt { "Issuer" } dd.code { (issuer) }
                dt { (language.say("Discovery URL", "Discovery-URL")) } dd.code { (issuer) "/.well-known/openid-configuration" }
            }
            dt { (language.say("Client ID", "Client-ID")) } dd.code { (entry.application.name) }
            dt { "Scopes" } dd.code { "openid profile email groups" }
            dt { (language.say("Signature", "Signatur")) } dd { (client.algorithm.name()) }
            dt { "PKCE" } dd { "S256, " (if client.is_public { language.say("required", "erforderlich") } else { language.say("recommended", "empfohlen") }) }
        }
    }
}

/// Returns the values with which to show the form again. They need not be valid, and are never saved.
pub(super) fn from_form(params: &Params) -> OidcClientV1 {
    let urls = |name| params.text(name).unwrap_or_default().split_whitespace().map(Into::into).collect();
    OidcClientV1 {
        redirect_uris: urls("redirect_uris"),
        logout_uris: urls("logout_uris"),
        is_public: params.is_set("public"),
        algorithm: params.text("algorithm").and_then(SigningAlgorithm::find).unwrap_or_default(),
        email_verified: params.is_set("email_verified"),
        options: OidcOptionsV1 {
            has_refresh_tokens: params.is_set("refresh_tokens"),
            token_seconds: params.text("token_lifetime").and_then(|text| text.parse().ok()),
            claimed_groups: None,
            omits_email: !params.is_set("claim_email"),
        },
        ..OidcClientV1::default()
    }
}

pub(super) fn fields(language: Language, draft: &OidcClientV1, claimed_groups: &str) -> Html {
    let urls = |name: &str, urls: &[Box<str>]| {
        html! { textarea.input.code id=(name) name=(name) rows="2" spellcheck="false" autocapitalize="none" { (urls.join("\n")) } }
    };
    // An unchecked box would send nothing, which keeps the stored value.
    let switch = |name: &str, label: fn(Language, bool) -> &'static str, is_on: bool| {
        dropdown(
            name,
            &[("0", label(language, false)), ("1", label(language, true))],
            if is_on { "1" } else { "0" },
        )
    };
    let algorithms = SigningAlgorithm::ALL.map(|algorithm| (algorithm.name(), algorithm.name()));
    let is_customized = draft.is_public
        || draft.email_verified
        || draft.options.has_refresh_tokens
        || draft.options.token_seconds.is_some()
        || !draft.logout_uris.is_empty()
        || draft.algorithm != SigningAlgorithm::default();
    html! {
        div.question.for-oidc {
            (field("redirect_uris", language.say("Redirect URIs", "Redirect-URIs"),
                language.say("The exact callback URLs, one per line, such as https://wiki.example.com/callback",
                    "Die genauen Callback-URLs, eine pro Zeile, etwa https://wiki.example.com/callback"),
                None, &urls("redirect_uris", &draft.redirect_uris)))
            (field("claim_groups", language.say("Claimed groups", "Gemeldete Gruppen"),
                language.say("The groups by which the application grants rights, separated by commas. * sends all.",
                    "Die Gruppen, nach denen die Anwendung Rechte vergibt, durch Kommas getrennt. * sendet alle."),
                None, &html! { input.input #claim_groups name="claim_groups" value=(claimed_groups) spellcheck="false" autocapitalize="none"; }))
            (field("claim_email", language.say("Email claim", "E-Mail-Claim"),
                language.say("Applications may link accounts by address, so send it only if users cannot change their own.",
                    "Anwendungen verknüpfen Konten teils über die Adresse. Senden Sie sie nur, wenn Benutzer die eigene nicht ändern können."),
                None, &switch("claim_email", email_claim, !draft.options.omits_email)))
            details open[is_customized] {
                summary.label { (language.say("More client options", "Weitere Client-Optionen")) }
                (field("logout_uris", language.say("Logout URIs", "Logout-URIs"),
                    language.say("Where users may return after signing out.", "Wohin Benutzer nach dem Abmelden zurückkehren dürfen."),
                    None, &urls("logout_uris", &draft.logout_uris)))
                (field("public", language.say("Client type", "Client-Typ"),
                    language.say("Choose public only for an app that runs on the user’s device.", "Öffentlich ist nur für Apps gedacht, die auf dem Gerät des Benutzers laufen."),
                    None, &switch("public", client_type, draft.is_public)))
                (field("email_verified", language.say("Email addresses", "E-Mail-Adressen"),
                    language.say("Report them as verified only if users cannot change their own in the directory.",
                        "Melden Sie sie nur als bestätigt, wenn Benutzer die eigene im Verzeichnis nicht ändern können."),
                    None, &switch("email_verified", email_state, draft.email_verified)))
                (field("refresh_tokens", language.say("Refresh tokens", "Refresh-Token"),
                    language.say("With them, the application notices when a user loses access.", "Damit bemerkt die Anwendung, wenn ein Benutzer den Zugriff verliert."),
                    None, &switch("refresh_tokens", refresh_state, draft.options.has_refresh_tokens)))
                (field("token_lifetime", language.say("Token lifetime in seconds", "Token-Gültigkeit in Sekunden"), "", None,
                    &html! { input.input #token_lifetime name="token_lifetime" type="number" value=(draft.options.token_lifetime()); }))
                (field("algorithm", language.say("Signature", "Signatur"),
                    language.say("ES256 is faster, but not every client supports it.", "ES256 ist schneller, wird aber nicht von jedem Client unterstützt."),
                    None, &dropdown("algorithm", &algorithms, draft.algorithm.name())))
            }
        }
    }
}
