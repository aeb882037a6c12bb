//! Login security settings.

use super::{Group, setting};

pub(crate) const SECURITY: Group = Group {
    id: "security",
    names: ["Security", "Sicherheit"],
    description: ["", ""],
    settings: &[
        setting("security.init_resets_counter", ["Enrolling a seed again resets its counter", "Erneutes Einrichten eines Seeds setzt den Zähler zurück"], [
                "Makes the seed's used codes valid again. Intended for test systems.",
                "Bereits benutzte Codes des Seeds werden wieder gültig. Für Testsysteme gedacht.",
            ])
        .details(
            "`/admin/init` then always acts as with `reset_counter=1`, and each reset is audited. Imports and \
             self-service never reset a counter.",
        ),
        setting("security.max_push_prompts", ["Maximum unconfirmed push prompts", "Limit für unbestätigte Push-Anfragen"], ["Per user, per 15 minutes.", "Je Benutzer in 15 Minuten."])
        .details(
            "At the limit, other tokens keep working. Answering a challenge or resetting the token \
             clears the count.",
        ),
        setting("security.max_messages", ["Maximum unanswered SMS, emails and calls", "Limit für unbeantwortete SMS, E-Mails und Anrufe"], ["Per user, per hour.", "Pro Benutzer und Stunde."]),
        setting("security.max_open_challenges", ["Maximum open challenges", "Limit für offene Challenges"], [
                "Per user. At the limit, a new challenge replaces an older one.",
                "Je Benutzer. Ist das Limit erreicht, ersetzt eine neue Challenge eine ältere.",
            ]),
        setting("security.pairing_time", ["Pairing timeout for the LinOTP app", "Zeit zum Koppeln der LinOTP-App"], ["", ""])
        .details("Applies to `qr` and `push` tokens."),
    ],
};
