//! Renders the setup checklist.

use maud::{Html, html};
use tessera_core::decide::system::setup_checklist::SetupProgress;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_texts::{Language, msg, say};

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
                        h2 { (language.say(msg::common_finish_setting_up)) }
                        span.soft { (say!(language, dashboard_done_total_done, done, total)) }
                        (self.form().button("bare", "action", "hide-checklist", language.say(msg::dashboard_hide)))
                    }
                    (share_bar(done, total))
                    ol {
                        @for (number, step) in (1..).zip(&steps) {
                            li.complete[step.is_done] {
                                span.marker {
                                    @if step.is_done { (Icon::Check) span.hidden { (language.say(msg::dashboard_done)) } } @else { (number) }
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
                language.say(msg::common_add_resolver),
                language.say(msg::dashboard_connect_user_directory),
            ),
            Step::link(
                progress.has_public_url,
                Section::SelfService.url(),
                language.say(msg::common_set_public_url),
                language.say(msg::dashboard_invitations_and_passkeys_need),
            ),
            Step::link(
                progress.has_mail_provider,
                "/manage/messages/email/new",
                language.say(msg::common_add_mail_server),
                language.say(msg::dashboard_send_invitations_and_security),
            ),
            Step::link(
                progress.has_self_service,
                Section::SelfService.url(),
                language.say(msg::dashboard_turn_on_self_service),
                language.say(msg::dashboard_users_manage_their_own),
            ),
            Step::link(
                progress.has_admin_token,
                &format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(self.administrator)),
                language.say(msg::dashboard_protect_account),
                language.say(msg::dashboard_until_enroll_token_password),
            ),
            Step::link(
                progress.has_application,
                "/manage/applications?ask=create",
                language.say(msg::dashboard_add_application),
                language.say(msg::dashboard_choose_who_may_log),
            ),
        ];
        steps.extend(self.has_accepted_login.map(|has_accepted_login| {
            Step::link(
                has_accepted_login,
                self.test_url.as_str(),
                language.say(msg::dashboard_try_first_login),
                language.say(msg::dashboard_log_in_as_user),
            )
        }));
        steps.push(Step::link(
            progress.has_backup,
            Section::Cluster.url(),
            language.say(msg::dashboard_create_backup),
            language.say(msg::dashboard_run_tessera_backup_create),
        ));
        steps
    }
}
