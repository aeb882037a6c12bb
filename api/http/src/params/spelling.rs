//! Warns about misspelled parameters. Other unknown ones are ignored, because LinOTP's clients send many.

use super::Params;
use crate::endpoint_doc::Doc;

const WARNINGS_MAX: usize = 5;
const NAME_BYTES: std::ops::RangeInclusive<usize> = 3..=40;

impl Params {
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
