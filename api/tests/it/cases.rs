//! Bundles of cases that share their nodes, because starting nodes costs more than most cases do.

use std::panic::AssertUnwindSafe;

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Run {
    /// Each case runs once.
    Bundled,
    /// The case has the nodes to itself, and is repeated for each way of sending requests to them.
    Alone,
}

/// Runs a case, and returns its name if it fails, so that the bundle can continue.
pub(crate) async fn failure_of(name: &str, case: LocalBoxFuture<'_, ()>) -> Option<String> {
    AssertUnwindSafe(case).catch_unwind().await.is_err().then(|| name.to_owned())
}

/// Defines the test `$bundle`, which runs all cases, and the test `alone::<case>` for each of them.
///
/// The runner gets its listed arguments, a [`Run`], and the cases with their names.
macro_rules! cases {
    ($bundle:ident: $runner:ident $arguments:tt; $($($case:ident)::+),+ $(,)?) => {
        #[tokio::test(flavor = "multi_thread")]
        async fn $bundle() {
            cases!(@run Bundled, $runner $arguments, $($($case)::+),+);
        }

        mod alone {
            use super::*;

            $(cases!(@alone $runner $arguments, super::$($case)::+, $($case)+);)+
        }
    };
    (@alone $runner:ident $arguments:tt, $case:path, $name:ident) => {
        #[tokio::test(flavor = "multi_thread")]
        #[ignore = "long: repeats a case of a bundle"]
        async fn $name() {
            cases!(@run Alone, $runner $arguments, $case);
        }
    };
    (@alone $runner:ident $arguments:tt, $case:path, $module:ident $($rest:ident)+) => {
        cases!(@alone $runner $arguments, $case, $($rest)+);
    };
    (@run $run:ident, $runner:ident($($argument:expr),*), $($case:path),+) => {
        Box::pin($runner(
            $($argument,)*
            $crate::cases::Run::$run,
            &[$((stringify!($case), |fixture| Box::pin($case(fixture)))),+],
        ))
        .await
    };
}
pub(crate) use cases;
