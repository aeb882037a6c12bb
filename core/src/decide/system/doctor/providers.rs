//! Checks message providers and invitation jobs.

use super::finding::{AffectedObject, Finding};
use crate::configuration::fields::ignored_settings::{IgnoredSetting, ignored_settings};
use crate::configuration::fields::is_set;
use crate::configuration::fields::provider::DEFAULT_COUNTRY_CODE;
use crate::configuration::fields::proxy::{UnusedProxy, unused_proxy};
use crate::decide::prelude::*;
use crate::decide::rollout::sending::delayed_jobs;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::message::provider_class::ProviderClass;
use crate::secret::Keyring;
use crate::text::shell::shell_quote;
use crate::user::ProviderName;

/// Maximum number of settings named in one finding.
const SETTINGS_MAX: usize = 20;

pub(super) fn check_settings(configuration: &Configuration, keyring: &Keyring) -> Vec<Finding> {
    let findings = configuration.providers.iter().filter_map(|((channel, name), provider)| {
        let class = ProviderClass::find(*channel, &provider.class)?;
        let config = keyring
            .open(Purpose::Provider, &provider_encryption_context(*channel, name), &provider.config)
            .ok()?;
        let config = serde_json::from_slice(&config).ok()?;
        let proxy = unused_proxy(class, &config).map(|proxy| proxy_unused(*channel, name, proxy));
        let mut settings = ignored_settings(class, &config);
        settings.truncate(SETTINGS_MAX);
        let ignored = (!settings.is_empty()).then(|| settings_ignored(*channel, name, &settings));
        let lacks_country = matches!(class, ProviderClass::TwilioSms | ProviderClass::VonageSms)
            && !is_set(&config, DEFAULT_COUNTRY_CODE.key);
        let country = lacks_country.then(|| country_missing(name));
        Some(proxy.into_iter().chain(ignored).chain(country))
    });
    findings.flatten().collect()
}

pub(super) fn proxy_unused(channel: Channel, name: &ProviderName, proxy: UnusedProxy) -> Finding {
    let (channel, key) = (channel.name(), proxy.key);
    let message = text!(doctor_channel_provider_name_does, channel, name, proxy);
    let fix = text!(doctor_set_key_url_http, key);
    Finding::warning("provider_proxy_unused", message, fix).about(AffectedObject::Provider, &[name])
}

pub(super) fn settings_ignored(
    channel: Channel,
    name: &ProviderName,
    settings: &[IgnoredSetting],
) -> Finding {
    let keys: Vec<&str> = settings.iter().map(|setting| setting.key.as_str()).collect();
    let flags: Vec<String> = keys.iter().map(|key| format!("--unset={}", shell_quote(key))).collect();
    let reasons: Vec<String> = settings.iter().map(ToString::to_string).collect();
    let (channel, reasons) = (channel.name(), reasons.join("; "));
    let message = text!(doctor_channel_provider_name_ignores, channel, name, reasons);
    let fix = text!(doctor_correct_or_remove_these);
    Finding::warning("provider_settings_ignored", message, fix)
        .about(AffectedObject::Provider, &[name])
        .with_command(format!("tessera provider add {name} --type {channel} {}", flags.join(" ")))
}

pub(super) fn country_missing(name: &ProviderName) -> Finding {
    let message = text!(doctor_sms_provider_name_no, name);
    let fix = text!(doctor_set_default_country_code);
    Finding::warning("provider_country_missing", message, fix)
        .about(AffectedObject::Provider, &[name])
        .with_command(format!("tessera provider add {name} --type sms --set DEFAULT_COUNTRY_CODE=CODE"))
}

#[must_use]
pub fn check_invitations(state: &dyn StateRead) -> Option<Finding> {
    let jobs = delayed_jobs(state);
    (!jobs.is_empty()).then(|| invitations_delayed(&jobs))
}

/// Omits the errors, which can quote addresses that the caller may not see.
pub(super) fn invitations_delayed(jobs: &[u32]) -> Finding {
    let jobs = jobs.iter().map(u32::to_string).collect::<Vec<_>>().join(", ");
    let message = text!(doctor_these_invitation_jobs_delayed, jobs);
    let fix = text!(doctor_correct_error_list_jobs);
    let finding = Finding::warning("invitations_delayed", message, fix);
    Finding { object: AffectedObject::Provider, ..finding.with_command("tessera user invitations list") }
}
