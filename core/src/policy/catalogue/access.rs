//! Scopes with only a few actions, such as access to the configuration, the audit log and reports.

use super::actions;
use crate::policy::catalogue::Action;
use crate::policy::scope::Scope::{
    Audit, GetToken, Monitoring, Notification, Reporting, ReportingAccess, System, Tools,
};

type Text = Box<str>;

actions! { SYSTEM in System;
    /// Administrators may read the configuration, policies included.
    READ: bool = "read";
    /// Administrators may change the configuration, including policies. Reading requires a separate right.
    WRITE: bool = "write";
}

actions! { AUDIT in Audit;
    /// Administrators may search and download the audit log.
    VIEW: bool = "view";
}

actions! { TOOLS in Tools;
    /// Administrators may move tokens from one resolver to another.
    MIGRATE_RESOLVER: bool = "migrate_resolver";
    /// Administrators may import users. This also requires permission to write the configuration.
    IMPORT_USERS: bool = "import_users";
}

actions! { MONITORING in Monitoring;
    /// Administrators may see configuration statistics.
    CONFIG: bool = "config";
    /// Administrators may see the licence.
    LICENSE: bool = "license";
    /// Administrators may check the encryption status.
    STORAGE_ENCRYPTION: bool = "storageEncryption";
    /// Administrators may see token counts.
    TOKENS: bool = "tokens";
    /// Administrators may see user counts.
    USERINFO: bool = "userinfo";
    /// Administrators may see the number of users with active tokens.
    ACTIVE_USERS: bool = "activeUsers";
}

actions! { REPORTING_ACCESS in ReportingAccess;
    /// Administrators may query the peak token count.
    MAXIMUM: bool = "maximum";
    /// Administrators may query token counts over a period.
    PERIOD: bool = "period";
    /// Administrators may list the reports.
    SHOW: bool = "show";
    /// Administrators may delete all reports.
    DELETE_ALL: bool = "delete_all";
    /// Administrators may delete reports older than a given date.
    DELETE_BEFORE: bool = "delete_before";
}

actions! { REPORTING in Reporting;
    /// The number of tokens is recorded whenever it changes.
    TOKEN_TOTAL: bool = "token_total";
    /// The number of users with tokens is recorded whenever it changes.
    TOKEN_USER_TOTAL: bool = "token_user_total";
    /// Records the number of tokens in a given state whenever that number changes. The state is active, inactive,
    /// assigned, unassigned, or two of these joined by '&'. May be repeated.
    TOKEN_STATUS: Text = "token_status";
}

actions! { GET_TOKEN in GetToken;
    /// Maximum number of OTPs that can be fetched at once from a daily-password token.
    MAX_COUNT_DPW: i64 = "max_count_dpw";
    /// Maximum number of OTPs that can be fetched at once from an HOTP token.
    MAX_COUNT_HOTP: i64 = "max_count_hotp";
    /// Maximum number of OTPs that can be fetched at once from a TOTP token.
    MAX_COUNT_TOTP: i64 = "max_count_totp";
}

actions! { NOTIFICATION in Notification;
    /// The provider (`email::<provider>`) that notifies users of an automatically enrolled token. The token gets a
    /// random PIN.
    ///
    /// # Details
    ///
    /// The provider emails the PIN once the first OTP has been delivered.
    AUTOENROLLMENT: Text = "autoenrollment";
    /// The provider that notifies users of a new token: `email::<provider>`.
    ///
    /// # Details
    ///
    /// This sends the `added` notice even if `notifications.events` omits it.
    ENROLLMENT: Text = "enrollment";
    /// The provider that notifies users of a new PIN: `email::<provider>`.
    ///
    /// # Details
    ///
    /// This sends the `pin` notice even if `notifications.events` omits it.
    SET_PIN: Text = "setPin";
}

/// A permission to access the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SystemRight {
    Read,
    Write,
}

impl SystemRight {
    /// Returns the policy action that grants this right.
    #[must_use]
    pub const fn action(self) -> &'static Action<bool> {
        match self {
            Self::Read => &READ,
            Self::Write => &WRITE,
        }
    }
}
