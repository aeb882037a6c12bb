//! Converts core policy types into page data.

use tessera_core::policy::action_syntax::{ActionMap, RawValue};
use tessera_core::policy::catalogue::{self, AllowedValues, Definition, definitions};
use tessera_core::policy::combination::has_effect;
use tessera_core::policy::value::ValueType;
use tessera_core::policy::{Policy, PolicyFields, Scope};

use super::draft::actions_of;
use super::editor::{Action, ValueInput};
use super::model;

pub(crate) fn policy(policy: &Policy) -> model::Policy {
    let PolicyFields { active, scope, action, realm, user, client, time } = &policy.fields;
    let actions = actions_of(policy.scope, action).into_iter().map(|entry| (entry.key, entry.value));
    model::Policy {
        name: policy.name.to_string(),
        active: *active,
        role: policy.role.clone(),
        scope: scope.to_string(),
        actions: actions.collect(),
        user: user.to_string(),
        realm: realm.to_string(),
        client: client.to_string(),
        time: time.to_string(),
    }
}

/// Returns the name and both values of each field that differs.
pub(crate) fn differences(one: &PolicyFields, other: &PolicyFields) -> Vec<(&'static str, String, String)> {
    let active = |fields: &PolicyFields| if fields.active { "True" } else { "False" }.to_owned();
    let texts = [
        ("scope", one.scope.to_string(), other.scope.to_string()),
        ("action", one.action.to_string(), other.action.to_string()),
        ("user", one.user.to_string(), other.user.to_string()),
        ("realm", one.realm.to_string(), other.realm.to_string()),
        ("client", one.client.to_string(), other.client.to_string()),
        ("time", one.time.to_string(), other.time.to_string()),
        ("active", active(one), active(other)),
    ];
    texts.into_iter().filter(|(_, one, other)| one != other).collect()
}

fn action(scope: Option<Scope>, policy: &ActionMap, name: &str, value: String) -> Action {
    let definition = scope.and_then(|scope| catalogue::find(scope, name));
    let is_effective = |value: &RawValue| scope.is_none_or(|scope| has_effect(scope, policy, name, value));
    let input = match definition.map(|def| (def.values, def.kind)) {
        Some((AllowedValues::OneOf(list), _)) => ValueInput::Choice(list),
        Some((AllowedValues::Range(min, max), _)) => ValueInput::Number(Some((min, max))),
        Some((_, ValueType::Int)) => ValueInput::Number(None),
        Some((_, ValueType::Bool)) => ValueInput::Switch,
        Some((_, ValueType::Text | ValueType::Set | ValueType::IntOrDuration)) => ValueInput::Text,
        None if matches!(value.as_str(), "true" | "false") => ValueInput::Switch,
        None => ValueInput::Text,
    };
    Action {
        name: name.to_owned(),
        value,
        input,
        description: definition.map(Definition::description).unwrap_or_default(),
        can_be_false: is_effective(&RawValue::Off),
        has_effect: is_effective(policy.get(name).unwrap_or(&RawValue::On)),
    }
}

pub(crate) fn actions(scope: Option<Scope>, text: &str) -> Vec<Action> {
    let entries = actions_of(scope, text).into_iter();
    let policy = ActionMap::parse_allowing_duplicates(text).unwrap_or_default();
    entries.map(|entry| action(scope, &policy, &entry.key, entry.value)).collect()
}

/// Returns the scope's actions that the policy does not use yet.
pub(crate) fn available_actions(scope: Option<Scope>, text: &str) -> Vec<Action> {
    let Some(scope) = scope else { return Vec::new() };
    let actions = actions_of(Some(scope), text);
    let is_unused = |name: &str| !actions.iter().any(|entry| entry.key == name);
    let example =
        |definition: &Definition| if definition.kind == ValueType::Bool { "true" } else { "" }.to_owned();
    let offer = |name: &str, value| action(Some(scope), &ActionMap::default(), name, value);
    let all = (scope.applies_to_administrators() && is_unused("*")).then(|| offer("*", "true".to_owned()));
    let others = definitions(scope).filter(|definition| is_unused(definition.name));
    all.into_iter()
        .chain(others.map(|def| offer(def.name, example(def))))
        .filter(|action| action.has_effect)
        .collect()
}
