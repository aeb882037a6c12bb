//! A channel that passes batches from an async producer to a blocking writer.

use std::io;

use tokio::sync::mpsc::{Receiver, Sender, channel};

/// The sending half. Waits until the writer has taken the previous batch.
pub struct BatchSender<T>(Sender<Option<Vec<T>>>);

/// A blocking iterator over the items. Ends with an error if the sender is dropped without calling `finish`.
pub struct Batches<T> {
    batches: Receiver<Option<Vec<T>>>,
    next: std::vec::IntoIter<T>,
    has_ended: bool,
}

pub fn batches<T>() -> (BatchSender<T>, Batches<T>) {
    let (sender, batches) = channel(1);
    (BatchSender(sender), Batches { batches, next: Vec::new().into_iter(), has_ended: false })
}

impl<T: Send> BatchSender<T> {
    /// Returns false if the receiver was dropped.
    pub async fn send(&self, items: Vec<T>) -> bool {
        self.0.send(Some(items)).await.is_ok()
    }

    /// Signals the end of the items.
    pub async fn finish(self) {
        let _ = self.0.send(None).await;
    }
}

impl<T> Iterator for Batches<T> {
    type Item = io::Result<T>;

    fn next(&mut self) -> Option<io::Result<T>> {
        loop {
            if let Some(item) = self.next.next() {
                return Some(Ok(item));
            }
            if self.has_ended {
                return None;
            }
            match self.batches.blocking_recv() {
                Some(Some(items)) => self.next = items.into_iter(),
                Some(None) => self.has_ended = true,
                None => {
                    self.has_ended = true;
                    return Some(Err(io::Error::other("failed to produce the remaining items")));
                }
            }
        }
    }
}
