//! `/selfservice/new`: token enrollment.

pub(crate) mod handler;
pub(crate) mod view;
