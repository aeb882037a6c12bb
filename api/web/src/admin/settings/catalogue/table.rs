//! All known settings with their labels, in display order.

use super::linotp_compat::LINOTP_COMPAT;
use super::security::SECURITY;
use super::{COUNT, Group, HASHES, POSITIVE, SettingType, setting};

pub(crate) const GROUPS: [Group; 14] = [
    Group {
        id: "logins",
        names: ["Authentication", "Anmeldung"],
        description: ["", ""],
        settings: &[
            setting(
                "PrependPin",
                SettingType::Switch,
                "True",
                ["PIN before code", "PIN vor dem Code"],
                [
                    "If off, the PIN is entered after the code.",
                    "Sonst wird die PIN nach dem Code eingegeben.",
                ],
            ),
            setting(
                "splitAtSign",
                SettingType::Switch,
                "True",
                ["Split usernames at @", "Benutzernamen am @ trennen"],
                [
                    "Treats alice@office as user “alice” in realm “office”. Other usernames use the default realm.",
                    "alice@office steht für „alice“ im Realm „office“. Für andere Namen gilt der Standard-Realm.",
                ],
            ),
            setting(
                "AutoResync",
                SettingType::Switch,
                "False",
                ["Resync tokens automatically", "Token automatisch synchronisieren"],
                [
                    "If a token is too far ahead, entering two consecutive codes resyncs it and logs the user in.",
                    "Zwei aufeinanderfolgende Codes synchronisieren ein Token, das zu weit voraus ist, und melden \
                     den Benutzer an.",
                ],
            ),
            setting(
                "AutoResyncTimeout",
                POSITIVE,
                "300",
                ["Automatic resync timeout (seconds)", "Timeout für das Synchronisieren (Sekunden)"],
                ["Maximum time between the two codes.", "Maximale Zeit zwischen den beiden Codes."],
            ),
            setting(
                "token.last_access",
                SettingType::Choice(&[
                    ("False", ["no", "nein"]),
                    ("True", ["date and time", "Datum und Uhrzeit"]),
                    ("%Y-%m-%d", ["date only", "nur Datum"]),
                ]),
                "False",
                ["Record each token’s last login", "Letzte Anmeldung je Token speichern"],
                ["Adds a column to the token list.", "Fügt der Token-Liste eine Spalte hinzu."],
            ),
            setting(
                "PassOnUserNoToken",
                SettingType::Switch,
                "False",
                ["Accept users without a token", "Benutzer ohne Token zulassen"],
                [
                    "Any input is accepted. To limit this to certain users, use a policy instead.",
                    "Jede Eingabe wird akzeptiert. Um das auf bestimmte Benutzer zu beschränken, verwenden Sie eine \
                     Richtlinie.",
                ],
            ),
            setting(
                "PassOnUserNotFound",
                SettingType::Switch,
                "False",
                ["Accept unknown users", "Unbekannte Benutzer zulassen"],
                [
                    "Any input is accepted for a username that is not in any resolver.",
                    "Für Benutzernamen, die in keinem Resolver stehen, wird jede Eingabe akzeptiert.",
                ],
            ),
            setting(
                "allowSamlAttributes",
                SettingType::Switch,
                "False",
                ["Return SAML attributes", "SAML-Attribute zurückgeben"],
                [
                    "SAML servers receive the user’s name, email address and phone numbers at login.",
                    "SAML-Server erhalten bei der Anmeldung Name, E-Mail-Adresse und Telefonnummern.",
                ],
            ),
        ],
    },
    Group {
        id: "selfservice",
        names: ["Self-service", "Self-Service"],
        description: [
            "Policies control what users can do in the portal.",
            "Richtlinien regeln, was Benutzer im Portal tun dürfen.",
        ],
        settings: &[
            setting(
                "selfservice.url",
                SettingType::Text,
                "",
                ["Base URL for links", "Basis-URL für Links"],
                ["For example https://otp.example.com", "Zum Beispiel https://otp.example.com"],
            ),
            setting(
                "selfservice.language",
                SettingType::Choice(&[("en", ["English", "Englisch"]), ("de", ["German", "Deutsch"])]),
                "en",
                ["Email language", "Sprache der E-Mails"],
                ["", ""],
            ),
            setting(
                "selfservice.auth_expiry",
                SettingType::Duration,
                "1h",
                ["Session lifetime", "Sitzungsdauer"],
                ["", ""],
            ),
            setting(
                "selfservice.realmbox",
                SettingType::Switch,
                "False",
                ["Show a realm selector at sign-in", "Realm-Auswahl bei der Anmeldung anzeigen"],
                ["", ""],
            ),
        ],
    },
    SECURITY,
    Group {
        id: "new",
        names: ["New tokens", "Neue Token"],
        description: ["Existing tokens are not affected.", "Vorhandene Token bleiben unverändert."],
        settings: &[
            setting(
                "DefaultOtpLen",
                SettingType::Choice(&[("6", ["6", "6"]), ("8", ["8", "8"]), ("10", ["10", "10"])]),
                "6",
                ["Code length", "Code-Länge"],
                ["Some apps support only 6 digits.", "Manche Apps unterstützen nur 6 Ziffern."],
            ),
            setting(
                "site_name",
                SettingType::Text,
                "LinOTP",
                ["Issuer name", "Aussteller"],
                [
                    "Shown above the account in authenticator apps. A policy can override it.",
                    "Erscheint in der App über dem Konto. Eine Richtlinie kann ihn überschreiben.",
                ],
            ),
            setting(
                "totp.timeStep",
                SettingType::Choice(&[
                    ("30", ["30 seconds", "30 Sekunden"]),
                    ("60", ["60 seconds", "60 Sekunden"]),
                ]),
                "30",
                ["TOTP time step", "TOTP-Zeitschritt"],
                ["Most apps support only 30 seconds.", "Die meisten Apps unterstützen nur 30 Sekunden."],
            ),
            setting(
                "totp.hashlib",
                HASHES,
                "sha1",
                ["TOTP hash algorithm", "Hash-Algorithmus für TOTP"],
                ["Used unless the token specifies one.", "Sofern beim Token keiner angegeben ist."],
            ),
            setting(
                "hotp.hashlib",
                HASHES,
                "sha1",
                ["HOTP hash algorithm", "Hash-Algorithmus für HOTP"],
                ["Used unless the token specifies one.", "Sofern beim Token keiner angegeben ist."],
            ),
            setting(
                "totp.timeShift",
                SettingType::Number(-86_400, 86_400),
                "0",
                ["TOTP time offset (seconds)", "TOTP-Zeitversatz (Sekunden)"],
                [
                    "Only for devices that ship with their clock set ahead or behind.",
                    "Nur für Geräte, deren Uhr ab Werk abweicht.",
                ],
            ),
        ],
    },
    Group {
        id: "locks",
        names: ["Lockout and resync", "Sperren und Synchronisieren"],
        description: ["", ""],
        settings: &[
            setting(
                "DefaultMaxFailCount",
                POSITIVE,
                "10",
                ["Maximum failed attempts", "Maximale Fehlversuche"],
                [
                    "Applies to new tokens. A token is locked when it reaches its limit.",
                    "Gilt für neue Token. Beim Erreichen des Limits wird das Token gesperrt.",
                ],
            ),
            setting(
                "DefaultLockEnds",
                SettingType::Duration,
                "0",
                ["Initial lockout duration", "Dauer der ersten Sperre"],
                [
                    "Repeated lockouts last longer. Use 0 to require a manual unlock.",
                    "Weitere Sperren dauern länger. Bei 0 muss manuell entsperrt werden.",
                ],
            ),
            setting(
                "DefaultResetFailCount",
                SettingType::Switch,
                "False",
                ["Reset failed attempts on resync", "Fehlversuche beim Synchronisieren zurücksetzen"],
                ["Applies to counter-based tokens.", "Gilt für zählerbasierte Token."],
            ),
            setting(
                "DefaultCountWindow",
                COUNT,
                "10",
                ["Look-ahead window", "Zählerfenster"],
                [
                    "Number of unused codes that can be skipped. Applies to new tokens.",
                    "So viele unbenutzte Codes darf eine Anmeldung überspringen. Gilt für neue Token.",
                ],
            ),
            setting(
                "DefaultSyncWindow",
                COUNT,
                "1000",
                ["Resync window", "Sync-Fenster"],
                [
                    "Number of codes checked during a resync. Applies to new tokens.",
                    "So viele Codes werden beim Synchronisieren durchsucht. Gilt für neue Token.",
                ],
            ),
        ],
    },
    Group {
        id: "messages",
        names: ["Messages and challenges", "Nachrichten und Challenges"],
        description: ["", ""],
        settings: &[
            setting(
                "DefaultChallengeValidityTime",
                POSITIVE,
                "120",
                ["Challenge lifetime (seconds)", "Gültigkeit einer Challenge (Sekunden)"],
                [
                    "How long a user has to complete the second step.",
                    "So lange hat ein Benutzer Zeit für den zweiten Schritt.",
                ],
            ),
            setting(
                "EmailChallengeValidityTime",
                POSITIVE,
                "",
                ["Email challenge lifetime (seconds)", "Gültigkeit bei E-Mail (Sekunden)"],
                [
                    "Leave empty to use the general challenge lifetime.",
                    "Leer lassen, um die allgemeine Gültigkeit zu verwenden.",
                ],
            ),
            setting(
                "SmsChallengeValidityTime",
                POSITIVE,
                "",
                ["SMS challenge lifetime (seconds)", "Gültigkeit bei SMS (Sekunden)"],
                [
                    "Leave empty to use the general challenge lifetime.",
                    "Leer lassen, um die allgemeine Gültigkeit zu verwenden.",
                ],
            ),
            setting(
                "Ocra2ChallengeValidityTime",
                POSITIVE,
                "",
                ["OCRA2 challenge lifetime (seconds)", "Gültigkeit bei OCRA2 (Sekunden)"],
                [
                    "Leave empty to use the general challenge lifetime.",
                    "Leer lassen, um die allgemeine Gültigkeit zu verwenden.",
                ],
            ),
            setting(
                "Ocra2MaxChallengeRequests",
                COUNT,
                "3",
                ["Failed attempts per OCRA2 challenge", "Fehlversuche je OCRA2-Challenge"],
                [
                    "Once this limit is exceeded, a new challenge is required.",
                    "Bei mehr Fehlversuchen ist eine neue Challenge nötig.",
                ],
            ),
            setting(
                "QRChallengeValidityTime",
                POSITIVE,
                "150",
                ["QR challenge lifetime (seconds)", "QR-Token: Sekunden für die Antwort"],
                ["", ""],
            ),
            setting(
                "QRMaxChallenges",
                POSITIVE,
                "4",
                ["Failed attempts per QR challenge", "QR-Token: Fehlversuche je Challenge"],
                ["", ""],
            ),
            setting("QRTokenOtpLen", POSITIVE, "8", ["QR token code length", "QR-Token: Ziffern"], ["", ""]),
            setting(
                "PushChallengeValidityTime",
                POSITIVE,
                "150",
                ["Push challenge lifetime (seconds)", "Push-Token: Sekunden für die Antwort"],
                ["", ""],
            ),
            setting(
                "PushMaxChallenges",
                POSITIVE,
                "4",
                ["Failed attempts per push challenge", "Push-Token: Fehlversuche je Challenge"],
                ["", ""],
            ),
            setting(
                "FIDO2ChallengeValidityTime",
                POSITIVE,
                "120",
                ["Passkey challenge lifetime (seconds)", "Passkeys: Sekunden für die Antwort"],
                ["", ""],
            ),
            setting(
                "SMSProviderTimeout",
                POSITIVE,
                "300",
                ["SMS code lifetime (seconds)", "Gültigkeit eines SMS-Codes (Sekunden)"],
                ["", ""],
            ),
            setting(
                "SMSBlockingTimeout",
                COUNT,
                "60",
                ["SMS resend delay (seconds)", "Sekunden bis zur nächsten SMS"],
                [
                    "Users who retry sooner are told that a code has already been sent.",
                    "Bis dahin erhalten Benutzer den Hinweis, dass bereits ein Code gesendet wurde.",
                ],
            ),
            setting(
                "EmailBlockingTimeout",
                COUNT,
                "120",
                ["Email resend delay (seconds)", "Sekunden bis zur nächsten E-Mail"],
                ["", ""],
            ),
            setting(
                "VoiceBlockingTimeout",
                COUNT,
                "60",
                ["Voice call retry delay (seconds)", "Sekunden bis zum nächsten Anruf"],
                ["", ""],
            ),
            setting(
                "TransactionIdLength",
                SettingType::Number(12, 17),
                "17",
                ["Transaction ID length", "Länge der Transaktions-ID"],
                [
                    "Reduce only for legacy clients that cannot handle 17 digits.",
                    "Nur für ältere Clients verringern, die keine 17 Ziffern verarbeiten.",
                ],
            ),
        ],
    },
    Group {
        id: "trail",
        names: ["Audit log", "Audit-Log"],
        description: ["", ""],
        settings: &[
            setting(
                "audit.retention_days",
                COUNT,
                "0",
                ["Retention (days)", "Aufbewahrung (Tage)"],
                ["Use 0 to keep events indefinitely.", "0 bedeutet unbegrenzt."],
            ),
            setting(
                "audit.retention_rows",
                COUNT,
                "0",
                ["Maximum number of events", "Maximale Anzahl der Ereignisse"],
                [
                    "Use 0 for no limit. Ten million events take about 3 GB.",
                    "0 bedeutet unbegrenzt. Zehn Millionen Ereignisse belegen etwa 3 GB.",
                ],
            ),
        ],
    },
    Group {
        id: "clients",
        names: ["Client IP addresses", "Client-Adressen"],
        description: [
            "Policies and the audit log use the client’s IP address. If Tessera is behind a proxy, the proxy must \
             forward it.",
            "Richtlinien und Audit-Log verwenden die IP-Adresse des Clients. Ein vorgeschalteter Proxy muss sie \
             weitergeben.",
        ],
        settings: &[
            setting(
                "client.FORWARDED_PROXY",
                SettingType::Networks,
                "",
                ["Trusted proxies", "Zugelassene Proxys"],
                [
                    "Comma-separated IP addresses and networks.",
                    "IP-Adressen und Netze, durch Kommas getrennt.",
                ],
            ),
            setting(
                "client.X_FORWARDED_FOR",
                SettingType::Switch,
                "False",
                ["Use the X-Forwarded-For header", "Header X-Forwarded-For auswerten"],
                ["", ""],
            ),
            setting(
                "client.FORWARDED",
                SettingType::Switch,
                "False",
                ["Use the Forwarded header", "Header Forwarded auswerten"],
                ["The newer header (RFC 7239).", "Der neuere Header (RFC 7239)."],
            ),
            setting(
                "mayOverwriteClient",
                SettingType::Text,
                "",
                ["Hosts that may override the client IP", "Hosts, die die Client-IP setzen dürfen"],
                [
                    "Comma-separated IP addresses of hosts, such as RADIUS servers, that may send the “client” \
                     parameter.",
                    "IP-Adressen, etwa von RADIUS-Servern, die den Parameter „client“ senden dürfen, durch Kommas \
                     getrennt.",
                ],
            ),
        ],
    },
    Group {
        id: "time",
        names: ["Time and language", "Zeit und Sprache"],
        description: [
            "Administrators choose their own language at the bottom of the sidebar.",
            "Die Sprache wählen Sie unten in der Navigation.",
        ],
        settings: &[setting(
            "policy_time_zone",
            SettingType::Zone,
            "UTC",
            ["Time zone", "Zeitzone"],
            [
                "Used for these pages and for times in policies. Example with daylight saving time: \
                 CET-1CEST,M3.5.0,M10.5.0/3.",
                "Gilt für diese Seiten und für Zeiten in Richtlinien. Mit Sommerzeit: CET-1CEST,M3.5.0,M10.5.0/3.",
            ],
        )],
    },
    Group {
        id: "stores",
        names: ["Resolvers", "Resolver"],
        description: ["", ""],
        settings: &[
            setting(
                "user_lookup_cache.enabled",
                SettingType::Switch,
                "False",
                ["Cache user lookups", "Benutzer-Cache"],
                [
                    "Speeds up token lists. Logins always query the resolver.",
                    "Beschleunigt Token-Listen. Anmeldungen fragen immer den Resolver ab.",
                ],
            ),
            setting(
                "user_lookup_cache.expiration",
                SettingType::Duration,
                "36h",
                ["User cache lifetime", "Gültigkeit des Benutzer-Caches"],
                ["", ""],
            ),
        ],
    },
    Group {
        id: "servers",
        names: ["External validation servers", "Externe Prüfserver"],
        description: ["", ""],
        settings: &[
            setting(
                "yubico.id",
                SettingType::Text,
                "",
                ["YubiCloud client ID", "Client-ID bei YubiCloud"],
                [
                    "Required to validate YubiKeys with YubiCloud. Get one at upgrade.yubico.com/getapikey.",
                    "Nötig, um YubiKeys über YubiCloud zu prüfen. Erhältlich unter upgrade.yubico.com/getapikey.",
                ],
            ),
            setting(
                "yubico.secret",
                SettingType::Secret,
                "",
                ["YubiCloud secret key", "Geheimer Schlüssel bei YubiCloud"],
                ["Issued with the client ID.", "Wird mit der Client-ID ausgestellt."],
            ),
            setting(
                "yubico.url",
                SettingType::Text,
                "",
                ["YubiCloud URLs", "YubiCloud-URLs"],
                [
                    "Comma-separated. Leave empty to use api.yubico.com.",
                    "Durch Kommas getrennt. Leer lassen für api.yubico.com.",
                ],
            ),
            setting(
                "remote.verify_ssl_certificate",
                SettingType::Switch,
                "True",
                ["Verify remote server certificates", "Zertifikate von Remote-Servern prüfen"],
                ["These servers receive PINs and codes.", "Diese Server erhalten PINs und Codes."],
            ),
            setting(
                "RADIUS_NAS_IDENTIFIER",
                SettingType::Text,
                "LinOTP",
                ["RADIUS NAS identifier", "NAS-Identifier für RADIUS"],
                ["", ""],
            ),
            setting(
                "RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR",
                SettingType::Choice(&[
                    (
                        "auto",
                        ["from servers that have signed before", "von Servern, die schon signiert haben"],
                    ),
                    ("yes", ["from all servers", "von allen Servern"]),
                ]),
                "auto",
                ["Require signed RADIUS responses", "Signierte RADIUS-Antworten verlangen"],
                ["Checks the Message-Authenticator attribute.", "Prüft das Attribut Message-Authenticator."],
            ),
        ],
    },
    Group {
        id: "programs",
        names: ["Policies and API", "Richtlinien und API"],
        description: ["", ""],
        settings: &[
            setting(
                "policy_action_validation",
                SettingType::Switch,
                "False",
                ["Reject policies with unknown actions", "Richtlinien mit unbekannten Aktionen ablehnen"],
                ["Helps catch typos.", "Hilft, Tippfehler zu erkennen."],
            ),
            setting(
                "linotpGetotp.active",
                SettingType::Switch,
                "False",
                ["Allow retrieving future codes", "Abruf künftiger Codes erlauben"],
                [
                    "For printed lists. Administrators also need permission from a policy.",
                    "Für gedruckte Listen. Administratoren brauchen zudem eine Berechtigung per Richtlinie.",
                ],
            ),
            setting(
                "pagesize",
                POSITIVE,
                "50",
                ["API page size", "Seitengröße der API"],
                [
                    "Tokens per page, unless the request specifies a size.",
                    "Token pro Seite, sofern die Anfrage nichts anderes angibt.",
                ],
            ),
            setting(
                "errors",
                SettingType::Text,
                "",
                ["Errors returned as HTTP status codes", "Fehler als HTTP-Status"],
                [
                    "Comma-separated error numbers, for requests that set httperror. Leave empty for all.",
                    "Fehlernummern für Anfragen mit httperror, durch Kommas getrennt. Leer lassen für alle.",
                ],
            ),
            setting(
                "license.public_key",
                SettingType::Lines,
                "",
                ["Subscription public key", "Öffentlicher Schlüssel für Subskriptionen"],
                [
                    "PEM format. Used to verify subscription files.",
                    "PEM-Format. Dient zur Prüfung der Signatur.",
                ],
            ),
        ],
    },
    Group {
        id: "cluster",
        names: ["Cluster", "Cluster"],
        description: [
            "Automatic promotion and removal of nodes.",
            "Knoten automatisch hochstufen und entfernen.",
        ],
        settings: &[
            setting(
                "autopilot.leader_zone",
                SettingType::Text,
                "",
                ["Preferred leader zone", "Bevorzugte Zone des Leaders"],
                [
                    "Leadership moves to a healthy voter with this node.zone. Leave empty for any zone.",
                    "Ein fehlerfreier Knoten mit dieser node.zone wird Leader. Leer: keine Vorgabe.",
                ],
            ),
            setting(
                "autopilot.promote_after",
                SettingType::Duration,
                "2",
                ["Promote new nodes to voters after", "Stimmrecht für neue Knoten nach"],
                ["How long a node must be in sync first.", "So lange muss ein Knoten zuvor synchron sein."],
            ),
            setting(
                "autopilot.remove_dead_after",
                SettingType::Duration,
                "0",
                ["Remove dead nodes after", "Ausgefallene Knoten entfernen nach"],
                [
                    "Removal is permanent. Use 0 to disable it.",
                    "Das Entfernen ist endgültig. 0 bedeutet nie.",
                ],
            ),
            setting(
                "autopilot.voters_min",
                POSITIVE,
                "3",
                ["Minimum voters after removal", "Mindestzahl verbleibender Knoten"],
                ["", ""],
            ),
        ],
    },
    Group {
        id: "linotp",
        names: ["LinOTP compatibility", "Aus LinOTP übernommen"],
        description: [
            "Most of these settings have no effect in Tessera. LinOTP’s web interface displays them and uses some \
             as defaults for new tokens.",
            "Die meisten dieser Einstellungen haben in Tessera keine Wirkung. Die Oberfläche von LinOTP zeigt sie \
             an und schlägt manche für neue Token vor.",
        ],
        settings: &LINOTP_COMPAT,
    },
];
