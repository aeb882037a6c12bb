//! What providers there are, and what each of them has to be told, in words.
//!
//! Settings keep LinOTP's names, under which scripts and manuals know them.

use tessera_api_http::language::Language;
use tessera_core::message::class::ProviderClass;
use tessera_core::record::Channel;

use crate::components::Icon;

/// Its name.
pub(crate) const fn channel_label(channel: Channel, language: Language) -> &'static str {
    match channel {
        Channel::Sms => "SMS",
        Channel::Email => language.say("E-mails", "E-Mails"),
        Channel::Voice => language.say("Calls", "Anrufe"),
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

/// What a provider would be good for.
pub(crate) const fn purpose(channel: Channel, language: Language) -> &'static str {
    match channel {
            Channel::Sms => language.say(
                "With an SMS gateway, people without an app get their codes on any mobile phone.",
                "Mit einem SMS-Gateway bekommen Menschen ohne App ihre Codes auf jedes Handy.",
            ),
            Channel::Email => language.say(
                "With a mail server, codes can be sent by e-mail, for example until a lost phone is replaced.",
                "Mit einem Mailserver können Codes per E-Mail kommen, etwa bis ein verlorenes Handy ersetzt ist.",
            ),
            Channel::Voice => language.say(
                "With a voice service, a call reads the code aloud, on a landline as well.",
                "Mit einem Sprachdienst sagt ein Anruf den Code an, auch im Festnetz.",
            ),
            Channel::Push => language.say(
                "LinOTP’s app is reached by the service of its maker. The privacyIDEA Authenticator needs none.",
                "Die App von LinOTP erreicht man über den Dienst ihres Herstellers. Der privacyIDEA Authenticator braucht keinen.",
            ),
        }
}

/// How the recipient of a test is asked for.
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

/// The kinds of a type, the usual one first.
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

/// LinOTP's name.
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

/// Its name.
pub(crate) const fn class_label(kind: ProviderClass, language: Language) -> &'static str {
    match kind {
        ProviderClass::HttpSms => language.say("Web gateway", "Web-Gateway"),
        ProviderClass::RestSms => language.say("Web gateway with JSON", "Web-Gateway mit JSON"),
        ProviderClass::SmtpSms => language.say("E-mail to a gateway", "E-Mail an ein Gateway"),
        ProviderClass::SmppSms => language.say("Mobile operator (SMPP)", "Mobilfunkbetreiber (SMPP)"),
        ProviderClass::DeviceSms => language.say("Device at the node", "Gerät am Knoten"),
        ProviderClass::FileSms => language.say("File, for tests", "Datei, für Tests"),
        ProviderClass::SmtpEmail => language.say("Mail server", "Mailserver"),
        ProviderClass::CustomVoice => language.say("Voice service with Twilio", "Sprachdienst mit Twilio"),
        ProviderClass::DefaultPush => {
            language.say("Push service for LinOTP’s app", "Push-Dienst für die App von LinOTP")
        }
    }
}

/// What it has to be told, in the order of thinking.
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

/// Whether its times stand among its settings instead of beside them.
pub(crate) const fn has_own_times(kind: ProviderClass) -> bool {
    matches!(kind, ProviderClass::RestSms)
}

/// The same text in English and German.
type Text = [&'static str; 2];

/// How a setting is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Input {
    /// A line.
    Line,
    /// A whole number.
    Number,
    /// A password of the account in the named setting.
    Secret(&'static str),
    /// Something to tick.
    Tick,
    /// Names and values, each pair in a line of its own with a colon between them.
    Pairs,
    /// Any JSON.
    Json,
    /// Several lines.
    Lines,
    /// One of several values.
    Choice(&'static [(&'static str, Text)]),
    /// How a mail server is reached. Two settings say it: by STARTTLS, and with TLS from the beginning.
    Encryption([&'static str; 2]),
}

/// What [`Input::Encryption`] can be.
pub(crate) const ENCRYPTION: &[(&str, Text)] = &[
    ("starttls", ["STARTTLS", "STARTTLS"]),
    ("tls", ["TLS from the beginning", "TLS von Anfang an"]),
    ("none", ["None", "Keine"]),
];

/// A setting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Field {
    /// LinOTP's name; behind a dot, that of a member.
    pub(crate) name: &'static str,
    /// How it is given.
    pub(crate) input: Input,
    /// Whether most providers do without it.
    pub(crate) is_rare: bool,
    label: Text,
    help: Text,
}

const fn field(name: &'static str, input: Input, label: Text) -> Field {
    Field { name, input, is_rare: false, label, help: ["", ""] }
}

const fn rare(name: &'static str, input: Input, label: Text) -> Field {
    Field { is_rare: true, ..field(name, input, label) }
}

impl Field {
    const fn help(self, help: Text) -> Self {
        Self { help, ..self }
    }

    /// What stands above it, and what explains it.
    pub(crate) const fn words(&self, language: Language) -> (&'static str, &'static str) {
        let ([label, label_german], [help, help_german]) = (self.label, self.help);
        (language.say(label, label_german), language.say(help, help_german))
    }
}

const HEADERS: Field = rare("HEADERS", Input::Pairs, ["Headers", "Header"])
    .help(["One a line: X-Customer: 17", "Je Zeile einer: X-Kunde: 17"]);
const PROXY: Field = rare("PROXY", Input::Line, ["Proxy", "Proxy"]);
const AUTHORITY: Field = rare(
    "SERVER_CERTIFICATE",
    Input::Lines,
    ["Certificate authority", "Zertifizierungsstelle"],
)
.help([
    "PEM. Only servers with a certificate from it are trusted. Empty: those that the nodes trust.",
    "PEM. Nur Servern mit einem Zertifikat von ihr wird vertraut. Leer: denen, welchen die Knoten vertrauen.",
]);
const DIGITS_ONLY: Field = rare(
    "MSISDN",
    Input::Tick,
    ["Send numbers without blanks and signs", "Nummern ohne Leer- und Sonderzeichen senden"],
);
const PREFIX: Field = rare(
    "SUPPRESS_PREFIX",
    Input::Line,
    ["Leave out this beginning of numbers", "Diesen Anfang der Nummern weglassen"],
)
.help(["+49, for example", "Zum Beispiel +49"]);

const PHONE: Text = ["Its name for the number", "Sein Name für die Nummer"];
const TEXT: Text = ["Its name for the text", "Sein Name für den Text"];
const ACCOUNT: Text = ["Account", "Konto"];
const PASSWORD: Text = ["Password", "Passwort"];
const SERVER: Text = ["Server", "Server"];
const PORT: Text = ["Port", "Port"];
const SECURITY: Text = ["Encryption", "Verschlüsselung"];
const SENDER: Text = ["Sender", "Absender"];

const WEB: &[Field] = &[
    field("URL", Input::Line, ["Address of the gateway", "Adresse des Gateways"])
        .help(["https://sms.example.com/send", "https://sms.example.com/send"]),
    field("USERNAME", Input::Line, ACCOUNT),
    field("PASSWORD", Input::Secret("USERNAME"), PASSWORD),
    field("SMS_PHONENUMBER_KEY", Input::Line, PHONE)
        .help(["The parameter, often “to”", "Der Parameter, oft „to“"]),
    field("SMS_TEXT_KEY", Input::Line, TEXT)
        .help(["The parameter, often “text”", "Der Parameter, oft „text“"]),
    field(
        "RETURN_SUCCESS",
        Input::Line,
        ["How its answer begins when all went well", "So beginnt seine Antwort, wenn alles gut ging"],
    )
    .help([
        "Empty: every answer counts as well, an error page too.",
        "Leer: Jede Antwort gilt als gut, auch eine Fehlerseite.",
    ]),
    rare("RETURN_FAIL", Input::Line, ["How it begins when it failed", "So beginnt sie, wenn es misslang"]),
    rare("RETURN_SUCCESS_REGEX", Input::Line, ["Pattern of a good answer", "Muster einer guten Antwort"]),
    rare("RETURN_FAIL_REGEX", Input::Line, ["Pattern of a bad answer", "Muster einer schlechten Antwort"]),
    rare("PARAMETER", Input::Pairs, ["Further parameters", "Weitere Parameter"])
        .help(["One a line: customer: 17", "Je Zeile einer: kunde: 17"]),
    HEADERS,
    rare(
        "HTTP_Method",
        Input::Choice(&[
            ("POST", ["POST, in the body", "POST, im Rumpf"]),
            ("GET", ["GET, in the address", "GET, in der Adresse"]),
        ]),
        ["How parameters are sent", "So gehen die Parameter hinaus"],
    ),
    rare("AUTH_TYPE", Input::Choice(LOGINS), ["How to log in there", "So meldet man sich dort an"]),
    DIGITS_ONLY,
    PREFIX,
    PROXY,
    AUTHORITY,
];

const LOGINS: &[(&str, Text)] = &[("basic", ["Basic", "Basic"]), ("digest", ["Digest", "Digest"])];

const JSON: &[Field] = &[
    field("URL", Input::Line, ["Address of the gateway", "Adresse des Gateways"])
        .help(["https://sms.example.com/v1/messages", "https://sms.example.com/v1/messages"]),
    field("USERNAME", Input::Line, ACCOUNT),
    field("PASSWORD", Input::Secret("USERNAME"), PASSWORD),
    field("PAYLOAD", Input::Json, ["What it expects", "Was es erwartet"]).help([
        "The JSON from its manual. <phone> and <message> stand for number and text.",
        "Das JSON aus seiner Anleitung. <phone> und <message> stehen für Nummer und Text.",
    ]),
    field("SMS_PHONENUMBER_KEY", Input::Line, ["Where the number belongs", "Wohin die Nummer gehört"])
        .help(["to, or messages[0].to", "to, oder messages[0].to"]),
    field("SMS_TEXT_KEY", Input::Line, ["Where the text belongs", "Wohin der Text gehört"])
        .help(["text, or messages[0].text", "text, oder messages[0].text"]),
    rare("TIMEOUT", Input::Line, TIMEOUT).help(TIMEOUT_HELP),
    HEADERS,
    rare("AUTHENTICATION", Input::Choice(LOGINS), ["How to log in there", "So meldet man sich dort an"]),
    DIGITS_ONLY,
    PREFIX,
    PROXY,
    AUTHORITY,
];

/// Every provider has this one, most of them beside their settings.
pub(crate) const TIMEOUT: Text = ["Seconds it may take", "So viele Sekunden darf es dauern"];
pub(crate) const TIMEOUT_HELP: Text =
    ["5, or 3,30 to connect and to answer", "5, oder 3,30 für Verbindung und Antwort"];

const MAIL_TO_SMS: &[Field] = &[
    field("mailserver", Input::Line, ["Mail server", "Mailserver"])
        .help(["mail.example.com", "mail.example.com"]),
    field("encryption", Input::Encryption(["start_tls", "use_ssl"]), SECURITY),
    field("mailuser", Input::Line, ACCOUNT),
    field("mailpassword", Input::Secret("mailuser"), PASSWORD),
    field("mailsender", Input::Line, SENDER).help(["otp@example.com", "otp@example.com"]),
    field("mailto", Input::Line, ["Address of the gateway", "Adresse des Gateways"]).help([
        "<phone> stands for the number: <phone>@sms.example.com",
        "<phone> steht für die Nummer: <phone>@sms.example.com",
    ]),
    rare("subject", Input::Line, ["Subject", "Betreff"]),
    rare("body", Input::Lines, ["Text", "Text"])
        .help(["<otp> stands for the whole message.", "<otp> steht für die ganze Nachricht."]),
    rare("mailserver_port", Input::Number, PORT),
    DIGITS_ONLY,
    PREFIX,
    AUTHORITY,
];

const SMPP: &[Field] = &[
    field("server", Input::Line, ["SMS centre", "SMS-Zentrale"])
        .help(["smsc.example.com", "smsc.example.com"]),
    field("port", Input::Number, PORT).help(["Empty: 5100", "Leer: 5100"]),
    field("system_id", Input::Line, ACCOUNT),
    field("password", Input::Secret("system_id"), PASSWORD),
    field("source_addr", Input::Line, SENDER).help([
        "A number or a name that the operator allows",
        "Eine Nummer oder ein Name, den der Betreiber erlaubt",
    ]),
    rare("system_type", Input::Line, ["Type of system", "Systemtyp"]),
    rare("source_addr_ton", Input::Number, ["Type of the sender’s number", "Typ der Absendernummer"])
        .help(["1: international, 5: a name", "1: international, 5: ein Name"]),
    rare("source_addr_npi", Input::Number, ["Numbering plan of the sender", "Nummernplan des Absenders"]),
    rare("dest_addr_ton", Input::Number, ["Type of the recipient’s number", "Typ der Empfängernummer"]),
    rare("dest_addr_npi", Input::Number, ["Numbering plan of the recipient", "Nummernplan des Empfängers"]),
    DIGITS_ONLY,
    PREFIX,
];

const DEVICE: &[Field] = &[
    field("CONFIGFILE", Input::Line, ["Configuration of gnokii", "Konfiguration von gnokii"]).help([
        "A file on every node that takes logins. The device hangs on that node.",
        "Eine Datei auf jedem Knoten, der Anmeldungen annimmt. Dort hängt auch das Gerät.",
    ]),
    field("SMSC", Input::Line, ["Number of the SMS centre", "Nummer der SMS-Zentrale"])
        .help(["Empty: that of the SIM card", "Leer: die der SIM-Karte"]),
    DIGITS_ONLY,
    PREFIX,
];

const FILE: &[Field] = &[
    field("file", Input::Line, ["File", "Datei"]).help([
        "It has the last message. Not for real codes.",
        "Sie enthält die letzte Nachricht. Nicht für echte Codes.",
    ]),
    field("here", Input::Line, ["Folder", "Ordner"])
        .help(["Empty: that of the node", "Leer: der des Knotens"]),
];

const MAIL: &[Field] = &[
    field("SMTP_SERVER", Input::Line, SERVER).help(["mail.example.com", "mail.example.com"]),
    field("encryption", Input::Encryption(["START_TLS", "USE_SSL"]), SECURITY),
    field("SMTP_USER", Input::Line, ACCOUNT).help(["Empty: without a login", "Leer: ohne Anmeldung"]),
    field("SMTP_PASSWORD", Input::Secret("SMTP_USER"), PASSWORD),
    field("EMAIL_FROM", Input::Line, SENDER).help(["otp@example.com", "otp@example.com"]),
    field("EMAIL_SUBJECT", Input::Line, ["Subject", "Betreff"])
        .help(["Unless a policy has one", "Sofern keine Richtlinie einen hat"]),
    rare("SMTP_PORT", Input::Number, PORT).help([
        "Empty: 587 with STARTTLS, 465 with TLS, else 25",
        "Leer: 587 mit STARTTLS, 465 mit TLS, sonst 25",
    ]),
    rare("TEMPLATE", Input::Lines, ["Template", "Vorlage"]).help([
        "A whole e-mail with ${otp} in it, or file://otp.eml. Policies do not change its text.",
        "Eine ganze E-Mail mit ${otp} darin, oder file://otp.eml. Richtlinien ändern ihren Text nicht.",
    ]),
    rare("HELLO_NAME", Input::Line, ["How the node introduces itself", "So stellt sich der Knoten vor"])
        .help(["Empty: by the name of the machine", "Leer: mit dem Namen der Maschine"]),
    AUTHORITY,
];

const VOICE: &[Field] = &[
    field("server_url", Input::Line, ["Address of the voice service", "Adresse des Sprachdienstes"])
        .help(["https://voice.example.com/twilio", "https://voice.example.com/twilio"]),
    field("twilioConfig.accountSid", Input::Line, ["Account SID at Twilio", "Account SID bei Twilio"]),
    field(
        "twilioConfig.authToken",
        Input::Secret("twilioConfig.accountSid"),
        ["Auth token at Twilio", "Auth Token bei Twilio"],
    ),
    field("twilioConfig.callerNumber", Input::Line, ["Number that calls", "Nummer, die anruft"]),
    rare("twilioConfig.voice", Input::Line, ["Voice", "Stimme"]).help(["Empty: alice", "Leer: alice"]),
    rare("proxy", Input::Line, ["Proxy", "Proxy"]),
    Field { name: "server_certificate", ..AUTHORITY },
];

const PUSH: &[Field] = &[
    field("push_url", Input::Line, ["Address of the push service", "Adresse des Push-Dienstes"])
        .help(["From its maker, with a contract", "Vom Hersteller, mit einem Vertrag"]),
    rare("access_certificate", Input::Lines, ["Certificate and key", "Zertifikat und Schlüssel"])
        .help(["PEM, if the service asks for them", "PEM, falls der Dienst danach fragt"]),
    rare("proxy", Input::Line, ["Proxy", "Proxy"]),
    Field { name: "server_certificate", ..AUTHORITY },
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_setting_is_asked_for_once_and_passwords_name_their_account() {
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
