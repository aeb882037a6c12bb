//! Token list pagination.

use std::ops::Range;

use tessera_texts::text;

use super::{ROWS_MAX, ShowTokens};
use crate::context::Context;
use crate::decision::Refusal;
use crate::decision::facts::SerialPage;

/// Rows per page if `pagesize` was sent but is not a positive number.
const PAGE_SIZE_FALLBACK: u64 = 20;

/// Returns the page's index range within all matches.
pub(super) fn range(page: &SerialPage, found: usize) -> Range<usize> {
    let first =
        usize::try_from(page.number.saturating_sub(1).saturating_mul(page.size)).unwrap_or(usize::MAX);
    let size = usize::try_from(page.size).unwrap_or(usize::MAX);
    let end = first.saturating_add(size).min(found);
    first.min(end)..end
}

fn parse_positive(text: &str) -> Option<u64> {
    text.trim().parse().ok().filter(|number| *number > 0)
}

impl ShowTokens {
    /// Returns the page size, or `None` if the request is not paginated.
    fn effective_page_size(&self, cx: &mut Context<'_>) -> Option<u64> {
        self.page.as_ref()?;
        Some(match self.page_size.as_deref().filter(|text| !text.is_empty()) {
            Some(size) => parse_positive(size).unwrap_or(PAGE_SIZE_FALLBACK),
            None => u64::from(cx.view.configuration().settings.page_size().max(1)),
        })
    }

    /// Returns true if the page can have more than [`ROWS_MAX`] rows.
    pub(super) fn may_be_large(&self, cx: &mut Context<'_>) -> bool {
        self.effective_page_size(cx)
            .and_then(|size| usize::try_from(size).ok())
            .is_none_or(|size| size > ROWS_MAX)
    }

    /// Computes the pagination for `found` matches. Without `page`, all matches are returned on a single page.
    pub(super) fn page(&self, cx: &mut Context<'_>, found: usize) -> Result<SerialPage, Refusal> {
        let tokens = u64::try_from(found).unwrap_or(u64::MAX);
        let (Some(number), Some(size)) = (self.page.as_deref(), self.effective_page_size(cx)) else {
            return Ok(SerialPage { number: 1, size: tokens, pages: 1, tokens, ..SerialPage::default() });
        };
        let number = parse_positive(number).unwrap_or(1);
        let pages = tokens.div_ceil(size);
        if number > pages.max(1) && !self.allow_page_past_end {
            let problem = text!(error_page_number_out_range, number, pages);
            return Err(Refusal::invalid("page", problem));
        }
        Ok(SerialPage { number, size, pages, tokens, ..SerialPage::default() })
    }
}
