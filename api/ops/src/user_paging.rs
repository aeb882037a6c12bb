//! Sorting and pagination of user lists. Users are converted to rows lazily.

use std::cmp::Reverse;

use tessera_core::decide::tokens::show::ROWS_MAX;
use tessera_core::decide::users::userlist::ListedUser;

/// Sorts users by a string key. The sort is stable.
pub fn sort(users: &mut [ListedUser], descending: bool, key: impl Fn(&ListedUser) -> String) {
    if descending {
        users.sort_by_cached_key(|user| Reverse(key(user)));
    } else {
        users.sort_by_cached_key(key);
    }
}

/// Selects a page of users. The returned flag is true if the page is large enough to be streamed.
pub fn paginate(
    users: Vec<ListedUser>,
    skip: u64,
    take: u64,
) -> (bool, impl ExactSizeIterator<Item = ListedUser> + Send + 'static) {
    let count = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
    let page = users.into_iter().skip(count(skip)).take(count(take));
    (page.len() > ROWS_MAX, page)
}
