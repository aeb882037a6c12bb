//! What nearly every page needs to read a request and to draw its reply.

pub(crate) use maud::{Html, html};
pub(crate) use tessera_api_http::call::Call;
pub(crate) use tessera_api_http::error::Failure;
pub(crate) use tessera_api_http::params::{Params, invalid_param};
pub(crate) use tessera_api_http::reply::{Reply, see_other};
pub(crate) use tessera_core::decision::Refusal;
pub(crate) use tessera_core::record::TokenType;
pub(crate) use tessera_core::secret::SecretText;
pub(crate) use tessera_core::time::UnixMillis;
pub(crate) use tessera_core::user::RealmName;
pub(crate) use tessera_texts::{Label, Language, msg, say, text};

pub(crate) use crate::components::{
    Icon, Note, StatusStyle, Tone, alert, breadcrumbs, button, cancel_button, dialog_buttons, dropdown,
    field, hidden_input, problem_text, url_encode,
};
