//! Reusable UI components.

pub(crate) mod audit_event;
pub(crate) mod authenticator;
pub(crate) mod breadcrumbs;
pub(crate) mod form;
pub(crate) mod group_picker;
mod icon;
pub(crate) mod impact;
pub(crate) mod item_url;
pub(crate) mod loaded;
mod note;
pub(crate) mod pager;
pub(crate) mod role;
mod secret;
pub(crate) mod status;
pub(crate) mod timestamp;
pub(crate) mod token;

pub(crate) use self::form::{Form, button, field, hidden_input};
pub(crate) use self::icon::Icon;
pub(crate) use self::note::{Note, Tone};
pub(crate) use self::secret::copyable_secret;
pub(crate) use self::timestamp::Timestamp;
