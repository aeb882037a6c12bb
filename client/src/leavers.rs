//! The job that retires orphaned and unused tokens (Tessera only).

use tessera_proto::{LeaversPlan, LeaversStatus};

use crate::client::Client;
use crate::error::ClientError;

impl Client {
    /// Returns the state of the leavers job (`/system/leavers/status`).
    pub async fn leavers_status(&self) -> Result<LeaversStatus, ClientError> {
        self.get("/system/leavers/status", &[]).await?.into_value()
    }

    /// Returns what the job would change now (`/system/leavers/plan`).
    ///
    /// # Errors
    /// Transport errors, or no permission to read the configuration and see all tokens.
    pub async fn leavers_plan(&self) -> Result<LeaversPlan, ClientError> {
        self.get("/system/leavers/plan", &[]).await?.into_value()
    }

    /// Starts the job, optionally approving a plan, and returns without waiting (`/system/leavers/run`).
    ///
    /// # Errors
    /// Transport errors, a malformed ID, or a caller who is not an Owner.
    pub async fn run_leavers(&self, approve: Option<&str>) -> Result<(), ClientError> {
        self.post("/system/leavers/run", &[("approve", approve.unwrap_or_default())])
            .await?
            .into_value::<bool>()
            .map(drop)
    }
}
