//! The provider classes and their form fields.
//!
//! Settings keep their LinOTP names, which scripts and manuals rely on.

use tessera_api_http::language::Language;
use tessera_core::configuration::fields::{Field, FieldType, Role, provider};
use tessera_core::message::provider_class::ProviderClass;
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
                "Mit einem Mailserver senden Sie Codes per E-Mail, etwa bis ein verlorenes Handy ersetzt ist.",
            ),
            Channel::Voice => language.say(
                "Add a voice service to deliver codes by phone call, including to landlines.",
                "Mit einem Sprachdienst wird der Code per Anruf angesagt, auch im Festnetz.",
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
            ProviderClass::TwilioSms,
            ProviderClass::VonageSms,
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

/// Returns the class name used in the API.
pub(crate) const fn class_name(kind: ProviderClass) -> &'static str {
    match kind {
        ProviderClass::HttpSms => "HttpSMSProvider",
        ProviderClass::RestSms => "RestSMSProvider",
        ProviderClass::TwilioSms => "TwilioSMSProvider",
        ProviderClass::VonageSms => "VonageSMSProvider",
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
        ProviderClass::TwilioSms => "Twilio",
        ProviderClass::VonageSms => "Vonage",
        ProviderClass::SmtpSms => language.say("Email-to-SMS gateway", "E-Mail-zu-SMS-Gateway"),
        ProviderClass::SmppSms => language.say("Mobile operator (SMPP)", "Mobilfunkbetreiber (SMPP)"),
        ProviderClass::DeviceSms => language.say("GSM modem", "GSM-Modem"),
        ProviderClass::FileSms => language.say("File (for testing)", "Datei (für Tests)"),
        ProviderClass::SmtpEmail => language.say("Mail server", "Mailserver"),
        ProviderClass::CustomVoice => language.say("Twilio voice service", "Sprachdienst mit Twilio"),
        ProviderClass::DefaultPush => {
            language.say("Push service for the LinOTP app", "Push-Dienst für die LinOTP-App")
        }
    }
}

/// Name of the dropdown that represents a mail server's two mutually exclusive TLS settings.
pub(crate) const ENCRYPTION: &str = "encryption";

/// Returns the fields of the form: the provider class's settings, with [`ENCRYPTION`] instead of the TLS switches.
pub(crate) fn fields_of(kind: ProviderClass) -> impl Iterator<Item = Field> {
    let value_type = FieldType::Choice(&["starttls", "tls", "none"]);
    provider::fields(kind).iter().filter_map(move |field| match field.role {
        Some(Role::StartTls) => Some(Field { key: ENCRYPTION, value_type, label: "Encryption", ..*field }),
        Some(Role::ImplicitTls) => None,
        Some(_) | None => Some(*field),
    })
}

/// Returns true if the timeout is part of the JSON settings rather than a separate field.
pub(crate) const fn has_timeout_setting(kind: ProviderClass) -> bool {
    matches!(kind, ProviderClass::RestSms)
}
