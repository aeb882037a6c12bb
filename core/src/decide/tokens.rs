//! Token administration: enrolling, finding, changing, importing and removing tokens.

pub mod copy_pin_or_owner;
pub mod enroll;
pub mod enrollment_link;
pub(crate) mod enrollment_policies;
pub mod find_by_otp;
pub mod future_otps;
pub mod get_owner;
pub mod import;
pub(crate) mod leaver_marks;
pub mod lifecycle;
pub mod list_challenges;
pub mod losttoken;
pub(crate) mod owner_notices;
pub(crate) mod pending;
pub mod replace_by_link;
pub mod resync;
pub mod revocation;
pub mod set_properties;
pub mod set_validity;
pub mod show;
pub mod smart_card_pins;
pub mod test_otp;
pub mod token_realm;
pub(crate) mod undo_journal;
pub mod unpair;
pub mod verify_enrollment;
