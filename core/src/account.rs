//! The reasons why Active Directory rejects a password, other than it being wrong.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountRestriction {
    Disabled,
    Expired,
    /// Locked after too many wrong passwords.
    Locked,
    PasswordExpired,
    PasswordMustChange,
    LogonHours,
    /// The account is limited to workstations other than the domain controller.
    Workstation,
}

impl AccountRestriction {
    /// Returns true if a bind reports this restriction only for the correct password. A lock is reported for any.
    #[must_use]
    pub const fn implies_correct_password(self) -> bool {
        !matches!(self, Self::Locked)
    }
}
