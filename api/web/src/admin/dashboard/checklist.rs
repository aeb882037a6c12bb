//! Renders the setup checklist.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::setup_checklist::SetupProgress;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::card::share_bar;
use crate::components::form::url_encode;
use crate::components::{Form, Icon};
use crate::layout::Section;

pub(super) struct Checklist<'a> {
    pub(super) progress: SetupProgress,
    /// `None` if the login statistics are unavailable, in which case the step is left out.
    pub(super) has_accepted_login: Option<bool>,
    /// The page for a test login.
    pub(super) test_url: String,
    pub(super) administrator: &'a str,
    pub(super) csrf: &'a str,
}

struct Step {
    is_done: bool,
    /// The link or button that starts the step.
    control: Html,
    hint: &'static str,
}

impl Step {
    fn link(is_done: bool, url: &str, title: &str, hint: &'static str) -> Self {
        Self { is_done, control: html! { a href=(url) { (title) } }, hint }
    }
}

impl Checklist<'_> {
    /// Renders nothing once all steps are done.
    pub(super) fn render(&self, language: Language) -> Html {
        let steps = self.steps(language);
        let (done, total) =
            steps.iter().fold((0, 0), |(done, total), step| (done + u64::from(step.is_done), total + 1));
        html! {
            @if done < total {
                section.card #checklist {
                    div.entry {
                        h2 { (language.say("Finish setting up", "Einrichtung abschließen")) }
                        span.soft { (say!(language, "{done} of {total} done", "{done} von {total} erledigt")) }
                        (self.form().button("bare", "action", "hide-checklist", language.say("Hide", "Ausblenden")))
                    }
                    (share_bar(done, total))
                    ol {
                        @for (number, step) in (1..).zip(&steps) {
                            li.complete[step.is_done] {
                                span.marker {
                                    @if step.is_done { (Icon::Check) span.hidden { (language.say("Done", "Erledigt")) } } @else { (number) }
                                }
                                div { (step.control) p.soft.small { (step.hint) } }
                            }
                        }
                    }
                }
            }
        }
    }

    const fn form(&self) -> Form<'_> {
        Form { action: "/manage/checklist", csrf: self.csrf }
    }

    fn steps(&self, language: Language) -> Vec<Step> {
        let progress = self.progress;
        let mut steps = vec![
            Step::link(
                progress.has_user_realm,
                Section::Resolvers.url(),
                language.say("Add a resolver", "Resolver hinzufügen"),
                language.say("Connect your user directory.", "Binden Sie Ihr Benutzerverzeichnis an."),
            ),
            Step::link(
                progress.has_public_url,
                Section::SelfService.url(),
                language.say("Set the public URL", "Öffentliche URL festlegen"),
                language.say("Invitations and passkeys need it.", "Nötig für Einladungen und Passkeys."),
            ),
            Step::link(
                progress.has_mail_provider,
                "/manage/messages/email/new",
                language.say("Add a mail server", "Mailserver hinzufügen"),
                language.say(
                    "Send invitations and security notices.",
                    "Für Einladungen und Sicherheitshinweise.",
                ),
            ),
            Step::link(
                progress.has_self_service,
                Section::SelfService.url(),
                language.say("Turn on self-service", "Self-Service einschalten"),
                language.say(
                    "Users manage their own app and passkeys.",
                    "Benutzer verwalten App und Passkeys selbst.",
                ),
            ),
            Step::link(
                progress.has_admin_token,
                &format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(self.administrator)),
                language.say("Protect your account", "Eigenes Konto schützen"),
                language.say(
                    "Until you enroll a token, your password alone signs in.",
                    "Bis Sie ein Token einrichten, genügt Ihr Passwort.",
                ),
            ),
            Step::link(
                progress.has_application,
                "/manage/applications?ask=create",
                language.say("Add an application", "Anwendung hinzufügen"),
                language.say(
                    "Choose who may log in to your VPN or servers.",
                    "Legen Sie fest, wer VPN oder Server nutzen darf.",
                ),
            ),
        ];
        steps.extend(self.has_accepted_login.map(|has_accepted_login| {
            Step::link(
                has_accepted_login,
                self.test_url.as_str(),
                language.say("Try a first login", "Erste Anmeldung testen"),
                language
                    .say("Log in as a user who has a token.", "Melden Sie sich als Benutzer mit Token an."),
            )
        }));
        steps.push(Step::link(
            progress.has_backup,
            Section::Cluster.url(),
            language.say("Create a backup", "Sicherung erstellen"),
            language.say(
                "Run “tessera backup create”. A download in the browser does not count, because it is not verified.",
                "Führen Sie „tessera backup create“ aus. Ein Download im Browser zählt nicht, weil er ungeprüft ist.",
            ),
        ));
        steps
    }
}
