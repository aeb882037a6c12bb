//! The provider classes and their form fields.
//!
//! Settings keep their LinOTP names, which scripts and manuals rely on.

use tessera_core::configuration::fields::{Field, FieldType, Role, provider};
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;

use crate::prelude::*;

pub(crate) const fn channel_label(channel: Channel, language: Language) -> &'static str {
    match channel {
        Channel::Sms => "SMS",
        Channel::Email => language.say(msg::common_email),
        Channel::Voice => language.say(msg::provider_voice_calls),
        Channel::Push => language.say(msg::provider_push),
    }
}

pub(crate) const fn icon(channel: Channel) -> Icon {
    match channel {
        Channel::Sms => Icon::MESSAGE,
        Channel::Email => Icon::ENVELOPE,
        Channel::Voice | Channel::Push => Icon::PHONE,
    }
}

pub(crate) const fn purpose(channel: Channel, language: Language) -> &'static str {
    language.say(match channel {
        Channel::Sms => msg::provider_add_sms_gateway_send,
        Channel::Email => msg::provider_add_mail_server_send,
        Channel::Voice => msg::provider_add_voice_service_deliver,
        Channel::Push => msg::provider_linotp_app_requires_vendors,
    })
}

/// Returns the label and placeholder of the test recipient field.
pub(crate) const fn recipient(channel: Channel, language: Language) -> (&'static str, &'static str) {
    match channel {
        Channel::Sms => (language.say(msg::provider_send_test_message), "+49 170 111"),
        Channel::Email => (language.say(msg::provider_send_test_message), "you@example.com"),
        Channel::Voice => (language.say(msg::provider_make_test_call), "+49 30 111"),
        Channel::Push => (language.say(msg::provider_send_test_request), "DEADBEEF"),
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

pub(crate) const fn class_label(kind: ProviderClass, language: Language) -> &'static str {
    match kind {
        ProviderClass::HttpSms => language.say(msg::provider_http_gateway),
        ProviderClass::RestSms => language.say(msg::provider_rest_gateway_json),
        ProviderClass::TwilioSms => "Twilio",
        ProviderClass::VonageSms => "Vonage",
        ProviderClass::SmtpSms => language.say(msg::provider_email_sms_gateway),
        ProviderClass::SmppSms => language.say(msg::provider_mobile_operator_smpp),
        ProviderClass::DeviceSms => language.say(msg::provider_gsm_modem),
        ProviderClass::FileSms => language.say(msg::provider_file_for_testing),
        ProviderClass::SmtpEmail => language.say(msg::common_mail_server),
        ProviderClass::CustomVoice => language.say(msg::provider_twilio_voice_service),
        ProviderClass::DefaultPush => language.say(msg::provider_push_service_for_linotp),
    }
}

/// Name of the dropdown that represents a mail server's two mutually exclusive TLS settings.
pub(crate) const ENCRYPTION: &str = "encryption";

/// Returns the fields of the form: the provider class's settings, with [`ENCRYPTION`] instead of the TLS switches.
pub(crate) fn fields_of(kind: ProviderClass) -> impl Iterator<Item = Field> {
    let value_type = FieldType::Choice(&["starttls", "tls", "none"]);
    provider::fields(kind).iter().filter_map(move |field| match field.role {
        Some(Role::StartTls) => {
            Some(Field { key: ENCRYPTION, value_type, label: msg::resolver_encryption, ..*field })
        }
        Some(Role::ImplicitTls) => None,
        Some(_) | None => Some(*field),
    })
}
