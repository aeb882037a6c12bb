//! View models for a policy and its validation errors.

use tessera_core::decide::system::policy::PolicyField;
use tessera_core::policy::role::Assignment;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FieldError {
    /// The invalid policy field, or `None` if the error is in the dry run's client address.
    pub(crate) field: Option<PolicyField>,
    pub(crate) reason: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Policy {
    pub(crate) name: String,
    pub(crate) active: bool,
    pub(crate) role: Option<Assignment>,
    pub(crate) scope: String,
    pub(crate) actions: Vec<(String, String)>,
    pub(crate) user: String,
    pub(crate) realm: String,
    pub(crate) client: String,
    pub(crate) time: String,
}
