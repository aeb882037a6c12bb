//! Settings for security notices and the leavers job.

use super::{Group, SettingType, setting};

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
            SettingType::Text,
            "all",
            ["Changes to report", "Gemeldete Änderungen"],
            [
                "all, none, or some of added, removed, disabled, enabled, locked, pin",
                "all, none oder eine Auswahl aus added, removed, disabled, enabled, locked, pin",
            ],
        ),
        setting(
            "notifications.per_minute",
            SettingType::Number(1, 60_000),
            "60",
            ["Notices per minute", "Hinweise pro Minute"],
            ["Stay below your mail server’s limit.", "Bleiben Sie unter dem Limit Ihres Mailservers."],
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
            SettingType::Switch,
            "False",
            ["Run the leavers job daily", "Token täglich bereinigen"],
            [
                "Disables tokens whose owner no longer exists.",
                "Deaktiviert Token, deren Besitzer nicht mehr existiert.",
            ],
        ),
        setting(
            "leavers.unused_after",
            SettingType::Text,
            "0",
            ["Also disable tokens unused for", "Ungenutzte Token deaktivieren nach"],
            [
                "For example 180d, or 0 for never. Login times must be recorded.",
                "Zum Beispiel 180d, oder 0 für nie. Anmeldezeiten müssen gespeichert werden.",
            ],
        ),
        setting(
            "leavers.remove_after",
            SettingType::Text,
            "30d",
            ["Delete these tokens after", "Diese Token löschen nach"],
            ["At least 1d, or 0 for never.", "Mindestens 1d, oder 0 für nie."],
        ),
    ],
};
