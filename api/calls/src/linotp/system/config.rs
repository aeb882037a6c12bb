//! The system configuration: `setConfig`, `setDefault`, `getConfig`, `delConfig`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    AnyJson, Doc, Flag, Number, Text, optional, required, value, value_with_detail,
};
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::{self, Members, Reply};
use tessera_core::decide::system::settings::{ConfigView, DelConfig, GetConfig, SetConfig, SetDefault};
use tessera_core::time_zone::WallTime;

/// Replies with an object that maps each name to `true`.
fn success_map_reply(names: impl IntoIterator<Item = String>) -> Reply {
    reply::value(Members(names.into_iter().map(|name| (name, true)).collect()))
}

pub(crate) fn param_map(params: &Params) -> BTreeMap<String, String> {
    params.iter().map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
}

/// Returned when `policy_time_zone` is set.
#[derive(Serialize, JsonSchema)]
struct PolicyClock {
    /// The current time in the time zone that policies use.
    policy_clock: String,
}

impl From<WallTime> for PolicyClock {
    fn from(wall_time: WallTime) -> Self {
        let WallTime { year, month, day, hour, minute, .. } = wall_time;
        Self { policy_clock: format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}") }
    }
}

pub(crate) const SET_CONFIG: Doc =
    Doc::new("Sets configuration entries.", &[value_with_detail::<Members<bool>, PolicyClock>()])
        .notes("Pass a single entry as `key` and `value`, or several entries as one parameter each.")
        .with_params(&[&[
            optional("key", Text, "name of a single entry"),
            optional("value", Text, "the value"),
            optional("type", Text, "`password` stores the value encrypted"),
            optional("description", Text, "the description"),
        ]])
        .extra_params("sets the configuration entry of the same name");

pub(crate) async fn set_config(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let text = |name: &str| params.text(name).map(str::to_owned);
    let request = match text("key") {
        Some(key) => SetConfig::Single {
            key,
            value: text("value"),
            kind: text("type"),
            description: text("description"),
        },
        None => SetConfig::Bulk(param_map(params)),
    };
    let stored = call.run(request).await?;
    let value = Members(stored.names.into_iter().map(|name| (name, true)).collect());
    Ok(reply::success(value, 1, stored.policy_clock.map(PolicyClock::from)))
}

pub(crate) const SET_DEFAULT: Doc =
    Doc::new("Sets the defaults for new tokens.", &[value::<Members<bool>>()]).with_params(&[&[
        optional("DefaultMaxFailCount", Number, "failed logins before a token is locked"),
        optional("DefaultSyncWindow", Number, "resync window"),
        optional("DefaultCountWindow", Number, "look-ahead window"),
        optional("DefaultOtpLen", Number, "OTP length"),
        optional("DefaultResetFailCount", Flag, "whether a successful login resets the fail counter"),
    ]]);

pub(crate) async fn set_default(call: Call) -> Result<Reply, Failure> {
    let names = call.run(SetDefault { parameters: param_map(&call.params) }).await?;
    Ok(success_map_reply(names.into_iter().map(|name| format!("set {name}"))))
}

pub(crate) const GET_CONFIG: Doc = Doc::new("Shows the configuration.", &[value::<Members<AnyJson>>()])
    .with_params(&[&[optional("key", Text, "return only this entry")]]);

pub(crate) async fn get_config(call: Call) -> Result<Reply, Failure> {
    let request =
        GetConfig { key: call.params.get_owned("key"), has_other_parameters: !call.params.is_empty() };
    Ok(match call.run(request).await? {
        ConfigView::All(entries) => reply::value(entries),
        ConfigView::SingleEntry(key, value) => {
            reply::value(Members(vec![(format!("getConfig {key}"), value)]))
        }
    })
}

pub(crate) const DEL_CONFIG: Doc = Doc::new("Removes a configuration entry.", &[value::<Members<bool>>()])
    .with_params(&[&[required("key", Text, "entry name")]]);

pub(crate) async fn del_config(call: Call) -> Result<Reply, Failure> {
    let key = call.run(DelConfig { key: call.params.get_owned("key") }).await?;
    Ok(success_map_reply([format!("delConfig {key}")]))
}
