//! Prints a user's status, for `tessera why` and `tessera user show`.

use serde_json::Value;

/// Returns the status and the linked accounts in a reply of `/admin/why`.
pub(super) fn lines(diagnosis: &Value) -> Vec<(&'static str, String)> {
    let text =
        |value: &Value, name: &str| value.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
    let items = |path: &str| diagnosis.pointer(path).and_then(Value::as_array).into_iter().flatten();
    // A user who has left, or whose directory is down, has no status in the user list.
    let status =
        diagnosis.get("status").or_else(|| diagnosis.pointer("/person/state")).and_then(Value::as_str);
    let state = diagnosis
        .get("person")
        .map(|person| ("status", format!("{}. {}", status.unwrap_or_default(), text(person, "explanation"))));
    let accounts = items("/person/accounts").map(|account| {
        let [id, resolver, explanation] =
            ["user_id", "resolver", "explanation"].map(|name| text(account, name));
        ("linked account", format!("ID {id} in resolver {resolver} ({explanation})"))
    });
    state.into_iter().chain(accounts).collect()
}
