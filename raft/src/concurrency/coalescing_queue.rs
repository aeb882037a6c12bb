//! A bounded queue that coalesces reader wakeups.
//!
//! An ordinary channel wakes its reader for the first item. On a busy node, the reader then preempts the thread that
//! would produce the next item, and every command is sent separately. Here, the first writer defers the wakeup until
//! its thread has no other ready tasks, which adds no delay on an idle node.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::yield_now;

/// If a wakeup is still pending after this long, the next writer sends it, because the thread of the writer that was
/// going to send it may be busy.
const MAX_WAKE_DELAY: Duration = Duration::from_millis(2);

#[derive(Debug)]
struct QueueState<T> {
    waiting: VecDeque<T>,
    /// When the queue last became non-empty.
    non_empty_since: Instant,
    is_closed: bool,
}

#[derive(Debug)]
struct Shared<T> {
    items: Mutex<QueueState<T>>,
    not_empty: Notify,
    limit: usize,
}

/// The sending half. After it is dropped, the reader can still drain the queue.
#[derive(Debug)]
pub(crate) struct Writer<T>(Arc<Shared<T>>);

/// The receiving half. Dropping it discards all queued items.
#[derive(Debug)]
pub(crate) struct Reader<T>(Arc<Shared<T>>);

/// The reason why an item was not queued, together with the item.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PushError<T> {
    Full(T),
    Closed(T),
}

/// Wakes the reader on drop, unless an earlier writer is responsible for the wakeup.
#[derive(Debug)]
pub(crate) struct WakeGuard<'a>(Option<&'a Notify>);

impl WakeGuard<'_> {
    /// Yields to the other ready tasks on this thread, then wakes the reader.
    pub(crate) async fn wake_after_yield(self) {
        if self.0.is_some() {
            yield_now().await;
        }
    }
}

impl Drop for WakeGuard<'_> {
    fn drop(&mut self) {
        if let Some(filled) = self.0 {
            filled.notify_one();
        }
    }
}

/// Creates a queue that holds up to `limit` items.
pub(crate) fn queue<T>(limit: usize) -> (Writer<T>, Reader<T>) {
    let items = Mutex::new(QueueState {
        waiting: VecDeque::new(),
        non_empty_since: Instant::now(),
        is_closed: false,
    });
    let shared = Arc::new(Shared { items, not_empty: Notify::new(), limit });
    (Writer(shared.clone()), Reader(shared))
}

impl<T> Writer<T> {
    pub(crate) fn push(&self, item: T) -> Result<WakeGuard<'_>, PushError<T>> {
        let now = Instant::now();
        let mut items = self.0.items.lock();
        if items.is_closed {
            return Err(PushError::Closed(item));
        }
        if items.waiting.len() >= self.0.limit {
            return Err(PushError::Full(item));
        }
        let is_first = items.waiting.is_empty();
        items.waiting.push_back(item);
        if is_first {
            items.non_empty_since = now;
        } else if now.saturating_duration_since(items.non_empty_since) >= MAX_WAKE_DELAY {
            drop(items);
            self.0.not_empty.notify_one();
        }
        Ok(WakeGuard(is_first.then_some(&self.0.not_empty)))
    }

    pub(crate) fn len(&self) -> usize {
        self.0.items.lock().waiting.len()
    }
}

impl<T> Drop for Writer<T> {
    fn drop(&mut self) {
        self.0.items.lock().is_closed = true;
        self.0.not_empty.notify_one();
    }
}

impl<T> Reader<T> {
    /// Waits until the queue is non-empty. Returns false if it is empty and closed.
    pub(crate) async fn wait_non_empty(&self) -> bool {
        loop {
            {
                let items = self.0.items.lock();
                if !items.waiting.is_empty() || items.is_closed {
                    return !items.waiting.is_empty();
                }
            }
            self.0.not_empty.notified().await;
        }
    }

    /// Dequeues items until `max_count` or `max_bytes` is reached.
    pub(crate) fn take(&self, max_count: usize, max_bytes: usize, size: impl Fn(&T) -> usize) -> Vec<T> {
        let waiting = &mut self.0.items.lock().waiting;
        let mut bytes = 0;
        let fits = |item: &&T| {
            let had_room = bytes < max_bytes;
            bytes += size(item);
            had_room
        };
        let count = waiting.iter().take(max_count).take_while(fits).count();
        waiting.drain(..count).collect()
    }
}

impl<T> Drop for Reader<T> {
    fn drop(&mut self) {
        let mut items = self.0.items.lock();
        items.is_closed = true;
        items.waiting.clear();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::future::join_all;
    use futures::poll;

    use super::*;

    #[tokio::test]
    async fn concurrent_pushes_are_batched() {
        let (writer, reader) = queue(10);
        let writer = Arc::new(writer);
        let reading = tokio::spawn(async move { (reader.wait_non_empty().await, reader.take(10, 1, |_| 0)) });
        let write = |number| {
            let writer = writer.clone();
            tokio::spawn(async move { writer.push(number).unwrap().wake_after_yield().await })
        };
        join_all((0..5).map(write)).await;
        assert_eq!(reading.await.unwrap(), (true, vec![0, 1, 2, 3, 4]));
    }

    #[tokio::test]
    async fn cancelled_or_slow_first_writer_does_not_block_reader() {
        for cancels in [true, false] {
            let (writer, reader) = queue(10);
            let mut filled = pin!(reader.wait_non_empty());
            assert!(poll!(&mut filled).is_pending());
            let guard = writer.push(1).unwrap();
            assert!(poll!(&mut filled).is_pending());
            if cancels {
                drop(guard.wake_after_yield());
            } else {
                writer.0.items.lock().non_empty_since -= MAX_WAKE_DELAY;
                writer.push(2).unwrap();
            }
            assert!(poll!(filled).is_ready());
        }
    }

    #[tokio::test]
    async fn enforces_limits_and_detects_disconnect() {
        let (writer, reader) = queue(5);
        for size in [9, 2, 2, 2, 2] {
            writer.push(size).unwrap();
        }
        assert_eq!((writer.len(), writer.push(1).err()), (5, Some(PushError::Full(1))));
        drop(writer);
        for (count_max, expected) in [(5, vec![9]), (5, vec![2, 2]), (1, vec![2]), (5, vec![2])] {
            assert!(reader.wait_non_empty().await);
            assert_eq!(reader.take(count_max, 3, |size| *size), expected);
        }
        assert!(!reader.wait_non_empty().await);
        let (writer, _) = queue(5);
        assert_eq!(writer.push(1).err(), Some(PushError::Closed(1)));
    }
}
