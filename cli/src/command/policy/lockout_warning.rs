//! Warns before a policy change removes permissions from the administrator who makes it, or when the first policy in a
//! scope locks out every administrator that it does not list.

use tessera_client::{Client, ErrorKind, Policy, PolicyChange};
use tessera_core::decide::system::policy::SIGN_IN_WARNING;
use tessera_core::policy::Scope;

use crate::command::{prompt, side_request};
use crate::output;

/// Scopes in which administrators are unrestricted until a policy exists. `system` is omitted because the server itself
/// prevents a lockout there.
const UNRESTRICTED_BY_DEFAULT: [Scope; 6] =
    [Scope::Admin, Scope::Audit, Scope::Cluster, Scope::Monitoring, Scope::ReportingAccess, Scope::Tools];
const LISTED_ACTIONS_MAX: usize = 5;

/// Returns a warning if setting this policy would restrict administrators who are currently unrestricted.
pub(super) fn warning(client: &Client, policy: &Policy, mut existing: Vec<Policy>) -> Option<String> {
    existing.retain(|policy| policy.active);
    let login = client.session().map(|session| session.user);
    warning_text(policy, &existing, login.as_deref().unwrap_or("LOGIN"))
}

fn warning_text(policy: &Policy, existing: &[Policy], login: &str) -> Option<String> {
    let Policy { scope, action, realm, user, client, time, .. } = policy;
    let is_admin_scope = |scope: &str| UNRESTRICTED_BY_DEFAULT.iter().any(|open| open.name() == scope);
    let keeps_full_access = [action, realm, client].iter().all(|field| field.trim() == "*")
        && time.trim_matches(['*', ' ', ';']).is_empty()
        && user.split(',').any(|user| ["*", login].contains(&user.trim()));
    if !policy.active
        || !is_admin_scope(scope)
        || keeps_full_access
        || existing.iter().any(|existing| existing.scope == *scope)
    {
        return None;
    }
    // Creating the first policy for administrators also restricts the `cluster` scope.
    let restricts_cluster = *scope != Scope::Cluster.name()
        && !existing.iter().any(|existing| is_admin_scope(&existing.scope) || existing.scope == "system");
    let restricted_scopes =
        std::iter::once(scope.as_str()).chain(restricts_cluster.then_some(Scope::Cluster.name()));
    let mut text = format!(
        "This is the first policy in scope {scope}. Administrators can now do only what policies allow \
         in this scope{}. To keep full access, run:",
        if restricts_cluster { " and in the cluster scope" } else { "" }
    );
    for scope in restricted_scopes {
        let name = scope.replace('.', "_");
        text.push_str(&format!(
            "\n  tessera policy set root_{name} --scope {scope} --action '*' --admin {login}"
        ));
    }
    Some(text)
}

/// Prints the warning. On a terminal, also asks whether to continue, unless `is_confirmed` is set.
pub(super) async fn confirm_lost_rights(
    client: &Client,
    change: PolicyChange<'_>,
    is_confirmed: bool,
) -> anyhow::Result<()> {
    let mut lost = match side_request::if_offered(client.preview_lost_rights(change).await) {
        Ok(Some(lost)) if !lost.is_empty() => lost,
        Ok(_) => return Ok(()),
        // The change itself fails with the same error.
        Err(error) if error.kind() == Some(ErrorKind::Invalid) => return Ok(()),
        Err(error) => {
            output::note(&format!("warning: failed to check whether you would lose permissions: {error}"));
            return ask_to_continue(is_confirmed);
        }
    };
    if lost.remove(Scope::Authorization.name()).is_some() {
        output::server_warning(SIGN_IN_WARNING);
    }
    let describe = |(scope, actions): (&String, &Vec<String>)| match actions.len() {
        ..=LISTED_ACTIONS_MAX => format!("{scope} ({})", actions.join(", ")),
        count => format!("{scope} ({count} actions)"),
    };
    let scopes: Vec<String> = lost.iter().map(describe).collect();
    if !scopes.is_empty() {
        output::note(&format!("warning: you would lose these permissions: {}", scopes.join(", ")));
    }
    ask_to_continue(is_confirmed)
}

fn ask_to_continue(is_confirmed: bool) -> anyhow::Result<()> {
    if is_confirmed || !prompt::is_interactive() { Ok(()) } else { prompt::confirm("Continue?") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(scope: &str, action: &str, realm: &str, user: &str) -> Policy {
        Policy {
            scope: scope.to_owned(),
            action: action.to_owned(),
            realm: realm.to_owned(),
            user: user.to_owned(),
            client: "*".to_owned(),
            active: true,
            ..Policy::default()
        }
    }

    #[test]
    fn no_warning_if_the_administrator_keeps_all_rights() {
        let helpdesk = policy("admin", "enable", "*", "eve");
        for (new, existing) in [
            (policy("admin", "*", "*", "*"), vec![]),
            (policy("admin", "*", "*", "eve, admin"), vec![]),
            (policy("authentication", "otppin=1", "*", "*"), vec![]),
            (Policy { active: false, ..helpdesk.clone() }, vec![]),
            (helpdesk.clone(), vec![policy("admin", "*", "*", "admin")]),
        ] {
            assert_eq!(warning_text(&new, &existing, "admin"), None, "{new:?}");
        }
        for new in [helpdesk, policy("admin", "*", "office", "*"), policy("admin", "*", "*", "eve, !admin")] {
            assert!(warning_text(&new, &[], "admin").is_some(), "{new:?}");
        }
    }

    #[test]
    fn the_warning_has_a_command_for_each_restricted_scope() {
        let commands = |existing: &[Policy]| -> Vec<String> {
            let text =
                warning_text(&policy("reporting.access", "show", "*", "eve"), existing, "admin").unwrap();
            text.lines().skip(1).map(str::to_owned).collect()
        };
        let own =
            "  tessera policy set root_reporting_access --scope reporting.access --action '*' --admin admin";
        let cluster = "  tessera policy set root_cluster --scope cluster --action '*' --admin admin";
        assert_eq!(commands(&[]), [own, cluster]);
        assert_eq!(commands(&[policy("system", "*", "*", "admin")]), [own], "already restricted");
    }
}
