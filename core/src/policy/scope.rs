//! Policy scopes, which determine the part of the system that a policy governs.

use std::fmt;

/// A policy scope. Names are case-sensitive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// What administrators may do with tokens and users.
    Admin,
    Audit,
    Authentication,
    /// Access control after authentication, and the details returned to the client.
    Authorization,
    Cluster,
    /// Properties of new tokens and limits on their number.
    Enrollment,
    /// Retrieval of a token's OTP values.
    GetToken,
    Monitoring,
    Notification,
    /// Legacy scope that is stored but never evaluated.
    Ocra,
    /// Legacy scope that is stored but never evaluated.
    Ocra2,
    /// Recording of token counts.
    Reporting,
    /// Access to recorded token counts.
    ReportingAccess,
    /// What users may do with their own tokens.
    Selfservice,
    /// Access to the configuration.
    System,
    /// Access to the `/tools` endpoints.
    Tools,
}

impl Scope {
    /// All scopes, ordered by name.
    pub const ALL: [Self; 16] = [
        Self::Admin,
        Self::Audit,
        Self::Authentication,
        Self::Authorization,
        Self::Cluster,
        Self::Enrollment,
        Self::GetToken,
        Self::Monitoring,
        Self::Notification,
        Self::Ocra,
        Self::Ocra2,
        Self::Reporting,
        Self::ReportingAccess,
        Self::Selfservice,
        Self::System,
        Self::Tools,
    ];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Admin => "admin",
            Self::Audit => "audit",
            Self::Authentication => "authentication",
            Self::Authorization => "authorization",
            Self::Cluster => "cluster",
            Self::Enrollment => "enrollment",
            Self::GetToken => "gettoken",
            Self::Monitoring => "monitoring",
            Self::Notification => "notification",
            Self::Ocra => "ocra",
            Self::Ocra2 => "ocra2",
            Self::Reporting => "reporting",
            Self::ReportingAccess => "reporting.access",
            Self::Selfservice => "selfservice",
            Self::System => "system",
            Self::Tools => "tools",
        }
    }

    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|scope| scope.name() == name)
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
        matches!(self, Self::Admin) || self.ignored_conditions().realm
    }

    #[must_use]
    pub const fn ignored_conditions(self) -> IgnoredConditions {
        use Scope::{Admin, Audit, Cluster, Monitoring, ReportingAccess, System, Tools};
        let realm = matches!(self, Audit | Cluster | Monitoring | ReportingAccess | System | Tools);
        IgnoredConditions { realm, client: matches!(self, Admin) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IgnoredConditions {
    pub realm: bool,
    pub client: bool,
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
            assert_eq!(Scope::find(scope.name()), Some(scope));
        }
        for unknown in ["", "Admin", "getToken", "reporting.", "system "] {
            assert_eq!(Scope::find(unknown), None, "{unknown}");
        }
        assert!(Scope::ALL.is_sorted_by_key(|scope| scope.name()));
    }
}
