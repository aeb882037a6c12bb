//! The actions in the editor, and the input for the value of each.

use tessera_core::policy::action_syntax::{ActionMap, RawValue};
use tessera_core::policy::catalogue::{self, AllowedValues, Definition, definitions};
use tessera_core::policy::combination::has_effect;
use tessera_core::policy::value::ValueType;
use tessera_core::policy::{Policy, Scope};

use super::draft::actions_of;
use crate::prelude::*;

/// Longer values get a multi-line input.
const MAX_INLINE_LEN: usize = 60;

#[derive(Clone, Debug)]
pub(crate) struct Action {
    pub(crate) name: String,
    pub(crate) value: String,
    definition: Option<&'static Definition>,
    pub(crate) description: String,
    /// Whether false would have an effect in this policy. If not, it is not offered.
    can_be_false: bool,
    pub(crate) has_effect: bool,
}

fn action(scope: Option<Scope>, policy: &ActionMap, name: &str, value: String) -> Action {
    let definition = scope.and_then(|scope| catalogue::find(scope, name));
    let is_effective = |value: &RawValue| scope.is_none_or(|scope| has_effect(scope, policy, name, value));
    Action {
        name: name.to_owned(),
        value,
        definition,
        description: definition.map(Definition::description).unwrap_or_default(),
        can_be_false: is_effective(&RawValue::Off),
        has_effect: is_effective(policy.get(name).unwrap_or(&RawValue::On)),
    }
}

pub(crate) fn actions(policy: &Policy) -> Vec<Action> {
    let items = ActionMap::parse_allowing_duplicates(&policy.fields.action).unwrap_or_default();
    actions_of(policy)
        .into_iter()
        .map(|entry| action(policy.scope, &items, &entry.key, entry.value))
        .collect()
}

/// Returns the scope's actions that the policy does not use yet.
pub(crate) fn available_actions(policy: &Policy) -> Vec<Action> {
    let Some(scope) = policy.scope else { return Vec::new() };
    let actions = actions_of(policy);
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

pub(crate) fn value_input(
    language: Language,
    id: &str,
    action: &Action,
    values: &[(String, &str)],
    has_focus: bool,
) -> Html {
    let Action { name, value, definition, .. } = action;
    let (allowed, kind) = definition.map(|definition| (definition.values, definition.kind)).unzip();
    let is_switch = kind.map_or(value == "true" || value == "false", |kind| kind == ValueType::Bool);
    let on_off = [
        ("true".to_owned(), language.say(msg::common_on)),
        ("false".to_owned(), language.say(msg::common_off)),
    ];
    let raw_options: Vec<(String, &str)> = match allowed {
        Some(AllowedValues::OneOf(list)) => list.iter().map(|value| ((*value).to_owned(), *value)).collect(),
        _ if is_switch => on_off.to_vec(),
        _ => Vec::new(),
    };
    let options = if values.is_empty() { raw_options.as_slice() } else { values };
    // Keep a stored false, or saving the form would turn the action on.
    let is_offered = |option: &str| option != "false" || action.can_be_false || option == value;
    let options: Vec<_> = options.iter().filter(|(option, _)| is_offered(option)).collect();
    let is_known = options.iter().any(|(known, _)| known == value);
    let size = value.chars().count().clamp(6, MAX_INLINE_LEN);
    let limits = if let Some(AllowedValues::Range(min, max)) = allowed { Some((min, max)) } else { None };
    html! {
        @if !options.is_empty() {
            select.blank name=(id) id=(id) aria-label=(name) autofocus[has_focus] {
                @for (value, name) in options { option value=(value) selected[value == &action.value] { (name) } }
                @if !is_known { option value=(value) selected { (value) } }
            }
        } @else if value.contains('\n') || value.chars().count() > MAX_INLINE_LEN {
            textarea.input name=(id) id=(id) aria-label=(name) rows="3" autofocus[has_focus] { (value) }
        } @else if limits.is_some() || kind == Some(ValueType::Int) {
            input.blank type="number" name=(id) id=(id) value=(value) aria-label=(name) autofocus[has_focus]
                min=[limits.map(|(least, _)| least)] max=[limits.map(|(_, most)| most)];
        } @else {
            input.blank name=(id) id=(id) value=(value) aria-label=(name) size=(size) autocomplete="off"
                spellcheck="false" autofocus[has_focus];
        }
    }
}
