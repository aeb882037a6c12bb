//! Options for handling the token owners listed in an import file.

use super::Row;
use crate::decide::directory::user::split_login;
use crate::named_enum;

named_enum! {
    /// How to interpret a file's user column.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum OwnerMode {
        /// Use the values as logins.
        #[default]
        AsWritten = "as-written",
        /// The values are e-mail addresses; use the part before the `@` as the login.
        WithoutDomain = "without-domain",
        /// Import the tokens without owners and PINs.
        Ignored = "ignored",
    }
}

impl OwnerMode {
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
