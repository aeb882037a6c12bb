//! LinOTP's API, with Tessera's extensions. File paths follow URLs: `/admin/init` is in `admin/init.rs`.

pub(crate) mod admin;
mod api_v2;
mod audit;
mod gettoken;
mod maintenance;
mod manage;
mod monitoring;
mod reporting;
pub(crate) mod routes;
pub(crate) mod system;
pub(crate) mod token_rows;
mod tools;
mod ttype;
mod userservice;
pub(crate) mod validate;
