//! Reusable UI components.

pub(crate) mod audit_event;
pub(crate) mod authenticator;
mod breadcrumbs;
mod form;
pub(crate) mod group_picker;
mod icon;
pub(crate) mod impact;
pub(crate) mod item_url;
mod list;
pub(crate) mod loaded;
mod note;
pub(crate) mod pager;
pub(crate) mod role;

mod status;
pub(crate) mod timestamp;
pub(crate) mod token;

pub(crate) use tessera_core::text::percent::url_encode;

pub(crate) use self::breadcrumbs::breadcrumbs;
pub(crate) use self::form::{
    Form, alert, button, cancel_button, checkbox, copyable_secret, dialog_buttons, dropdown, extract_refusal,
    field, form_problem, hidden_input, password_input, problem_text, refusal_of, search_input, secret_field,
    select_field, text, text_field, user_realms, verbatim_input,
};
pub(crate) use self::group_picker::GroupPicker;
pub(crate) use self::icon::Icon;
pub(crate) use self::list::{empty_state, more, table_head};
pub(crate) use self::note::{Note, Tone};

pub(crate) use self::status::StatusStyle;
pub(crate) use self::timestamp::Timestamp;
