//! Messages for providers, clients and sinks that keep failing. The fixes name nothing, because metrics carry them.

use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::{AffectedObject, Description};

fn description(
    object: AffectedObject,
    name: &str,
    message: String,
    fix: &str,
    command: Option<&str>,
) -> Description {
    Description {
        object,
        names: vec![name.to_owned()],
        message,
        fix: fix.to_owned(),
        command: command.map(str::to_owned),
    }
}

pub(super) fn describe_provider(language: Language, name: &str) -> Description {
    let message = say!(
        language,
        "The provider {name} keeps failing to send messages.",
        "Der Anbieter {name} kann wiederholt keine Nachrichten senden."
    );
    let fix = language.say(
        "Test the provider to see the error. Then correct its settings, or its account and credit.",
        "Testen Sie den Anbieter, um den Fehler zu sehen. Korrigieren Sie dann seine Einstellungen oder Konto und Guthaben.",
    );
    description(AffectedObject::Provider, name, message, fix, None)
}

pub(super) fn describe_radius_client(language: Language, name: &str, cause: &str) -> Description {
    let message = say!(
        language,
        "The requests of RADIUS client {name} get no reply: {cause}",
        "Die Anfragen des RADIUS-Clients {name} bleiben unbeantwortet: {cause}"
    );
    let fix = language.say(
        "Give the device and Tessera the same shared secret and NAS-Identifier, and make the device send a Message-Authenticator.",
        "Tragen Sie im Gerät und in Tessera dasselbe Secret und denselben NAS-Identifier ein, und lassen Sie das Gerät einen Message-Authenticator senden.",
    );
    description(AffectedObject::RadiusClient, name, message, fix, None)
}

pub(super) fn describe_token_requests(language: Language, name: &str, cause: &str) -> Description {
    let message = say!(
        language,
        "Users sign in to application {name}, but its token requests fail: {cause}.",
        "Benutzer melden sich bei {name} an, aber die Token-Anfragen der Anwendung scheitern: {cause}."
    );
    let fix = language.say(
        "Correct the cause that `tessera doctor` names: an outdated client secret, a directory that is down, or unreadable groups, which `--claim-groups` avoids.",
        "Beheben Sie die Ursache, die `tessera doctor` nennt: ein veraltetes Client-Secret, ein ausgefallenes Verzeichnis oder unlesbare Gruppen, die `--claim-groups` umgeht.",
    );
    description(AffectedObject::Application, name, message, fix, None)
}

pub(super) fn describe_sink(language: Language, name: &str) -> Description {
    let message = say!(
        language,
        "The last delivery to event sink {name} failed.",
        "Die letzte Zustellung an das Ereignisziel {name} ist fehlgeschlagen."
    );
    let fix = language.say(
        "Correct the error that the list of sinks shows. Events wait until retention removes them from the audit log.",
        "Beheben Sie den Fehler aus der Liste der Ziele. Ereignisse warten, bis die Aufbewahrungsfrist sie aus dem Audit-Log entfernt.",
    );
    description(AffectedObject::Cluster, name, message, fix, Some("tessera sink list"))
}
