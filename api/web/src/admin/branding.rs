//! The pages for the organization's name, logo, accent colour and email templates.

pub(crate) mod handler;
pub(crate) mod mail;
mod setting_field;
mod view;
