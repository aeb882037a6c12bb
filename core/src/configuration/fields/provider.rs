//! The settings of each provider class, in display order.
//!
//! As in LinOTP, incomplete settings can be stored. If a required field is missing, tests and deliveries fail.

use serde_json::{Map, Value};
use tessera_texts::msg;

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

/// A provider's settings under construction. A dotted key refers to a field of a nested object.
#[expect(missing_debug_implementations, reason = "secrets are in plaintext")]
pub struct Settings(pub Map<String, Value>);

impl Settings {
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Value> {
        key.split_once('.').map_or(self.0.get(key), |(object, member)| self.0.get(object)?.get(member))
    }

    #[must_use]
    pub fn text(&self, key: &str) -> &str {
        self.get(key).and_then(Value::as_str).unwrap_or_default()
    }

    pub fn set(&mut self, key: &str, value: impl Into<Value>) {
        if let Some((object, member)) = key.split_once('.') {
            let mut members = self.0.get(object).and_then(Value::as_object).cloned().unwrap_or_default();
            members.insert(member.to_owned(), value.into());
            self.0.insert(object.to_owned(), members.into());
        } else {
            self.0.insert(key.to_owned(), value.into());
        }
    }

    pub fn remove(&mut self, key: &str) {
        if self.0.remove(key).is_none()
            && let Some((object, member)) = key.split_once('.')
            && let Some(Value::Object(members)) = self.0.get_mut(object)
        {
            members.remove(member);
            if members.is_empty() {
                self.0.remove(object);
            }
        }
    }
}

const URL: Field = Field::new("URL", Text, msg::field_gateway_url)
    .required()
    .role(Role::Server)
    .help(msg::field_for_example_https_sms)
    .details(
        "Credentials in the URL are percent-decoded, so write `%` as `%25`. Only redirects that \
         preserve the message are followed: 307, 308, and those of a GET request that keep its \
         parameters.",
    );
const USERNAME: Field = Field::new("USERNAME", Text, msg::common_username)
    .role(Role::Account)
    .help(msg::field_leave_empty_if_server);
const PASSWORD: Field = Field::new("PASSWORD", Secret, msg::common_password).role(Role::Password);
const HEADERS: Field = Field::new("HEADERS", Mapping, msg::field_http_headers).advanced();
const PROXY: Field = Field::new("PROXY", Text, msg::field_proxy)
    .mark_as_destination()
    .advanced()
    .details("For example `http://proxy.example.com:3128`. See [outbound HTTP](outbound.md).");
pub const DEFAULT_COUNTRY_CODE: Field =
    Field::new("DEFAULT_COUNTRY_CODE", Text, msg::field_default_country_code)
        .advanced()
        .help(msg::field_converts_national_numbers_international)
        .details("See [phone numbers](phone-numbers.md).");
const MSISDN: Field = Field::new("MSISDN", Switch, msg::field_remove_spaces_and_punctuation).advanced();
const SUPPRESS_PREFIX_FIELD: Field = Field::new("SUPPRESS_PREFIX", Text, msg::field_prefix_remove_from_phone)
    .advanced()
    .help(msg::field_for_example_49);
const CA: Field = Field::new("SERVER_CERTIFICATE", Multiline, msg::common_ca_certificate)
    .advanced()
    .role(Role::CaCertificate)
    .help(msg::field_pem_format_if_empty)
    .details(
        "If set, only this CA is trusted. The value `false` turns off all checks, so anyone on the \
         network path can read codes and credentials.",
    );
const CLIENT_CERTIFICATE: Field =
    Field::new("CLIENT_CERTIFICATE_FILE", Multiline, msg::common_client_certificate_and_key)
        .advanced()
        .role(Role::ClientCertificate)
        .help(msg::field_pem_text_or_path)
        .details(
            "Include the intermediate CAs and the unencrypted key. A file is read again for each message.",
        );
const TIMEOUT: Field = Field::new("TIMEOUT", Text, msg::field_timeout).advanced();
const HELLO_NAME: Field = Field::new("HELLO_NAME", Text, msg::field_ehlo_name)
    .advanced()
    .help(msg::field_defaults_nodes_host_name)
    .details("If that name has no domain, the sender's domain is used.");
const API_URL: Field = Field::new("API_URL", Text, msg::field_api_base_url).role(Role::Server).advanced();
const FROM: Field = Field::new("FROM", Text, msg::field_sender)
    .required()
    .role(Role::Sender)
    .help(msg::field_phone_number_or_sender);

/// The default is Exchange Online's limit for one mailbox.
pub const MAX_CONNECTIONS: Field =
    Field::new("MAX_CONNECTIONS", Number, msg::field_concurrent_connections_per_node)
        .with_default("3")
        .advanced()
        .help(msg::field_additional_messages_wait_for)
        .details(
            "The limit applies per mail account. If all nodes together exceed the server's limit, \
         deferred messages are retried. Notices and invitations use at most two connections, which \
         leaves one for OTPs.",
        );
pub const BACKGROUND_PER_MINUTE: Field = Field::new(
    "BACKGROUND_PER_MINUTE",
    Number,
    msg::field_invitations_and_notices_per,
)
.advanced()
.help(msg::field_leave_room_for_otps)
.details(
    "All invitation jobs and notices of the cluster share this budget, whatever their own rates. OTPs and \
         links for a single user are neither counted nor delayed. If several providers use one mailbox, \
         divide the budget between them.",
);
pub const BACKGROUND_PER_DAY: Field = Field::new("BACKGROUND_PER_DAY", Number, msg::field_invitations_and_notices_per_day)
    .advanced()
    .help(msg::field_leave_room_for_otps_if)
    .details(
        "It covers the last 24 hours, across restarts and leader changes. Emails are counted only while a limit \
         applies. Invitations and notices of bulk changes leave the last tenth to other notices. Emails beyond \
         the budget go to the next provider, or wait.",
    );
pub const OAUTH_URL: Field = Field::new("OAUTH_URL", Text, msg::field_oauth_token_endpoint)
    .word("oauth_url")
    .mark_as_destination()
    .advanced()
    .help(msg::field_set_log_in_with)
    .details(
        "The endpoint and the mail server must use TLS, except on a loopback address, and \
         `SERVER_CERTIFICATE` applies to both. Access tokens are kept in memory and renewed a minute \
         before they expire, or when the mail server rejects them.",
    );
pub const OAUTH_CLIENT_ID: Field =
    Field::new("OAUTH_CLIENT_ID", Text, msg::field_oauth_client_id).word("oauth_client_id").advanced();
pub const OAUTH_CLIENT_SECRET: Field =
    Field::new("OAUTH_CLIENT_SECRET", Secret, msg::field_oauth_client_secret)
        .word("oauth_client_secret")
        .advanced()
        .details("Certificate credentials are not supported.");
pub const OAUTH_SCOPE: Field = Field::new("OAUTH_SCOPE", Text, msg::field_oauth_scope)
    .with_default("https://outlook.office365.com/.default")
    .mark_as_destination()
    .advanced();
pub const OAUTH_PROXY: Field =
    Field::new("OAUTH_PROXY", Text, msg::field_proxy_for_oauth_token).mark_as_destination().advanced();

const START_TLS: Field = Field::new("START_TLS", Switch, msg::field_use_starttls).role(Role::StartTls).details(
    "It is on unless the server is on a loopback address, and nothing is sent to a server that does not offer it. \
     Once `false`, it stays so until you set it again or change the server.",
);
pub const SMPP_TLS: Field = Field::new("use_ssl", Switch, msg::field_use_tls).mark_as_destination().details(
    "It is on unless the server is on a loopback address. Once `false`, it stays so until you set it again or \
     change the server.",
);

const UNLISTED_HTTP_FIELDS: &[Field] = &[
    USERNAME,
    PASSWORD,
    Field::new("AUTH_TYPE", Text, msg::field_authentication),
    Field::new("AUTHENTICATION", Text, msg::field_authentication),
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

const SUCCESS_REGEX: Field =
    Field::new("RETURN_SUCCESS_REGEX", Text, msg::field_success_response_regex).advanced();
const FAIL_REGEX: Field = Field::new("RETURN_FAIL_REGEX", Text, msg::field_failure_response_regex).advanced();

const HTTP_SMS: &[Field] = &[
    URL,
    USERNAME,
    PASSWORD,
    Field::new("SMS_PHONENUMBER_KEY", Text, msg::field_parameter_for_phone_number)
        .word("number_key")
        .with_default("phone"),
    Field::new("SMS_TEXT_KEY", Text, msg::field_parameter_for_text).word("text_key").with_default("sms"),
    Field::new("RETURN_SUCCESS", Text, msg::field_success_response_prefix)
        .word("success")
        .help(msg::field_if_empty_every_response)
        .details(
            "Set only one of the four `RETURN_` rules. A status other than 2xx always counts as a \
             failure.",
        ),
    Field::new("RETURN_FAIL", Text, msg::field_failure_response_prefix).advanced(),
    SUCCESS_REGEX,
    FAIL_REGEX,
    Field::new("PARAMETER", Mapping, msg::field_additional_parameters).advanced(),
    HEADERS,
    Field::new("HTTP_Method", Choice(&["POST", "GET"]), msg::field_http_method)
        .with_default("POST")
        .advanced(),
    Field::new("AUTH_TYPE", Choice(&["basic", "digest"]), msg::field_authentication)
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
    Field::new("PAYLOAD", Json, msg::field_request_body).help(msg::field_phone_and_message_replaced),
    Field::new("SMS_PHONENUMBER_KEY", Text, msg::field_phone_number_json_path)
        .word("number_key")
        .help(msg::field_for_example_or_messages),
    Field::new("SMS_TEXT_KEY", Text, msg::field_text_json_path)
        .word("text_key")
        .help(msg::field_for_example_text_or),
    SUCCESS_REGEX,
    FAIL_REGEX,
    TIMEOUT
        .word("seconds")
        .with_default("3,30")
        .help(msg::field_in_seconds_one_value)
        .details("This class uses it instead of the provider's `timeout`."),
    HEADERS,
    Field::new("AUTHENTICATION", Choice(&["basic", "digest"]), msg::field_authentication)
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
    Field::new("ACCOUNT_SID", Text, msg::field_account_sid).required().role(Role::Account),
    Field::new("AUTH_TOKEN", Secret, msg::field_auth_token).required().role(Role::Password),
    FROM.details("A Messaging Service SID also works."),
    DEFAULT_COUNTRY_CODE,
    Field::new("KEY_SID", Text, msg::field_api_key_sid).advanced().help(msg::field_if_set_enter_keys),
    PROXY,
    CA,
];

const VONAGE_SMS: &[Field] = &[
    API_URL.with_default("https://rest.nexmo.com"),
    Field::new("KEY", Text, msg::field_api_key).required().role(Role::Account),
    Field::new("SECRET", Secret, msg::field_api_secret).required().role(Role::Password),
    FROM,
    DEFAULT_COUNTRY_CODE,
    PROXY,
    CA,
];

const SMTP_SMS: &[Field] = &[
    Field::new("mailserver", Text, msg::common_mail_server)
        .required()
        .role(Role::Server)
        .help(msg::field_for_example_mail_example),
    Field { key: "start_tls", ..START_TLS },
    Field::new("use_ssl", Switch, msg::field_use_implicit_tls).role(Role::ImplicitTls),
    Field { key: "mailuser", ..USERNAME },
    Field::new("mailpassword", Secret, msg::common_password).role(Role::Password),
    Field::new("mailsender", Text, msg::field_sender_address).required().role(Role::Sender),
    Field::new("mailto", Text, msg::field_gateway_address)
        .required()
        .help(msg::field_phone_replaced_with_number),
    Field::new("subject", Text, msg::common_subject).with_default("[LinOTP]").advanced(),
    Field::new("body", Multiline, msg::common_body)
        .with_default("<otp>")
        .advanced()
        .help(msg::field_otp_replaced_with_whole),
    Field::new("mailserver_port", Number, msg::field_port).mark_as_destination().advanced(),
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
    Field::new("server", Text, msg::field_sms_centre)
        .required()
        .role(Role::Server)
        .help(msg::field_for_example_smsc_example),
    Field::new("port", Number, msg::field_port).mark_as_destination().with_default("5100"),
    SMPP_TLS,
    Field::new("system_id", Text, msg::field_system_id).required().role(Role::Account).details(
        "Each node opens one session and keeps it for at most three seconds, so nodes can take turns. \
         Under steady load, ask the carrier for one session per node, or messages wait for seconds. A \
         busy SMS centre is retried every half second, and an idle session is closed after two seconds.",
    ),
    Field::new("password", Secret, msg::common_password).role(Role::Password),
    Field::new("source_addr", Text, msg::field_sender)
        .role(Role::Sender)
        .help(msg::field_number_or_name_approved),
    Field::new("system_type", Text, msg::field_system_type).advanced(),
    Field::new("source_addr_ton", Number, msg::field_senders_type_number)
        .advanced()
        .help(msg::field_1_for_international_5),
    Field::new("source_addr_npi", Number, msg::field_senders_numbering_plan).advanced(),
    Field::new("dest_addr_ton", Number, msg::field_recipients_type_number).advanced(),
    Field::new("dest_addr_npi", Number, msg::field_recipients_numbering_plan).advanced(),
    Field::new("target_encoding", Text, msg::field_text_encoding)
        .with_default("ISO8859-1")
        .advanced()
        .details(
            "An SMS holds 140 characters, or 134 per part of a longer text. Text outside ISO 8859-1 is \
         sent as UCS-2, with 70 characters per SMS.",
        ),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
    CA,
];

const DEVICE_SMS: &[Field] = &[
    Field::new("CONFIGFILE", Text, msg::field_gnokii_configuration_file)
        .required()
        .help(msg::field_file_and_device_must),
    Field::new("SMSC", Text, msg::field_number_sms_centre).help(msg::field_if_empty_sim_cards),
    DEFAULT_COUNTRY_CODE,
    MSISDN,
    SUPPRESS_PREFIX_FIELD,
];

const FILE_SMS: &[Field] = &[
    Field::new("file", Text, msg::common_file).required().help(msg::field_holds_last_message_for),
    Field::new("here", Text, msg::field_directory).help(msg::field_defaults_nodes_directory),
];

const SMTP_EMAIL: &[Field] = &[
    Field::new("SMTP_SERVER", Text, msg::common_mail_server)
        .required()
        .role(Role::Server)
        .help(msg::field_for_example_mail_example),
    START_TLS,
    Field::new("USE_SSL", Switch, msg::field_use_implicit_tls).role(Role::ImplicitTls),
    Field { key: "SMTP_USER", ..USERNAME }
        .details("With OAuth, this is the mailbox and defaults to the sender."),
    Field::new("SMTP_PASSWORD", Secret, msg::common_password)
        .role(Role::Password)
        .details("The mechanisms `PLAIN` and `LOGIN` are supported."),
    Field::new("EMAIL_FROM", Text, msg::field_sender_address)
        .with_default("linotp@example.com")
        .role(Role::Sender),
    Field::new("EMAIL_SUBJECT", Text, msg::common_subject).help(msg::field_policy_can_override),
    Field::new("SMTP_PORT", Number, msg::field_port)
        .mark_as_destination()
        .advanced()
        .help(msg::field_if_empty_587_if),
    Field::new("TEMPLATE", Multiline, msg::field_template)
        .advanced()
        .help(msg::field_complete_e_mail_contains)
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
    Field::new("server_url", Text, msg::field_voice_service_url).required().role(Role::Server),
    Field::new("twilioConfig.accountSid", Text, msg::field_twilio_account_sid).required().role(Role::Account),
    Field::new("twilioConfig.authToken", Secret, msg::field_twilio_auth_token)
        .required()
        .role(Role::Password),
    Field::new("twilioConfig.callerNumber", Text, msg::field_caller_number).required().role(Role::Sender),
    Field::new("twilioConfig.voice", Text, msg::field_voice).advanced().help(msg::field_defaults_alice),
    DEFAULT_COUNTRY_CODE,
    Field { key: "access_certificate", ..CLIENT_CERTIFICATE },
    Field { key: "proxy", ..PROXY },
    Field { key: "server_certificate", ..CA },
];

const DEFAULT_PUSH: &[Field] = &[
    Field::new("push_url", Text, msg::field_push_service_url)
        .required()
        .role(Role::Server)
        .details("The app's vendor provides it. A list of URLs is tried in order."),
    Field { key: "access_certificate", ..CLIENT_CERTIFICATE },
    Field { key: "proxy", ..PROXY },
    Field { key: "server_certificate", ..CA },
];
