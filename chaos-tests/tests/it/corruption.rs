//! Tests how nodes handle a corrupt data directory.

use tessera_chaos_tests::scenario::corrupt_log::{self, LogPart};
use tessera_chaos_tests::scenario::rolled_back;

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: corrupts the files of real nodes"]
        node_with_corrupt_log_refuses_to_start_and_is_replaced: corrupt_log::run(LogPart::Middle);
        #[ignore = "long: corrupts the files of real nodes"]
        node_with_corrupt_log_tail_refuses_to_start_and_is_replaced: corrupt_log::run(LogPart::Tail);
        #[ignore = "long: corrupts the files of real nodes"]
        invariants_detect_a_rolled_back_data_directory: rolled_back::run();
    }
}
