//! An operation's summary and parameters, as its struct and doc comments give them.

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::Value;

#[derive(Debug)]
pub struct Description {
    /// The first paragraph of the doc comment.
    pub summary: &'static str,
    pub notes: &'static str,
    /// The required parameters come first.
    pub params: Vec<Param>,
}

#[derive(Clone, Copy, Debug)]
pub struct Param {
    pub name: &'static str,
    pub kind: ParamType,
    /// Whether this text is a comma-separated list, which may also be sent as a list.
    pub is_comma_list: bool,
    pub location: ParamLocation,
    pub required: bool,
    pub description: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParamLocation {
    /// In the query string, the form or the JSON object.
    QueryOrBody,
    Path,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParamType {
    Text,
    /// A password, PIN, seed or OTP.
    Secret,
    /// A non-negative integer.
    Number,
    /// `true` or `false` (also `1`, `yes`, `0`, `no`).
    Flag,
    /// The parameter must be one of the listed values.
    OneOf(&'static [&'static str]),
    /// An array in JSON, a repeated `name[]` in a form, or a single string.
    List,
    /// An uploaded file.
    File,
}

impl Description {
    /// Leaks its texts, because each operation is described once and for the life of the process.
    pub(crate) fn of<T: JsonSchema>(takes_file: bool) -> Self {
        let settings = SchemaSettings::default().with(|settings| settings.inline_subschemas = true);
        let schema: &Value = Box::leak(Box::new(settings.into_generator().root_schema_for::<T>().to_value()));
        let location = ParamLocation::QueryOrBody;
        let properties = schema.get("properties").and_then(Value::as_object).into_iter().flatten();
        let fields = properties.map(|(name, property)| Param {
            name,
            kind: param_type(property),
            is_comma_list: words(property, "format").eq(["comma-separated"]),
            location,
            required: words(schema, "required").any(|required| required == name),
            description: paragraphs(property).join(" ").leak(),
        });
        let description = "The content, as described above.";
        let file = Param {
            name: "file",
            kind: ParamType::File,
            is_comma_list: false,
            location,
            required: true,
            description,
        };
        let mut params: Vec<_> = takes_file.then_some(file).into_iter().chain(fields).collect();
        params.sort_by_key(|param| !param.required);
        let text: &str = paragraphs(schema).join("\n\n").leak();
        let (summary, notes) = text.split_once("\n\n").unwrap_or((text, ""));
        Self { summary, notes, params }
    }
}

fn param_type(property: &'static Value) -> ParamType {
    let has_type = |name| words(property, "type").any(|word| word == name);
    if property.get("enum").is_some() {
        ParamType::OneOf(words(property, "enum").collect::<Vec<_>>().leak())
    } else if words(property, "format").eq(["password"]) {
        ParamType::Secret
    } else if has_type("boolean") {
        ParamType::Flag
    } else if has_type("integer") {
        ParamType::Number
    } else if has_type("array") {
        ParamType::List
    } else {
        ParamType::Text
    }
}

/// Returns the strings of a keyword whose value is one or a list.
fn words<'a>(schema: &'a Value, keyword: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let value = schema.get(keyword);
    value.and_then(Value::as_array).into_iter().flatten().chain(value).filter_map(Value::as_str)
}

fn paragraphs(schema: &Value) -> Vec<String> {
    words(schema, "description")
        .flat_map(|text| text.split("\n\n"))
        .map(|text| text.replace('\n', " "))
        .collect()
}
