//! Policy scopes, which determine the part of the system that a policy governs.

use std::fmt;

use crate::named_enum;

named_enum! {
    /// A policy scope, ordered by name. Names are case-sensitive.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Scope {
        /// What administrators may do with tokens and users.
        Admin = "admin",
        Audit = "audit",
        Authentication = "authentication",
        /// Access control after authentication, and the details returned to the client.
        Authorization = "authorization",
        Cluster = "cluster",
        /// Properties of new tokens and limits on their number.
        Enrollment = "enrollment",
        /// Retrieval of a token's OTP values.
        GetToken = "gettoken",
        Monitoring = "monitoring",
        Notification = "notification",
        /// Legacy scope that is stored but never evaluated.
        Ocra = "ocra",
        /// Legacy scope that is stored but never evaluated.
        Ocra2 = "ocra2",
        /// Recording of token counts.
        Reporting = "reporting",
        /// Access to recorded token counts.
        ReportingAccess = "reporting.access",
        /// What users may do with their own tokens.
        Selfservice = "selfservice",
        /// Access to the configuration.
        System = "system",
        /// Access to the `/tools` endpoints.
        Tools = "tools",
    }
}

impl Scope {
    pub(crate) const fn decides_logins(self) -> bool {
        matches!(self, Self::Authentication | Self::Authorization)
    }

    /// Returns true if an empty `user` or `client` field defaults to `*`.
    #[must_use]
    pub const fn empty_means_wildcard(self) -> bool {
        matches!(
            self,
            Self::Selfservice | Self::Admin | Self::Enrollment | Self::Authorization | Self::Authentication
        )
    }

    /// Returns true if the scope's user column refers to administrators. Only then does `*` grant all actions.
    #[must_use]
    pub const fn applies_to_administrators(self) -> bool {
        matches!(self, Self::Admin) || self.ignores_realm()
    }

    /// Returns true if the realm column has no effect in this scope.
    #[must_use]
    pub const fn ignores_realm(self) -> bool {
        use Scope::{Audit, Cluster, Monitoring, ReportingAccess, System, Tools};
        matches!(self, Audit | Cluster | Monitoring | ReportingAccess | System | Tools)
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookup_requires_exact_name() {
        for scope in Scope::ALL {
            assert_eq!(Scope::named(scope.name()), Some(scope));
        }
        for unknown in ["", "Admin", "getToken", "reporting.", "system "] {
            assert_eq!(Scope::named(unknown), None, "{unknown}");
        }
        assert!(Scope::ALL.is_sorted_by_key(|scope| scope.name()));
    }
}
