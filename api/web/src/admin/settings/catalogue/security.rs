//! The settings that protect logins.

use super::{Group, SOME, SettingType, known};

pub(crate) const SECURITY: Group = Group {
    id: "security",
    names: ["Security", "Sicherheit"],
    about: ["", ""],
    settings: &[
        known(
            "security.userservice_factor",
            SettingType::Switch,
            "False",
            [
                "/userservice needs a second factor for changes",
                "/userservice verlangt für Änderungen einen zweiten Faktor",
            ],
            [
                "Off: the password alone can replace a token there.",
                "Aus: Das Passwort allein kann dort ein Token ersetzen.",
            ],
        ),
        known(
            "security.passkey_origins",
            SettingType::Switch,
            "False",
            ["Passkeys work only on named sites", "Passkeys gelten nur auf genannten Sites"],
            [
                "Off: every subdomain of their domain can use them.",
                "Aus: Jede Subdomain ihrer Domain kann sie benutzen.",
            ],
        ),
        known(
            "security.admin_token_pin",
            SettingType::Switch,
            "False",
            ["Administrators use the PIN of their token", "Administratoren benutzen die PIN ihres Tokens"],
            [
                "Off: an otppin policy for all realms applies to them too.",
                "Aus: Eine Richtlinie otppin für alle Realms gilt auch für sie.",
            ],
        ),
        known(
            "security.max_push_prompts",
            SOME,
            "10",
            ["Unconfirmed push prompts", "Unbestätigte Push-Anfragen"],
            ["Per user in 15 minutes.", "Je Benutzer in 15 Minuten."],
        ),
        known(
            "security.max_messages",
            SOME,
            "10",
            ["Unanswered SMS, e-mails and calls", "Unbeantwortete SMS, E-Mails und Anrufe"],
            ["Per user in an hour.", "Je Benutzer in einer Stunde."],
        ),
        known(
            "security.max_open_challenges",
            SOME,
            "10",
            ["Logins that wait for an answer", "Anmeldungen, die auf eine Antwort warten"],
            [
                "Per user. A further one replaces an older one.",
                "Je Benutzer. Eine weitere ersetzt eine ältere.",
            ],
        ),
        known(
            "security.pairing_time",
            SettingType::Duration,
            "1h",
            ["Time to pair LinOTP's app", "Zeit zum Koppeln der LinOTP-App"],
            ["", ""],
        ),
    ],
};
