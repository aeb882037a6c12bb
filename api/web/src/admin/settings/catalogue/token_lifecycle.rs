//! Settings for security notices and the leavers job.

use super::{Group, setting};

pub(super) const NOTICES: Group = Group {
    id: "notices",
    names: ["Security notices", "Sicherheitshinweise"],
    description: [
        "Users get an email when their tokens change.",
        "Benutzer erhalten eine E-Mail, wenn sich ihre Token ändern.",
    ],
    settings: &[
        setting(
            "notifications.events",
            ["Changes to report", "Gemeldete Änderungen"],
            [
                "all, none, or some of added, removed, disabled, enabled, locked, pin",
                "all, none oder eine Auswahl aus added, removed, disabled, enabled, locked, pin",
            ],
        )
        .details(
            "`added` covers assignment, completed enrollment and a new seed, phone number or address. \
             `removed` covers deletion, unassignment, reassignment and unpairing. `locked` includes locks \
             for unfamiliar networks. One request causes one email per user and event, listing up to ten \
             serials. Key rotation, `tessera migrate` and moving tokens between resolvers send nothing. \
             `none` also discards queued notices as they come due.",
        ),
        setting(
            "notifications.per_minute",
            ["Notices per minute", "Hinweise pro Minute"],
            ["Stay below your mail server’s limit.", "Bleiben Sie unter dem Limit Ihres Mailservers."],
        )
        .details(
            "Users' own changes are sent first and bulk changes last. A user gets at most one `locked` \
             notice a day, and 30 notices an hour for their own changes. The queue holds about 200,000 \
             notices, and one transaction can add 2,500. If the hourly or queue limit drops a notice, the \
             audit entry of the change says so.",
        ),
    ],
};

pub(super) const LEAVERS: Group = Group {
    id: "leavers",
    names: ["Leavers", "Token-Bereinigung"],
    description: [
        "The job stops if it would change more than 1 % of the tokens.",
        "Die Bereinigung hält an, wenn sie mehr als 1 % der Token ändern würde.",
    ],
    settings: &[
        setting(
            "leavers.enabled",
            ["Run the leavers job daily", "Token täglich bereinigen"],
            [
                "Disables tokens whose owner no longer exists.",
                "Deaktiviert Token, deren Besitzer nicht mehr existiert.",
            ],
        ),
        setting(
            "leavers.unused_after",
            ["Also disable tokens unused for", "Ungenutzte Token deaktivieren nach"],
            [
                "For example 180d, or 0 for never. Login times must be recorded.",
                "Zum Beispiel 180d, oder 0 für nie. Anmeldezeiten müssen gespeichert werden.",
            ],
        ),
        setting(
            "leavers.remove_after",
            ["Delete these tokens after", "Diese Token löschen nach"],
            ["At least 1d, or 0 for never.", "Mindestens 1d, oder 0 für nie."],
        ),
    ],
};
