//! Applies a provider's settings to a phone number, for deliveries and dry runs alike.

use serde_json::{Map, Value};

use super::provider::DEFAULT_COUNTRY_CODE;
use crate::message::phone_number::{DefaultCountry, NumberError, NumberFormat, normalize};
use crate::message::provider_class::ProviderClass;

/// Returns the number in the form that the provider receives.
pub fn format_number(
    class: ProviderClass,
    config: &Map<String, Value>,
    number: &str,
) -> Result<String, NumberError> {
    let is_sms = class != ProviderClass::CustomVoice;
    let prefix =
        config.get("SUPPRESS_PREFIX").and_then(Value::as_str).filter(|_| is_sms).map_or("", str::trim);
    let without_prefix = |number: &str| number.strip_prefix(prefix).unwrap_or(number).to_owned();
    if let Some(code) = setting(config, DEFAULT_COUNTRY_CODE.key) {
        let country = DefaultCountry::parse(&code).ok_or(NumberError::InvalidDefaultCountry)?;
        return Ok(without_prefix(&normalize(number, NumberFormat::E164(Some(&country)))?));
    }
    let number = without_prefix(number.trim_start());
    if class == ProviderClass::VonageSms {
        // Vonage reads the first digits of any number as its country code.
        normalize(&number, NumberFormat::E164(None))
    } else if class == ProviderClass::TwilioSms {
        normalize(&number, NumberFormat::E164IfMarked)
    } else if is_sms && setting(config, "MSISDN").is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
    {
        normalize(&number, NumberFormat::Compact)
    } else {
        Ok(number)
    }
}

/// Reads a setting of any JSON type as text, unless it is blank.
fn setting(config: &Map<String, Value>, key: &str) -> Option<String> {
    let value = config.get(key).filter(|value| !value.is_null())?;
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    (!text.trim().is_empty()).then_some(text)
}
