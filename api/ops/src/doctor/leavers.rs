//! Messages for findings about the leavers job.

use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::{AffectedObject, Description};

pub(crate) fn describe_halt(language: Language, planned: u64, assigned: u64) -> Description {
    Description {
        object: AffectedObject::Cluster,
        names: Vec::new(),
        message: say!(
            language,
            "The leavers job stopped because it would disable or remove {planned} of {assigned} assigned tokens.",
            "Die Token-Bereinigung wurde angehalten, weil sie {planned} von {assigned} zugewiesenen Token deaktivieren oder löschen würde."
        ),
        fix: language
            .say(
                "Review the changes, and approve them if they are correct.",
                "Prüfen Sie die Änderungen und geben Sie sie gegebenenfalls frei.",
            )
            .to_owned(),
        command: Some("tessera leavers plan".to_owned()),
    }
}

pub(crate) fn describe_skipped_resolver(language: Language, name: &str) -> Description {
    Description {
        object: AffectedObject::Resolver,
        names: vec![name.to_owned()],
        message: say!(
            language,
            "The leavers job skipped resolver {name} because its user list is unavailable, incomplete or empty.",
            "Die Token-Bereinigung hat den Resolver {name} übersprungen, weil seine Benutzerliste fehlt, unvollständig oder leer ist."
        ),
        fix: language
            .say(
                "Repair the resolver and run the job again.",
                "Reparieren Sie den Resolver und starten Sie die Bereinigung erneut.",
            )
            .to_owned(),
        command: Some("tessera leavers run".to_owned()),
    }
}
