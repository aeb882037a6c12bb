//! Templates for new policies. Each one opens a prefilled editor.

use tessera_core::policy::catalogue::definitions;
use tessera_core::policy::{Policy, Scope};

use super::NEW_POLICY_PATH;
use super::action_labels::action_sentence;
use super::draft::actions_of;
use crate::prelude::*;

/// Scope, actions, and optionally a policy name with a title. Without those, the actions provide
/// the name and title.
type Template = (&'static str, &'static str, Option<(&'static str, Label)>);

const TOPICS: [(Label, &[Template]); 4] = [
    (
        msg::policy_login_credentials,
        &[
            ("authentication", "otppin=1", None),
            ("authentication", "otppin=0", None),
            ("authentication", "otppin=2", None),
            ("authentication", "otppin=3", None),
            (
                "authentication",
                "challenge_response=*",
                Some(("two_step_login", msg::policy_first_pin_then_code)),
            ),
        ],
    ),
    (
        msg::policy_access_control,
        &[
            ("authorization", "authorize", Some(("allowed_users", msg::policy_only_certain_users_may))),
            ("authentication", "passthru", None),
            (
                "authentication",
                "lock_ends=15m",
                Some(("automatic_unlock", msg::policy_unlock_tokens_automatically_after)),
            ),
        ],
    ),
    (
        msg::policy_tokens_and_pins,
        &[
            ("enrollment", "maxtoken=3", Some(("token_limit", msg::policy_limit_tokens_per_user))),
            (
                "selfservice",
                "otp_pin_minlength=6, otp_pin_contents=n",
                Some(("pin_requirements", msg::policy_set_pin_requirements)),
            ),
            (
                "enrollment",
                "tokenlabel=<u>@<r>, tokenissuer=Tessera",
                Some(("token_label", msg::policy_set_token_label_in)),
            ),
            (
                "enrollment",
                "autoassignment",
                Some(("automatic_assignment", msg::policy_assign_tokens_automatically_on)),
            ),
        ],
    ),
    (
        msg::common_administrators,
        &[
            ("admin", "*", Some(("token_access", msg::policy_grant_full_access_tokens))),
            ("system", "read, write", Some(("settings_access", msg::policy_grant_write_access_settings))),
            ("audit", "view", Some(("audit_log_access", msg::policy_grant_access_audit_log))),
        ],
    ),
];

fn templates_in(scope: &str) -> impl Iterator<Item = (&'static str, (&'static str, Label))> {
    let all = TOPICS.into_iter().flat_map(|(_, templates)| templates);
    all.filter(move |template| template.0 == scope)
        .filter_map(|(_, actions, names)| Some((*actions, (*names)?)))
}

/// Returns the text from which the name of a new policy is derived.
pub(super) fn policy_name<'a>(scope: &str, actions: &'a str) -> &'a str {
    templates_in(scope).find(|(known, _)| *known == actions).map_or(actions, |(_, (name, _))| name)
}

/// Returns the title of the template whose name and actions a policy still has.
pub(super) fn title(language: Language, policy: &Policy) -> Option<&'static str> {
    let entries = actions_of(policy);
    let enabled = || entries.iter().filter(|entry| entry.value != "false").map(|entry| entry.key.as_str());
    let (_, (_, text)) = templates_in(&policy.fields.scope).find(|(actions, (name, _))| {
        policy.name.as_str().starts_with(name)
            && actions.split(", ").filter_map(|item| item.split('=').next()).eq(enabled())
    })?;
    Some(language.say(text))
}

pub(crate) fn template_picker(language: Language, is_page: bool) -> Html {
    let scopes = Scope::ALL.map(|scope| (scope.name(), definitions(scope).count()));
    let title = language.say(msg::policy_choose_template);
    let say = |text| language.say(text);
    let label = |(scope, action, label): &Template| match label {
        Some((_, text)) => say(*text).to_owned(),
        None => {
            let (name, value) = action.split_once('=').unwrap_or((action, "true"));
            action_sentence(language, scope, name, value)
        }
    };
    html! {
        div.rule.start {
            @if is_page { h1 { (title) } } @else { h2 { (title) } }
            ul.card.lines {
                li { a href="/manage/applications" { (say(msg::policy_choose_who_may_log)) } }
                li { a href="/manage/administrators?ask=add" { (say(msg::policy_add_help_desk_or)) } }
                li { a href="/manage/self-service" { (say(msg::policy_let_users_set_up)) } }
            }
            div.halves {
                @for (topic, templates) in TOPICS {
                    section {
                        h3 { (say(topic)) }
                        ul.card.lines {
                            @for template in templates {
                                li { a href={ (NEW_POLICY_PATH) "?scope=" (template.0) "&do=" (url_encode(template.1)) } {
                                    (label(template)) } }
                            }
                        }
                    }
                }
            }
            section {
                h3 { (language.say(msg::policy_or_start_from_scope)) }
                p.scopes {
                    @for (name, action_count) in scopes.iter().filter(|(_, count)| *count > 0) {
                        a href={ (NEW_POLICY_PATH) "?scope=" (name) } { span.code { (name) } " " span.soft { (action_count) } }
                    }
                }
            }
        }
    }
}
