//! Provider types and their LinOTP class names.

use crate::record::Channel;

/// The protocol that a provider uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProviderClass {
    /// SMS via an HTTP request with parameters.
    HttpSms,
    /// SMS via an HTTP request with a JSON body.
    RestSms,
    /// SMS via an e-mail gateway.
    SmtpSms,
    /// SMS via a modem attached to the node.
    DeviceSms,
    /// Writes SMS to a file, for tests.
    FileSms,
    SmtpEmail,
    /// Voice calls via an HTTP service.
    CustomVoice,
    /// SMS via an SMPP connection to a mobile operator.
    SmppSms,
    /// Push notifications to LinOTP's app via the vendor's service.
    DefaultPush,
    /// SMS via Twilio's Messages API.
    TwilioSms,
    /// SMS via Vonage's SMS API.
    VonageSms,
}

/// Each class with its channel and accepted names. SMS class names may also be qualified with a module or package.
pub(crate) const CLASSES: [(ProviderClass, Channel, &[&str]); 11] = [
    (ProviderClass::HttpSms, Channel::Sms, &["HttpSMSProvider"]),
    (ProviderClass::RestSms, Channel::Sms, &["RestSMSProvider"]),
    (ProviderClass::SmtpSms, Channel::Sms, &["SmtpSMSProvider"]),
    (ProviderClass::DeviceSms, Channel::Sms, &["DeviceSMSProvider"]),
    (ProviderClass::FileSms, Channel::Sms, &["FileSMSProvider"]),
    (ProviderClass::SmppSms, Channel::Sms, &["SMPPSMSProvider"]),
    (ProviderClass::TwilioSms, Channel::Sms, &["TwilioSMSProvider"]),
    (ProviderClass::VonageSms, Channel::Sms, &["VonageSMSProvider"]),
    (
        ProviderClass::SmtpEmail,
        Channel::Email,
        &[
            "SMTPEmailProvider",
            "linotp.provider.emailprovider.SMTPEmailProvider",
            "linotp.lib.emailprovider.SMTPEmailProvider",
            "emailprovider.HttpemailProvider.HttpSMSProvider",
        ],
    ),
    (
        ProviderClass::CustomVoice,
        Channel::Voice,
        &[
            "CustomVoiceProvider",
            "linotp.provider.CustomVoiceProvider",
            "linotp.provider.voiceprovider.custom_voice_provider.CustomVoiceProvider",
        ],
    ),
    (
        ProviderClass::DefaultPush,
        Channel::Push,
        &[
            "DefaultPushProvider",
            "linotp.provider.DefaultPushProvider",
            "linotp.lib.pushprovider.DefaultPushProvider",
        ],
    ),
];

impl ProviderClass {
    /// Returns all classes, with each channel's most common class first.
    pub fn all() -> impl Iterator<Item = Self> {
        CLASSES.iter().map(|(class, _, _)| *class)
    }

    pub fn for_channel(channel: Channel) -> impl Iterator<Item = Self> {
        CLASSES.iter().filter(move |(_, of, _)| *of == channel).map(|(class, _, _)| *class)
    }

    /// Returns the class that a provider has unless it names another.
    #[must_use]
    pub fn usual(channel: Channel) -> Self {
        Self::for_channel(channel).next().unwrap_or(Self::HttpSms)
    }

    /// Returns the shortest of the names that the API accepts.
    #[must_use]
    pub fn name(self) -> &'static str {
        CLASSES.iter().find(|(class, ..)| *class == self).and_then(|(.., names)| names.first()).unwrap_or(&"")
    }

    #[must_use]
    pub const fn uses_smtp(self) -> bool {
        matches!(self, Self::SmtpEmail | Self::SmtpSms)
    }

    #[must_use]
    pub fn find(channel: Channel, name: &str) -> Option<Self> {
        let short = if channel == Channel::Sms { short_name(name)? } else { name };
        let known = CLASSES.iter().find(|(_, of, names)| *of == channel && names.contains(&short));
        known.map(|(class, _, _)| *class)
    }
}

/// Reduces `smsprovider.X`, `smsprovider.X.X` and `linotp.provider.smsprovider.X` to `X`.
fn short_name(name: &str) -> Option<&str> {
    if !name.contains('.') {
        return Some(name);
    }
    let inner =
        name.strip_prefix("linotp.provider.smsprovider.").or_else(|| name.strip_prefix("smsprovider."))?;
    match inner.split_once('.') {
        None => Some(inner),
        Some((module, class)) => (module == class).then_some(class),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_linotp_class_names() {
        for name in [
            "HttpSMSProvider",
            "smsprovider.HttpSMSProvider",
            "smsprovider.HttpSMSProvider.HttpSMSProvider",
            "linotp.provider.smsprovider.HttpSMSProvider",
        ] {
            assert_eq!(ProviderClass::find(Channel::Sms, name), Some(ProviderClass::HttpSms), "{name}");
            assert_eq!(ProviderClass::find(Channel::Email, name), None, "{name}");
        }
        for name in ["", "os.system", "smsprovider.", "smsprovider.HttpSMSProvider.RestSMSProvider", "SMPP"] {
            assert_eq!(ProviderClass::find(Channel::Sms, name), None, "{name}");
        }
        let mail = ProviderClass::find(Channel::Email, "linotp.provider.emailprovider.SMTPEmailProvider");
        assert_eq!(mail, Some(ProviderClass::SmtpEmail));
        assert_eq!(
            ProviderClass::find(Channel::Voice, "CustomVoiceProvider"),
            Some(ProviderClass::CustomVoice)
        );
    }
}
