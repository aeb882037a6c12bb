//! Translates privacyIDEA's SMTP servers and SMS gateways into providers.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use tessera_core::record::Channel;

use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::installation::Installation;
use crate::keys::Key;
use crate::plan::{Plan, ProviderDefinition};
use crate::report::{Direction, Kind, Logins};

type Options = BTreeMap<String, String>;

const SMPP_OPTIONS: [(&str, &str); 9] = [
    ("SMSC_HOST", "server"),
    ("SMSC_PORT", "port"),
    ("SYSTEM_ID", "system_id"),
    ("PASSWORD", "password"),
    ("S_ADDR", "source_addr"),
    ("S_ADDR_TON", "source_addr_ton"),
    ("S_ADDR_NPI", "source_addr_npi"),
    ("D_ADDR_TON", "dest_addr_ton"),
    ("D_ADDR_NPI", "dest_addr_npi"),
];

/// The SMTP setting names for an e-mail provider. `SMS_KEYS` lists the corresponding names for an SMS provider.
const EMAIL_KEYS: [&str; 7] =
    ["SMTP_SERVER", "SMTP_PORT", "SMTP_USER", "SMTP_PASSWORD", "EMAIL_FROM", "START_TLS", "USE_SSL"];
const SMS_KEYS: [&str; 7] =
    ["mailserver", "mailserver_port", "mailuser", "mailpassword", "mailsender", "start_tls", "use_ssl"];

pub(super) async fn translate(
    database: &mut Database,
    installation: &Installation,
    plan: &mut Plan,
) -> Result<(), MigrationError> {
    let key = &installation.keys.config;
    let mail_servers = database.rows("smtpserver").await?;
    for server in &mail_servers {
        let name = server.text("identifier");
        let definition = smtp_settings(server, EMAIL_KEYS, key).map(|config| ProviderDefinition {
            class: "SMTPEmailProvider".to_owned(),
            timeout: server.text("timeout").to_owned(),
            config,
        });
        let is_default = installation.setting("email.identifier") == Some(name);
        let entry = plan.add_provider(Channel::Email, name, is_default, definition);
        if server.flag("smime") {
            entry.mark_partial("Tessera does not sign e-mail with S/MIME");
        }
    }
    let options = database.rows("smsgatewayoption").await?;
    for gateway in database.rows("smsgateway").await? {
        let name = gateway.text("identifier");
        if gateway.text("providermodule").ends_with("FirebaseProvider") {
            plan.report
                .entry(Kind::Provider, &format!("sms/{name}"))
                .mark_left_out("Tessera sends no Firebase notifications, so users must open the app")
                .affect(Direction::MayReject, Logins::with_token_types(&["push", "edupush"]));
            continue;
        }
        let is_default = installation.setting("sms.identifier") == Some(name);
        plan.add_provider(
            Channel::Sms,
            name,
            is_default,
            sms_gateway(&gateway, &options, &mail_servers, key),
        );
    }
    Ok(())
}

fn smtp_settings(server: &Row, names: [&str; 7], key: &Key) -> Result<Map<String, Value>, String> {
    let password = key.decrypt_joined(server.text("password")).ok_or("the password cannot be decrypted")?;
    let (scheme, address) =
        server.text("server").split_once("://").unwrap_or(("smtp", server.text("server")));
    let with_port = address.split_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = with_port.unwrap_or((address, server.number("port", 25_u16)?));
    let values = [
        json!(host),
        json!(port),
        json!(server.text("username")),
        json!(password.as_str()),
        json!(server.text("sender")),
        json!(server.flag("tls") && scheme != "smtps"),
        json!(scheme == "smtps"),
    ];
    Ok(names.map(str::to_owned).into_iter().zip(values).collect())
}

/// Options with no equivalent keep their names, so that provider validation reports them.
fn sms_gateway(
    gateway: &Row,
    rows: &[Row],
    mail_servers: &[Row],
    key: &Key,
) -> Result<ProviderDefinition, String> {
    let (mut options, mut headers) = (Options::new(), Options::new());
    for row in rows.iter().filter(|row| row.text("gateway_id") == gateway.text("id")) {
        let mut value = row.text("Value").to_owned();
        if row.flag("Encrypted") {
            value = key.decrypt_joined(&value).ok_or("an option cannot be decrypted")?.to_string();
        }
        let target = if row.text("Type") == "header" { &mut headers } else { &mut options };
        target.insert(row.text("Key").to_owned(), value);
    }
    options.retain(|_, value| !value.is_empty());
    let timeout = options.remove("TIMEOUT").unwrap_or_default();
    let (class, mut config) = match gateway.text("providermodule").rsplit('.').next().unwrap_or_default() {
        "HttpSMSProvider" => http_gateway(std::mem::take(&mut options), &headers)?,
        "SmppSMSProvider" => {
            let renamed = SMPP_OPTIONS
                .iter()
                .filter_map(|(old, new)| Some(((*new).to_owned(), options.remove(*old)?.into())));
            ("SMPPSMSProvider", renamed.collect())
        }
        "SmtpSMSProvider" => {
            let name = options.remove("SMTPIDENTIFIER").unwrap_or_default();
            let server = mail_servers.iter().find(|server| server.text("identifier") == name);
            let mut config = smtp_settings(server.ok_or("the SMTP server does not exist")?, SMS_KEYS, key)?;
            for (option, default) in [("MAILTO", ""), ("SUBJECT", "{phone}"), ("BODY", "{otp}")] {
                let text = options.remove(option).unwrap_or_else(|| default.to_owned());
                config.insert(
                    option.to_lowercase(),
                    text.replace("{phone}", "<phone>").replace("{otp}", "<otp>").into(),
                );
            }
            ("SmtpSMSProvider", config)
        }
        other => return Err(format!("Tessera has no equivalent of {other}")),
    };
    config.extend(options.into_iter().map(|(name, value)| (name, value.into())));
    Ok(ProviderDefinition { class: class.to_owned(), timeout, config })
}

fn http_gateway(
    mut options: Options,
    headers: &Options,
) -> Result<(&'static str, Map<String, Value>), String> {
    let mut config = Map::new();
    let mut set = |name: &str, value: Value| config.insert(name.to_owned(), value);
    let method = if options.remove("HTTP_METHOD").as_deref() == Some("POST") { "POST" } else { "GET" };
    let sends_json =
        options.remove("SEND_DATA_AS_JSON").is_some_and(|value| value == "yes") && method == "POST";
    let uses_tls = options.get("URL").is_some_and(|url| url.starts_with("https:"));
    let (http_proxy, https_proxy) = (options.remove("HTTP_PROXY"), options.remove("HTTPS_PROXY"));
    options.extend(if uses_tls { https_proxy } else { http_proxy }.map(|proxy| ("PROXY".to_owned(), proxy)));
    options.retain(|name, value| name != "CHECK_SSL" || (uses_tls && value != "yes"));
    // privacyIDEA searches the whole reply, whereas Tessera's settings of these names match only its start.
    let rules = ["RETURN_SUCCESS", "RETURN_FAIL"].map(|name| Some((name, options.remove(name)?)));
    if let Some((name, text)) = rules.into_iter().flatten().next() {
        set(&format!("{name}_REGEX"), regex::escape(&text).replace(' ', "[ ]").into());
    }
    for name in ["URL", "USERNAME", "PASSWORD", "PROXY", "REGEXP", "CHECK_SSL"] {
        if let Some(value) = options.remove(name) {
            set(name, value.into());
        }
    }
    set("HEADERS", json!(headers));
    for (placeholder, setting) in [("{phone}", "SMS_PHONENUMBER_KEY"), ("{otp}", "SMS_TEXT_KEY")] {
        let users: Vec<_> = options.extract_if(.., |_, value| value.contains(placeholder)).collect();
        match users.as_slice() {
            [(name, value)] if value == placeholder => {
                set(setting, json!(name));
                if sends_json {
                    options.insert(
                        name.clone(),
                        if placeholder == "{otp}" { "<message>" } else { "<phone>" }.to_owned(),
                    );
                }
            }
            _ => return Err(format!("{placeholder} must be the whole value of exactly one option")),
        }
    }
    if sends_json {
        set("PAYLOAD", json!(options));
        return Ok(("RestSMSProvider", config));
    }
    set("HTTP_Method", method.into());
    set("PARAMETER", json!(options));
    Ok(("HttpSMSProvider", config))
}
