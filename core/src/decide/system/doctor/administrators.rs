//! Checks which administrators are exempt from needing a token, that Owners have a spare one, and that role holders exist.

use super::finding::{AffectedObject, Finding};
use crate::decide::admins::roles::list::{HolderStatus, holder_statuses};
use crate::decide::admins::token_lockout::{BEFORE, OwnerAccess, is_owner};
use crate::decide::person::administrator::{exemption, has_token};
use crate::decide::prelude::*;
use crate::decide::rights::grants::local_admins;
use crate::policy::Subject;
use crate::policy::role::Holder;
use crate::text::distinct;
use crate::text::shell::shell_quote;

pub(super) fn check_role_holders(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for (role, status) in holder_statuses(cx, &configuration.policies)? {
        match status {
            HolderStatus::Present | HolderStatus::Renamed(_) => {}
            HolderStatus::Gone => findings.push(holder_gone(&role.holder)),
            HolderStatus::Unknown => findings.push(holders_unknown(role.holder.resolver())),
        }
    }
    Ok(distinct(findings))
}

pub(super) fn holder_gone(holder: &Holder) -> Finding {
    let (name, resolver) = (shell_quote(holder.name()), shell_quote(holder.resolver()));
    let arguments = match holder {
        Holder::Local(_) => format!("-- {name}"),
        Holder::User { .. } => format!("--resolver={resolver} -- {name}"),
        Holder::Group { .. } => format!("--resolver={resolver} --group={name}"),
        Holder::Resolver(_) => format!("--resolver={resolver} '*'"),
        Holder::ApiKey(_) => format!("--key-name={name}"),
    };
    let label = format!("{} ({})", holder.name(), holder.resolver());
    let message = text!(doctor_role_label_no_effect, label);
    let fix = text!(doctor_remove_role_if_holder);
    Finding::warning("role_holder_gone", message, fix)
        .about(AffectedObject::Administrator, &[holder.name()])
        .with_command(format!("tessera admin role remove {arguments}"))
}

pub(super) fn holders_unknown(resolver: &str) -> Finding {
    let message = text!(doctor_unknown_whether_role_holders, resolver);
    let fix = text!(doctor_test_resolver);
    Finding::warning("role_holders_unknown", message, fix).about(AffectedObject::Resolver, &[resolver])
}

pub(super) fn check_exemptions(cx: &mut Context<'_>) -> Vec<Finding> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for login in local_admins(cx) {
        if let Some(policy) = exemption(&configuration.policies, login.as_str(), Subject::default())
            && !has_token(cx, login.as_str())
        {
            let is_owner = is_owner(&configuration.policies, login.as_str());
            findings.push(password_only(login.as_str(), policy.as_str()).serious_if(is_owner));
        }
    }
    findings
}

pub(super) fn password_only(login: &str, policy: &str) -> Finding {
    let message = text!(doctor_policy_policy_lets_administrator, policy, login);
    let fix = text!(doctor_enroll_token_for_person);
    Finding::warning("admin_password_only", message, fix)
        .about(AffectedObject::Policy, &[policy])
        .with_command(format!("tessera token invite {} --realm {ADMIN_REALM} --print", shell_quote(login)))
}

/// Reports a cluster in which one lost phone would lock out all local Owners.
pub(super) fn check_spare_token(cx: &mut Context<'_>) -> Option<Finding> {
    let configuration = cx.view.configuration();
    let access = OwnerAccess::load(cx, &configuration.policies, BEFORE);
    let [login] = access.by_token.as_slice() else { return None };
    (!access.by_password).then(|| no_spare_token(login.as_str()))
}

pub(super) fn no_spare_token(login: &str) -> Finding {
    let message = text!(doctor_if_login_loses_their, login);
    let fix = text!(doctor_enroll_spare_token_on);
    let owner = shell_quote(login);
    Finding::warning("no_spare_owner_token", message, fix)
        .about(AffectedObject::Administrator, &[login])
        .with_command(format!("tessera token init --type totp --owner={owner} --realm {ADMIN_REALM}"))
}
