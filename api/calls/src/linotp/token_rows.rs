//! Token list rows. Long lists are built lazily while the reply is written, which bounds memory use.

use std::io;
use std::sync::Arc;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::batches;
use tessera_api_http::reply::{BatchSender, LazyList};
use tessera_core::decide::tokens::show::{
    LargePage, NextRows, Rows, ShowTokens, StreamTokens, TokenPage, TokenRow,
};
use tessera_node::PinnedList;
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

/// The rows of a page, in order. A long page must be iterated on a blocking thread.
pub(crate) struct TokenRows {
    pub(crate) should_stream: bool,
    pub(crate) rows: Box<dyn Iterator<Item = io::Result<TokenRow>> + Send>,
}

impl TokenRows {
    /// Maps the rows into a lazily serialized sequence.
    pub(crate) fn map_lazily<T: 'static>(
        self,
        convert: impl Fn(TokenRow) -> T + Send + 'static,
    ) -> LazyList<T> {
        LazyList::new(self.rows.map(move |row| row.map(&convert)))
    }
}

impl From<Vec<TokenRow>> for TokenRows {
    fn from(rows: Vec<TokenRow>) -> Self {
        Self { should_stream: false, rows: Box::new(rows.into_iter().map(Ok)) }
    }
}

pub(crate) async fn list_tokens(call: &Call, show: ShowTokens) -> Result<TokenPage<TokenRows>, Failure> {
    let (page, pinned) = call.run_list(StreamTokens(show)).await?;
    Ok(page.map(|rows| match rows {
        Rows::All(rows) => rows.into(),
        Rows::Deferred(page) => {
            let (sender, rows) = batches();
            tokio::spawn(produce_rows(page, pinned.release_user_permit(), sender).instrument(request_span()));
            TokenRows { should_stream: true, rows: Box::new(rows) }
        }
    }))
}

/// Builds rows on demand and releases the list permit when done.
async fn produce_rows(page: Arc<LargePage>, pinned: PinnedList, batches: BatchSender<TokenRow>) {
    let mut offset = Some(0);
    while let Some(from) = offset {
        let rows = match pinned.reply(&NextRows { page: Arc::clone(&page), from }).await {
            Ok(Ok((until, rows))) => {
                offset = until;
                rows
            }
            Ok(Err(refusal)) => return tracing::warn!(%refusal, "failed to build token list rows"),
            Err(error) => return tracing::warn!(%error, "failed to build token list rows"),
        };
        if !batches.send(rows).await {
            return;
        }
    }
    batches.finish().await;
}
