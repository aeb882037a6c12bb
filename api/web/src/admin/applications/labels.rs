//! Describes applications in words.

use maud::{Html, ToHtml, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::applications::warning_text;
use tessera_core::decide::system::applications::{
    ApplicationStatus, ApplicationWarning, Enrollment, with_current_names,
};
use tessera_core::record::{ApplicationKind, ApplicationV1, FirstFactor, TokenType};

use crate::components::Icon;
use crate::components::status::StatusStyle;
use crate::components::token::type_label;

pub(super) const fn kind_label(language: Language, kind: ApplicationKind) -> &'static str {
    match kind {
        ApplicationKind::Radius => language.say("VPN or firewall (RADIUS)", "VPN oder Firewall (RADIUS)"),
        ApplicationKind::Pam => language.say("SSH or Linux login (PAM)", "SSH oder Linux-Anmeldung (PAM)"),
        ApplicationKind::Api => language.say("Web app or plugin (HTTP)", "Web-App oder Plug-in (HTTP)"),
        ApplicationKind::Linotp => {
            language.say("LinOTP or privacyIDEA client", "Client für LinOTP oder privacyIDEA")
        }
        ApplicationKind::Oidc => {
            language.say("Single sign-on (OpenID Connect)", "Single Sign-on (OpenID Connect)")
        }
    }
}

/// Renders the sentence that says who logs in, and with what.
pub(super) fn rules(language: Language, record: &ApplicationV1, status: Option<&ApplicationStatus>) -> Html {
    let record = with_current_names(record, status.map_or(&[], |status| &status.warnings));
    let say = |english, german| language.say(english, german);
    if record.is_linotp() {
        return html! { (say("Users log in under LinOTP’s rules: the policies decide who needs what.", "Es gelten die Regeln von LinOTP: Die Richtlinien entscheiden, wer was benötigt.")) };
    }
    html! {
        @if record.groups.is_empty() {
            (say("All users in ", "Alle Benutzer aus ")) b { (record.realm) }
        } @else {
            (say("Members of ", "Mitglieder von ")) (alternatives(language, record.groups.iter().map(|group| &*group.name)))
        }
        (say(" log in with ", " melden sich mit "))
        @match record.first_factor {
            FirstFactor::Password => { (say("their ", "ihrem ")) b { (say("password", "Passwort")) } (say(" and ", " und ")) }
            FirstFactor::Pin => { (say("their ", "ihrer ")) b { "PIN" } (say(" and ", " und ")) }
            FirstFactor::Application => {}
        }
        @if let Some(methods) = &record.methods {
            (alternatives(language, methods.iter().map(|method| method_phrase(language, *method))))
        } @else {
            (say("a ", "einem ")) b { (say("second factor", "zweiten Faktor")) }
        }
        (say(".", " an."))
        @if record.kind == ApplicationKind::Oidc && record.methods.as_ref().is_none_or(|all| all.contains(&TokenType::Fido2)) {
            (say(" A passkey can replace both.", " Ein Passkey kann beides ersetzen."))
        }
        @if record.prompts_for_otp { (say(" The code has its own prompt.", " Der Code wird gesondert abgefragt.")) }
        @if record.first_factor == FirstFactor::Application {
            (say(" The application checks the first factor itself.", " Den ersten Faktor prüft die Anwendung selbst."))
        }
    }
}

fn method_phrase(language: Language, method: TokenType) -> &'static str {
    let phrases = [
        (TokenType::Totp, language.say("an authenticator app", "einer Authenticator-App")),
        (TokenType::Hmac, language.say("a counter-based token", "einem zählerbasierten Token")),
        (TokenType::Push, language.say("push", "Push")),
        (TokenType::Fido2, language.say("a passkey", "einem Passkey")),
        (TokenType::Tan, language.say("a recovery code", "einem Notfallcode")),
        (TokenType::Email, language.say("email", "E-Mail")),
        (TokenType::Voice, language.say("a phone call", "einem Anruf")),
    ];
    phrases
        .into_iter()
        .find(|(known, _)| *known == method)
        .map_or_else(|| type_label(language, method), |(_, phrase)| phrase)
}

fn alternatives(language: Language, names: impl ExactSizeIterator<Item: ToHtml>) -> Html {
    let count = names.len();
    html! {
        @for (index, name) in names.enumerate() {
            @if index > 0 { @if index + 1 == count { (language.say(" or ", " oder ")) } @else { ", " } }
            b { (name) }
        }
    }
}

pub(crate) fn enrollment_text(language: Language, counts: &Enrollment) -> String {
    let [enrolled, members] = [counts.enrolled, counts.members].map(|count| language.number(count));
    match (counts.is_complete, counts.members) {
        (true, _) => {
            say!(language, "{enrolled} of {members} enrolled.", "{enrolled} von {members} eingerichtet.")
        }
        (false, 0) => {
            say!(language, "The users could not be listed.", "Die Benutzer konnten nicht aufgelistet werden.")
        }
        (false, _) => say!(
            language,
            "{enrolled} of {members} enrolled, but not all users could be listed.",
            "{enrolled} von {members} eingerichtet; es konnten aber nicht alle Benutzer aufgelistet werden."
        ),
    }
}

/// Says what the unenrolled users lack whom an invitation would not reach.
pub(super) fn enrollment_gaps(language: Language, counts: &Enrollment) -> Html {
    let gaps = [
        (counts.invited, language.say("Already invited", "Bereits eingeladen")),
        (
            counts.without_email,
            language.say("No email address for an invitation", "Ohne E-Mail-Adresse für eine Einladung"),
        ),
        (
            counts.with_unusable_tokens,
            language.say(
                "Token not accepted here (another method, disabled, expired or no PIN)",
                "Token hier nicht verwendbar (andere Methode, deaktiviert, abgelaufen oder ohne PIN)",
            ),
        ),
    ];
    html! { @for (count, label) in gaps { @if count > 0 { p.soft { (label) ": " (language.number(count)) } } } }
}

/// Renders nothing unless the application needs attention.
pub(crate) fn badge(language: Language, record: &ApplicationV1, status: Option<&ApplicationStatus>) -> Html {
    match status.map_or(0, |status| status.warnings.len()) {
        _ if !record.enabled => StatusStyle::Off.badge(&language.say("Disabled", "Deaktiviert")),
        0 => Html::default(),
        1 => StatusStyle::Warn.badge(&language.say("1 warning", "1 Warnung")),
        count => StatusStyle::Warn.badge(&say!(language, "{count} warnings", "{count} Warnungen")),
    }
}

pub(super) fn warning(text: &str) -> Html {
    html! { div.note.warn { (Icon::Warning) p { (text) } } }
}

pub(super) fn warnings(language: Language, all: &[ApplicationWarning]) -> Html {
    html! { @for one in all { (warning(&warning_text(one, language))) } }
}
