//! Reads user fields from JSON resources.

use std::collections::BTreeMap;

use serde_json::Value;
use tessera_core::user::{UserEntry, UserId};

use super::client::{Result, invalid_reply};
use super::group_names::is_group_attribute;
use crate::resolver::account::with_mapped_status;
use crate::resolver::definition::{Definition, DefinitionError};

/// Returns an attribute, or null. Names are case-insensitive (RFC 7643, section 2.1).
pub(super) fn attribute<'a>(resource: &'a Value, name: &str) -> &'a Value {
    let ignoring_case = || {
        resource.as_object()?.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
    };
    resource.get(name).or_else(ignoring_case).unwrap_or(&Value::Null)
}

pub(super) fn text(resource: &Value, name: &str) -> Option<String> {
    scalar(attribute(resource, name))
}

pub(super) fn required(resource: &Value, name: &str) -> Result<String> {
    // Fractions and numbers beyond 64 bits are rounded, which could make two IDs equal.
    text(resource, name)
        .filter(|_| !attribute(resource, name).is_f64())
        .ok_or_else(|| invalid_reply(&format!("a resource without {name}")))
}

/// Returns the values of an attribute that may have any number of them.
pub(super) fn items<'a>(resource: &'a Value, name: &str) -> &'a [Value] {
    let value = attribute(resource, name);
    if value.is_null() { &[] } else { value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) }
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => (!text.is_empty()).then(|| text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// An attribute in SCIM's notation: `SCHEMA:name[type eq "TYPE"].child`, where only the name is required.
#[derive(Debug)]
struct Path {
    schema: Option<String>,
    name: String,
    item_type: Option<String>,
    child: String,
}

impl Path {
    fn parse(text: &str) -> Option<Self> {
        let (schema, rest) =
            text.rsplit_once(':').map_or((None, text), |(urn, rest)| (Some(urn.to_owned()), rest));
        let (rest, child) = rest.split_once('.').unwrap_or((rest, "value"));
        let (name, item_type) = match rest.split_once("[type eq \"") {
            Some((name, filter)) => (name, Some(filter.strip_suffix("\"]")?.to_owned())),
            None => (rest, None),
        };
        let is_name = |name: &str| {
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
        };
        let is_allowed = |name: &str| is_name(name) && !name.eq_ignore_ascii_case("password");
        // Core attributes are not nested under their schema.
        let schema = schema.filter(|urn| urn != "urn:ietf:params:scim:schemas:core:2.0:User");
        (is_allowed(name) && is_allowed(child)).then(|| Self {
            schema,
            name: name.to_owned(),
            item_type,
            child: child.to_owned(),
        })
    }

    /// Returns the values, starting with the primary one.
    fn values(&self, resource: &Value) -> Vec<String> {
        let resource = self.schema.as_ref().map_or(resource, |schema| attribute(resource, schema));
        let mut found: Vec<&Value> = items(resource, &self.name).iter().collect();
        if let Some(expected) = &self.item_type {
            found.retain(|item| {
                text(item, "type").is_some_and(|actual| actual.eq_ignore_ascii_case(expected))
            });
        }
        found.sort_by_key(|item| attribute(item, "primary").as_bool() != Some(true));
        let values = found.into_iter().filter_map(|item| scalar(item).or_else(|| text(item, &self.child)));
        // SCIM recommends URIs for phone numbers, but SMS gateways expect the number alone.
        values.map(|value| value.trim_start_matches("tel:").to_owned()).collect()
    }
}

/// The attribute that each user field is read from.
#[derive(Debug)]
pub(super) struct AttributeMap(BTreeMap<String, Path>);

impl AttributeMap {
    /// Applies the parameter `ATTRIBUTES` to `defaults`. An empty attribute removes the field.
    pub(super) fn read(
        definition: &Definition<'_>,
        defaults: &[(&str, &str)],
    ) -> Result<Self, DefinitionError> {
        let configured = definition.mapping("ATTRIBUTES")?;
        let mut all: BTreeMap<&str, &str> = defaults.iter().copied().collect();
        all.extend(configured.iter().map(|(field, path)| (field.trim(), path.trim())));
        Self::parse(all)
    }

    pub(super) fn parse(all: BTreeMap<&str, &str>) -> Result<Self, DefinitionError> {
        let parse = |(field, path): (&str, &str)| {
            let is_reserved =
                matches!(field, "username" | "userid" | "password") || is_group_attribute(field);
            let parsed = Path::parse(path).filter(|_| !is_reserved).map(|path| (field.to_owned(), path));
            parsed.ok_or_else(|| {
                DefinitionError::invalid("ATTRIBUTES", format!("cannot map '{field}' to '{path}'"))
            })
        };
        all.into_iter().filter(|(_, path)| !path.is_empty()).map(parse).collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn top_level_names(&self) -> impl Iterator<Item = &str> {
        self.0.values().map(|path| path.name.as_str())
    }

    pub(super) fn to_entry(&self, resource: &Value, login_attribute: &str) -> Result<UserEntry> {
        let (id, login) = (required(resource, "id")?, required(resource, login_attribute)?);
        let identity = [("userid".to_owned(), id.clone()), ("username".to_owned(), login.clone())];
        let mut entry =
            UserEntry { ignores_case: true, ..UserEntry::new(UserId::from(id), login, identity.into()) };
        for (field, path) in &self.0 {
            let values = path.values(resource);
            entry.attributes.insert(field.clone(), values.first().cloned().unwrap_or_default());
            if values.len() > 1 {
                entry.multi_valued.insert(field.clone(), values);
            }
        }
        Ok(with_mapped_status(entry))
    }
}
