//! Resolvers as decisions see them: their names, failures and user lists. `tessera-connectors` queries them.

pub mod failure;
pub mod hash_problem;
pub mod ldap_filter;
pub mod resolver_name;
pub mod roster;
