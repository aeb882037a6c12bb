//! Checks message providers.

use super::finding::Finding;
use crate::configuration::Configuration;
use crate::configuration::fields::ignored_settings::{ignored_settings, is_set};
use crate::configuration::fields::provider::DEFAULT_COUNTRY_CODE;
use crate::configuration::fields::proxy::unused_proxy;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::message::provider_class::ProviderClass;
use crate::secret::{Keyring, Purpose};

/// Maximum number of settings named in one finding.
const SETTINGS_MAX: usize = 20;

pub(super) fn check_settings(configuration: &Configuration, keyring: &Keyring) -> Vec<Finding> {
    let findings = configuration.providers.iter().filter_map(|((channel, name), provider)| {
        let class = ProviderClass::find(*channel, &provider.class)?;
        let config = keyring
            .open(Purpose::Provider, &provider_encryption_context(*channel, name), &provider.config)
            .ok()?;
        let config = serde_json::from_slice(&config).ok()?;
        let proxy = unused_proxy(class, &config).map(|proxy| Finding::UnusedProxy {
            channel: *channel,
            name: name.clone(),
            proxy,
        });
        let mut settings = ignored_settings(class, &config);
        settings.truncate(SETTINGS_MAX);
        let ignored = (!settings.is_empty()).then(|| Finding::IgnoredProviderSettings {
            channel: *channel,
            name: name.clone(),
            settings,
        });
        let lacks_country = matches!(class, ProviderClass::TwilioSms | ProviderClass::VonageSms)
            && !is_set(&config, DEFAULT_COUNTRY_CODE.key);
        let country = lacks_country.then(|| Finding::NoDefaultCountry(name.clone()));
        Some(proxy.into_iter().chain(ignored).chain(country))
    });
    findings.flatten().collect()
}
