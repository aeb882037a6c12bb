//! Messages for findings about message providers.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::configuration::fields::ignored_settings::IgnoredSetting;
use tessera_core::configuration::fields::proxy::UnusedProxy;
use tessera_core::record::Channel;
use tessera_core::text::shell::shell_quote;
use tessera_core::user::ProviderName;

use super::{AffectedObject, Description, names};

pub(crate) fn describe_ignored_settings(
    language: Language,
    channel: Channel,
    name: &ProviderName,
    settings: &[IgnoredSetting],
) -> Description {
    let keys: Vec<&str> = settings.iter().map(|setting| setting.key.as_str()).collect();
    let flags: Vec<String> = keys.iter().map(|key| format!("--unset={}", shell_quote(key))).collect();
    let (channel, keys, reasons) = (channel.name(), keys.join(", "), names(settings).join("; "));
    Description {
        object: AffectedObject::Provider,
        names: names(&[name]),
        message: say!(
            language,
            "The {channel} provider {name} ignores some of its settings: {reasons}.",
            "Der Anbieter {name} ({channel}) ignoriert diese Einstellungen: {keys}."
        ),
        fix: language
            .say("Correct or remove these settings.", "Korrigieren oder entfernen Sie diese Einstellungen.")
            .to_owned(),
        command: Some(format!("tessera provider add {name} --type {channel} {}", flags.join(" "))),
    }
}

pub(crate) fn describe_unused_proxy(
    language: Language,
    channel: Channel,
    name: &ProviderName,
    proxy: UnusedProxy,
) -> Description {
    let (channel, key) = (channel.name(), proxy.key);
    let consequence = if proxy.error.is_some() { "kann nicht senden" } else { "sendet direkt" };
    Description {
        object: AffectedObject::Provider,
        names: names(&[name]),
        message: say!(
            language,
            "The {channel} provider {name} does not use its proxy: {proxy}.",
            "Der Anbieter {name} ({channel}) {consequence}, weil {key} keinen passenden Proxy nennt."
        ),
        fix: say!(
            language,
            "Set {key} to the URL of an HTTP proxy, or remove it to connect directly.",
            "Setzen Sie {key} auf die URL eines HTTP-Proxys, oder entfernen Sie die Einstellung."
        ),
        command: None,
    }
}

pub(crate) fn describe_missing_country(language: Language, name: &ProviderName) -> Description {
    Description {
        object: AffectedObject::Provider,
        names: names(&[name]),
        message: say!(
            language,
            "The SMS provider {name} has no default country, so phone numbers without + may be refused or misread.",
            "Der SMS-Anbieter {name} hat keine Standard-Ländervorwahl. Nummern ohne + können daher abgelehnt oder \
             falsch gelesen werden."
        ),
        fix: language
            .say(
                "Set DEFAULT_COUNTRY_CODE to the country code of your national numbers, such as +49, or to \
                 `included` if every number starts with its country code.",
                "Setzen Sie DEFAULT_COUNTRY_CODE auf die Ländervorwahl Ihrer nationalen Nummern, etwa +49, oder \
                 auf `included`, wenn jede Nummer mit ihrer Ländervorwahl beginnt.",
            )
            .to_owned(),
        command: Some(format!("tessera provider add {name} --type sms --set DEFAULT_COUNTRY_CODE=CODE")),
    }
}

/// Omits the errors, which can quote addresses that the caller may not see.
pub(crate) fn describe_delayed_invitations(language: Language, jobs: &[u32]) -> Description {
    let jobs = names(jobs).join(", ");
    Description {
        object: AffectedObject::Provider,
        names: Vec::new(),
        message: say!(
            language,
            "These invitation jobs are delayed and will retry: {jobs}.",
            "Diese Einladungsaufträge sind verzögert und werden erneut versucht: {jobs}."
        ),
        fix: language
            .say(
                "Correct the error that the list of jobs shows, or wait if a quota is used up.",
                "Beheben Sie den Fehler aus der Auftragsliste, oder warten Sie, falls ein Kontingent erschöpft ist.",
            )
            .to_owned(),
        command: Some("tessera user invitations list".to_owned()),
    }
}
