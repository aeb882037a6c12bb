//! Resolvers, realms and user lists.

pub mod block_user;
pub mod realm;
pub mod realm_aliases;
pub mod resolver;
pub mod resolver_overview;
pub mod resolver_users;
pub mod search;
pub mod user_groups;
pub mod userlist;
