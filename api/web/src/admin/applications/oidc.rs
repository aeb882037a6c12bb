//! The parts of the pages and the form that only OpenID Connect applications have.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::record::{OidcClientV1, SigningAlgorithm};

use crate::admin::forms::Control::{Choice, Lines, Number, Text};
use crate::admin::forms::{Control, Field, Group};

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

pub(super) fn fields(
    language: Language,
    client: &OidcClientV1,
    claimed_groups: String,
) -> [Group<'static>; 2] {
    let say = |english, german| language.say(english, german);
    let switch = |label: fn(Language, bool) -> &'static str| {
        Control::either(label(language, false), label(language, true))
    };
    let main = [
        Field::new("redirect_uris", say("Redirect URIs", "Redirect-URIs"), Lines).value(client.redirect_uris.join("\n")).main().help(say(
            "The exact callback URLs, one per line, such as https://wiki.example.com/callback",
            "Die genauen Callback-URLs, eine pro Zeile, etwa https://wiki.example.com/callback",
        )),
        Field::new("claim_groups", say("Claimed groups", "Gemeldete Gruppen"), Text).value(claimed_groups).help(say(
            "The groups by which the application grants rights, separated by commas. * sends all.",
            "Die Gruppen, nach denen die Anwendung Rechte vergibt, durch Kommas getrennt. * sendet alle.",
        )),
        Field::new("claim_email", say("Email claim", "E-Mail-Claim"), switch(email_claim)).on(!client.options.omits_email).help(say(
            "Applications may link accounts by address, so send it only if users cannot change their own.",
            "Anwendungen verknüpfen Konten teils über die Adresse. Senden Sie sie nur, wenn Benutzer die eigene nicht ändern können.",
        )),
    ];
    [Group::new(main).class("question for-oidc"), options(language, client)]
}

fn options(language: Language, client: &OidcClientV1) -> Group<'static> {
    let (say, options) = (|english, german| language.say(english, german), &client.options);
    let switch = |label: fn(Language, bool) -> &'static str| {
        Control::either(label(language, false), label(language, true))
    };
    let algorithms =
        Choice(SigningAlgorithm::ALL.map(|algorithm| (algorithm.name(), algorithm.name())).into());
    let fields = [
        Field::new("logout_uris", say("Logout URIs", "Logout-URIs"), Lines).value(client.logout_uris.join("\n"))
            .help(say("Where users may return after signing out.", "Wohin Benutzer nach dem Abmelden zurückkehren dürfen.")),
        Field::new("public", say("Client type", "Client-Typ"), switch(client_type)).on(client.is_public)
            .help(say("Choose public only for an app that runs on the user’s device.", "Öffentlich ist nur für Apps gedacht, die auf dem Gerät des Benutzers laufen.")),
        Field::new("email_verified", say("Email addresses", "E-Mail-Adressen"), switch(email_state)).on(client.email_verified)
            .help(say("Report them as verified only if users cannot change their own in the directory.",
                        "Melden Sie sie nur als bestätigt, wenn Benutzer die eigene im Verzeichnis nicht ändern können.")),
        Field::new("refresh_tokens", say("Refresh tokens", "Refresh-Token"), switch(refresh_state)).on(options.has_refresh_tokens)
            .help(say("With them, the application notices when a user loses access.", "Damit bemerkt die Anwendung, wenn ein Benutzer den Zugriff verliert.")),
        Field::new("token_lifetime", say("Token lifetime in seconds", "Token-Gültigkeit in Sekunden"), Number).value(options.token_lifetime().to_string()),
        Field::new("algorithm", say("Signature", "Signatur"), algorithms).value(client.algorithm.name())
            .help(say("ES256 is faster, but not every client supports it.", "ES256 ist schneller, wird aber nicht von jedem Client unterstützt.")),
    ];
    let is_customized = client.is_public
        || client.email_verified
        || options.has_refresh_tokens
        || options.token_seconds.is_some()
        || !client.logout_uris.is_empty()
        || client.algorithm != SigningAlgorithm::default();
    Group::new(fields)
        .class("question for-oidc")
        .collapsible(say("More client options", "Weitere Client-Optionen"), is_customized)
}
