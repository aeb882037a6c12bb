//! The fields of an event sink, which are named after the parameters of `/system/setSink`.

use tessera_api_http::language::Language;
use tessera_core::decide::system::sinks::{DEFAULT_BATCH_SIZE, SinkStatus};
use tessera_core::record::{SinkSecret, SinkV1};
use tessera_core::user::RealmName;

use crate::admin::forms::Control::{Checkbox, Choice, Lines, Number, Secret, SecretLines, Text};
use crate::admin::forms::{Field, Group};

pub(super) fn table(language: Language, stored: Option<&SinkStatus>) -> Vec<Group<'static>> {
    let (say, sink) = (|english, german| language.say(english, german), stored.map(|stored| &*stored.sink));
    let name = match stored {
        Some(stored) => Field::hidden("name", stored.name.as_str()),
        None => Field::new("name", "Name", Text)
            .help(say("A name without spaces, such as siem.", "Ein Name ohne Leerzeichen, etwa siem.")),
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
        Field::new("format", "Format", Choice(formats)).values(sink.map(|sink| sink.format.name())).main(),
        Field::new("types", say("Event types", "Ereignistypen"), Text)
            .values(sink.map(|sink| sink.filter.types.join(", ")))
            .help(say(
                "Leave empty for all. Example: login.*, token.*, !login.success",
                "Leer lassen für alle. Beispiel: login.*, token.*, !login.success",
            )),
        Field::new("realms", "Realms", Text).values(sink.map(realms)).help(say(
            "Leave empty for all events, including those without a realm.",
            "Leer lassen für alle Ereignisse, auch solche ohne Realm.",
        )),
    ];
    let batch_size = Field::new("batch_size", say("Events per request", "Ereignisse pro Anfrage"), Number)
        .value(sink.map_or(DEFAULT_BATCH_SIZE, |sink| sink.batch_size).to_string())
        .help("1–1000");
    let secrets = [SinkSecret::Signing, SinkSecret::Authorization, SinkSecret::Proxy];
    let webhook = secrets.into_iter().flat_map(|kind| secret(language, sink, kind)).chain([batch_size]);
    let ca = Field::new("ca_certificate", say("CA certificate", "CA-Zertifikat"), Lines)
        .values(sink.and_then(|sink| sink.ca_certificate.as_deref()))
        .help(say(
            "In PEM format. Leave empty to trust the system’s CAs.",
            "Im PEM-Format. Leer lassen, um den CAs des Systems zu vertrauen.",
        ));
    let tls = [ca].into_iter().chain(secret(language, sink, SinkSecret::ClientCertificate));
    let enabled = say("Deliver events (clear to pause)", "Ereignisse zustellen (zum Pausieren abwählen)");
    vec![
        Group::new(main),
        syslog(language, sink),
        Group::new(webhook).collapsible(say("Webhook options", "Webhook-Optionen"), false),
        Group::new(tls).collapsible(say("TLS certificates", "TLS-Zertifikate"), false),
        Group::new([Field::new("enabled", enabled, Checkbox).on(sink.is_none_or(|sink| sink.is_enabled))]),
    ]
}

fn syslog(language: Language, sink: Option<&SinkV1>) -> Group<'static> {
    let say = |english, german| language.say(english, german);
    let framings = vec![
        ("auto", say("Automatic", "Automatisch")),
        ("octet-counting", say("Length prefix (octet counting)", "Längenangabe (Octet Counting)")),
        ("newline", say("One message per line", "Eine Nachricht pro Zeile")),
        ("bsd", say("Lines with a BSD header", "Zeilen mit BSD-Header")),
    ];
    let strict = say(
        "Strict confirmation (behind a proxy or load balancer)",
        "Strenge Zustellprüfung (hinter Proxy oder Load Balancer)",
    );
    let fields = [
        Field::new("framing", "Framing", Choice(framings))
            .value(sink.map_or("auto", |sink| sink.syslog.framing.name())),
        Field::new("strict_confirmation", strict, Checkbox)
            .on(sink.is_some_and(|sink| sink.syslog.is_strict)),
    ];
    Group::new(fields).collapsible(say("Syslog options", "Syslog-Optionen"), false)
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
    let say = |english, german| language.say(english, german);
    let (label, help, clear) = match kind {
        SinkSecret::Signing => (
            say("Signing secret", "Signatur-Secret"),
            say("Leave empty to generate one.", "Leer lassen, um eines zu erzeugen."),
            say("Clear the secret and generate a new one", "Secret löschen und ein neues erzeugen"),
        ),
        SinkSecret::Authorization => (
            say("Authorization header", "Authorization-Header"),
            say("Optional, such as Bearer followed by a token.", "Optional, etwa Bearer und ein Token."),
            say("Clear the stored header", "Gespeicherten Header löschen"),
        ),
        SinkSecret::Proxy => (
            "Proxy",
            say(
                "Optional, such as http://proxy.example.com:3128.",
                "Optional, etwa http://proxy.example.com:3128.",
            ),
            say("Clear the stored proxy", "Gespeicherten Proxy löschen"),
        ),
        SinkSecret::ClientCertificate => (
            say("Client certificate and key", "Client-Zertifikat und Schlüssel"),
            say("Optional, in PEM format.", "Optional, im PEM-Format."),
            say("Clear the stored certificate", "Gespeichertes Zertifikat löschen"),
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
    let keep = say(
        "Leave empty to keep the stored value, unless you change the URL, CA or proxy.",
        "Leer lassen, um den gespeicherten Wert zu behalten, sofern URL, CA und Proxy gleich bleiben.",
    );
    vec![field.help(keep), Field::new(clear_parameter(kind), clear, Checkbox).on(false)]
}
