//! Keeps a resolver or provider that works from being replaced by one that does not.

use crate::command::prelude::*;

/// The inner error describes a failed test.
type TestResult = Result<Result<(), String>, ClientError>;

#[derive(Args, Clone, Copy, Debug)]
pub(super) struct TestFirst {
    /// Replace working settings even if the new ones fail their test
    #[arg(long)]
    force: bool,
}

impl TestFirst {
    /// Fails if `draft` fails its test while `stored` passes, or if either result is unknown.
    pub(super) async fn check(
        self,
        label: &str,
        draft: impl Future<Output = TestResult>,
        stored: impl Future<Output = TestResult>,
    ) -> anyhow::Result<()> {
        if self.force {
            return Ok(());
        }
        let unchanged = || format!("{label} was not changed");
        let result = draft.await;
        if matches!(result, Err(ClientError::Status { code: 404 })) {
            output::note("warning: this server cannot test settings before saving them");
        } else if let Err(problem) = result.with_context(unchanged)? {
            let problem = crate::exit::with_ca_hint(&problem, "--ca-certificate");
            anyhow::ensure!(
                stored.await.with_context(unchanged)?.is_err(),
                "test failed for {label}: {problem}\nthe working settings were kept; pass --force to replace them"
            );
        }
        Ok(())
    }
}
