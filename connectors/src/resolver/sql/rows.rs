//! Turns rows into users.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use data_encoding::HEXLOWER;
use serde_json::Value;
use tessera_core::user::group::Group;
use tessera_core::user::{UserEntry, UserId};

use super::super::account::with_mapped_status;
use super::config::{USER_ID, USERNAME};
use super::dialect::Dialect;
use super::error::DatabaseError;
use super::queries::Table;

/// NULL is empty.
pub(super) type Row = Vec<Vec<u8>>;

/// Bytes that are not text are written in hexadecimal.
fn user_id(bytes: &[u8]) -> UserId {
    str::from_utf8(bytes).map_or_else(|_| HEXLOWER.encode(bytes).into(), UserId::from)
}

/// Returns the distinct password hashes of an ID, from rows that start with these two.
pub(super) fn hashes(rows: &[Row], wanted: &UserId) -> BTreeSet<String> {
    let own = rows
        .iter()
        .filter_map(|row| row.first_chunk())
        .filter(|[id, hash]| user_id(id) == *wanted && !hash.is_empty());
    own.map(|[_, hash]| String::from_utf8_lossy(hash).into_owned()).collect()
}

/// Returns one entry for each pair of ID and login, in the order of the rows.
pub(super) fn users(table: &Table, rows: Vec<Row>) -> Result<Vec<UserEntry>, DatabaseError> {
    let (mut users, mut positions) = (Vec::<Vec<UserEntry>>::new(), HashMap::new());
    for row in rows {
        let Some(part) = entry(table, &row)? else { continue };
        let position = *positions.entry((part.user_id.clone(), part.login.clone())).or_insert(users.len());
        match users.get_mut(position) {
            Some(parts) => parts.push(part),
            None => users.push(vec![part]),
        }
    }
    Ok(users.into_iter().filter_map(|parts| Some(unite(parts.first()?.clone(), &parts))).collect())
}

/// Gives `user` the groups, values and restrictions of all the `parts`, whatever their order.
fn unite(mut user: UserEntry, parts: &[UserEntry]) -> UserEntry {
    for (field, value) in user.attributes.iter_mut().filter(|(field, _)| *field != USERNAME) {
        let all: BTreeSet<_> = parts.iter().filter_map(|part| part.values(field)).flatten().collect();
        if let Some(first) = all.iter().find(|text| !text.is_empty()).filter(|_| all.len() > 1) {
            value.clone_from(first);
            user.multi_valued.insert(field.clone(), all.into_iter().cloned().collect());
        }
    }
    let groups: BTreeSet<_> = parts.iter().flat_map(|part| &part.groups.list).collect();
    user.groups.list = groups.into_iter().cloned().collect();
    user.account.is_disabled = parts.iter().any(|part| part.account.is_disabled);
    user
}

/// Returns `None` if the ID or login is missing.
fn entry(table: &Table, row: &Row) -> Result<Option<UserEntry>, DatabaseError> {
    let [id, ignores_case, groups, values @ ..] = row.as_slice() else { return Ok(None) };
    let texts = values.iter().map(|value| String::from_utf8_lossy(value).into_owned());
    let mut attributes: BTreeMap<_, _> =
        table.fields.iter().map(|(field, _)| field.clone()).zip(texts).collect();
    let Some(login) = attributes.get(USERNAME).filter(|login| !login.is_empty() && !id.is_empty()).cloned()
    else {
        return Ok(None);
    };
    let Some(names) = group_names(&String::from_utf8_lossy(groups)) else {
        let problem = format!("the groups of {login} are neither separated by commas nor an array of names");
        return Err(DatabaseError::invalid(problem));
    };
    // Case sensitivity can be tested only if the login has letters. SQLite converts only ASCII letters.
    let has_letters = match table.dialect {
        Dialect::Sqlite => login.bytes().any(|byte| byte.is_ascii_alphabetic()),
        Dialect::Postgres | Dialect::MySql => login.to_lowercase() != login.to_uppercase(),
    };
    let exact = user_id(id);
    let cast = attributes.insert(USER_ID.to_owned(), exact.to_string());
    let mut user = UserEntry {
        ignores_case: ignores_case == b"1" && has_letters,
        former_id: cast.filter(|cast| *cast != String::from_utf8_lossy(id)).map(UserId::from),
        ..UserEntry::new(exact, login, attributes)
    };
    let names = names.iter().map(|name| name.trim()).filter(|name| !name.is_empty());
    user.groups.list = names.map(|name| Arc::new(Group::new(name, name))).collect();
    user.groups.is_complete = true;
    Ok(Some(with_mapped_status(user)))
}

/// Reads a JSON array, or names that are separated by commas. Returns `None` for another structure, because splitting
/// that would lose memberships.
fn group_names(text: &str) -> Option<Vec<String>> {
    let name = |value| match value {
        Value::String(name) => Some(name),
        Value::Number(number) => Some(number.to_string()),
        Value::Null => Some(String::new()),
        Value::Bool(_) | Value::Array(_) | Value::Object(_) => None,
    };
    match serde_json::from_str(text) {
        Ok(Value::Array(values)) => values.into_iter().map(name).collect(),
        Ok(Value::String(list)) => group_names(&list),
        Ok(Value::Null) => Some(Vec::new()),
        _ if ["{", "[\"", "['", "[{"].iter().any(|start| text.trim_start().starts_with(start)) => None,
        _ => Some(text.split(',').map(str::to_owned).collect()),
    }
}
