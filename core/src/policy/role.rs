//! Roles: predefined sets of administrative permissions.
//!
//! A role is stored as one ordinary policy per scope, and recognized by the policy's name, which contains the role and
//! a hash of the user column. [`crate::record::RoleBindingsV1`] says which account the name in that column means.

mod holder;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use super::scope::Scope;
use crate::named_enum;
use crate::record::{NamedRoleV1, PolicyV1};
use crate::user::{PolicyName, RealmName};

pub use holder::Holder;

/// The scopes that are open to every administrator as long as the scope has no active policy.
pub const PERMISSION_SCOPES: [Scope; 6] =
    [Scope::System, Scope::Admin, Scope::Audit, Scope::Monitoring, Scope::ReportingAccess, Scope::Tools];

/// The help desk role's actions. Enrolling static password and forwarding tokens is excluded, because either would
/// permanently remove a user's second factor.
const HELP_DESK_ACTIONS: &str = "show, userlist, tokenowner, checkstatus, getserial, reset, resync, enable, disable, \
    assign, unassign, remove, losttoken, unpair, setOTPPIN, initTOTP, initHMAC, initFIDO2, initPUSH, initQR, initSMS, \
    initEMAIL";
const HOLDER_NAME_CHARS_MAX: usize = 24;
const HASH_DIGITS: usize = 12;

named_enum! {
    /// The names are also part of the stored policies' names.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Role {
        Owner = "owner",
        Administrator = "administrator",
        HelpDesk = "helpdesk",
        Auditor = "auditor",
        /// The permissions that an administrator already had when roles were introduced alongside hand-written policies.
        /// This role cannot be assigned.
        Custom = "custom",
    }
}

impl Role {
    pub const ASSIGNABLE: [Self; 4] = [Self::Owner, Self::Administrator, Self::HelpDesk, Self::Auditor];

    /// Returns the actions per scope. The audit log, the configuration and the cluster concern every realm, so a role
    /// that is limited to some realms does not include them.
    fn actions(self, in_all_realms: bool) -> Vec<(Scope, &'static str)> {
        let (tokens, reports) = match self {
            Self::Owner | Self::Custom => return PERMISSION_SCOPES.map(|scope| (scope, "*")).to_vec(),
            Self::HelpDesk => return vec![(Scope::Admin, HELP_DESK_ACTIONS)],
            Self::Administrator => ("*", "*"),
            Self::Auditor => ("show, userlist, tokenowner", "show, maximum, period"),
        };
        let monitoring = if in_all_realms { "*" } else { "tokens, userinfo, activeUsers" };
        let mut actions =
            vec![(Scope::Admin, tokens), (Scope::Monitoring, monitoring), (Scope::ReportingAccess, reports)];
        if in_all_realms {
            actions.extend([(Scope::Audit, "view"), (Scope::System, "read"), (Scope::Cluster, "read")]);
        }
        actions
    }
}

/// A role and its holder.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Assignment {
    pub holder: Holder,
    pub role: Role,
}

impl Assignment {
    /// Returns the key of the role's binding. A role for a group or a whole resolver has none.
    pub(crate) fn binding_key(&self) -> Option<NamedRoleV1> {
        let Self { holder, role } = self;
        (!matches!(holder, Holder::Group { .. } | Holder::Resolver(_))).then(|| NamedRoleV1 {
            resolver: holder.resolver().into(),
            holder: holder.name().into(),
            role: role.name().into(),
        })
    }

    /// Returns the assignment that a policy belongs to, or `None` for a hand-written policy.
    pub(crate) fn from_policy(name: &PolicyName, scope: Scope, users: &str) -> Option<Self> {
        let (role_name, _) = name.as_str().strip_prefix("role_")?.split_once('_')?;
        let role = Role::named(role_name)?;
        let assignment = Self { holder: Holder::from_condition(users)?, role };
        (scope.applies_to_administrators() && assignment.policy_name(scope) == *name).then_some(assignment)
    }

    /// Returns the policies that grant the role in `realms`, or in all realms if the list is empty.
    pub(crate) fn policies(&self, realms: &[RealmName]) -> Vec<(PolicyName, PolicyV1)> {
        let names: Vec<&str> = realms.iter().map(RealmName::as_str).collect();
        let realm = if names.is_empty() { "*".to_owned() } else { names.join(", ") };
        let policy = |(scope, action): (Scope, &str)| {
            let record = PolicyV1 {
                active: "True".into(),
                scope: scope.name().into(),
                action: action.into(),
                realm: realm.as_str().into(),
                user: self.holder.condition().into(),
                client: "*".into(),
                time: "".into(),
            };
            (self.policy_name(scope), record)
        };
        self.role.actions(realms.is_empty()).into_iter().map(policy).collect()
    }

    pub(crate) fn policy_name(&self, scope: Scope) -> PolicyName {
        let name = self.holder.name().split(',').next().unwrap_or_default();
        let name = name.split_once('=').map_or(name, |(_, common_name)| common_name);
        let name: String =
            name.chars().filter(char::is_ascii_alphanumeric).take(HOLDER_NAME_CHARS_MAX).collect();
        let mut hash = HEXLOWER.encode(&Sha256::digest(self.holder.condition()));
        hash.truncate(HASH_DIGITS);
        format!("role_{}_{name}_{}_{hash}", self.role.name(), scope.name().replace('.', "_")).into()
    }
}
