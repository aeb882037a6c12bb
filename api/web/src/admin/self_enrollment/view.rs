//! Renders the state of self-enrollment and the form that changes it.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::settings::public_url_path;
use tessera_core::decide::system::self_enrollment::{SelfEnrollment, SetSelfEnrollment, is_public_url};
use tessera_core::settings::has_path;

use crate::components::form::url_encode;
use crate::components::{Form, Note, Tone, button, field};
use crate::layout::Section;

pub(super) struct SelfServicePage<'a> {
    pub(super) status: SelfEnrollment,
    pub(super) form: SetSelfEnrollment,
    pub(super) problem: Option<String>,
    pub(super) revision: Html,
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

impl SelfServicePage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.self-enrollment {
                div.head { h1 { (Section::SelfService.name(language)) } }
                (self.summary(language))
                @if self.status.url.as_deref().is_some_and(has_path) {
                    p.problem { (language.localize(&public_url_path().message)) }
                }
                @if !self.status.other_policies.is_empty() {
                    p {
                        (language.say("These policies allow enrollment even if self-enrollment is off: ",
                            "Diese Richtlinien erlauben die Einrichtung unabhängig vom Schalter: "))
                        @for (position, name) in self.status.other_policies.iter().enumerate() {
                            @if position > 0 { ", " }
                            a href={ (Section::Policies.url()) "/" (url_encode(name.as_str())) } { (name) }
                        }
                    }
                }
                @if self.may_write { (self.form(language)) }
                (explanation(language))
            }
        }
    }

    fn summary(&self, language: Language) -> Html {
        let (tone, title, text) = match (self.status.is_enabled, &self.status.passkey_domain) {
            (true, Some(domain)) => (
                Tone::Success,
                language.say("Self-enrollment is on", "Die Selbstregistrierung ist aktiv"),
                say!(
                    language,
                    "Users can set up their first token in the portal. Passkeys are registered for {domain}.",
                    "Benutzer können ihr erstes Token im Portal einrichten. Passkeys werden für {domain} registriert."
                ),
            ),
            (true, None) => (
                Tone::Warn,
                language.say(
                    "Self-enrollment is on, without passkeys",
                    "Die Selbstregistrierung ist aktiv, ohne Passkeys",
                ),
                say!(
                    language,
                    "Passkeys need a public URL with HTTPS and a domain name. If a policy sets fido2_rp_id, the URL \
                     must be in that domain.",
                    "Passkeys brauchen eine öffentliche URL mit HTTPS und Domainnamen. Setzt eine Richtlinie \
                     fido2_rp_id, muss die URL in dieser Domain liegen."
                ),
            ),
            (false, _) if self.status.has_portal => (
                Tone::Success,
                language.say(
                    "The portal is open to enrolled users",
                    "Das Portal steht registrierten Benutzern offen",
                ),
                say!(
                    language,
                    "Self-enrollment is off. Users need an invitation or the help desk to get their first token.",
                    "Die Selbstregistrierung ist ausgeschaltet. Für ihr erstes Token brauchen Benutzer eine Einladung oder den Helpdesk."
                ),
            ),
            (false, _) if !self.status.other_policies.is_empty() => (
                Tone::Info,
                language
                    .say("Your own policies control enrollment", "Eigene Richtlinien regeln die Einrichtung"),
                String::new(),
            ),
            (false, _) => (
                Tone::Info,
                language.say("Self-enrollment is off", "Die Selbstregistrierung ist ausgeschaltet"),
                say!(
                    language,
                    "Users need an invitation or the help desk to get their first token.",
                    "Für ihr erstes Token brauchen Benutzer eine Einladung oder den Helpdesk."
                ),
            ),
        };
        let buttons = self.status.url.as_ref().filter(|url| is_public_url(url)).map(|url| {
            button("", &format!("{url}/selfservice/"), None, language.say("Open the portal", "Portal öffnen"))
        });
        Note { tone, title, text: &text, buttons }.banner()
    }

    fn form(&self, language: Language) -> Html {
        let url = self.form.url.as_deref().unwrap_or_default().trim();
        let url_problem = (!url.is_empty() && !is_public_url(url)).then(|| {
            language.say(
                "Enter a URL such as https://otp.example.com.",
                "Geben Sie eine URL wie https://otp.example.com ein.",
            )
        });
        let help = language.say(
            "The address at which users reach Tessera. Invitations link to it. Passkeys are bound to its host name, so \
             choose a name that will not change.",
            "Die Adresse, unter der Benutzer Tessera erreichen. Einladungen verweisen darauf. Passkeys sind an den \
             Hostnamen gebunden, wählen Sie daher einen dauerhaften Namen.",
        );
        let input = html! {
            input.input #url type="url" name="url" value=(url) placeholder="https://otp.example.com" required
                aria-describedby="url-help" data-suggest-origin;
        };
        let content = html! {
            (self.revision)
            (field("url", language.say("Public URL", "Öffentliche URL"), help, url_problem, &input))
            label.tick.label {
                input.toggle type="checkbox" name="portal" value="true" checked[self.form.portal || self.status.has_portal] disabled[self.status.has_portal];
                span { (language.say("Let enrolled users manage their sign-in methods", "Registrierte Benutzer dürfen ihre Anmeldemethoden verwalten")) }
            }
            label.tick.label {
                input.toggle type="checkbox" name="enabled" value="true" checked[self.form.enabled];
                span { (language.say("Let users enroll themselves", "Benutzer dürfen sich selbst registrieren")) }
            }
            @if let (Some(problem), None) = (&self.problem, url_problem) { p.problem role="alert" { (problem) } }
            div.buttons { button.button.main name="action" value="save" { (language.say("Save", "Speichern")) } }
        };
        Form { action: Section::SelfService.url(), csrf: self.csrf }.wrap("card question", &content)
    }
}

fn explanation(language: Language) -> Html {
    html! {
        section.question {
            h2 { (language.say("How self-service works", "So funktioniert der Self-Service")) }
            p { (language.say(
                "The portal asks for a second factor. Users in all realms can then move to a new phone, and add a passkey \
                 and recovery codes. To change or close it, edit the policy self_enrollment_portal.",
                "Das Portal verlangt einen zweiten Faktor. Danach können Benutzer aller Realms auf ein neues Handy wechseln \
                 sowie Passkeys und Notfallcodes einrichten. Die Richtlinie self_enrollment_portal legt das fest.")) }
            p { (language.say(
                "With self-enrollment, the password alone is enough to set up the first token, in the portal or while \
                 signing in to a web application. Anyone who has stolen that password could enroll first. Invitations are \
                 safer, so turn it off after the rollout at the latest.",
                "Mit der Selbstregistrierung genügt für das erste Token das Passwort, auch ein gestohlenes: im Portal oder \
                 bei der Anmeldung an einer Webanwendung. Einladungen sind sicherer. Schalten Sie sie daher spätestens \
                 nach dem Rollout aus.")) }
        }
    }
}
