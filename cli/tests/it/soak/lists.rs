//! Lists of 100,000 tokens.

#[test]
#[ignore = "soak: imports 100,000 tokens"]
fn ten_lists_of_all_tokens_take_little_memory_and_hold_up_no_login() {
    crate::lists::list_ten_times_during_logins(100_000);
}
