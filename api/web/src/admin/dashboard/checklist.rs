//! Renders the setup checklist.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::setup_checklist::SetupProgress;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::card::share_bar;
use crate::components::form::url_encode;
use crate::components::{Form, Icon, Note, Tone};
use crate::layout::Section;

pub(super) struct Checklist<'a> {
    pub(super) progress: SetupProgress,
    /// `None` if the login statistics are unavailable, in which case the step is left out.
    pub(super) has_accepted_login: Option<bool>,
    /// False if the viewer may count the logins of some realms only.
    pub(super) sees_all_logins: bool,
    /// The page for a test login.
    pub(super) test_url: String,
    pub(super) administrator: &'a str,
    pub(super) csrf: &'a str,
}

struct Step {
    is_done: bool,
    /// The link or button that starts the step.
    control: Markup,
    hint: &'static str,
}

impl Step {
    fn link(is_done: bool, url: &str, title: &str, hint: &'static str) -> Self {
        Self { is_done, control: html! { a href=(url) { (title) } }, hint }
    }
}

impl Checklist<'_> {
    /// Renders nothing once all steps are done.
    pub(super) fn render(&self, language: Language) -> Markup {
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
                    (self.applications_only(language))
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

    /// Returns true before the first login, when rejecting other clients cannot interrupt anything.
    pub(super) fn offers_applications_only(&self) -> bool {
        self.progress.can_use_applications_only
            && self.sees_all_logins
            && self.has_accepted_login == Some(false)
    }

    fn applications_only(&self, language: Language) -> Markup {
        if !self.offers_applications_only() {
            return html! {};
        }
        let verb = language.say("Use applications only", "Nur Anwendungen verwenden");
        Note {
            tone: Tone::Info,
            title: language.say("Recommended for a new site", "Empfohlen für neue Installationen"),
            text: language.say(
                "Accept logins only at the applications that you add. Users then need no PINs and get a portal, and \
                 administrators sign in with their second factor. Skip this if you are moving from LinOTP or privacyIDEA.",
                "Anmeldungen gelten nur an den Anwendungen, die Sie anlegen. Benutzer brauchen dann keine PINs und erhalten ein \
                 Portal, Administratoren nutzen ihren zweiten Faktor. Nicht für den Umstieg von LinOTP oder privacyIDEA.",
            ),
            buttons: Some(self.form().button("main", "action", "applications-only", verb)),
        }
        .inline()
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
            self.admin_mfa_step(language),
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
                "Run “tessera backup create”, which also verifies it.",
                "„tessera backup create“ erstellt und prüft sie.",
            ),
        ));
        steps
    }

    fn admin_mfa_step(&self, language: Language) -> Step {
        let SetupProgress { has_admin_token, requires_admin_mfa, .. } = self.progress;
        if has_admin_token && !requires_admin_mfa {
            let title = language.say("Require the second factor", "Zweiten Faktor verlangen");
            return Step {
                is_done: false,
                control: self
                    .form()
                    .wrap("", &html! { button.plain name="action" value="require-mfa" { (title) } }),
                hint: language.say(
                    "Administrators who have a token then need it to sign in.",
                    "Administratoren mit Token brauchen es dann zur Anmeldung.",
                ),
            };
        }
        Step::link(
            has_admin_token,
            &format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(self.administrator)),
            language.say("Protect your account", "Eigenes Konto schützen"),
            language.say("Enroll a second factor for yourself.", "Richten Sie Ihren zweiten Faktor ein."),
        )
    }
}
