//! The portal: the pages of everybody who logs in, one question on each.

pub mod add;
pub mod frame;
pub mod history;
pub mod home;
pub mod pin;
pub mod question;
pub mod sign_in;
pub mod trial;
pub mod trouble;
pub mod way;
