//! The pages of administrators.

pub mod administrators;
pub mod audit;
pub mod cluster;
pub mod deletion;
pub mod doctor;
pub mod enrol;
pub mod fault;
pub mod gateways;
pub mod imports;
pub mod keys;
pub mod login;
pub mod messages;
pub mod person;
pub mod policies;
pub mod reports;
pub mod settings;
pub mod stores;
pub mod subscription;
pub mod token;
pub mod tokens;
