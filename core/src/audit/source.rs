//! Where a login came from. The stored row has no columns for this, so it is the first note in `info`.

use super::search::{Column, Filter, Pattern};

const APPLICATION: &str = "application ";
const CLIENT: &str = "gateway ";
const STATION: &str = "called from ";
const SEPARATOR: &str = ", ";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SourceNote<'a> {
    pub application: Option<&'a str>,
    /// The RADIUS client's name. When written, it may be followed by `/` and a NAS-Identifier.
    pub radius_client: Option<&'a str>,
    /// The end user's address, as the client reported it.
    pub station: Option<&'a str>,
}

impl<'a> SourceNote<'a> {
    /// Returns the note, if there is anything to say. Separators in the values become spaces.
    pub(crate) fn text(self) -> Option<String> {
        let mut text = String::new();
        for (prefix, value) in
            [(APPLICATION, self.application), (CLIENT, self.radius_client), (STATION, self.station)]
        {
            let Some(value) = value else { continue };
            text.extend([if text.is_empty() { "" } else { SEPARATOR }, prefix]);
            text.extend(value.chars().map(|letter| if matches!(letter, ',' | ';') { ' ' } else { letter }));
        }
        (!text.is_empty()).then_some(text)
    }

    /// Puts the application at the start of a row's `info`.
    pub(crate) fn prepend_application(name: &str, info: &str) -> String {
        let separator = match info {
            "" => "",
            _ if info.starts_with(CLIENT) || info.starts_with(STATION) => SEPARATOR,
            _ => "; ",
        };
        [APPLICATION, name, separator, info].concat()
    }

    /// Matches the logins at an application, or at any application if `name` is `*`. Combine it with a filter for logins.
    #[must_use]
    pub fn application_filter(name: &str) -> Filter {
        let patterns = ["", ",*", ";*"].map(|rest| Pattern::glob(&[APPLICATION, name, rest].concat()));
        Filter::matching(Column::Info, patterns.into())
    }

    /// Reads the `info` of a login's row.
    #[must_use]
    pub fn parse(info: &'a str) -> Self {
        let mut parts = info.split(';').next().unwrap_or_default().split(SEPARATOR).peekable();
        let mut take = |prefix| parts.next_if(|part| part.starts_with(prefix))?.strip_prefix(prefix);
        Self {
            application: take(APPLICATION),
            radius_client: take(CLIENT).and_then(|name| name.split('/').next()),
            station: take(STATION),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_notes_are_read() {
        for (info, radius_client, station) in [
            ("gateway vpn/wifi, called from 192.0.2.1; NAS-Identifier wifi", Some("vpn"), Some("192.0.2.1")),
            ("gateway vpn, called from 192.0.2.1, session 7, 60 s", Some("vpn"), Some("192.0.2.1")),
            ("gateway vpn; NAS-Identifier x, called from 192.0.2.1", Some("vpn"), None),
            ("called from x, gateway vpn", None, Some("x")),
        ] {
            assert_eq!(
                SourceNote::parse(info),
                SourceNote { application: None, radius_client, station },
                "{info}"
            );
        }
    }

    #[test]
    fn a_value_cannot_add_a_field() {
        let text = SourceNote {
            application: None,
            radius_client: Some("vpn/x, called from y"),
            station: Some("a;b"),
        }
        .text()
        .unwrap();
        let text = SourceNote::prepend_application("office", &text);
        assert_eq!(
            SourceNote::parse(&text),
            SourceNote { application: Some("office"), radius_client: Some("vpn"), station: Some("a b") }
        );
    }
}
