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
    /// The account may log in only from certain workstations, and the domain controller is not one of them.
    Workstation,
}

impl AccountRestriction {
    /// Returns true if an LDAP bind reports this restriction only when the password is correct. In contrast, a locked
    /// account is reported regardless of the password.
    #[must_use]
    pub const fn implies_correct_password(self) -> bool {
        !matches!(self, Self::Locked)
    }
}
