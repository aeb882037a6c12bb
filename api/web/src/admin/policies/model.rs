//! A policy as the pages show it, and the errors in its fields.

use tessera_core::decide::system::policy::PolicyField;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FieldError {
    /// The field of the policy; `None` for the client address of the dry run.
    pub(crate) field: Option<PolicyField>,
    pub(crate) reason: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Policy {
    pub(crate) name: String,
    pub(crate) active: bool,
    pub(crate) scope: String,
    pub(crate) actions: Vec<(String, String)>,
    pub(crate) user: String,
    pub(crate) realm: String,
    pub(crate) client: String,
    pub(crate) time: String,
}
