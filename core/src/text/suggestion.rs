//! Suggests what a misspelled name was meant to be.

/// Returns the known name that `name` most resembles, unless more than a third of it differs.
pub(crate) fn nearest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let name = name.to_lowercase();
    let distance = |known: &'a str| {
        let other = known.to_lowercase();
        let differs_by_prefix = other.ends_with(&format!(".{name}")) || name.ends_with(&format!(".{other}"));
        (if differs_by_prefix { 1 } else { strsim::osa_distance(&name, &other) }, known)
    };
    known.map(distance).min().filter(|(distance, _)| *distance <= name.len() / 3).map(|(_, known)| known)
}

/// Returns the end of an error message, which is empty if nothing resembles `name`.
pub(crate) fn did_you_mean<'a>(name: &'a str, known: impl Iterator<Item = &'a str>) -> String {
    nearest(name, known).map(|known| format!(" (did you mean {known}?)")).unwrap_or_default()
}
