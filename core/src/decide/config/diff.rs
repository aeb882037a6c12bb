//! Field-by-field differences, with secrets masked.

use serde_json::Value;
use tessera_proto::{ConfigFieldDiff, ConfigItemDiff};

use super::describe::current;
use super::item::{Item, ItemChange, ItemId, Kind};
use super::masking::{is_confidential, masked_as};
use crate::decide::prelude::*;
use crate::named_enum;
use crate::settings::branding::LOGO_KEY;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Operation {
        Added = "added",
        Changed = "changed",
        Removed = "removed",
    }
}

pub(super) fn diff(cx: &mut Context<'_>, changes: &[ItemChange]) -> Vec<ConfigItemDiff> {
    changes
        .iter()
        .filter(|change| change.before != change.after)
        .map(|change| diff_item(cx, change))
        .collect()
}

fn diff_item(cx: &mut Context<'_>, ItemChange { id, before, after }: &ItemChange) -> ConfigItemDiff {
    let operation = match (before, after) {
        (None, _) => Operation::Added,
        (_, None) => Operation::Removed,
        (Some(_), Some(_)) => Operation::Changed,
    };
    // A value that is encrypted today may have been stored in plaintext at first.
    let is_hidden =
        [before, after, &current(cx, id)].into_iter().flatten().any(|item| is_confidential(id, item));
    let [before, after] =
        [before, after].map(|item| item.as_ref().map(|item| fields(id, item, is_hidden)).unwrap_or_default());
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let fields =
        names.into_iter().filter(|name| before.get(*name) != after.get(*name)).map(|name| ConfigFieldDiff {
            name: name.clone(),
            before: before.get(name).map(|field| field.display.clone()),
            after: after.get(name).map(|field| field.display.clone()),
        });
    ConfigItemDiff { item: id.to_string(), operation: operation.name().to_owned(), fields: fields.collect() }
}

#[derive(PartialEq)]
struct Field<'a> {
    plaintext: Option<&'a Value>,
    display: String,
}

/// Lists an item's fields, with one for each setting of a provider.
fn fields<'a>(id: &ItemId, item: &'a Item, is_hidden: bool) -> BTreeMap<String, Field<'a>> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut fields = BTreeMap::new();
    for (name, masked) in masked_as(id, item, is_hidden).0 {
        let plaintext = item.0.get(&name);
        if let Value::Object(members) = &masked {
            for (member, masked) in members {
                let plaintext = plaintext.and_then(|value| value.get(member));
                fields.insert(format!("{name}.{member}"), Field { plaintext, display: text(masked) });
            }
        } else {
            let is_logo = id.kind == Kind::Setting && id.name == LOGO_KEY && name == "value";
            let display = if is_logo { "(image)".to_owned() } else { text(&masked) };
            fields.insert(name, Field { plaintext, display });
        }
    }
    fields
}
