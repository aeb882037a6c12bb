//! Rolls out tokens to many users: lists who is enrolled, and invites those who are not.
//!
//! The user list joins the replicated tokens and links with *rosters*: each node's cached copies of the resolvers' user
//! lists. Logins never use rosters.

pub mod application_users;
pub mod group_list;
pub mod invitations;
pub mod invite_admin;
mod job_store;
pub mod method_check;
mod realm_users;
mod recipient;
pub mod sending;
#[cfg(test)]
mod tests;
pub mod user_list;
