//! Notices misspelled parameters. Other unknown ones are ignored, because LinOTP's clients send many.

use tessera_core::decision::Refusal;
use tessera_proto::{Param, ParamType};

use super::{Params, invalid_param};
use crate::endpoint_doc::Doc;

const WARNINGS_MAX: usize = 5;
const NAME_BYTES: std::ops::RangeInclusive<usize> = 3..=40;

impl Params {
    /// Refuses what an operation would silently drop: a value that follows another of its name, and a parameter that is
    /// one slip away from a known one. Without `realms` or `groups`, for example, a change covers everyone.
    pub(crate) fn refuse_slips(&self, known: &[Param]) -> Result<(), Refusal> {
        for (name, _) in self.iter() {
            // Some libraries number the elements of a list, as in `realms[0]` or `realms.0`.
            let stem = name.split(['[', '.']).next().unwrap_or(name);
            let is_meant = |param: &&Param| distance(stem, param.name).is_some_and(|slips| slips <= 1);
            let brackets = if stem == name { "" } else { "[]" };
            let problem = match known.iter().find(|param| param.name == name) {
                Some(param) => (matches!(param.kind, ParamType::List | ParamType::Text)
                    && self.repeated.contains(name))
                .then(|| format!("was sent twice; use '{name}[]' for a list")),
                None => known
                    .iter()
                    .find(is_meant)
                    .map(|param| format!("unknown parameter; use '{}{brackets}'", param.name)),
            };
            if let Some(problem) = problem {
                return Err(invalid_param(name, problem));
            }
        }
        Ok(())
    }

    /// Returns a warning for each unknown parameter that resembles one that was not sent.
    pub(crate) fn spelling_warnings(&self, doc: &Doc) -> Vec<String> {
        let names = || self.iter().map(|(name, _)| name);
        let warning = |name: &str| {
            let similar =
                doc.all_params().filter_map(|known| Some((distance(name, known.name)?, known.name)));
            let (_, known) = similar.min()?;
            let is_sent = names().any(|sent| sent.eq_ignore_ascii_case(known));
            (!is_sent).then(|| format!("unknown parameter '{name}' was ignored; did you mean '{known}'?"))
        };
        let unknown = names().filter(|name| NAME_BYTES.contains(&name.len()) && !doc.has_param(name));
        unknown.filter_map(warning).take(WARNINGS_MAX).collect()
    }
}

/// Returns the edit distance if `name` is a typo, an abbreviation or a longer form of `known`.
fn distance(name: &str, known: &str) -> Option<usize> {
    let (name, known) = (name.to_ascii_lowercase(), known.to_ascii_lowercase());
    let distance = strsim::osa_distance(&name, &known);
    let typos_max = if known.len() > 5 { 2 } else { 1 };
    let is_longer_form =
        NAME_BYTES.contains(&known.len()) && (name.starts_with(&known) || name.ends_with(&known));
    (distance <= typos_max || is_longer_form || known.starts_with(&name)).then_some(distance)
}
