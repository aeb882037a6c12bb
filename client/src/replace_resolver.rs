//! `/tools/replace_resolver`: puts one resolver in another's place everywhere.

use tessera_proto::ResolverReplacement;

use crate::client::Client;
use crate::error::ClientError;

/// Whether [`Client::replace_resolver`] changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplaceMode {
    /// Only reports.
    DryRun,
    /// Fails if there is an objection.
    Checked,
    /// Proceeds in spite of an objection.
    Forced,
}

impl Client {
    /// Replaces a resolver in all tokens, realms, applications, policies and roles at once (Tessera only).
    pub async fn replace_resolver(
        &self,
        old: &str,
        new: &str,
        mode: ReplaceMode,
    ) -> Result<ResolverReplacement, ClientError> {
        let flag = |wanted| if mode == wanted { "true" } else { "false" };
        let parameters = [
            ("from", old),
            ("to", new),
            ("dry_run", flag(ReplaceMode::DryRun)),
            ("force", flag(ReplaceMode::Forced)),
        ];
        self.post("/tools/replace_resolver", &parameters).await?.into_value()
    }
}
