//! `migration/compare`: compares the old server's tokens with Tessera's. The reply has field names but no values.

use super::access::require_owner;
use super::draft::{References, convert, parse_serial};
use super::fields::Field;
use super::source::SourceToken;
use super::tokens::{ExistingToken, was_deleted};
use crate::context::{Context, Request};
use crate::decision::{Refusal, Stop};

#[derive(Clone, Debug, Default)]
pub struct CompareTokens(pub Vec<SourceToken>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comparison {
    Equal,
    /// The tokens match, but the old server has seen logins that Tessera has not.
    Behind,
    Different(Vec<Field>),
    Missing,
    DeletedInTessera,
    Failed(Refusal),
}

impl Comparison {
    /// Returns the name used in replies.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Equal => "equal",
            Self::Behind => "behind",
            Self::Different(_) => "different",
            Self::Missing => "missing",
            Self::DeletedInTessera => "deleted_in_tessera",
            Self::Failed(_) => "failed",
        }
    }
}

impl Request for CompareTokens {
    /// One result for each token.
    type Reply = Vec<Comparison>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Comparison>, Stop> {
        require_owner(cx)?;
        cx.audit.success = true;
        cx.note(&format!("compared: {}", self.0.len()));
        let compare_or_fail = |source| match compare(cx, source) {
            Err(Stop::Refuse(refusal)) => Ok(Comparison::Failed(refusal)),
            result => result,
        };
        self.0.iter().map(compare_or_fail).collect()
    }
}

fn compare(cx: &mut Context<'_>, source: &SourceToken) -> Result<Comparison, Stop> {
    if was_deleted(cx, &parse_serial(source)?) {
        return Ok(Comparison::DeletedInTessera);
    }
    let converted = convert(cx, source, References::Optional)?;
    Ok(match ExistingToken::find(cx, source, &converted)? {
        None => Comparison::Missing,
        Some(existing) if !existing.differences.is_empty() => Comparison::Different(existing.differences),
        Some(existing) if existing.is_behind => Comparison::Behind,
        Some(_) => Comparison::Equal,
    })
}
