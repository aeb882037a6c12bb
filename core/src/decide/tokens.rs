//! Token administration: enrolling, finding, changing, importing and removing tokens.

pub mod card;
pub mod challenges;
pub mod copy;
pub mod enroll;
pub(crate) mod enrollment_policies;
pub mod find;
pub mod first_code;
pub mod gettoken;
pub mod import;
pub mod invite;
pub mod lifecycle;
pub mod losttoken;
pub mod owner;
pub(crate) mod pending;
pub mod resync;
pub mod revocation;
pub mod set;
pub mod set_validity;
pub mod show;
pub mod token_realm;
pub mod trial;
pub mod unpair;
