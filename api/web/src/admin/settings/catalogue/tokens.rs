//! Settings for new tokens, lockout and resync.

use super::{Group, HASHES, Input, setting};

pub(super) const NEW_TOKENS: Group = Group {
    id: "new",
    names: ["New tokens", "Neue Token"],
    description: ["Existing tokens are not affected.", "Vorhandene Token bleiben unverändert."],
    settings: &[
        setting(
            "DefaultOtpLen",
            ["Code length", "Code-Länge"],
            ["Some apps support only 6 digits.", "Manche Apps unterstützen nur 6 Ziffern."],
        )
        .input(Input::Choice(&[("6", ["6", "6"]), ("8", ["8", "8"]), ("10", ["10", "10"])])),
        setting(
            "site_name",
            ["Organization name", "Name der Organisation"],
            [
                "Shown in the portal and in emails. Apps show it as the issuer, unless a policy \
                 overrides it.",
                "Erscheint im Portal und in E-Mails. Apps zeigen ihn als Aussteller, sofern keine \
                 Richtlinie anderes festlegt.",
            ],
        )
        .details("A new cluster starts with the domain of its nodes."),
        setting(
            "totp.timeStep",
            ["TOTP time step", "TOTP-Zeitschritt"],
            ["Most apps support only 30 seconds.", "Die meisten Apps unterstützen nur 30 Sekunden."],
        )
        .input(Input::Choice(&[
            ("30", ["30 seconds", "30 Sekunden"]),
            ("60", ["60 seconds", "60 Sekunden"]),
        ])),
        setting(
            "totp.hashlib",
            ["TOTP hash algorithm", "Hash-Algorithmus für TOTP"],
            ["Used unless the token specifies one.", "Sofern beim Token keiner angegeben ist."],
        )
        .input(HASHES),
        setting(
            "hotp.hashlib",
            ["HOTP hash algorithm", "Hash-Algorithmus für HOTP"],
            ["Used unless the token specifies one.", "Sofern beim Token keiner angegeben ist."],
        )
        .input(HASHES),
        setting(
            "totp.timeShift",
            ["TOTP time offset (seconds)", "TOTP-Zeitversatz (Sekunden)"],
            [
                "Only for devices that ship with their clock set ahead or behind.",
                "Nur für Geräte, deren Uhr ab Werk abweicht.",
            ],
        ),
    ],
};

pub(super) const LOCKOUT: Group = Group {
    id: "locks",
    names: ["Lockout and resync", "Sperren und Synchronisieren"],
    description: ["", ""],
    settings: &[
        setting(
            "DefaultMaxFailCount",
            ["Maximum failed attempts", "Maximale Fehlversuche"],
            [
                "Applies to new tokens. A token is locked when it reaches its limit.",
                "Gilt für neue Token. Beim Erreichen des Limits wird das Token gesperrt.",
            ],
        ),
        setting(
            "DefaultLockEnds",
            ["Initial lockout duration", "Dauer der ersten Sperre"],
            ["Repeated lockouts last longer.", "Weitere Sperren dauern länger."],
        ),
        setting(
            "DefaultResetFailCount",
            ["Reset failed attempts on resync", "Fehlversuche beim Synchronisieren zurücksetzen"],
            ["Applies to counter-based tokens.", "Gilt für zählerbasierte Token."],
        ),
        setting(
            "DefaultCountWindow",
            ["Look-ahead window", "Zählerfenster"],
            [
                "Number of unused codes that can be skipped. Applies to new tokens.",
                "So viele unbenutzte Codes darf eine Anmeldung überspringen. Gilt für neue Token.",
            ],
        ),
        setting(
            "DefaultSyncWindow",
            ["Resync window", "Sync-Fenster"],
            [
                "Number of codes checked during a resync. Applies to new tokens.",
                "So viele Codes werden beim Synchronisieren durchsucht. Gilt für neue Token.",
            ],
        ),
    ],
};
