//! A resolver's parameters during their translation.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use tessera_client::Secret;
use yaml_rust2::parser::{Event, Parser};

use crate::database::is_true;
use crate::report::{Direction, Entry, Logins};

pub(super) struct Parameters<'a> {
    resolver: &'a str,
    pub(super) entry: &'a mut Entry,
    pub(super) values: BTreeMap<String, Secret>,
}

impl<'a> Parameters<'a> {
    pub(super) const fn new(resolver: &'a str, entry: &'a mut Entry) -> Self {
        Self { resolver, entry, values: BTreeMap::new() }
    }

    pub(super) fn get(&self, key: &str) -> &str {
        self.values.get(key).map_or("", Secret::expose)
    }

    pub(super) fn is_on(&self, key: &str) -> bool {
        is_true(self.get(key))
    }

    pub(super) fn set(&mut self, key: &str, value: impl Into<String>) {
        self.values.insert(key.to_owned(), Secret::new(value.into()));
    }

    pub(super) fn report_loss(&mut self, direction: Direction, reason: impl Into<String>) {
        self.entry.note(reason).affect(direction, Logins::in_resolver(self.resolver));
    }

    /// Rewrites a mapping as JSON, and adds `overrides`. privacyIDEA reads mappings as YAML.
    pub(super) fn convert_mapping(&mut self, key: &str, overrides: &[(&str, &str)]) {
        let Some(mut mapping) = parse_mapping(self.get(key)) else {
            return self.report_loss(Direction::MayReject, format!("{key} is not a mapping of names"));
        };
        mapping.extend(overrides.iter().map(|&(field, name)| (field.to_owned(), Value::from(name))));
        self.set(key, Value::Object(mapping).to_string());
    }
}

/// Reads events instead of a document, which allows repeated keys as Python does, and expands no aliases.
fn parse_mapping(text: &str) -> Option<Map<String, Value>> {
    let mut parser = Parser::new_from_str(text);
    let (mut mapping, mut key, mut has_started) = (Map::new(), None, false);
    loop {
        match parser.next_token().ok()?.0 {
            Event::StreamStart | Event::DocumentStart | Event::MappingEnd | Event::DocumentEnd => {}
            Event::MappingStart(..) if !has_started => has_started = true,
            Event::Scalar(text, ..) if has_started => match key.take() {
                None => key = Some(text),
                Some(_) if matches!(text.as_str(), "" | "~" | "null") => {}
                Some(field) => mapping.extend([(field, Value::from(text))]),
            },
            Event::StreamEnd => return Some(mapping),
            Event::Nothing
            | Event::Alias(_)
            | Event::Scalar(..)
            | Event::SequenceStart(..)
            | Event::SequenceEnd
            | Event::MappingStart(..) => return None,
        }
    }
}
