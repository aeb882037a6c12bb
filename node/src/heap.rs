//! Large futures on the heap.

use std::pin::Pin;

/// As `Box::pin(make())`, but the room is there first, so that the future can be made in it.
///
/// A future has room for all its states, kilobytes in the case of a request. Made on the stack it is copied whole, although
/// nearly none of it is filled yet.
#[inline]
pub fn in_place<F>(make: impl FnOnce() -> F) -> Pin<Box<F>> {
    let room = Box::new_uninit();
    Box::into_pin(Box::write(room, make()))
}
