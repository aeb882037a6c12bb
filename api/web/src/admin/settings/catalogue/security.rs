//! Login security settings.

use super::{Group, setting};

pub(crate) const SECURITY: Group = Group {
    id: "security",
    names: ["Security", "Sicherheit"],
    description: ["", ""],
    settings: &[
        setting("security.admin_token_pin", ["Administrators use their token PIN", "Administratoren benutzen die PIN ihres Tokens"], [
                "If off, an otppin policy for all realms applies to them too.",
                "Andernfalls gilt eine Realm-übergreifende otppin-Richtlinie auch für sie.",
            ])
        .details("`tessera doctor` warns you while it is off."),
        setting("security.admin_token_required", ["Administrators need a token to sign in", "Administratoren brauchen zur Anmeldung ein Token"], [
                "Enroll their tokens first. Turning this on signs out all other administrators.",
                "Richten Sie zuerst die Token ein. Beim Einschalten werden alle anderen Administratoren abgemeldet.",
            ])
        .details(
            "It needs no `mfa_login` policy. A local Owner must have, and keep, a token that shows or receives \
             codes. Self-enrolled tokens do not count. API keys are not affected. To \
             exempt a plugin's local service account, set `mfa_login=false` in a policy that names both its \
             login and the realm `linotp_admins`.",
        ),
        setting("security.strict_admin_accounts", ["Strict rules for local administrators", "Strenge Regeln für lokale Administratoren"], [
                "Rejects common passwords. Changing your own password always requires the current one.",
                "Lehnt häufige Passwörter ab. Zum Ändern des eigenen Passworts ist immer das aktuelle nötig.",
            ])
        .details(
            "New passwords are compared with 5,000 common ones from zxcvbn, ignoring case. A new administrator \
             also needs a role, unless policies restrict every scope. `tessera setup` turns this on when you \
             choose the first administrator's login.",
        ),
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
