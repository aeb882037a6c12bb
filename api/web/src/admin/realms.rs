//! `/manage/realms/{name}`: a realm and the order of its resolvers.

pub(crate) mod handler;
mod view;
