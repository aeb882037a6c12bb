//! Renders the form that starts an invitation job.

use tessera_core::decide::rollout::invitations::{EMAILS_PER_MINUTE_MAX, REMINDERS_MAX, VALID_DAYS_MAX};
use tessera_core::decide::rollout::method_check::MethodProblem;
use tessera_core::decide::rollout::user_list::{UserFilter, UserStatusPage};
use tessera_core::decide::user_status::UserStatus;
use tessera_core::record::InvitationOptionsV1;

use super::view::{method_name, parent_links};
use crate::admin::context::AdminContext;
use crate::admin::user_list::{filter_query, group_input, group_suggestions, list_url, resolver_warnings};
use crate::components::more;
use crate::prelude::*;

pub(super) const OFFERED_TYPES: [TokenType; 5] =
    [TokenType::Totp, TokenType::Fido2, TokenType::Push, TokenType::Qr, TokenType::Hmac];

pub(super) struct Method {
    pub(super) token_type: TokenType,
    /// An error means that the method could not be checked.
    pub(super) problem: Result<Option<MethodProblem>, Refusal>,
}

impl Method {
    const fn is_unavailable(&self) -> bool {
        matches!(self.problem, Ok(Some(_)))
    }

    fn remark(&self, language: Language) -> Option<String> {
        let name = method_name(language, self.token_type);
        let reason = match self.problem.as_ref().map(Option::as_ref).transpose()? {
            Err(refusal) => {
                let cause = problem_text(language, refusal);
                return Some(say!(language, invitation_name_could_not_checked, name, cause));
            }
            Ok(MethodProblem::Enrollment(refusal)) => &problem_text(language, refusal),
            Ok(MethodProblem::NotAccepted(application)) => {
                &say!(language, invitation_application_does_not_accept, application)
            }
            Ok(MethodProblem::NoApplication) => language.say(msg::invitation_no_application_realm_accepts),
            Ok(MethodProblem::NoPasskeyDomain) => language.say(msg::invitation_passkeys_need_domain_turn),
            Ok(MethodProblem::NoPushService) => {
                language.say(msg::invitation_choose_privacyidea_authenticator_in)
            }
        };
        Some(say!(language, invitation_name_not_available_reason, name, reason))
    }
}

pub(super) struct InvitationForm<'a> {
    pub(super) filter: &'a UserFilter,
    /// The realms in which the administrator may invite users.
    pub(super) realms: &'a [&'a RealmName],
    pub(super) recipients: &'a UserStatusPage,
    pub(super) methods: &'a [Method],
    pub(super) options: InvitationOptionsV1,
    pub(super) has_email_provider: bool,
    pub(super) main_methods: Option<&'a [TokenType]>,
    pub(super) problem: Option<&'a str>,
    pub(super) ctx: &'a AdminContext,
}

impl InvitationForm<'_> {
    fn email_count(&self) -> u64 {
        self.recipients.total.saturating_sub(self.recipients.without_email)
    }

    pub(super) fn render(&self) -> Html {
        html! {
            div.work.invitations {
                div { (parent_links(self.ctx.language)) h1 { (self.ctx.say(msg::invitation_invite_users)) } }
                @if self.realms.len() > 1 {
                    nav.chips aria-label=(self.ctx.say(msg::common_realms)) {
                        @for realm in self.realms {
                            @let filter = UserFilter { realm: realm.to_string(), ..self.filter.clone() };
                            a.chip href={ "/manage/invitations/new?" (filter_query(&filter)) }
                                aria-current=[(filter.realm == self.filter.realm).then_some("true")] { (filter.realm) }
                        }
                    }
                }
                @if let Some(text) = self.problem {
                    div role="alert" { (Note::new(Tone::Error, self.ctx.say(msg::invitation_no_invitations_sent), text).inline()) }
                }
                (resolver_warnings(self.ctx.language, self.recipients))
                (self.missing_configuration())
                (self.group_form())
                (self.summary(self.ctx.language))
                @if !self.methods.is_empty() && self.methods.iter().all(Method::is_unavailable) {
                    (self.no_method())
                } @else if self.ctx.has_public_url && self.has_email_provider && self.email_count() > 0 {
                    (self.ctx.form("/manage/invitations/new").wrap("question", &self.fields(self.ctx.language)))
                }
            }
        }
    }

    fn group_form(&self) -> Html {
        let UserFilter { realm, group, search } = self.filter;
        html! {
            @if !self.recipients.groups.is_empty() || !group.is_empty() {
                form.filters action="/manage/invitations/new" {
                    (hidden_input("realm", realm)) (hidden_input("q", search))
                    (group_input(self.ctx.language, group))
                    (group_suggestions(self.recipients))
                }
            }
        }
    }

    fn no_method(&self) -> Html {
        let users = list_url(self.filter, Some(UserStatus::NotEnrolled));
        let note = Note {
            tone: Tone::Warn,
            title: self.ctx.say(msg::invitation_no_method_can_set),
            text: self.ctx.say(msg::invitation_remove_one_obstacles_below),
            buttons: Some(button("", &users, None, self.ctx.say(msg::invitation_show_users))),
        };
        html! {
            (note.inline())
            @for remark in self.methods.iter().filter_map(|method| method.remark(self.ctx.language)) { p.soft { (remark) } }
        }
    }

    fn missing_configuration(&self) -> Html {
        let language = self.ctx.language;
        let note = |title, url, label| {
            let text = if self.ctx.may_write() { "" } else { self.ctx.say(msg::invitation_ask_owner_set_up) };
            let buttons = self.ctx.may_write().then(|| button("", url, None, label));
            Note { tone: Tone::Warn, title, text, buttons }.inline()
        };
        html! {
            @if !self.ctx.has_public_url {
                (note(language.say(msg::invitation_enrollment_links_need_public),
                    "/manage/self-service", language.say(msg::common_set_public_url)))
            }
            @if !self.has_email_provider {
                (note(language.say(msg::invitation_invitations_need_mail_server),
                    "/manage/messages/email/new", language.say(msg::common_add_mail_server)))
            }
        }
    }

    fn summary(&self, language: Language) -> Html {
        let UserFilter { realm, group, search } = self.filter;
        html! {
            p { (language.say(msg::invitation_each_user_receives_personal)) }
            dl.facts {
                dt { (language.say(msg::common_realm)) } dd { (realm) }
                @if !group.is_empty() { dt { (language.say(msg::common_group)) } dd { (group) } }
                @if !search.is_empty() { dt { (language.say(msg::invitation_search)) } dd { (search) } }
                dt { (language.say(msg::common_not_enrolled)) }
                dd {
                    (language.number(self.recipients.total)) " · "
                    a href=(list_url(self.filter, Some(UserStatus::NotEnrolled))) { (language.say(msg::invitation_view_or_filter)) }
                }
                @if self.recipients.without_email > 0 {
                    dt { (language.say(msg::invitation_without_email_address)) } dd { (language.number(self.recipients.without_email)) }
                }
            }
        }
    }

    fn fields(&self, language: Language) -> Html {
        let number = |name: &str, label: &str, help: &str, [value, min, max]: [u32; 3]| {
            let input = html! { input.input type="number" name=(name) id=(name) value=(value) min=(min) max=(max) required; };
            field(name, label, help, None, &input)
        };
        let options = self.options;
        let (main, others): (Vec<_>, Vec<_>) = self
            .methods
            .iter()
            .partition(|method| self.main_methods.is_none_or(|main| main.contains(&method.token_type)));
        let choices = |methods: &[&Method]| {
            html! {
                @for method in methods {
                    @let (token_type, is_unavailable) = (method.token_type, method.is_unavailable());
                    option value=(token_type.name()) disabled[is_unavailable] selected[!is_unavailable && token_type == options.token_type] {
                        (method_name(language, token_type))
                    }
                }
            }
        };
        let remarks = |methods: &[&Method]| {
            html! {
                @for remark in methods.iter().filter_map(|method| method.remark(language)) { p.soft.small { (remark) } }
            }
        };
        let types = html! {
            select.input name="type" id="type" required {
                (choices(&main))
                @if !others.is_empty() { optgroup label=(language.say(msg::common_more)) { (choices(&others)) } }
            }
        };
        html! {
            (hidden_input("realm", &self.filter.realm)) (hidden_input("group", &self.filter.group)) (hidden_input("q", &self.filter.search))
            div.pair {
                (field("type", language.say(msg::common_method), "", None, &types))
                (number("valid_days", language.say(msg::invitation_link_lifetime_in_days), "", [options.valid_days, 1, VALID_DAYS_MAX]))
            }
            (remarks(&main))
            @if others.iter().any(|method| method.remark(language).is_some()) { (more(language, false, &remarks(&others))) }
            div.pair {
                (number("reminders", language.say(msg::invitation_reminders),
                    language.say(msg::invitation_sent_only_while_link), [options.reminders, 0, REMINDERS_MAX]))
                (number("reminder_days", language.say(msg::invitation_days_between_reminders), "", [options.reminder_interval_days, 1, VALID_DAYS_MAX]))
            }
            (number("rate", language.say(msg::invitation_emails_per_minute),
                language.say(msg::invitation_stay_below_mail_servers), [options.emails_per_minute, 1, EMAILS_PER_MINUTE_MAX]))
            @if self.ctx.has_linotp_callers {
                p.soft { (language.say(msg::invitation_at_applications_with_linotps)) }
            }
            div.buttons {
                button.button.main name="action" value="start" {
                    (say!(language, invitation_send_count_invitations, count = self.email_count()))
                }
                @if self.ctx.may_write() { (button("bare", "/manage/branding/mail/invitation", None, language.say(msg::invitation_preview_or_edit_email))) }
            }
        }
    }
}
