//! Notices parameters that would be lost. LinOTP's endpoints only warn of misspelled ones, because its clients send many
//! that are unknown.

use tessera_core::decision::Refusal;
use tessera_proto::ParamType;

use super::{Params, invalid_param};
use crate::endpoint_doc::Doc;

const WARNINGS_MAX: usize = 5;
const NAME_BYTES: std::ops::RangeInclusive<usize> = 3..=40;

impl Params {
    /// Refuses what an endpoint would silently drop. Without `realms` or `groups`, for example, a change covers everyone.
    pub(crate) fn refuse_dropped(&self, doc: &Doc) -> Result<(), Refusal> {
        if let Some(problem) = &self.unread {
            return Err(invalid_param("request", problem.to_string()));
        }
        let kind_of = |name: &str| {
            let param = doc.all_params().find(|param| param.name == name)?;
            Some(if param.is_comma_list { ParamType::List } else { param.kind })
        };
        let values = self.entries.iter().map(|(name, _)| (name, false));
        for (name, is_file) in values.chain(self.files.iter().map(|(name, ..)| (name, true))) {
            let problem = match kind_of(name) {
                None if doc.all_params().next().is_none() => "this endpoint has no parameters".to_owned(),
                None => {
                    let names: Vec<&str> = doc.all_params().map(|param| param.name).collect();
                    format!("unknown parameter; expected {}", names.join(", "))
                }
                Some(kind) if is_file && kind != ParamType::File => "cannot be sent as a file".to_owned(),
                Some(_) if is_file && self.has(name) => "was sent both as a file and as text".to_owned(),
                Some(ParamType::List) if self.repeated.contains(name) => {
                    format!("was sent twice; use '{name}[]' for a list")
                }
                Some(kind) if kind != ParamType::List && self.is_repeated(name) => {
                    "takes one value, but was sent twice or as a list".to_owned()
                }
                Some(_) => continue,
            };
            return Err(invalid_param(&format!("{name:.64}"), problem));
        }
        match self.blank.iter().find(|name| kind_of(name) == Some(ParamType::List)) {
            Some(name) => Err(invalid_param(name, "is null or has an empty element; send [] for none")),
            None => Ok(()),
        }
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
