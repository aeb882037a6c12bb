//! `/tools`: moving and importing users.

pub(crate) mod import_users;
pub(crate) mod migrate_resolver;
pub(crate) mod set_password;
