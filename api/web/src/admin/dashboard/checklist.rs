//! Renders the setup checklist.

use tessera_core::decide::system::setup_checklist::SetupProgress;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::card::share_bar;
use crate::admin::context::AdminContext;
use crate::layout::Section;
use crate::prelude::*;

pub(super) struct Checklist<'a> {
    pub(super) progress: SetupProgress,
    /// `None` if the login statistics are unavailable, in which case the step is left out.
    pub(super) has_accepted_login: Option<bool>,
    /// The page for a test login.
    pub(super) test_url: String,
    pub(super) ctx: &'a AdminContext,
}

impl Checklist<'_> {
    /// Renders nothing once all steps are done.
    pub(super) fn render(&self) -> Html {
        let token_url =
            format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(&self.ctx.administrator));
        let steps = self.steps(&token_url);
        let (done, total) =
            steps.iter().fold((0, 0), |(done, total), (is_done, ..)| (done + u64::from(*is_done), total + 1));
        html! {
            @if done < total {
                section.card #checklist {
                    div.entry {
                        h2 { (self.ctx.say(msg::common_finish_setting_up)) }
                        span.soft { (say!(self.ctx.language, dashboard_done_total_done, done, total)) }
                        (self.ctx.form("/manage/checklist").button("bare", "action", "hide-checklist", self.ctx.say(msg::dashboard_hide)))
                    }
                    (share_bar(done, total))
                    ol {
                        @for (number, (is_done, url, title, hint)) in (1..).zip(steps) {
                            li.complete[is_done] {
                                span.marker {
                                    @if is_done { (Icon::CHECK) span.hidden { (self.ctx.say(msg::dashboard_done)) } } @else { (number) }
                                }
                                div { a href=(url) { (self.ctx.say(title)) } p.soft.small { (self.ctx.say(hint)) } }
                            }
                        }
                    }
                }
            }
        }
    }

    /// Returns for each step whether it is done, and its URL, title and hint.
    fn steps<'a>(&'a self, token_url: &'a str) -> Vec<(bool, &'a str, Label, Label)> {
        let (progress, portal) = (self.progress, Section::SelfService.url());
        let mut steps = vec![
            (
                progress.has_user_realm,
                Section::Resolvers.url(),
                msg::common_add_resolver,
                msg::dashboard_connect_user_directory,
            ),
            (
                progress.has_public_url,
                portal,
                msg::common_set_public_url,
                msg::dashboard_invitations_and_passkeys_need,
            ),
            (
                progress.has_mail_provider,
                "/manage/messages/email/new",
                msg::common_add_mail_server,
                msg::dashboard_send_invitations_and_security,
            ),
            (
                progress.has_self_service,
                portal,
                msg::dashboard_turn_on_self_service,
                msg::dashboard_users_manage_their_own,
            ),
            (
                progress.has_admin_token,
                token_url,
                msg::dashboard_protect_account,
                msg::dashboard_until_enroll_token_password,
            ),
            (
                progress.has_application,
                "/manage/applications?ask=create",
                msg::dashboard_add_application,
                msg::dashboard_choose_who_may_log,
            ),
        ];
        if let Some(is_done) = self.has_accepted_login {
            steps.push((
                is_done,
                &self.test_url,
                msg::dashboard_try_first_login,
                msg::dashboard_log_in_as_user,
            ));
        }
        steps.push((
            progress.has_backup,
            Section::Cluster.url(),
            msg::dashboard_create_backup,
            msg::dashboard_run_tessera_backup_create,
        ));
        steps
    }
}
