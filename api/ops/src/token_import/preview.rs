//! The first tokens of a file as understood, for people who look before they import.

use serde_json::{Map, Value, json};
use tessera_core::import::Row;
use tessera_core::serial;

/// How many are shown.
const SHOWN: usize = 5;

/// The first rows without their secrets. Anything the file does not say is left out.
pub fn first_of(rows: &[Row]) -> Vec<Value> {
    rows.iter().take(SHOWN).map(shown).collect()
}

fn shown(Row { place, token, counter, .. }: &Row) -> Value {
    let holder = token.holder.as_deref();
    let user = holder.and_then(|holder| holder.user.as_deref());
    let has_pin = holder.is_some_and(|holder| holder.pin.is_some());
    // As in reports: text that is not a serial may be a seed.
    let serial = serial::parse(&token.serial).map_or("", |_| &*token.serial);
    let all = [
        ("line", json!(place)),
        ("serial", json!(serial)),
        ("type", json!(token.token_type)),
        ("digits", json!(token.otplen)),
        ("hash", json!(token.hashlib)),
        ("time_step", json!(token.time_step)),
        ("suite", json!(token.ocra_suite)),
        ("counter", json!(counter)),
        ("user", json!(user)),
        ("has_pin", json!(has_pin)),
    ];
    let said = all.into_iter().filter(|(_, value)| !value.is_null());
    Value::Object(said.map(|(name, value)| (name.to_owned(), value)).collect::<Map<_, _>>())
}
