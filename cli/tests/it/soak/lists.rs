//! Soak tests that list 100,000 tokens.

#[test]
#[ignore = "soak: imports 100,000 tokens"]
fn large_lists_use_bounded_memory_and_do_not_block_logins() {
    crate::lists::list_ten_times_during_logins(100_000);
}
