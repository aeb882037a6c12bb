//! What a check reports.

pub use tessera_proto::AffectedObject;
use tessera_texts::Text;

use crate::named_enum;

named_enum! {
    /// The urgency of a finding. More urgent values sort first.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Severity {
        /// The second factor can be bypassed, logins fail, or the cluster is about to fail.
        Serious = "serious",
        /// A risk that an operator may accept, for example during a rollout.
        Warning = "warning",
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Never renamed, because scripts rely on it.
    pub code: &'static str,
    pub severity: Severity,
    pub object: AffectedObject,
    /// The names of the affected objects; may be empty.
    pub names: Vec<String>,
    pub message: Text,
    /// Commands in it are enclosed in backticks.
    pub fix: Text,
    /// A command line for the fix, if there is one.
    pub command: Option<String>,
    /// Set if it takes a further permission to see the names.
    pub(super) message_without_names: Option<Text>,
}

impl Finding {
    /// Returns a warning about the whole cluster.
    pub(crate) const fn warning(code: &'static str, message: Text, fix: Text) -> Self {
        Self {
            code,
            severity: Severity::Warning,
            object: AffectedObject::Cluster,
            names: Vec::new(),
            message,
            fix,
            command: None,
            message_without_names: None,
        }
    }

    pub(super) fn serious(code: &'static str, message: Text, fix: Text) -> Self {
        Self::warning(code, message, fix).serious_if(true)
    }

    pub(crate) fn serious_if(self, is_serious: bool) -> Self {
        Self { severity: if is_serious { Severity::Serious } else { self.severity }, ..self }
    }

    pub(crate) fn about(self, object: AffectedObject, names: &[impl ToString]) -> Self {
        Self { object, names: names.iter().map(ToString::to_string).collect(), ..self }
    }

    pub(super) fn with_command(self, command: impl Into<String>) -> Self {
        Self { command: Some(command.into()), ..self }
    }

    #[must_use]
    pub fn is_serious(&self) -> bool {
        self.severity == Severity::Serious
    }

    /// Removes what the permission to read the configuration does not cover.
    pub fn redact(&mut self) {
        if let Some(message) = self.message_without_names.take() {
            self.message = message;
            self.names.clear();
        }
    }
}
