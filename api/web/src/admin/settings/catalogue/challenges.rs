//! Settings for messages and challenges.

use super::{Group, setting};

pub(super) const CHALLENGES: Group = Group {
    id: "messages",
    names: ["Messages and challenges", "Nachrichten und Challenges"],
    description: ["", ""],
    settings: &[
        setting(
            "DefaultChallengeValidityTime",
            ["Challenge lifetime (seconds)", "Gültigkeit einer Challenge (Sekunden)"],
            [
                "How long a user has to complete the second step.",
                "So lange hat ein Benutzer Zeit für den zweiten Schritt.",
            ],
        )
        .details("`<Type>ChallengeValidityTime` overrides it for one token type."),
        setting(
            "EmailChallengeValidityTime",
            ["Email challenge lifetime (seconds)", "Gültigkeit bei E-Mail (Sekunden)"],
            [
                "Leave empty to use the general challenge lifetime.",
                "Leer lassen, um die allgemeine Gültigkeit zu verwenden.",
            ],
        ),
        setting(
            "SmsChallengeValidityTime",
            ["SMS challenge lifetime (seconds)", "Gültigkeit bei SMS (Sekunden)"],
            [
                "Leave empty to use the general challenge lifetime.",
                "Leer lassen, um die allgemeine Gültigkeit zu verwenden.",
            ],
        ),
        setting(
            "Ocra2ChallengeValidityTime",
            ["OCRA2 challenge lifetime (seconds)", "Gültigkeit bei OCRA2 (Sekunden)"],
            [
                "Leave empty to use the general challenge lifetime.",
                "Leer lassen, um die allgemeine Gültigkeit zu verwenden.",
            ],
        ),
        setting(
            "Ocra2MaxChallengeRequests",
            ["Failed attempts per OCRA2 challenge", "Fehlversuche je OCRA2-Challenge"],
            [
                "Once this limit is exceeded, a new challenge is required.",
                "Bei mehr Fehlversuchen ist eine neue Challenge nötig.",
            ],
        ),
        setting(
            "QRChallengeValidityTime",
            ["QR challenge lifetime (seconds)", "QR-Token: Sekunden für die Antwort"],
            ["", ""],
        ),
        setting(
            "QRMaxChallenges",
            ["Failed attempts per QR challenge", "QR-Token: Fehlversuche je Challenge"],
            ["", ""],
        ),
        setting("QRTokenOtpLen", ["QR token code length", "QR-Token: Ziffern"], ["", ""]),
        setting(
            "PushChallengeValidityTime",
            ["Push challenge lifetime (seconds)", "Push-Token: Sekunden für die Antwort"],
            ["", ""],
        ),
        setting(
            "PushMaxChallenges",
            ["Failed attempts per push challenge", "Push-Token: Fehlversuche je Challenge"],
            ["", ""],
        ),
        setting(
            "FIDO2ChallengeValidityTime",
            ["Passkey challenge lifetime (seconds)", "Passkeys: Sekunden für die Antwort"],
            ["", ""],
        ),
        setting(
            "SMSProviderTimeout",
            ["SMS code lifetime (seconds)", "Gültigkeit eines SMS-Codes (Sekunden)"],
            ["", ""],
        ),
        setting(
            "SMSBlockingTimeout",
            ["SMS resend delay (seconds)", "Sekunden bis zur nächsten SMS"],
            [
                "Users who retry sooner are told that a code has already been sent.",
                "Bis dahin erhalten Benutzer den Hinweis, dass bereits ein Code gesendet wurde.",
            ],
        ),
        setting(
            "EmailBlockingTimeout",
            ["Email resend delay (seconds)", "Sekunden bis zur nächsten E-Mail"],
            ["", ""],
        ),
        setting(
            "VoiceBlockingTimeout",
            ["Voice call retry delay (seconds)", "Sekunden bis zum nächsten Anruf"],
            ["", ""],
        ),
        setting(
            "TransactionIdLength",
            ["Transaction ID length", "Länge der Transaktions-ID"],
            [
                "Reduce only for legacy clients that cannot handle 17 digits.",
                "Nur für ältere Clients verringern, die keine 17 Ziffern verarbeiten.",
            ],
        ),
    ],
};
