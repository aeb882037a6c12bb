//! `/admin`: administrator sessions and token management.

pub(crate) mod check_status;
pub(crate) mod find;
pub(crate) mod init;
pub(crate) mod lifecycle;
pub(crate) mod loadtokens;
pub(crate) mod login;
pub(crate) mod losttoken;
pub(crate) mod owner;
pub(crate) mod set;
pub(crate) mod show;
pub(crate) mod testresolver;
mod token_schema;
pub(crate) mod userlist;
