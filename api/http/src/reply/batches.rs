//! The channel from asynchronous work, which produces items in batches, to the thread that writes them.

use std::io;

use tokio::sync::mpsc::{Receiver, Sender, channel};

/// Takes batches; waits until the previous one is being written.
pub struct BatchSender<T>(Sender<Option<Vec<T>>>);

/// The items one by one, for a thread for blocking work. Ends with an error unless the sender said that there are no more.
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
    /// False if nobody is reading any more.
    pub async fn send(&self, items: Vec<T>) -> bool {
        self.0.send(Some(items)).await.is_ok()
    }

    /// Says that there are no more items.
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
                    return Some(Err(io::Error::other("the rest of it could not be made")));
                }
            }
        }
    }
}
