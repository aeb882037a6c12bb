//! Checks which administrators are exempt from needing a token, that Owners have a spare one, and that role holders exist.

use super::finding::Finding;
use crate::context::Context;
use crate::decide::admins::roles::holder_status::{HolderStatus, holder_statuses};
use crate::decide::admins::token_lockout::{BEFORE, OwnerAccess, is_owner};
use crate::decide::admins::token_requirement::{exemption, has_token};
use crate::decide::rights::grants::local_admins;
use crate::decision::Stop;
use crate::policy::Subject;

pub(super) fn check_role_holders(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for (role, status) in holder_statuses(cx, &configuration.policies)? {
        let finding = match status {
            HolderStatus::Present | HolderStatus::Renamed(_) => continue,
            HolderStatus::Gone => Finding::RoleHolderGone(role.holder),
            HolderStatus::Unknown => Finding::RoleHoldersUnknown(role.holder.resolver().into()),
        };
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }
    Ok(findings)
}

pub(super) fn check_exemptions(cx: &mut Context<'_>) -> Vec<Finding> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for login in local_admins(cx) {
        if let Some(policy) = exemption(&configuration.policies, login.as_str(), Subject::default())
            && !has_token(cx, login.as_str())
        {
            let is_owner = is_owner(&configuration.policies, login.as_str());
            findings.push(Finding::AdminExempt { login, policy, is_owner });
        }
    }
    findings
}

/// Reports a cluster in which one lost phone would lock out all local Owners.
pub(super) fn check_spare_token(cx: &mut Context<'_>) -> Option<Finding> {
    let configuration = cx.view.configuration();
    let access = OwnerAccess::load(cx, &configuration.policies, BEFORE);
    let [login] = access.by_token.as_slice() else { return None };
    (!access.by_password).then(|| Finding::NoSpareOwnerToken(login.clone()))
}
