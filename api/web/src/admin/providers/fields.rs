//! The provider classes and their form fields.
//!
//! Settings keep their LinOTP names, which scripts and manuals rely on.

use tessera_api_http::language::Language;
use tessera_core::message::class::ProviderClass;
use tessera_core::record::Channel;

use crate::components::Icon;

pub(crate) const fn channel_label(channel: Channel, language: Language) -> &'static str {
    match channel {
        Channel::Sms => "SMS",
        Channel::Email => language.say("Email", "E-Mail"),
        Channel::Voice => language.say("Voice calls", "Anrufe"),
        Channel::Push => language.say("Push", "Push"),
    }
}

pub(crate) const fn icon(channel: Channel) -> Icon {
    match channel {
        Channel::Sms => Icon::Message,
        Channel::Email => Icon::Envelope,
        Channel::Voice | Channel::Push => Icon::Phone,
    }
}

pub(crate) const fn purpose(channel: Channel, language: Language) -> &'static str {
    match channel {
            Channel::Sms => language.say(
                "Add an SMS gateway to send codes to any mobile phone, with no app required.",
                "Mit einem SMS-Gateway erhalten Benutzer ihre Codes ohne App auf jedes Handy.",
            ),
            Channel::Email => language.say(
                "Add a mail server to send codes by email, for example until a lost phone is replaced.",
                "Mit einem Mailserver können Codes per E-Mail kommen, etwa bis ein verlorenes Handy ersetzt ist.",
            ),
            Channel::Voice => language.say(
                "Add a voice service to deliver codes by phone call, including to landlines.",
                "Mit einem Sprachdienst sagt ein Anruf den Code an, auch im Festnetz.",
            ),
            Channel::Push => language.say(
                "The LinOTP app requires its vendor’s push service. privacyIDEA Authenticator does not need one.",
                "Die LinOTP-App benötigt den Push-Dienst ihres Herstellers. Der privacyIDEA Authenticator braucht \
                 keinen.",
            ),
        }
}

/// Returns the label and placeholder of the test recipient field.
pub(crate) const fn recipient(channel: Channel, language: Language) -> (&'static str, &'static str) {
    match channel {
        Channel::Sms => (language.say("Send a test message to", "Testnachricht senden an"), "+49 170 111"),
        Channel::Email => {
            (language.say("Send a test message to", "Testnachricht senden an"), "you@example.com")
        }
        Channel::Voice => (language.say("Make a test call to", "Testanruf an"), "+49 30 111"),
        Channel::Push => (language.say("Send a test request to", "Testanfrage senden an"), "DEADBEEF"),
    }
}

/// Returns a channel's provider classes, most common first.
pub(crate) const fn classes(channel: Channel) -> &'static [ProviderClass] {
    match channel {
        Channel::Sms => &[
            ProviderClass::HttpSms,
            ProviderClass::RestSms,
            ProviderClass::SmtpSms,
            ProviderClass::SmppSms,
            ProviderClass::DeviceSms,
            ProviderClass::FileSms,
        ],
        Channel::Email => &[ProviderClass::SmtpEmail],
        Channel::Voice => &[ProviderClass::CustomVoice],
        Channel::Push => &[ProviderClass::DefaultPush],
    }
}

/// Returns the LinOTP class name.
pub(crate) const fn class_name(kind: ProviderClass) -> &'static str {
    match kind {
        ProviderClass::HttpSms => "HttpSMSProvider",
        ProviderClass::RestSms => "RestSMSProvider",
        ProviderClass::SmtpSms => "SmtpSMSProvider",
        ProviderClass::SmppSms => "SMPPSMSProvider",
        ProviderClass::DeviceSms => "DeviceSMSProvider",
        ProviderClass::FileSms => "FileSMSProvider",
        ProviderClass::SmtpEmail => "SMTPEmailProvider",
        ProviderClass::CustomVoice => "CustomVoiceProvider",
        ProviderClass::DefaultPush => "DefaultPushProvider",
    }
}

pub(crate) const fn class_label(kind: ProviderClass, language: Language) -> &'static str {
    match kind {
        ProviderClass::HttpSms => language.say("HTTP gateway", "HTTP-Gateway"),
        ProviderClass::RestSms => language.say("REST gateway (JSON)", "REST-Gateway (JSON)"),
        ProviderClass::SmtpSms => language.say("Email-to-SMS gateway", "E-Mail an ein Gateway"),
        ProviderClass::SmppSms => language.say("Mobile operator (SMPP)", "Mobilfunkbetreiber (SMPP)"),
        ProviderClass::DeviceSms => language.say("GSM modem", "GSM-Modem"),
        ProviderClass::FileSms => language.say("File (for testing)", "Datei (für Tests)"),
        ProviderClass::SmtpEmail => language.say("Mail server", "Mailserver"),
        ProviderClass::CustomVoice => language.say("Twilio voice service", "Sprachdienst mit Twilio"),
        ProviderClass::DefaultPush => {
            language.say("Push service for the LinOTP app", "Push-Dienst für die App von LinOTP")
        }
    }
}

pub(crate) const fn fields_of(kind: ProviderClass) -> &'static [Field] {
    match kind {
        ProviderClass::HttpSms => WEB,
        ProviderClass::RestSms => JSON,
        ProviderClass::SmtpSms => MAIL_TO_SMS,
        ProviderClass::SmppSms => SMPP,
        ProviderClass::DeviceSms => DEVICE,
        ProviderClass::FileSms => FILE,
        ProviderClass::SmtpEmail => MAIL,
        ProviderClass::CustomVoice => VOICE,
        ProviderClass::DefaultPush => PUSH,
    }
}

/// Returns true if the timeout is part of the JSON settings rather than a separate field.
pub(crate) const fn has_timeout_setting(kind: ProviderClass) -> bool {
    matches!(kind, ProviderClass::RestSms)
}

/// An English and a German string.
type Text = [&'static str; 2];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Input {
    Line,
    Number,
    /// A password. Holds the name of the matching username setting.
    Secret(&'static str),
    Checkbox,
    /// One `name: value` pair per line.
    Pairs,
    Json,
    Lines,
    Choice(&'static [(&'static str, Text)]),
    /// SMTP encryption, stored as two flags: STARTTLS and implicit TLS.
    Encryption([&'static str; 2]),
}

pub(crate) const ENCRYPTION: &[(&str, Text)] = &[
    ("starttls", ["STARTTLS", "STARTTLS"]),
    ("tls", ["Implicit TLS", "Implizites TLS"]),
    ("none", ["None", "Keine"]),
];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Field {
    /// The LinOTP setting name, with a dot for nested settings.
    pub(crate) name: &'static str,
    pub(crate) input: Input,
    pub(crate) is_advanced: bool,
    label: Text,
    help: Text,
}

const fn field(name: &'static str, input: Input, label: Text) -> Field {
    Field { name, input, is_advanced: false, label, help: ["", ""] }
}

const fn advanced(name: &'static str, input: Input, label: Text) -> Field {
    Field { is_advanced: true, ..field(name, input, label) }
}

impl Field {
    const fn help(self, help: Text) -> Self {
        Self { help, ..self }
    }

    pub(crate) const fn label_and_help(&self, language: Language) -> (&'static str, &'static str) {
        let ([label, label_german], [help, help_german]) = (self.label, self.help);
        (language.say(label, label_german), language.say(help, help_german))
    }
}

const HEADERS: Field = advanced("HEADERS", Input::Pairs, ["Headers", "Header"])
    .help(["One per line, such as X-Customer: 17", "Einer pro Zeile, etwa X-Kunde: 17"]);
const PROXY: Field = advanced("PROXY", Input::Line, ["Proxy", "Proxy"]);
const CA_CERTIFICATE: Field =
    advanced("SERVER_CERTIFICATE", Input::Lines, ["CA certificate", "CA-Zertifikat"]).help([
        "PEM format. Only this CA is trusted. Leave empty to use the nodes’ trust store.",
        "PEM-Format. Nur dieser CA wird vertraut. Leer lassen, um die CAs der Knoten zu verwenden.",
    ]);
const DIGITS_ONLY: Field = advanced(
    "MSISDN",
    Input::Checkbox,
    ["Strip spaces and symbols from phone numbers", "Nummern ohne Leer- und Sonderzeichen senden"],
);
const PREFIX: Field =
    advanced("SUPPRESS_PREFIX", Input::Line, ["Prefix to remove", "Zu entfernende Vorwahl"])
        .help(["+49, for example", "Zum Beispiel +49"]);

const PHONE: Text = ["Phone number parameter", "Parameter für die Nummer"];
const TEXT: Text = ["Message parameter", "Parameter für den Text"];
const ACCOUNT: Text = ["Username", "Benutzername"];
const PASSWORD: Text = ["Password", "Passwort"];
const SERVER: Text = ["Server", "Server"];
const PORT: Text = ["Port", "Port"];
const SECURITY: Text = ["Encryption", "Verschlüsselung"];
const SENDER: Text = ["Sender", "Absender"];

const WEB: &[Field] = &[
    field("URL", Input::Line, ["Gateway URL", "Gateway-URL"])
        .help(["https://sms.example.com/send", "https://sms.example.com/send"]),
    field("USERNAME", Input::Line, ACCOUNT),
    field("PASSWORD", Input::Secret("USERNAME"), PASSWORD),
    field("SMS_PHONENUMBER_KEY", Input::Line, PHONE).help(["Often “to”", "Oft „to“"]),
    field("SMS_TEXT_KEY", Input::Line, TEXT).help(["Often “text”", "Oft „text“"]),
    field("RETURN_SUCCESS", Input::Line, ["Success response prefix", "Antwort-Präfix bei Erfolg"]).help([
        "If empty, any response counts as success, even an error page.",
        "Ohne Angabe gilt jede Antwort als Erfolg, auch eine Fehlerseite.",
    ]),
    advanced("RETURN_FAIL", Input::Line, ["Failure response prefix", "Antwort-Präfix bei Fehler"]),
    advanced("RETURN_SUCCESS_REGEX", Input::Line, ["Success response regex", "Regex für Erfolg"]),
    advanced("RETURN_FAIL_REGEX", Input::Line, ["Failure response regex", "Regex für Fehler"]),
    advanced("PARAMETER", Input::Pairs, ["Additional parameters", "Weitere Parameter"])
        .help(["One per line, such as customer: 17", "Einer pro Zeile, etwa kunde: 17"]),
    HEADERS,
    advanced(
        "HTTP_Method",
        Input::Choice(&[("POST", ["POST", "POST"]), ("GET", ["GET", "GET"])]),
        ["HTTP method", "HTTP-Methode"],
    ),
    advanced("AUTH_TYPE", Input::Choice(AUTH_SCHEMES), ["Authentication", "Authentifizierung"]),
    DIGITS_ONLY,
    PREFIX,
    PROXY,
    CA_CERTIFICATE,
];

const AUTH_SCHEMES: &[(&str, Text)] = &[("basic", ["Basic", "Basic"]), ("digest", ["Digest", "Digest"])];

const JSON: &[Field] = &[
    field("URL", Input::Line, ["Gateway URL", "Gateway-URL"])
        .help(["https://sms.example.com/v1/messages", "https://sms.example.com/v1/messages"]),
    field("USERNAME", Input::Line, ACCOUNT),
    field("PASSWORD", Input::Secret("USERNAME"), PASSWORD),
    field("PAYLOAD", Input::Json, ["JSON payload", "JSON-Payload"]).help([
        "See the gateway’s documentation. Use <phone> and <message> as placeholders.",
        "Siehe Dokumentation des Gateways. <phone> und <message> sind Platzhalter.",
    ]),
    field("SMS_PHONENUMBER_KEY", Input::Line, ["Phone number path", "Pfad zur Nummer"])
        .help(["to, or messages[0].to", "to, oder messages[0].to"]),
    field("SMS_TEXT_KEY", Input::Line, ["Message path", "Pfad zum Text"])
        .help(["text, or messages[0].text", "text, oder messages[0].text"]),
    advanced("TIMEOUT", Input::Line, TIMEOUT).help(TIMEOUT_HELP),
    HEADERS,
    advanced("AUTHENTICATION", Input::Choice(AUTH_SCHEMES), ["Authentication", "Authentifizierung"]),
    DIGITS_ONLY,
    PREFIX,
    PROXY,
    CA_CERTIFICATE,
];

pub(crate) const TIMEOUT: Text = ["Timeout (seconds)", "Timeout (Sekunden)"];
pub(crate) const TIMEOUT_HELP: Text = [
    "For example 5, or 3,30 for separate connect and read timeouts",
    "Etwa 5, oder 3,30 für Verbindung und Antwort getrennt",
];

const MAIL_TO_SMS: &[Field] = &[
    field("mailserver", Input::Line, ["Mail server", "Mailserver"])
        .help(["mail.example.com", "mail.example.com"]),
    field("encryption", Input::Encryption(["start_tls", "use_ssl"]), SECURITY),
    field("mailuser", Input::Line, ACCOUNT),
    field("mailpassword", Input::Secret("mailuser"), PASSWORD),
    field("mailsender", Input::Line, SENDER).help(["otp@example.com", "otp@example.com"]),
    field("mailto", Input::Line, ["Gateway email address", "E-Mail-Adresse des Gateways"]).help([
        "Use <phone> for the number: <phone>@sms.example.com",
        "<phone> steht für die Nummer: <phone>@sms.example.com",
    ]),
    advanced("subject", Input::Line, ["Subject", "Betreff"]),
    advanced("body", Input::Lines, ["Text", "Text"])
        .help(["<otp> is replaced with the whole message.", "<otp> steht für die ganze Nachricht."]),
    advanced("mailserver_port", Input::Number, PORT),
    DIGITS_ONLY,
    PREFIX,
    CA_CERTIFICATE,
];

const SMPP: &[Field] = &[
    field("server", Input::Line, ["SMSC host", "SMSC-Host"]).help(["smsc.example.com", "smsc.example.com"]),
    field("port", Input::Number, PORT).help(["Default: 5100", "Standard: 5100"]),
    field("system_id", Input::Line, ACCOUNT),
    field("password", Input::Secret("system_id"), PASSWORD),
    field("source_addr", Input::Line, SENDER).help([
        "A number or a name that the operator allows",
        "Eine Nummer oder ein Name, den der Betreiber erlaubt",
    ]),
    advanced("system_type", Input::Line, ["System type", "Systemtyp"]),
    advanced("source_addr_ton", Input::Number, ["Source type of number (TON)", "Typ der Absendernummer"])
        .help(["1: international, 5: alphanumeric", "1: international, 5: alphanumerisch"]),
    advanced("source_addr_npi", Input::Number, ["Source numbering plan (NPI)", "Nummernplan des Absenders"]),
    advanced("dest_addr_ton", Input::Number, ["Destination type of number (TON)", "Typ der Empfängernummer"]),
    advanced(
        "dest_addr_npi",
        Input::Number,
        ["Destination numbering plan (NPI)", "Nummernplan des Empfängers"],
    ),
    DIGITS_ONLY,
    PREFIX,
];

const DEVICE: &[Field] = &[
    field("CONFIGFILE", Input::Line, ["gnokii configuration file", "Konfiguration von gnokii"]).help([
        "Every node that handles logins needs this file and an attached modem.",
        "Jeder Knoten, der Anmeldungen annimmt, braucht diese Datei und ein Modem.",
    ]),
    field("SMSC", Input::Line, ["SMSC number", "Nummer der SMS-Zentrale"])
        .help(["Default: the number on the SIM card", "Standard: die Nummer auf der SIM-Karte"]),
    DIGITS_ONLY,
    PREFIX,
];

const FILE: &[Field] = &[
    field("file", Input::Line, ["File", "Datei"]).help([
        "Contains the most recent message. Do not use in production.",
        "Sie enthält die letzte Nachricht. Nicht für echte Codes.",
    ]),
    field("here", Input::Line, ["Directory", "Verzeichnis"])
        .help(["Default: the node’s directory", "Standard: das Verzeichnis des Knotens"]),
];

const MAIL: &[Field] = &[
    field("SMTP_SERVER", Input::Line, SERVER).help(["mail.example.com", "mail.example.com"]),
    field("encryption", Input::Encryption(["START_TLS", "USE_SSL"]), SECURITY),
    field("SMTP_USER", Input::Line, ACCOUNT)
        .help(["Leave empty for no authentication", "Leer lassen, wenn keine Anmeldung nötig ist"]),
    field("SMTP_PASSWORD", Input::Secret("SMTP_USER"), PASSWORD),
    field("EMAIL_FROM", Input::Line, SENDER).help(["otp@example.com", "otp@example.com"]),
    field("EMAIL_SUBJECT", Input::Line, ["Subject", "Betreff"]).help([
        "Used unless a policy sets the subject",
        "Gilt, sofern keine Richtlinie den Betreff festlegt",
    ]),
    advanced("SMTP_PORT", Input::Number, PORT).help([
        "Default: 587 with STARTTLS, 465 with TLS, otherwise 25",
        "Standard: 587 mit STARTTLS, 465 mit TLS, sonst 25",
    ]),
    advanced("TEMPLATE", Input::Lines, ["Template", "Vorlage"]).help([
        "A complete email containing ${otp}, or file://otp.eml. Policies do not change its text.",
        "Eine ganze E-Mail mit ${otp} darin, oder file://otp.eml. Richtlinien ändern ihren Text nicht.",
    ]),
    advanced("HELLO_NAME", Input::Line, ["EHLO name", "EHLO-Name"])
        .help(["Default: the hostname", "Standard: der Hostname"]),
    CA_CERTIFICATE,
];

const VOICE: &[Field] = &[
    field("server_url", Input::Line, ["Voice service URL", "URL des Sprachdienstes"])
        .help(["https://voice.example.com/twilio", "https://voice.example.com/twilio"]),
    field("twilioConfig.accountSid", Input::Line, ["Twilio account SID", "Account SID bei Twilio"]),
    field(
        "twilioConfig.authToken",
        Input::Secret("twilioConfig.accountSid"),
        ["Twilio auth token", "Auth Token bei Twilio"],
    ),
    field("twilioConfig.callerNumber", Input::Line, ["Caller ID", "Absendernummer"]),
    advanced("twilioConfig.voice", Input::Line, ["Voice", "Stimme"])
        .help(["Default: alice", "Standard: alice"]),
    advanced("proxy", Input::Line, ["Proxy", "Proxy"]),
    Field { name: "server_certificate", ..CA_CERTIFICATE },
];

const PUSH: &[Field] = &[
    field("push_url", Input::Line, ["Push service URL", "URL des Push-Dienstes"])
        .help(["Provided by the vendor under contract", "Erhalten Sie mit dem Vertrag vom Hersteller"]),
    advanced("access_certificate", Input::Lines, ["Certificate and key", "Zertifikat und Schlüssel"]).help([
        "PEM format, if the service requires a client certificate",
        "PEM-Format, falls der Dienst ein Client-Zertifikat verlangt",
    ]),
    advanced("proxy", Input::Line, ["Proxy", "Proxy"]),
    Field { name: "server_certificate", ..CA_CERTIFICATE },
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn fields_are_unique_and_passwords_have_a_username() {
        for kind in Channel::ALL.into_iter().flat_map(classes).copied() {
            let names: BTreeSet<&str> = fields_of(kind).iter().map(|field| field.name).collect();
            assert_eq!(names.len(), fields_of(kind).len(), "{kind:?}");
            for field in fields_of(kind) {
                if let Input::Secret(account) = field.input {
                    assert!(names.contains(account), "{kind:?}: {account}");
                }
            }
        }
    }
}
