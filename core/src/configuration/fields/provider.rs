//! The settings of each provider class, in display order.
//!
//! As in LinOTP, incomplete settings can be stored. If a required field is missing, tests and deliveries fail.

use super::FieldType::{Choice, Json, Mapping, Multiline, Number, Secret, Switch, Text};
use super::{Field, Role, by_role};
use crate::message::provider_class::ProviderClass;

/// The settings that can hold the proxy for a gateway. The first one that is not empty applies.
pub const PROXY_KEYS: [&str; 2] = ["PROXY", "proxy"];

#[must_use]
pub const fn fields(class: ProviderClass) -> &'static [Field] {
    match class {
        ProviderClass::HttpSms => HTTP_SMS,
        ProviderClass::RestSms => REST_SMS,
        ProviderClass::SmtpSms => SMTP_SMS,
        ProviderClass::SmppSms => SMPP_SMS,
        ProviderClass::DeviceSms => DEVICE_SMS,
        ProviderClass::FileSms => FILE_SMS,
        ProviderClass::SmtpEmail => SMTP_EMAIL,
        ProviderClass::CustomVoice => CUSTOM_VOICE,
        ProviderClass::DefaultPush => DEFAULT_PUSH,
        ProviderClass::TwilioSms => TWILIO_SMS,
        ProviderClass::VonageSms => VONAGE_SMS,
    }
}

/// Returns the key of the setting that has `role`, or an empty string if the class has none.
#[must_use]
pub fn key_of(class: ProviderClass, role: Role) -> &'static str {
    by_role(fields(class), role).map_or("", |field| field.key)
}

/// Returns every setting that the provider class reads: its [`fields`], and alternative or rare keys that forms do not
/// show.
pub fn supported_fields(class: ProviderClass) -> impl Iterator<Item = &'static Field> {
    let unlisted: &[Field] = match class {
        ProviderClass::HttpSms
        | ProviderClass::RestSms
        | ProviderClass::CustomVoice
        | ProviderClass::DefaultPush => UNLISTED_HTTP_FIELDS,
        ProviderClass::SmtpSms | ProviderClass::SmtpEmail => UNLISTED_SMTP_FIELDS,
        ProviderClass::SmppSms => &[TIMEOUT],
        ProviderClass::FileSms => &[DEFAULT_COUNTRY_CODE, MSISDN, SUPPRESS_PREFIX_FIELD],
        ProviderClass::DeviceSms | ProviderClass::TwilioSms | ProviderClass::VonageSms => &[],
    };
    fields(class).iter().chain(unlisted)
}

const URL: Field = Field::new("URL", Text, "Gateway URL")
    .required()
    .role(Role::Server)
    .help("For example https://sms.example.com/send")
    .details(
        "Credentials in the URL are percent-decoded, so write `%` as `%25`. Only redirects that \
         preserve the message are followed: 307, 308, and those of a GET request that keep its \
         parameters.",
    );
const USERNAME: Field = Field::new("USERNAME", Text, "Username")
    .role(Role::Account)
    .help("Leave empty if the server requires no login.");
const PASSWORD: Field = Field::new("PASSWORD", Secret, "Password").role(Role::Password);
const HEADERS: Field = Field::new("HEADERS", Mapping, "HTTP headers").advanced();
const PROXY: Field = Field::new("PROXY", Text, "Proxy")
    .mark_as_destination()
    .advanced()
    .details("For example `http://proxy.example.com:3128`. See [outbound HTTP](outbound.md).");
pub const DEFAULT_COUNTRY_CODE: Field = Field::new("DEFAULT_COUNTRY_CODE", Text, "Default country code")
    .advanced()
    .help("Converts national numbers to international ones. For example +49")
    .details("See [phone numbers](phone-numbers.md).");
const MSISDN: Field =
    Field::new("MSISDN", Switch, "Remove spaces and punctuation from phone numbers").advanced();
const SUPPRESS_PREFIX_FIELD: Field =
    Field::new("SUPPRESS_PREFIX", Text, "Prefix to remove from phone numbers")
        .advanced()
        .help("For example +49");
const CA: Field = Field::new("SERVER_CERTIFICATE", Multiline, "CA certificate")
    .advanced()
    .role(Role::CaCertificate)
    .help("PEM format. If empty, each node uses its system trust store.")
    .details(
        "If set, only this CA is trusted. The value `false` turns off all checks, so anyone on the \
         network path can read codes and credentials.",
    );
const CLIENT_CERTIFICATE: Field =
    Field::new("CLIENT_CERTIFICATE_FILE", Multiline, "Client certificate and key")
        .advanced()
        .role(Role::ClientCertificate)
        .help("PEM text, or the path of a PEM file on every node. Only needed if the server requires it.")
        .details(
            "Include the intermediate CAs and the unencrypted key. A file is read again for each message.",
        );
const TIMEOUT: Field = Field::new("TIMEOUT", Text, "Timeout").advanced();
const HELLO_NAME: Field = Field::new("HELLO_NAME", Text, "EHLO name")
    .advanced()
    .help("Defaults to the node's host name.")
    .details("If that name has no domain, the sender's domain is used.");
const API_URL: Field = Field::new("API_URL", Text, "API base URL").role(Role::Server).advanced();
const FROM: Field = Field::new("FROM", Text, "Sender")
    .required()
    .role(Role::Sender)
    .help("A phone number or sender ID registered to your account.");

/// The default is Exchange Online's limit for one mailbox.
pub const MAX_CONNECTIONS: Field = Field::new("MAX_CONNECTIONS", Number, "Concurrent connections per node")
    .with_default("3")
    .advanced()
    .help("Additional messages wait for a free connection.")
    .details(
        "The limit applies per mail account. If all nodes together exceed the server's limit, \
         deferred messages are retried. Notices and invitations use at most two connections, which \
         leaves one for OTPs.",
    );
pub const BACKGROUND_PER_MINUTE: Field = Field::new(
    "BACKGROUND_PER_MINUTE",
    Number,
    "Invitations and notices per minute",
)
.advanced()
.help("Leave room for OTPs. If empty: 15 for smtp.office365.com, otherwise 0, which means no limit.")
.details(
    "All invitation jobs and notices of the cluster share this budget, whatever their own rates. OTPs and \
         links for a single user are neither counted nor delayed. If several providers use one mailbox, \
         divide the budget between them.",
);
pub const BACKGROUND_PER_DAY: Field = Field::new("BACKGROUND_PER_DAY", Number, "Invitations and notices per day")
    .advanced()
    .help("Leave room for OTPs. If empty: 6000 for smtp.office365.com, otherwise 0, which means no limit.")
    .details(
        "It covers the last 24 hours, across restarts and leader changes. Emails are counted only while a limit \
         applies. Invitations and notices of bulk changes leave the last tenth to other notices. Emails beyond \
         the budget go to the next provider, or wait.",
    );
pub const OAUTH_URL: Field = Field::new("OAUTH_URL", Text, "OAuth token endpoint")
    .mark_as_destination()
    .advanced()
    .help("Set this to log in with OAuth instead of a password, as Microsoft 365 requires.")
    .details(
        "The endpoint and the mail server must use TLS, except on a loopback address, and \
         `SERVER_CERTIFICATE` applies to both. Access tokens are kept in memory and renewed a minute \
         before they expire, or when the mail server rejects them.",
    );
pub const OAUTH_CLIENT_ID: Field = Field::new("OAUTH_CLIENT_ID", Text, "OAuth client ID").advanced();
pub const OAUTH_CLIENT_SECRET: Field = Field::new("OAUTH_CLIENT_SECRET", Secret, "OAuth client secret")
    .advanced()
    .details("Certificate credentials are not supported.");
pub const OAUTH_SCOPE: Field = Field::new("OAUTH_SCOPE", Text, "OAuth scope")
    .with_default("https://outlook.office365.com/.default")
    .mark_as_destination()
    .advanced();
pub const OAUTH_PROXY: Field =
    Field::new("OAUTH_PROXY", Text, "Proxy for the OAuth token endpoint").mark_as_destination().advanced();

const START_TLS: Field = Field::new("START_TLS", Switch, "Use STARTTLS").role(Role::StartTls).details(
    "It is on unless the server is on a loopback address, and nothing is sent to a server that does not offer it. \
     Once `false`, it stays so until you set it again or change the server.",
);
pub const SMPP_TLS: Field = Field::new("use_ssl", Switch, "Use TLS").mark_as_destination().details(
    "It is on unless the server is on a loopback address. Once `false`, it stays so until you set it again or \
     change the server.",
);

const UNLISTED_HTTP_FIELDS: &[Field] = &[
    USERNAME,
    PASSWORD,
    Field::new("AUTH_TYPE", Text, "Authentication"),
    Field::new("AUTHENTICATION", Text, "Authentication"),
    PROXY,
    Field { key: "proxy", ..PROXY },
    CA,
    Field { key: "server_certificate", ..CA },
    CLIENT_CERTIFICATE,
    Field { key: "access_certificate", ..CLIENT_CERTIFICATE },
];

const UNLISTED_SMTP_FIELDS: &[Field] = &[
    TIMEOUT,
    Field { key: "server_certificate", ..CA },
    Field { key: "access_certificate", ..CLIENT_CERTIFICATE },
    Field { key: "CERTFILE", ..CLIENT_CERTIFICATE },
    Field { key: "certfile", ..CLIENT_CERTIFICATE },
    Field { key: "KEYFILE", ..CLIENT_CERTIFICATE },
    Field { key: "keyfile", ..CLIENT_CERTIFICATE },
];

const SUCCESS_REGEX: Field = Field::new("RETURN_SUCCESS_REGEX", Text, "Success response regex").advanced();
const FAIL_REGEX: Field = Field::new("RETURN_FAIL_REGEX", Text, "Failure response regex").advanced();

const HTTP_SMS: &[Field] = &[
    URL,
    USERNAME,
    PASSWORD,
    Field::new("SMS_PHONENUMBER_KEY", Text, "Parameter for the phone number").with_default("phone"),
    Field::new("SMS_TEXT_KEY", Text, "Parameter for the text").with_default("sms"),
    Field::new("RETURN_SUCCESS", Text, "Success response prefix")
        .help("If empty, every response with status 2xx counts as success.")
        .details(
            "Set only one of the four `RETURN_` rules. A status other than 2xx always counts as a \
             failure.",
        ),
    Field::new("RETURN_FAIL", Text, "Failure response prefix").advanced(),
    SUCCESS_REGEX,
    FAIL_REGEX,
    Field::new("PARAMETER", Mapping, "Additional parameters").advanced(),
    HEADERS,
    Field::new("HTTP_Method", Choice(&["POST", "GET"]), "HTTP method").with_default("POST").advanced(),
    Field::new("AUTH_TYPE", Choice(&["basic", "digest"]), "Authentication")
        .with_default("basic")
        .advanced()
        .details("With `digest`, an empty request is sent first to obtain the challenge."),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
    PROXY,
    CA,
    CLIENT_CERTIFICATE,
];

const REST_SMS: &[Field] = &[
    URL,
    USERNAME,
    PASSWORD,
    Field::new("PAYLOAD", Json, "Request body")
        .help("<phone> and <message> are replaced with the number and the text."),
    Field::new("SMS_PHONENUMBER_KEY", Text, "Phone number JSON path")
        .help("For example to or messages[0].to"),
    Field::new("SMS_TEXT_KEY", Text, "Text JSON path").help("For example text or messages[0].text"),
    SUCCESS_REGEX,
    FAIL_REGEX,
    TIMEOUT
        .with_default("3,30")
        .help("In seconds: one value, or separate connect and read timeouts.")
        .details("This class uses it instead of the provider's `timeout`."),
    HEADERS,
    Field::new("AUTHENTICATION", Choice(&["basic", "digest"]), "Authentication")
        .with_default("basic")
        .advanced(),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
    PROXY,
    CA,
    CLIENT_CERTIFICATE,
];

const TWILIO_SMS: &[Field] = &[
    API_URL.with_default("https://api.twilio.com"),
    Field::new("ACCOUNT_SID", Text, "Account SID").required().role(Role::Account),
    Field::new("AUTH_TOKEN", Secret, "Auth token").required().role(Role::Password),
    FROM.details("A Messaging Service SID also works."),
    DEFAULT_COUNTRY_CODE,
    Field::new("KEY_SID", Text, "API key SID")
        .advanced()
        .help("If set, enter the key's secret as the auth token."),
    PROXY,
    CA,
];

const VONAGE_SMS: &[Field] = &[
    API_URL.with_default("https://rest.nexmo.com"),
    Field::new("KEY", Text, "API key").required().role(Role::Account),
    Field::new("SECRET", Secret, "API secret").required().role(Role::Password),
    FROM,
    DEFAULT_COUNTRY_CODE,
    PROXY,
    CA,
];

const SMTP_SMS: &[Field] = &[
    Field::new("mailserver", Text, "Mail server")
        .required()
        .role(Role::Server)
        .help("For example mail.example.com"),
    Field { key: "start_tls", ..START_TLS },
    Field::new("use_ssl", Switch, "Use implicit TLS").role(Role::ImplicitTls),
    Field { key: "mailuser", ..USERNAME },
    Field::new("mailpassword", Secret, "Password").role(Role::Password),
    Field::new("mailsender", Text, "Sender address").required().role(Role::Sender),
    Field::new("mailto", Text, "Gateway address")
        .required()
        .help("<phone> is replaced with the number: <phone>@sms.example.com"),
    Field::new("subject", Text, "Subject").with_default("[LinOTP]").advanced(),
    Field::new("body", Multiline, "Body")
        .with_default("<otp>")
        .advanced()
        .help("<otp> is replaced with the whole message."),
    Field::new("mailserver_port", Number, "Port").mark_as_destination().advanced(),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
    HELLO_NAME,
    MAX_CONNECTIONS,
    OAUTH_URL,
    OAUTH_CLIENT_ID,
    OAUTH_CLIENT_SECRET,
    OAUTH_SCOPE,
    OAUTH_PROXY,
    CA,
    CLIENT_CERTIFICATE,
];

const SMPP_SMS: &[Field] = &[
    Field::new("server", Text, "SMS centre")
        .required()
        .role(Role::Server)
        .help("For example smsc.example.com"),
    Field::new("port", Number, "Port").mark_as_destination().with_default("5100"),
    SMPP_TLS,
    Field::new("system_id", Text, "System ID").required().role(Role::Account).details(
        "Each node opens one session and keeps it for at most three seconds, so nodes can take turns. \
         Under steady load, ask the carrier for one session per node, or messages wait for seconds. A \
         busy SMS centre is retried every half second, and an idle session is closed after two seconds.",
    ),
    Field::new("password", Secret, "Password").role(Role::Password),
    Field::new("source_addr", Text, "Sender")
        .role(Role::Sender)
        .help("A number or name approved by the carrier."),
    Field::new("system_type", Text, "System type").advanced(),
    Field::new("source_addr_ton", Number, "Sender's type of number")
        .advanced()
        .help("1 for international, 5 for a name."),
    Field::new("source_addr_npi", Number, "Sender's numbering plan").advanced(),
    Field::new("dest_addr_ton", Number, "Recipient's type of number").advanced(),
    Field::new("dest_addr_npi", Number, "Recipient's numbering plan").advanced(),
    Field::new("target_encoding", Text, "Text encoding").with_default("ISO8859-1").advanced().details(
        "An SMS holds 140 characters, or 134 per part of a longer text. Text outside ISO 8859-1 is \
         sent as UCS-2, with 70 characters per SMS.",
    ),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
    CA,
];

const DEVICE_SMS: &[Field] = &[
    Field::new("CONFIGFILE", Text, "gnokii configuration file")
        .required()
        .help("The file and the device must exist on every node that handles logins."),
    Field::new("SMSC", Text, "Number of the SMS centre").help("If empty, the SIM card's setting applies."),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
];

const FILE_SMS: &[Field] = &[
    Field::new("file", Text, "File").required().help("Holds the last message. For tests only."),
    Field::new("here", Text, "Directory").help("Defaults to the node's directory."),
];

const SMTP_EMAIL: &[Field] = &[
    Field::new("SMTP_SERVER", Text, "Mail server")
        .required()
        .role(Role::Server)
        .help("For example mail.example.com"),
    START_TLS,
    Field::new("USE_SSL", Switch, "Use implicit TLS").role(Role::ImplicitTls),
    Field { key: "SMTP_USER", ..USERNAME }
        .details("With OAuth, this is the mailbox and defaults to the sender."),
    Field::new("SMTP_PASSWORD", Secret, "Password")
        .role(Role::Password)
        .details("The mechanisms `PLAIN` and `LOGIN` are supported."),
    Field::new("EMAIL_FROM", Text, "Sender address").with_default("linotp@example.com").role(Role::Sender),
    Field::new("EMAIL_SUBJECT", Text, "Subject").help("A policy can override this."),
    Field::new("SMTP_PORT", Number, "Port")
        .mark_as_destination()
        .advanced()
        .help("If empty: 587 if STARTTLS is chosen, 465 with implicit TLS, otherwise 25."),
    Field::new("TEMPLATE", Multiline, "Template")
        .advanced()
        .help("A complete e-mail that contains ${otp}, or file://otp.eml.")
        .details(
            "Files are read from `node.mail_template_dir` on every node. Other placeholders include \
             `${serial}` and `${givenname}`. Values are escaped in HTML. Missing headers are added, and \
             non-ASCII text is allowed anywhere.",
        ),
    HELLO_NAME,
    MAX_CONNECTIONS,
    BACKGROUND_PER_MINUTE,
    BACKGROUND_PER_DAY,
    OAUTH_URL,
    OAUTH_CLIENT_ID,
    OAUTH_CLIENT_SECRET,
    OAUTH_SCOPE,
    OAUTH_PROXY,
    CA,
    CLIENT_CERTIFICATE,
];

const CUSTOM_VOICE: &[Field] = &[
    Field::new("server_url", Text, "Voice service URL").required().role(Role::Server),
    Field::new("twilioConfig.accountSid", Text, "Twilio account SID").required().role(Role::Account),
    Field::new("twilioConfig.authToken", Secret, "Twilio auth token").required().role(Role::Password),
    Field::new("twilioConfig.callerNumber", Text, "Caller number").required().role(Role::Sender),
    Field::new("twilioConfig.voice", Text, "Voice").advanced().help("Defaults to 'alice'."),
    DEFAULT_COUNTRY_CODE,
    Field { key: "access_certificate", ..CLIENT_CERTIFICATE },
    Field { key: "proxy", ..PROXY },
    Field { key: "server_certificate", ..CA },
];

const DEFAULT_PUSH: &[Field] = &[
    Field::new("push_url", Text, "Push service URL")
        .required()
        .role(Role::Server)
        .details("The app's vendor provides it. A list of URLs is tried in order."),
    Field { key: "access_certificate", ..CLIENT_CERTIFICATE },
    Field { key: "proxy", ..PROXY },
    Field { key: "server_certificate", ..CA },
];
