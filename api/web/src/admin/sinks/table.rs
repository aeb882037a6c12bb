//! The fields of an event sink, which are named after the parameters of `/system/setSink`.

use tessera_core::decide::system::sinks::{DEFAULT_BATCH_SIZE, SinkStatus};
use tessera_core::record::{SinkSecret, SinkV1};

use crate::admin::forms::Control::{Checkbox, Choice, Lines, Number, Secret, SecretLines, Text};
use crate::admin::forms::{Field, Group};
use crate::prelude::*;

pub(super) fn table(language: Language, stored: Option<&SinkStatus>) -> Vec<Group<'static>> {
    let (say, sink) = (|text| language.say(text), stored.map(|stored| &*stored.sink));
    let name = match stored {
        Some(stored) => Field::hidden("name", stored.name.as_str()),
        None => Field::new("name", language.say(msg::common_name), Text)
            .help(say(msg::sink_name_without_spaces_such)),
    };
    let formats = vec![("json", "JSON"), ("cef", "CEF (Syslog)"), ("splunk", "Splunk HTTP Event Collector")];
    let realms =
        |sink: &SinkV1| sink.filter.realms.iter().map(RealmName::as_str).collect::<Vec<_>>().join(", ");
    let main = [
        name,
        Field::new("url", "URL", Text)
            .values(sink.map(|sink| &*sink.url))
            .main()
            .help("Syslog: tls://siem.example.com:6514, tcp://… Webhook: https://…"),
        Field::new("format", language.say(msg::import_format), Choice(formats))
            .values(sink.map(|sink| sink.format.name()))
            .main(),
        Field::new("types", say(msg::sink_event_types), Text)
            .values(sink.map(|sink| sink.filter.types.join(", ")))
            .help(say(msg::sink_leave_empty_for_all)),
        Field::new("realms", language.say(msg::common_realms), Text)
            .values(sink.map(realms))
            .help(say(msg::sink_leave_empty_for_all_events)),
    ];
    let batch_size = Field::new("batch_size", say(msg::sink_events_per_request), Number)
        .value(sink.map_or(DEFAULT_BATCH_SIZE, |sink| sink.batch_size).to_string())
        .help("1–1000");
    let secrets = [SinkSecret::Signing, SinkSecret::Authorization, SinkSecret::Proxy];
    let webhook = secrets.into_iter().flat_map(|kind| secret(language, sink, kind)).chain([batch_size]);
    let ca = Field::new("ca_certificate", say(msg::common_ca_certificate), Lines)
        .values(sink.and_then(|sink| sink.ca_certificate.as_deref()))
        .help(say(msg::sink_in_pem_format_leave));
    let tls = [ca].into_iter().chain(secret(language, sink, SinkSecret::ClientCertificate));
    let enabled = say(msg::sink_deliver_events_clear_pause);
    vec![
        Group::new(main),
        syslog(language, sink),
        Group::new(webhook).collapsible(say(msg::sink_webhook_options), false),
        Group::new(tls).collapsible(say(msg::sink_tls_certificates), false),
        Group::new([Field::new("enabled", enabled, Checkbox).on(sink.is_none_or(|sink| sink.is_enabled))]),
    ]
}

fn syslog(language: Language, sink: Option<&SinkV1>) -> Group<'static> {
    let say = |text| language.say(text);
    let framings = vec![
        ("auto", say(msg::sink_automatic)),
        ("octet-counting", say(msg::sink_length_prefix_octet_counting)),
        ("newline", say(msg::sink_one_message_per_line)),
        ("bsd", say(msg::sink_lines_with_bsd_header)),
    ];
    let strict = say(msg::sink_strict_confirmation_behind_proxy);
    let fields = [
        Field::new("framing", language.say(msg::sink_framing), Choice(framings))
            .value(sink.map_or("auto", |sink| sink.syslog.framing.name())),
        Field::new("strict_confirmation", strict, Checkbox)
            .on(sink.is_some_and(|sink| sink.syslog.is_strict)),
    ];
    Group::new(fields).collapsible(say(msg::sink_syslog_options), false)
}

/// Returns the name of the checkbox that removes a stored secret.
pub(super) const fn clear_parameter(kind: SinkSecret) -> &'static str {
    match kind {
        SinkSecret::Signing => "clear_secret",
        SinkSecret::Authorization => "clear_authorization",
        SinkSecret::Proxy => "clear_proxy",
        SinkSecret::ClientCertificate => "clear_client_certificate",
    }
}

fn secret(language: Language, sink: Option<&SinkV1>, kind: SinkSecret) -> Vec<Field<'static>> {
    let say = |text| language.say(text);
    let (label, help, clear) = match kind {
        SinkSecret::Signing => (
            say(msg::sink_signing_secret),
            say(msg::common_leave_empty_generate_one),
            say(msg::sink_clear_secret_and_generate),
        ),
        SinkSecret::Authorization => (
            say(msg::sink_authorization_header),
            say(msg::sink_optional_such_as_bearer),
            say(msg::sink_clear_stored_header),
        ),
        SinkSecret::Proxy => (
            language.say(msg::field_proxy),
            say(msg::sink_optional_such_as_http),
            say(msg::sink_clear_stored_proxy),
        ),
        SinkSecret::ClientCertificate => (
            say(msg::common_client_certificate_and_key),
            say(msg::sink_optional_in_pem_format),
            say(msg::sink_clear_stored_certificate),
        ),
    };
    let field = Field::new(
        kind.name(),
        label,
        if kind == SinkSecret::ClientCertificate { SecretLines } else { Secret },
    );
    if !sink.is_some_and(|sink| sink.secrets.contains_key(&kind)) {
        return vec![field.help(help)];
    }
    let keep = say(msg::sink_leave_empty_keep_stored);
    vec![field.help(keep), Field::new(clear_parameter(kind), clear, Checkbox).on(false)]
}
