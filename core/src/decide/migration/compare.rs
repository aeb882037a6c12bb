//! `migration/compare`: compares the old server's tokens with Tessera's. The reply has field names but no values.

use tessera_proto::migration::{ComparisonState, TokenComparison};

use super::draft::{References, convert, parse_serial};
use super::fields::Field;
use super::require_owner;
use super::source::SourceToken;
use super::tokens::{ExistingToken, was_deleted};
use crate::decide::prelude::*;

#[derive(Clone, Debug, Default)]
pub struct CompareTokens(pub Vec<SourceToken>);

impl Request for CompareTokens {
    /// One result for each token.
    type Reply = Vec<TokenComparison>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<TokenComparison>, Stop> {
        require_owner(cx)?;
        cx.audit.success = true;
        cx.note(&format!("compared: {}", self.0.len()));
        let mut rows = Vec::with_capacity(self.0.len());
        for source in &self.0 {
            let ((state, fields), error) = match compare(cx, source) {
                Err(Stop::Refuse(refusal)) => {
                    ((ComparisonState::Failed, Vec::new()), Some(refusal.to_string()))
                }
                result => (result?, None),
            };
            let differences = fields.iter().map(|field| field.name().to_owned()).collect();
            rows.push(TokenComparison { serial: source.serial.clone(), state, differences, error });
        }
        Ok(rows)
    }
}

fn compare(cx: &mut Context<'_>, source: &SourceToken) -> Result<(ComparisonState, Vec<Field>), Stop> {
    if was_deleted(cx, &parse_serial(source)?) {
        return Ok((ComparisonState::DeletedInTessera, Vec::new()));
    }
    let converted = convert(cx, source, References::Optional)?;
    let Some(existing) = ExistingToken::find(cx, source, &converted)? else {
        return Ok((ComparisonState::Missing, Vec::new()));
    };
    let state = match (existing.differences.is_empty(), existing.is_behind) {
        (false, _) => ComparisonState::Different,
        (true, true) => ComparisonState::Behind,
        (true, false) => ComparisonState::Equal,
    };
    Ok((state, existing.differences))
}
