//! Token administration: enrolling, finding, changing, importing and removing tokens.

pub mod challenges;
pub mod copy;
pub mod enroll;
pub(crate) mod enrollment_policies;
pub mod find;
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
pub mod smart_card;
pub mod test_otp;
pub mod token_realm;
pub mod unpair;
pub mod verify_enrollment;
