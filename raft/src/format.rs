//! The types that are stored or sent, their encoding and their versions.

#[doc(hidden)]
pub mod batch;
#[doc(hidden)]
pub mod codec;
pub mod format_level;
pub(crate) mod ids;
#[doc(hidden)]
pub mod type_config;
