//! Generates the manual's reference pages for resolvers and providers.

use super::{Field, FieldType, Presence, by_key, provider, resolver};
use crate::message::provider_class::{CLASSES, ProviderClass};
use crate::record::ResolverKind;
use crate::resolver::resolver_name::KINDS;

const RESOLVERS_HEADER: &str = "\
<!-- Generated from core/src/configuration/fields/resolver.rs. Do not edit; see CONTRIBUTING.md. -->
# Resolver parameters

Set these parameters in the admin UI, with `tessera resolver add --set NAME=VALUE` or through `/system/setResolver`.
The defaults are those of the API. To set up a resolver, see [Users and realms](../guides/users.md).
";

const PROVIDERS_HEADER: &str = "\
<!-- Generated from core/src/configuration/fields/provider.rs. Do not edit; see CONTRIBUTING.md. -->
# Provider settings

Change these settings in the admin UI, with `tessera provider add --class CLASS --set NAME=VALUE`, or in the JSON
object `config` of `/system/setProvider`. They are stored encrypted. LinOTP's longer class names also work.
To set up a provider, see [Email, SMS and notices](../guides/messages.md).

After a temporary error, the pause between attempts grows from at most 0.25 seconds to 0.75 for SMTP and 2 for HTTP.

## Errors

| concerns | examples | next provider | invitation | notice |
|---|---|---|---|---|
| the account | invalid settings, credentials or sender; quota or credit; SMTP 530 and errors before `RCPT`; HTTP 401 and 402; a country that is disabled at Twilio | is tried | the job pauses, shows the error and retries every 30 seconds | is retried for three days |
| the recipient | an unknown or full mailbox; an invalid or barred number; an opt-out | is not tried | fails | fails |
| unclear | a denied relay; an unknown or missing status code; a deferred recipient; a reply that fails a `RETURN_` rule | is tried | is retried after all others; each repeated error pauses the job for 30 seconds | is retried for three days |

To bar expensive countries, bar them at every provider in the list.
An OTP that no other provider accepts also goes to those that were recently unreachable, if time remains.
If all SMS providers were recently unreachable, none is tried.

An unclear error is *repeated* from the third recipient since the node's last success with that provider.
A job gives up on it after 36 attempts, which take at least 29 hours, or after 5 for reminders and for its last two
recipients. Cancel the job to stop sooner; the links already sent stay valid.
";

const fn resolver_title(kind: ResolverKind) -> &'static str {
    match kind {
        ResolverKind::Passwd => "Passwd file",
        ResolverKind::Ldap => "LDAP and Active Directory",
        ResolverKind::Sql => "SQL",
        ResolverKind::Scim => "SCIM",
        ResolverKind::Entra => "Entra ID",
    }
}

const fn provider_summary(class: ProviderClass) -> &'static str {
    match class {
        ProviderClass::HttpSms => "Sends SMS through an HTTP request with parameters.",
        ProviderClass::RestSms => "Sends SMS through an HTTP request with a JSON body.",
        ProviderClass::SmtpSms => "Sends SMS through an email gateway.",
        ProviderClass::DeviceSms => "Sends SMS with `gnokii`, on the node that handles the login.",
        ProviderClass::FileSms => "Writes SMS to a file.",
        ProviderClass::SmppSms => "Sends SMS to a carrier over SMPP 3.4.",
        ProviderClass::TwilioSms => {
            "Sends SMS through Twilio. Phone numbers need a country code or `DEFAULT_COUNTRY_CODE`."
        }
        ProviderClass::VonageSms => {
            "Sends SMS through Vonage. Non-ASCII text is sent as Unicode, with 70 characters per SMS. \
             Vonage's status codes 1, 5 and 10 are retried."
        }
        ProviderClass::SmtpEmail => "Sends email over SMTP.",
        ProviderClass::CustomVoice => "Makes calls through LinOTP's voice service.",
        ProviderClass::DefaultPush => "Sends push prompts to LinOTP's app, encrypted for the phone.",
    }
}

fn type_description(value_type: FieldType) -> String {
    match value_type {
        FieldType::Text | FieldType::Multiline => "text".to_owned(),
        FieldType::Number => "number".to_owned(),
        FieldType::Switch => "boolean".to_owned(),
        FieldType::Secret => "secret".to_owned(),
        FieldType::Mapping => "JSON object".to_owned(),
        FieldType::Json => "JSON".to_owned(),
        FieldType::Choice(values) => format!("`{}`", values.join("` or `")),
    }
}

/// Converts a form's plain text to a Markdown sentence.
fn sentence(text: &str) -> String {
    let end = if text.is_empty() || text.ends_with('.') { "" } else { "." };
    text.replace('<', "\\<").replace('*', "\\*") + end
}

fn list_item(field: &Field) -> String {
    let presence = match field.presence {
        Presence::Required => ", required".to_owned(),
        Presence::MayBeEmpty | Presence::Optional("") => String::new(),
        Presence::Optional(default) => format!(", default `{default}`"),
    };
    let mut parts =
        vec![sentence(field.label.english()), sentence(field.help.english()), field.details.to_owned()];
    parts.retain(|part| !part.is_empty());
    let word = if field.word.is_empty() { String::new() } else { format!(", `{}` in a file", field.word) };
    format!(
        "* **`{}`** ({}{presence}{word}): {}\n",
        field.key,
        type_description(field.value_type),
        parts.join(" ")
    )
}

#[test]
fn resolver_reference_is_current() {
    let mut blocks = vec![RESOLVERS_HEADER.to_owned()];
    for (kind, api_type, ..) in KINDS {
        blocks.push(format!("## {}\n\nIn the API, the type is `{api_type}`.\n", resolver_title(kind)));
        blocks.extend(resolver::fields(kind).iter().map(list_item));
    }
    let page = blocks.join("\n");
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/resolvers.md")]
        .assert_eq(&page);
}

#[test]
fn provider_reference_is_current() {
    let mut blocks = vec![PROVIDERS_HEADER.to_owned()];
    for (class, channel, names) in CLASSES {
        let fields = provider::fields(class);
        blocks.push(format!("## {}\n", names[0]));
        blocks.push(format!("{} The provider type is `{}`.\n", provider_summary(class), channel.name()));
        blocks.extend(fields.iter().map(list_item));
        let unlisted: Vec<&str> = provider::supported_fields(class)
            .map(|field| field.key)
            .filter(|key| by_key(fields, key).is_none())
            .collect();
        if !unlisted.is_empty() {
            blocks.push(format!("This class also accepts `{}`.\n", unlisted.join("`, `")));
        }
        if unlisted.contains(&"TIMEOUT") {
            blocks.push("`TIMEOUT`, in seconds, overrides the provider's `timeout`.\n".to_owned());
        }
    }
    let page = blocks.join("\n");
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/providers.md")]
        .assert_eq(&page);
}
