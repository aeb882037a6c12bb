//! `/manage/subscription`: LinOTP's subscription file.

pub(crate) mod handler;
mod view;
