//! `/system`: configuration, realms, resolvers, policies and providers.

pub(crate) mod config;
pub(crate) mod policy;
pub(crate) mod provider;
pub(crate) mod realm;
pub(crate) mod resolver;
pub(crate) mod support;
