//! Checks message providers and invitation jobs.

use super::finding::{AffectedObject, Finding};
use crate::configuration::Configuration;
use crate::configuration::fields::ignored_settings::{IgnoredSetting, ignored_settings};
use crate::configuration::fields::is_set;
use crate::configuration::fields::provider::DEFAULT_COUNTRY_CODE;
use crate::configuration::fields::proxy::{UnusedProxy, unused_proxy};
use crate::decide::rollout::sending::delayed_jobs;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::message::provider_class::ProviderClass;
use crate::record::Channel;
use crate::secret::{Keyring, Purpose};
use crate::state::StateRead;
use crate::text::localized::text;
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
    let consequence = if proxy.error.is_some() { "kann nicht senden" } else { "sendet direkt" };
    let message = text!(
        "The {channel} provider {name} does not use its proxy: {proxy}.",
        "Der Anbieter {name} ({channel}) {consequence}, weil {key} keinen passenden Proxy nennt."
    );
    let fix = text!(
        "Set {key} to the URL of an HTTP proxy, or remove it to connect directly.",
        "Setzen Sie {key} auf die URL eines HTTP-Proxys, oder entfernen Sie die Einstellung."
    );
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
    let (channel, keys, reasons) = (channel.name(), keys.join(", "), reasons.join("; "));
    let message = text!(
        "The {channel} provider {name} ignores some of its settings: {reasons}.",
        "Der Anbieter {name} ({channel}) ignoriert diese Einstellungen: {keys}."
    );
    let fix =
        text!("Correct or remove these settings.", "Korrigieren oder entfernen Sie diese Einstellungen.");
    Finding::warning("provider_settings_ignored", message, fix)
        .about(AffectedObject::Provider, &[name])
        .with_command(format!("tessera provider add {name} --type {channel} {}", flags.join(" ")))
}

pub(super) fn country_missing(name: &ProviderName) -> Finding {
    let message = text!(
        "The SMS provider {name} has no default country, so phone numbers without + may be refused or misread.",
        "Der SMS-Anbieter {name} hat keine Standard-Ländervorwahl. Nummern ohne + können daher abgelehnt oder \
         falsch gelesen werden."
    );
    let fix = text!(
        "Set DEFAULT_COUNTRY_CODE to the country code of your national numbers, such as +49, or to \
         `included` if every number starts with its country code.",
        "Setzen Sie DEFAULT_COUNTRY_CODE auf die Ländervorwahl Ihrer nationalen Nummern, etwa +49, oder \
         auf `included`, wenn jede Nummer mit ihrer Ländervorwahl beginnt."
    );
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
    let message = text!(
        "These invitation jobs are delayed and will retry: {jobs}.",
        "Diese Einladungsaufträge sind verzögert und werden erneut versucht: {jobs}."
    );
    let fix = text!(
        "Correct the error that the list of jobs shows, or wait if a quota is used up.",
        "Beheben Sie den Fehler aus der Auftragsliste, oder warten Sie, falls ein Kontingent erschöpft ist."
    );
    let finding = Finding::warning("invitations_delayed", message, fix);
    Finding { object: AffectedObject::Provider, ..finding.with_command("tessera user invitations list") }
}
