//! Warns administrators when a policy change would remove some of their own permissions.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::policy::LostRights;
use tessera_core::policy::Scope;

use crate::components::{Icon, hidden_input};

const LISTED_ACTIONS_MAX: usize = 5;
/// The form field that records which lost permissions the administrator has already been warned about.
pub(super) const ACCEPTED_FIELD: &str = "accepted_loss";

/// Summarizes the lost permissions for [`ACCEPTED_FIELD`], so that the warning is shown again if they change.
pub(super) fn summary(lost: &LostRights) -> String {
    lost.iter().map(|(scope, actions)| format!("{scope}:{}", actions.join(","))).collect::<Vec<_>>().join(";")
}

pub(super) fn scope_label(language: Language, scope: Scope) -> &'static str {
    let labels = [
        (Scope::Admin, "Tokens and users", "Token und Benutzer"),
        (Scope::Audit, "Audit log", "Audit-Log"),
        (Scope::Authorization, "Signing in", "Anmeldung"),
        (Scope::Cluster, "Cluster", "Cluster"),
        (Scope::Monitoring, "Monitoring", "Monitoring"),
        (Scope::ReportingAccess, "Reports", "Berichte"),
        (Scope::System, "Settings and policies", "Einstellungen und Richtlinien"),
        (Scope::Tools, "User import", "Benutzerimport"),
    ];
    let label = labels.into_iter().find(|(known, ..)| *known == scope);
    label.map_or(scope.name(), |(_, english, german)| language.say(english, german))
}

/// Renders the warning with a button that saves the enclosing form.
pub(super) fn confirmation(language: Language, lost: &LostRights) -> Html {
    let button = html! {
        (hidden_input(ACCEPTED_FIELD, &summary(lost)))
        button.button.stop name="action" value="save" { (language.say("Save anyway", "Trotzdem speichern")) }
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
                (Icon::Warning)
                h2 { (language.say("You would lose permissions", "Sie würden Berechtigungen verlieren")) }
                @for (scope, actions) in lost {
                    p {
                        b { (scope_label(language, *scope)) ": " }
                        @if *scope == Scope::Authorization {
                            (language.say("You or every local Owner would be locked out from your address.",
                                "Sie oder alle lokalen Inhaber wären von Ihrer Adresse aus ausgesperrt."))
                        }
                        @else if actions.len() <= LISTED_ACTIONS_MAX { (actions.join(", ")) }
                        @else { (say!(language, "{0} permissions", "{0} Berechtigungen", actions.len())) }
                    }
                }
                p { (language.say("Nothing has been changed yet. To limit another administrator and keep your own access, assign a role instead.",
                    "Noch wurde nichts geändert. Um andere Administratoren einzuschränken und Ihren Zugriff zu behalten, vergeben Sie eine Rolle.")) }
                div.buttons { (button) a.button href="/manage/administrators" { (language.say("Manage roles", "Rollen verwalten")) } }
            }
        }
    }
}
