//! All faults combined, for a configurable duration.

use tessera_chaos_tests::scenario::mixed;

scenarios! {
    #[ignore = "chaos: every kind of fault, for over a minute"]
    nothing_is_lost_or_accepted_twice_whatever_breaks: mixed::run();
}
