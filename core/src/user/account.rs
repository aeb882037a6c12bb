//! The states in which a directory rejects an account.

/// The field of a resolver's mapping that is true for accounts that may log in.
pub const ENABLED_FIELD: &str = "account_enabled";
/// The opposite of [`ENABLED_FIELD`].
pub const DISABLED_FIELD: &str = "account_disabled";

/// The reasons why a directory rejects a password, other than it being wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountRestriction {
    Disabled,
    Expired,
    /// Locked after too many wrong passwords.
    Locked,
    PasswordExpired,
    PasswordMustChange,
    LogonHours,
    /// The account may log in only from certain workstations, and the domain controller is not one of them.
    Workstation,
}

impl AccountRestriction {
    /// Returns true if an LDAP bind reports this restriction only when the password is correct. In contrast, a locked
    /// or disabled account may be reported regardless of the password.
    #[must_use]
    pub const fn implies_correct_password(self) -> bool {
        !matches!(self, Self::Locked | Self::Disabled)
    }
}
