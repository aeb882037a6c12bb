//! Checks that the harness detects injected defects.

use tessera_chaos_tests::scenario::injected_defects::{self, DefectInjected};

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: tests the harness on real nodes"]
        detects_skipped_revision_check: injected_defects::skipped_revision_check(DefectInjected::Yes);
        #[ignore = "long: tests the harness on real nodes"]
        no_violations_with_the_revision_check: injected_defects::skipped_revision_check(DefectInjected::No);
        #[ignore = "long: tests the harness on real nodes"]
        detects_acknowledgement_before_flush: injected_defects::reported_before_flush(DefectInjected::Yes);
        #[ignore = "long: tests the harness on real nodes"]
        no_violations_when_acknowledging_after_flush: injected_defects::reported_before_flush(DefectInjected::No);
        #[ignore = "long: tests the harness on real nodes"]
        detects_dropped_reply_table: injected_defects::dropped_reply_table(DefectInjected::Yes);
        #[ignore = "long: tests the harness on real nodes"]
        no_violations_with_the_reply_table: injected_defects::dropped_reply_table(DefectInjected::No);
    }
}
