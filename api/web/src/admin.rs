//! The admin UI under `/manage/`. Most pages are one file. A large one has a `handler`, which runs requests on the
//! node, and a `view`, which renders HTML.
//!
//! Forms post to their own page and are answered with a 303 redirect, so reloading never resubmits them. All page
//! state is kept in the URL.

pub(crate) mod administrators;
pub(crate) mod api_keys;
pub(crate) mod applications;
pub(crate) mod audit;
pub(crate) mod branding;
pub(crate) mod cluster;
pub(crate) mod config_history;
pub(crate) mod context;
pub(crate) mod dashboard;
pub(crate) mod doctor;
pub(crate) mod enroll;
mod flash;
mod forms;
mod health_cache;
pub(crate) mod invitations;
mod layout;
pub(crate) mod leavers;
pub(crate) mod policies;
pub(crate) mod protection;
pub(crate) mod providers;
pub(crate) mod realms;
pub(crate) mod reports;
pub(crate) mod resolvers;
pub(crate) mod self_enrollment;
pub(crate) mod settings;
pub(crate) mod sinks;
pub(crate) mod subscription;
pub(crate) mod token_import;
pub(crate) mod tokens;
pub(crate) mod undo;
pub(crate) mod user_list;
pub(crate) mod users;
