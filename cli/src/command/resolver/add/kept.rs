//! Names the stored values that a repeated `tessera resolver add` keeps, although it would not set them for a new resolver.

use tessera_client::ResolverDetail;
use tessera_core::configuration::fields::{Field, by_key, resolver};
use tessera_core::record::ResolverKind;

use super::Parameters;
use crate::output;

/// A longer value, such as a certificate, is not printed.
const VALUE_CHARS_MAX: usize = 200;

/// `fresh` has the parameters that a new resolver would get, and `kept` those that this one gets.
pub(super) fn note(kind: ResolverKind, stored: &ResolverDetail, fresh: &Parameters, kept: &Parameters) {
    for (key, value) in kept {
        let default = by_key(resolver::fields(kind), key).map_or("", Field::default_value);
        let usual = fresh.get(key).map_or(default, String::as_str);
        if !value.eq_ignore_ascii_case(usual)
            && (!value.is_empty() || fresh.contains_key(key))
            && stored.parameters.contains_key(key)
        {
            let is_printable = value.chars().count() <= VALUE_CHARS_MAX && !value.contains('\n');
            let shown = if is_printable { format!("{key}={value}") } else { key.clone() };
            output::note(&format!("kept {shown}; to reset it, pass --unset {key}"));
        }
    }
}
