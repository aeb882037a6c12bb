//! Checks message providers.

use super::finding::Finding;
use crate::configuration::Configuration;
use crate::fields::ignored_settings::ignored_settings;
use crate::message::provider_class::ProviderClass;
use crate::sealed_fields::provider_encryption_context;
use crate::secret::{Keyring, Purpose};

/// Maximum number of settings named in one finding.
const SETTINGS_MAX: usize = 20;

pub(super) fn check_settings(configuration: &Configuration, keyring: &Keyring) -> Vec<Finding> {
    let findings = configuration.providers.iter().filter_map(|((channel, name), provider)| {
        let class = ProviderClass::find(*channel, &provider.class)?;
        let config = keyring
            .open(Purpose::Provider, &provider_encryption_context(*channel, name), &provider.config)
            .ok()?;
        let mut settings = ignored_settings(class, &serde_json::from_slice(&config).ok()?);
        settings.truncate(SETTINGS_MAX);
        (!settings.is_empty()).then(|| Finding::IgnoredProviderSettings {
            channel: *channel,
            name: name.clone(),
            settings,
        })
    });
    findings.collect()
}
