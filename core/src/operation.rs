//! Reads an operation of Tessera's API from the values of a request or of a configuration file.

use serde_json::{Map, Value};
use tessera_proto::{Operation, Param, ParamType};
use tessera_texts::text;
use zeroize::Zeroize as _;

use crate::decision::Refusal;
use crate::settings::parse_bool;

/// Builds the operation from the value that `value_of` gives for each parameter. Text may stand for a value of any type.
pub fn read<O: Operation>(mut value_of: impl FnMut(&'static Param) -> Option<Value>) -> Result<O, Refusal> {
    let params = O::description().params.iter().filter(|param| param.kind != ParamType::File);
    let mut values = Map::new();
    for param in params {
        match value_of(param) {
            Some(value) => drop(values.insert(param.name.to_owned(), convert(param, value)?)),
            None if param.required => return Err(Refusal::MissingParameter(param.name)),
            None => {}
        }
    }
    // A struct without fields is null to serde.
    let operation = O::deserialize(&values).or_else(|_| O::deserialize(Value::Null));
    let operation = operation.map_err(|_| name_the_fault::<O>(&values));
    for value in values.values_mut() {
        if let Value::String(text) = value {
            text.zeroize();
        }
    }
    operation
}

fn convert(param: &Param, value: Value) -> Result<Value, Refusal> {
    let invalid = |problem| Refusal::invalid(param.name, problem);
    match (param.kind, value) {
        (ParamType::List, list @ Value::Array(_)) => Ok(list),
        (ParamType::List, single) => Ok(vec![single].into()),
        (ParamType::Text | ParamType::Secret | ParamType::File, text @ Value::String(_)) => Ok(text),
        (ParamType::Text | ParamType::Secret | ParamType::File, other) => Ok(as_text(&other).into()),
        (ParamType::Flag, value) => parse_bool(&as_text(&value))
            .map(Value::from)
            .ok_or_else(|| invalid("expected true or false".into())),
        (ParamType::Number, value) => {
            let number = as_text(&value).trim().parse::<u64>();
            number.map(Value::from).map_err(|_| invalid(text!(error_expected_whole_number)))
        }
        (ParamType::OneOf(choices), value) => {
            let choice = choices.iter().find(|choice| choice.eq_ignore_ascii_case(as_text(&value).trim()));
            let (last, others) = choices.split_last().unwrap_or((&"", &[]));
            let expected = || invalid(format!("expected {} or {last}", others.join(", ")).into());
            choice.map(|choice| Value::from(*choice)).ok_or_else(expected)
        }
    }
}

/// Returns a value in the form of a request parameter.
pub(crate) fn as_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(true) => "True".to_owned(),
        Value::Bool(false) => "False".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(elements) => elements.iter().map(as_text).collect::<Vec<_>>().join(", "),
        Value::Number(_) | Value::Object(_) => value.to_string(),
    }
}

/// serde's own message may quote a secret, and names no field. Only numbers and lists can be at fault here.
fn name_the_fault<O: Operation>(values: &Map<String, Value>) -> Refusal {
    let mut rest = values.clone();
    for (name, value) in values {
        let (harmless, problem) = match value {
            Value::Number(_) => (Value::from(0), text!(error_expected_whole_number)),
            Value::Array(_) => (Value::Array(Vec::new()), "an element of the list has the wrong form".into()),
            Value::Null | Value::Bool(_) | Value::String(_) | Value::Object(_) => continue,
        };
        rest.insert(name.clone(), harmless);
        if O::deserialize(&rest).is_ok() {
            return Refusal::invalid(name, problem);
        }
    }
    Refusal::Invalid("invalid parameters".into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tessera_proto::{ListSinks, SetApplication, SetSink, SinkFormat};

    use super::*;

    fn from<O: Operation>(values: &Value) -> Result<O, Refusal> {
        read(|param| values.get(param.name).cloned())
    }

    #[test]
    fn text_stands_for_any_type() {
        let texts =
            json!({ "name": "a", "enabled": "yes", "batch_size": " 7", "format": "CEF", "types": "a, b" });
        let typed =
            json!({ "name": "a", "enabled": true, "batch_size": 7, "format": "cef", "types": ["a", "b"] });
        for values in [texts, typed] {
            let sink: SetSink = from(&values).unwrap();
            assert_eq!(
                (sink.enabled, sink.batch_size, sink.format),
                (Some(true), Some(7), Some(SinkFormat::Cef))
            );
            assert_eq!((sink.types.unwrap(), sink.realms), (vec!["a".to_owned(), "b".to_owned()], None));
        }
        assert!(from::<ListSinks>(&json!({})).is_ok());
    }

    #[test]
    fn a_refusal_names_the_parameter_and_never_its_value() {
        assert_eq!(from::<SetSink>(&json!({})).unwrap_err(), Refusal::MissingParameter("name"));
        for (name, value) in [
            ("enabled", "s3cret"),
            ("format", "s3cret"),
            ("batch_size", "s3cret"),
            ("batch_size", "4294967296"),
        ] {
            let refusal = from::<SetSink>(&json!({ "name": "a", name: value })).unwrap_err();
            assert_eq!(refusal.parameter(), Some(name));
            assert!(!refusal.to_string().contains(value));
        }
        let values =
            json!({ "name": "a", "groups": ["b"], "replies": [{ "attribute": "s3cret" }], "version": 1 });
        assert_eq!(from::<SetApplication>(&values).unwrap_err().parameter(), Some("replies"));
    }
}
