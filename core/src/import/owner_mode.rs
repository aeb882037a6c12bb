//! Options for handling the token owners listed in an import file.

use super::Row;
use crate::decide::directory::user::split_login;

/// How to interpret a file's user column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OwnerMode {
    /// Use the values as logins.
    #[default]
    AsWritten,
    /// The values are e-mail addresses; use the part before the `@` as the login.
    WithoutDomain,
    /// Import the tokens without owners and PINs.
    Ignored,
}

impl OwnerMode {
    pub const ALL: [Self; 3] = [Self::AsWritten, Self::WithoutDomain, Self::Ignored];

    /// Returns the name used in API requests.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::AsWritten => "as-written",
            Self::WithoutDomain => "without-domain",
            Self::Ignored => "ignored",
        }
    }

    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|owners| owners.name() == name)
    }

    /// Rewrites or removes the owner of each row.
    pub fn apply(self, rows: &mut [Row]) {
        for token in rows.iter_mut().map(|row| &mut row.token) {
            match (self, &mut token.assignment) {
                (Self::Ignored, holder) => *holder = None,
                (Self::WithoutDomain, Some(holder)) => {
                    holder.user = holder.user.take().map(|user| split_login(&user).0.into());
                }
                (Self::AsWritten, _) | (Self::WithoutDomain, None) => {}
            }
        }
    }
}
