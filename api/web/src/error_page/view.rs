//! Renders error pages.

use maud::{Html, html};
use tessera_texts::{Language, msg};

use crate::components::{Note, Tone, button};

#[derive(Clone, Copy, Debug)]
pub(crate) struct ErrorPage<'a> {
    pub(crate) kind: ErrorKind,
    pub(crate) detail: &'a str,
    /// The LinOTP error code, or 0 if there is none.
    pub(crate) code: i32,
    /// The request ID, for searching the logs.
    pub(crate) request_id: &'a str,
    pub(crate) return_url: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    Refused,
    Forbidden,
    /// No policy allows this self-service action.
    NotOffered,
    /// The session's second factor is too weak for this change.
    OtherFactor,
    NotFound,
    /// The cluster timed out. The change may or may not have been applied.
    Timeout,
    /// A directory did not answer, or the cluster did not while a page was only being read.
    Outage,
    /// A refusal or defect in the portal, whose users can neither read logs nor change the configuration.
    PortalFailure,
    /// The portal's page is about a sign-in method that is gone.
    MethodGone,
    /// A sign-out that the cluster has not confirmed.
    StillSignedIn,
    /// The request was turned away.
    Busy,
    Internal,
    /// Any failure of an OpenID Connect page. Each of them is safe to repeat.
    Interrupted,
}

impl ErrorPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let (title, text) = self.title_and_text(language);
        let note = Note {
            tone: if matches!(self.kind, ErrorKind::Timeout | ErrorKind::Outage | ErrorKind::Busy) {
                Tone::Warn
            } else {
                Tone::Error
            },
            title,
            text,
            buttons: Some(button("main", self.return_url, None, self.button_label(language))),
        };
        html! {
            // A script that has asked for a part of a page shows this attribute.
            div.work.person data-error={ (title) ". " (text) " " (self.detail) } {
                h1.hidden { (title) }
                (note.banner())
                @if !self.detail.is_empty() {
                    p { (self.detail) @if self.code != 0 { " " span.code.soft { "ERR" (self.code) } } }
                }
                p.soft.small { (language.say(msg::error_request_id)) span.code { (self.request_id) } }
            }
        }
    }

    fn button_label(&self, language: Language) -> &'static str {
        if self.kind == ErrorKind::Timeout {
            language.say(msg::error_check_status)
        } else if matches!(self.kind, ErrorKind::Interrupted | ErrorKind::Outage | ErrorKind::Busy) {
            language.say(msg::error_try_again)
        } else if self.kind == ErrorKind::OtherFactor {
            language.say(msg::error_use_another_method)
        } else {
            language.say(msg::common_back)
        }
    }

    pub(crate) const fn title_and_text(&self, language: Language) -> (&'static str, &'static str) {
        match self.kind {
            ErrorKind::Refused => (language.say(msg::common_action_failed_label), ""),
            ErrorKind::Forbidden => {
                (language.say(msg::error_access_denied), language.say(msg::error_role_or_policies_do))
            }
            ErrorKind::NotOffered => {
                (language.say(msg::error_not_available_in_self), language.say(msg::error_contact_help_desk))
            }
            ErrorKind::OtherFactor => (
                language.say(msg::error_change_needs_another_sign),
                language.say(msg::error_one_used_does_not),
            ),
            ErrorKind::Interrupted => (
                language.say(msg::error_step_could_not_completed),
                language.say(msg::error_try_again_in_moment),
            ),
            ErrorKind::Outage => (
                language.say(msg::error_service_unavailable_at_moment),
                language.say(msg::error_try_again_in_few),
            ),
            ErrorKind::PortalFailure => {
                (language.say(msg::error_step_could_not_completed), language.say(msg::error_go_back_and_try))
            }
            ErrorKind::MethodGone => (
                language.say(msg::error_sign_in_method_not),
                language.say(msg::error_deleted_or_setup_started),
            ),
            ErrorKind::StillSignedIn => {
                (language.say(msg::error_still_signed_in), language.say(msg::error_sign_out_again))
            }
            ErrorKind::NotFound => (language.say(msg::error_not_found), ""),
            ErrorKind::Timeout => (
                language.say(msg::error_service_did_not_respond),
                language.say(msg::error_change_may_still_been),
            ),
            ErrorKind::Busy => {
                (language.say(msg::error_server_busy), language.say(msg::error_try_again_in_few_seconds))
            }
            ErrorKind::Internal => {
                (language.say(msg::error_internal_error), language.say(msg::error_see_nodes_log_for))
            }
        }
    }
}
