//! The named schemas, which become the classes of a generated client.

use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};
use tessera_api_http::endpoint_doc::SchemaFn;

const LOCATION: &str = "/components/schemas";

pub(super) struct Schemas {
    generator: SchemaGenerator,
    /// The schemas that have no Rust type: request bodies and envelopes.
    defined: Map<String, Value>,
}

impl Schemas {
    pub(super) fn new() -> Self {
        let settings = SchemaSettings::draft2020_12().for_serialize();
        let settings = settings.with(|settings| settings.definitions_path = LOCATION.into());
        Self { generator: settings.into_generator(), defined: Map::new() }
    }

    /// Returns the schema of a Rust type, which is a reference if the type has a name.
    pub(super) fn of(&mut self, schema: SchemaFn) -> Value {
        schema(&mut self.generator).to_value()
    }

    /// Names a schema and returns a reference to it.
    ///
    /// If a different schema has that name, this appends a digit, as `schemars` does. A test rejects such names.
    pub(super) fn define(&mut self, name: &str, schema: Value) -> Value {
        if self.defined.get(name).is_some_and(|known| *known != schema) {
            return self.define(&format!("{name}2"), schema);
        }
        self.defined.insert(name.to_owned(), schema);
        reference(name)
    }

    pub(super) fn finish(mut self) -> Map<String, Value> {
        for (name, schema) in self.generator.take_definitions(true) {
            self.define(&name, schema);
        }
        self.defined
    }
}

pub(super) fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#{LOCATION}/{name}") })
}

/// Names a schema after its endpoint, such as `AdminInitReply`, so that the name is as stable as the path.
pub(super) fn name_for(path: &str, suffix: &str) -> String {
    let words = path.split(|c: char| !c.is_ascii_alphanumeric()).filter_map(|word| word.split_at_checked(1));
    words.map(|(first, rest)| first.to_uppercase() + rest).collect::<String>() + suffix
}

/// Returns a schema that allows each of the alternatives, or `None` if there are none.
pub(super) fn any_of(mut alternatives: Vec<Value>) -> Option<Value> {
    alternatives.dedup();
    if alternatives.len() > 1 { Some(json!({ "anyOf": alternatives })) } else { alternatives.pop() }
}

pub(super) fn insert(object: &mut Value, name: &str, member: Value) {
    if let Some(object) = object.as_object_mut() {
        object.insert(name.to_owned(), member);
    }
}

#[cfg(test)]
mod tests {
    use tessera_api_http::reply::Message;

    use super::*;

    #[test]
    fn colliding_names_end_in_a_digit() {
        let mut schemas = Schemas::new();
        schemas.of(SchemaGenerator::subschema_for::<Message>);
        for (name, kind) in [
            ("Message", "string"),
            ("Same", "string"),
            ("Same", "string"),
            ("Other", "string"),
            ("Other", "null"),
        ] {
            schemas.define(name, json!({ "type": kind }));
        }
        assert_eq!(
            Vec::from_iter(schemas.finish().keys()),
            ["Message", "Message2", "Other", "Other2", "Same"]
        );
    }
}
