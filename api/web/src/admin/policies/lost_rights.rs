//! Warns administrators when a policy change would remove some of their own permissions.

use tessera_core::decide::system::policy::LostRights;
use tessera_core::policy::Scope;

use crate::prelude::*;

const LISTED_ACTIONS_MAX: usize = 5;
/// The form field that records which lost permissions the administrator has already been warned about.
pub(super) const ACCEPTED_FIELD: &str = "accepted_loss";

/// Summarizes the lost permissions for [`ACCEPTED_FIELD`], so that the warning is shown again if they change.
pub(super) fn summary(lost: &LostRights) -> String {
    lost.iter().map(|(scope, actions)| format!("{scope}:{}", actions.join(","))).collect::<Vec<_>>().join(";")
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the other scopes are shown by name")]
pub(super) fn scope_label(language: Language, scope: Scope) -> &'static str {
    language.say(match scope {
        Scope::Admin => msg::policy_tokens_and_users,
        Scope::Audit => msg::common_audit_log,
        Scope::Authorization => msg::policy_signing_in,
        Scope::Cluster => msg::common_cluster,
        Scope::Monitoring => msg::policy_monitoring,
        Scope::ReportingAccess => msg::common_reports,
        Scope::System => msg::policy_settings_and_policies,
        Scope::Tools => msg::policy_user_import,
        _ => return scope.name(),
    })
}

/// Renders the warning with a button that saves the enclosing form.
pub(super) fn confirmation(language: Language, lost: &LostRights) -> Html {
    let button = html! {
        (hidden_input(ACCEPTED_FIELD, &summary(lost)))
        button.button.stop name="action" value="save" { (language.say(msg::common_save_anyway)) }
    };
    render(language, lost, &button)
}

/// Renders the warning, or nothing if no permission is lost.
pub(super) fn warning(language: Language, lost: &LostRights) -> Html {
    render(language, lost, &Html::default())
}

fn render(language: Language, lost: &LostRights, button: &Html) -> Html {
    html! {
        @if !lost.is_empty() {
            div.note.warn role="alert" {
                (Icon::WARNING)
                h2 { (language.say(msg::policy_would_lose_permissions)) }
                @for (scope, actions) in lost {
                    p {
                        b { (scope_label(language, *scope)) ": " }
                        @if *scope == Scope::Authorization {
                            (language.say(msg::policy_or_every_local_owner))
                        }
                        @else if actions.len() <= LISTED_ACTIONS_MAX { (actions.join(", ")) }
                        @else { (say!(language, policy_count_permissions, count = actions.len())) }
                    }
                }
                p { (language.say(msg::policy_nothing_been_changed_yet)) }
                div.buttons { (button) a.button href="/manage/administrators" { (language.say(msg::policy_manage_roles)) } }
            }
        }
    }
}
