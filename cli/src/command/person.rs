//! Prints a person's state, for `tessera why` and `tessera user show`.

use serde_json::Value;

/// Returns the state and the linked accounts in a reply of `/admin/why`.
pub(super) fn lines(diagnosis: &Value) -> Vec<(&'static str, String)> {
    let text =
        |value: &Value, name: &str| value.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
    let items = |path: &str| diagnosis.pointer(path).and_then(Value::as_array).into_iter().flatten();
    let state = diagnosis
        .get("person")
        .map(|person| ("state", format!("{}. {}", text(person, "state"), text(person, "explanation"))));
    let accounts = items("/person/accounts").map(|account| {
        let [id, resolver, explanation] =
            ["user_id", "resolver", "explanation"].map(|name| text(account, name));
        ("linked account", format!("ID {id} in resolver {resolver} ({explanation})"))
    });
    state.into_iter().chain(accounts).collect()
}
