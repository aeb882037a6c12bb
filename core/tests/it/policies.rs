//! Tests of policy behavior.
//!
//! Cases for unimplemented features are listed in `docs/reference/compatibility.md`.

mod account_status;
mod administration;
mod authorization;
mod autoassignment;
mod callback;
mod challenge;
mod delivery;
mod enrollment;
mod exclusions;
mod expired_tokens;
mod first_login;
mod forward;
mod gettoken;
mod groups;
mod guards;
mod key_counters;
mod leavers;
mod login_aliases;
mod losttoken;
mod manual;
mod message;
mod migration;
mod no_realm;
mod notices;
mod otppin;
mod phones;
mod prohibitions;
mod radius_clients;
mod reach;
mod realm_aliases;
mod revocation;
mod rights;
mod selfservice;
mod sign_out;
pub(crate) mod site;
mod tokenless_user;
mod undo;
mod unreadable_client;
mod user_lookup;

/// Defines one test per entry; each starts with a fresh [`site::Site`].
macro_rules! cases {
    ($($(#[$attribute:meta])* $id:ident($site:ident) $body:block)+) => {$(
        $(#[$attribute])*
        #[test]
        fn $id() {
            let mut $site = $crate::policies::site::Site::new();
            $body
        }
    )+};
}

use cases;
