//! The system configuration: `setConfig`, `setDefault`, `getConfig`, `delConfig`.

use std::collections::BTreeMap;

use tessera_api_ops::config_params::{STRICT, checked};
use tessera_core::decide::system::settings::{ConfigView, DelConfig, GetConfig, SetConfig, SetDefault};
use tessera_core::time::time_zone::WallTime;

use crate::prelude::*;

/// Replies with an object that maps each name to `true`.
fn success_map_reply(names: impl IntoIterator<Item = String>) -> Reply {
    reply::value(Members(names.into_iter().map(|name| (name, true)).collect()))
}

pub(crate) fn param_map(params: &Params) -> BTreeMap<String, String> {
    params.iter().map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
}

#[derive(Serialize, JsonSchema)]
struct SetConfigDetail {
    /// The current time in the time zone that policies use, if the request set `policy_time_zone`.
    #[serde(skip_serializing_if = "Option::is_none")]
    policy_clock: Option<String>,
    /// Names the entries that were stored but will not work as written, such as unknown keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

fn format_clock(WallTime { year, month, day, hour, minute, .. }: WallTime) -> String {
    format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}")
}

pub(crate) const SET_CONFIG: Doc =
    Doc::new("Sets configuration entries.", &[value_with_detail::<Members<bool>, SetConfigDetail>()])
        .notes(
            "Pass a single entry as `key` and `value`, or several entries as one parameter each. For \
             `policy_time_zone`, `detail.policy_clock` is the current time in that zone.\n\n\
             Older clients can write a resolver field by field, with keys such as \
             `ldapresolver.LDAPURI.staff` (not for SCIM or Entra ID). An incomplete resolver finds no users. \
             Send the password last: changing the server or a TLS setting clears it, unless the field is new \
             and no realm uses the resolver yet.\n\n\
             The keys `SMSProvider` and `SMSProviderConfig`, or `EmailProvider` and `EmailProviderConfig`, \
             from before LinOTP 2.9 define the provider `imported_default`. Its class and JSON are \
             validated, and it exists only while its configuration key does. Its timeout is 10 seconds, \
             regardless of `SMSProviderTimeout`.",
        )
        .with_params(&[&[
            optional("key", Text, "name of a single entry"),
            optional("value", Text, "the value"),
            optional("type", Text, "`password` stores the value encrypted"),
            optional("description", Text, "the description"),
            STRICT,
        ]])
        .extra_params("sets the configuration entry of the same name")
        .differs_from_linotp(
            "All keys share one namespace. Secrets are masked in the reply and the audit log, and a masked \
             or empty secret keeps the stored value. Realms, policies and providers must be changed through \
             their own endpoints, and `sql_data_model_version` is read-only. Resolver names and the values of \
             known settings are validated. An unknown key is stored, and named in `detail.warnings`.",
        );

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
    let stored = call.run(checked(params, request)?).await?;
    let value = Members(stored.names.into_iter().map(|name| (name, true)).collect());
    let detail =
        SetConfigDetail { policy_clock: stored.policy_clock.map(format_clock), warnings: stored.warnings };
    let has_detail = detail.policy_clock.is_some() || !detail.warnings.is_empty();
    Ok(reply::success(value, 1, has_detail.then_some(detail)))
}

pub(crate) const SET_DEFAULT: Doc =
    Doc::new("Sets the defaults for new tokens.", &[value::<Members<bool>>()])
        .with_params(&[&[
            optional("DefaultMaxFailCount", Number, "failed logins before a token is locked"),
            optional("DefaultSyncWindow", Number, "resync window"),
            optional("DefaultCountWindow", Number, "look-ahead window"),
            optional("DefaultOtpLen", Number, "OTP length"),
            optional("DefaultResetFailCount", Flag, "whether a successful login resets the fail counter"),
        ]])
        .differs_from_linotp(
            "Values are validated: the failure limit is at least 1, windows are 1 to 100,000, OTPs have 4 to \
             10 digits, and `DefaultResetFailCount` is a boolean.",
        );

pub(crate) async fn set_default(call: Call) -> Result<Reply, Failure> {
    let names = call.run(SetDefault { parameters: param_map(&call.params) }).await?;
    Ok(success_map_reply(names.into_iter().map(|name| format!("set {name}"))))
}

pub(crate) const GET_CONFIG: Doc = Doc::new("Shows the configuration.", &[value::<JsonObject>()])
    .with_params(&[&[optional("key", Text, "return only this entry")]])
    .notes(
        "Policies appear as `Policy.NAME.action` and so on. Providers appear as `SMSProvider.NAME`, with \
         `.Timeout` and the encrypted `.Config`.",
    )
    .differs_from_linotp("Resolver passwords are not returned in any form.");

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
    .with_params(&[&[required("key", Text, "entry name")]])
    .differs_from_linotp("The restrictions of `/system/setConfig` apply.");

pub(crate) async fn del_config(call: Call) -> Result<Reply, Failure> {
    let (key, warning) = call.run(DelConfig { key: call.params.get_owned("key") }).await?;
    Ok(success_map_reply([format!("delConfig {key}")]).with_warnings(Vec::from_iter(warning)))
}
