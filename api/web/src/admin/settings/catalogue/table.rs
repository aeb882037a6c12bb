//! All settings with their words, in the order of the page.

use super::security::SECURITY;
use super::unused::KEPT;
use super::{COUNT, Group, HASHES, SOME, SettingType, known};

/// All settings that we know, in the order of the page.
pub(crate) const GROUPS: [Group; 14] = [
    Group {
        id: "logins",
        names: ["Logging in", "Anmelden"],
        about: ["", ""],
        settings: &[
            known(
                "PrependPin",
                SettingType::Switch,
                "True",
                ["The PIN comes before the code", "Die PIN kommt vor dem Code"],
                ["Off: it is typed behind the code.", "Aus: Sie wird hinter dem Code eingegeben."],
            ),
            known(
                "splitAtSign",
                SettingType::Switch,
                "True",
                ["Logins may name their realm", "Logins dürfen ihren Realm nennen"],
                [
                    "alice@office is then alice in the realm office. Others belong to the default realm.",
                    "alice@office ist dann alice im Realm office. Andere gehören zum Standard-Realm.",
                ],
            ),
            known(
                "AutoResync",
                SettingType::Switch,
                "False",
                ["Tokens put themselves right", "Token stellen sich selbst nach"],
                [
                    "Two codes in a row log in with a token that has got too far ahead.",
                    "Zwei Codes nacheinander melden mit einem Token an, das zu weit voraus ist.",
                ],
            ),
            known(
                "AutoResyncTimeout",
                SOME,
                "300",
                ["Seconds between these two codes", "Sekunden zwischen diesen zwei Codes"],
                ["At most.", "Höchstens."],
            ),
            known(
                "token.last_access",
                SettingType::Choice(&[
                    ("False", ["no", "nein"]),
                    ("True", ["to the second", "auf die Sekunde"]),
                    ("%Y-%m-%d", ["the day only", "nur den Tag"]),
                ]),
                "False",
                ["Tokens remember their last login", "Token merken sich ihre letzte Anmeldung"],
                [
                    "The list of tokens then has a column for it.",
                    "Die Liste der Token hat dann eine Spalte dafür.",
                ],
            ),
            known(
                "PassOnUserNoToken",
                SettingType::Switch,
                "False",
                ["Let in users without a token", "Benutzer ohne Token hereinlassen"],
                [
                    "Whatever they type. A policy can do the same for some people only.",
                    "Was sie auch eingeben. Eine Richtlinie kann das auch nur für einige.",
                ],
            ),
            known(
                "PassOnUserNotFound",
                SettingType::Switch,
                "False",
                ["Let in unknown users", "Unbekannte Benutzer hereinlassen"],
                [
                    "Whatever they type, anybody gets in under a login that no user store knows.",
                    "Unter einem Login, das keine Benutzerquelle kennt, kommt dann jeder herein.",
                ],
            ),
            known(
                "allowSamlAttributes",
                SettingType::Switch,
                "False",
                ["Tell SAML servers about the user", "SAML-Servern vom Benutzer erzählen"],
                [
                    "They get name, e-mail address and phone numbers with a login.",
                    "Sie bekommen mit einer Anmeldung Namen, E-Mail-Adresse und Telefonnummern.",
                ],
            ),
        ],
    },
    Group {
        id: "selfservice",
        names: ["Self-service", "Self-Service"],
        about: ["Policies say what people may do there.", "Richtlinien sagen, was man dort tun darf."],
        settings: &[
            known(
                "selfservice.url",
                SettingType::Text,
                "",
                ["Address in links", "Adresse in Links"],
                ["For example https://otp.example.com", "Zum Beispiel https://otp.example.com"],
            ),
            known(
                "selfservice.language",
                SettingType::Choice(&[("en", ["English", "Englisch"]), ("de", ["German", "Deutsch"])]),
                "en",
                ["Language of its e-mails", "Sprache seiner E-Mails"],
                ["", ""],
            ),
            known(
                "selfservice.auth_expiry",
                SettingType::Duration,
                "1h",
                ["A session lasts", "Eine Sitzung dauert"],
                ["", ""],
            ),
            known(
                "selfservice.realmbox",
                SettingType::Switch,
                "False",
                ["People choose their realm from a list", "Der Realm wird aus einer Liste gewählt"],
                ["", ""],
            ),
        ],
    },
    SECURITY,
    Group {
        id: "new",
        names: ["New tokens", "Neue Token"],
        about: ["Tokens that exist keep what they have.", "Vorhandene Token behalten, was sie haben."],
        settings: &[
            known(
                "DefaultOtpLen",
                SettingType::Choice(&[("6", ["6", "6"]), ("8", ["8", "8"]), ("10", ["10", "10"])]),
                "6",
                ["Digits of a code", "Ziffern eines Codes"],
                ["Some apps only know 6.", "Manche Apps kennen nur 6."],
            ),
            known(
                "site_name",
                SettingType::Text,
                "LinOTP",
                ["Name that apps show", "Name, den Apps zeigen"],
                [
                    "It stands above the account. A policy can give another one.",
                    "Er steht über dem Konto. Eine Richtlinie kann einen anderen geben.",
                ],
            ),
            known(
                "totp.timeStep",
                SettingType::Choice(&[
                    ("30", ["30 seconds", "30 Sekunden"]),
                    ("60", ["60 seconds", "60 Sekunden"]),
                ]),
                "30",
                ["A code changes after", "Ein Code wechselt nach"],
                [
                    "For tokens with a clock. Most apps only know 30.",
                    "Für Token mit Uhr. Die meisten Apps kennen nur 30.",
                ],
            ),
            known(
                "totp.hashlib",
                HASHES,
                "sha1",
                ["Hash of tokens with a clock", "Hash von Token mit Uhr"],
                ["Unless one is given with the token.", "Sofern beim Token keiner angegeben ist."],
            ),
            known(
                "hotp.hashlib",
                HASHES,
                "sha1",
                ["Hash of tokens with a counter", "Hash von Token mit Zähler"],
                ["Unless one is given with the token.", "Sofern beim Token keiner angegeben ist."],
            ),
            known(
                "totp.timeShift",
                SettingType::Number(-86_400, 86_400),
                "0",
                ["Seconds that clocks are ahead", "Sekunden, die Uhren vorgehen"],
                [
                    "Only for devices that were delivered like that.",
                    "Nur für Geräte, die so geliefert wurden.",
                ],
            ),
        ],
    },
    Group {
        id: "locks",
        names: ["Locks and windows", "Sperren und Fenster"],
        about: ["", ""],
        settings: &[
            known(
                "DefaultMaxFailCount",
                SOME,
                "10",
                ["Wrong codes until a token is locked", "Falsche Codes, bis ein Token gesperrt ist"],
                ["For new tokens. Each has its own limit.", "Für neue Token. Jedes hat seine eigene Grenze."],
            ),
            known(
                "DefaultLockEnds",
                SettingType::Duration,
                "0",
                ["A first lock ends by itself after", "Eine erste Sperre endet von selbst nach"],
                [
                    "Later ones take longer. 0: only when somebody unlocks the token.",
                    "Spätere dauern länger. 0: erst, wenn jemand das Token entsperrt.",
                ],
            ),
            known(
                "DefaultResetFailCount",
                SettingType::Switch,
                "False",
                ["Putting right forgives wrong codes", "Nachstellen verzeiht falsche Codes"],
                ["For tokens with a counter.", "Für Token mit Zähler."],
            ),
            known(
                "DefaultCountWindow",
                COUNT,
                "10",
                ["Codes that a login looks ahead", "Codes, die eine Anmeldung vorausschaut"],
                [
                    "So that a few codes that nobody has used do no harm. For new tokens.",
                    "Damit ein paar unbenutzte Codes nicht schaden. Für neue Token.",
                ],
            ),
            known(
                "DefaultSyncWindow",
                COUNT,
                "1000",
                ["Codes that putting right looks ahead", "Codes, die das Nachstellen vorausschaut"],
                ["For new tokens.", "Für neue Token."],
            ),
        ],
    },
    Group {
        id: "messages",
        names: ["Messages and second steps", "Nachrichten und zweite Schritte"],
        about: ["", ""],
        settings: &[
            known(
                "DefaultChallengeValidityTime",
                SOME,
                "120",
                ["Seconds to answer a second step", "Sekunden für die Antwort im zweiten Schritt"],
                ["LinOTP calls it a challenge.", "LinOTP nennt ihn Challenge."],
            ),
            known(
                "EmailChallengeValidityTime",
                SOME,
                "",
                ["… if the code comes by e-mail", "… wenn der Code per E-Mail kommt"],
                ["Empty: as above.", "Leer: wie oben."],
            ),
            known(
                "SmsChallengeValidityTime",
                SOME,
                "",
                ["… if the code comes by SMS", "… wenn der Code per SMS kommt"],
                ["Empty: as above.", "Leer: wie oben."],
            ),
            known(
                "Ocra2ChallengeValidityTime",
                SOME,
                "",
                ["… if an app signs something", "… wenn eine App etwas signiert"],
                ["Empty: as above.", "Leer: wie oben."],
            ),
            known(
                "Ocra2MaxChallengeRequests",
                COUNT,
                "3",
                ["Wrong answers to such a signature", "Falsche Antworten auf so eine Signatur"],
                ["After more of them a new one is needed.", "Nach mehr davon ist eine neue nötig."],
            ),
            known(
                "SMSProviderTimeout",
                SOME,
                "300",
                ["Seconds for which a code by SMS is good", "Sekunden, die ein Code per SMS gilt"],
                ["", ""],
            ),
            known(
                "SMSBlockingTimeout",
                COUNT,
                "60",
                ["Seconds until the next SMS", "Sekunden bis zur nächsten SMS"],
                [
                    "Whoever asks again earlier is told that it is on its way.",
                    "Wer vorher noch einmal fragt, erfährt, dass sie unterwegs ist.",
                ],
            ),
            known(
                "EmailBlockingTimeout",
                COUNT,
                "120",
                ["Seconds until the next e-mail", "Sekunden bis zur nächsten E-Mail"],
                ["", ""],
            ),
            known(
                "VoiceBlockingTimeout",
                COUNT,
                "60",
                ["Seconds until the next call", "Sekunden bis zum nächsten Anruf"],
                ["", ""],
            ),
            known(
                "TransactionIdLength",
                SettingType::Number(12, 17),
                "17",
                ["Digits of the number of a second step", "Ziffern der Nummer eines zweiten Schritts"],
                ["Only for old clients that cannot hold 17.", "Nur für alte Clients, die keine 17 fassen."],
            ),
        ],
    },
    Group {
        id: "trail",
        names: ["Audit trail", "Protokoll"],
        about: ["", ""],
        settings: &[
            known(
                "audit.retention_days",
                COUNT,
                "0",
                ["Days that events are kept", "Tage, die Ereignisse bleiben"],
                ["0: for ever.", "0: für immer."],
            ),
            known(
                "audit.retention_rows",
                COUNT,
                "0",
                ["Events that are kept at most", "Ereignisse, die höchstens bleiben"],
                ["0: all. Ten million take about 3 GB.", "0: alle. Zehn Millionen brauchen etwa 3 GB."],
            ),
        ],
    },
    Group {
        id: "clients",
        names: ["Where requests come from", "Woher Anfragen kommen"],
        about: [
            "Policies and the audit trail know the address of whoever logs in. Behind a proxy somebody has to tell it.",
            "Richtlinien und Protokoll kennen die Adresse dessen, der sich anmeldet. Hinter einem Proxy muss jemand sie nennen.",
        ],
        settings: &[
            known(
                "client.FORWARDED_PROXY",
                SettingType::Networks,
                "",
                ["Proxies that are believed", "Proxys, denen geglaubt wird"],
                ["Addresses and networks, with commas.", "Adressen und Netze, mit Kommas."],
            ),
            known(
                "client.X_FORWARDED_FOR",
                SettingType::Switch,
                "False",
                ["They send X-Forwarded-For", "Sie senden X-Forwarded-For"],
                ["", ""],
            ),
            known(
                "client.FORWARDED",
                SettingType::Switch,
                "False",
                ["They send Forwarded", "Sie senden Forwarded"],
                ["The newer header (RFC 7239).", "Der neuere Header (RFC 7239)."],
            ),
            known(
                "mayOverwriteClient",
                SettingType::Text,
                "",
                ["Gateways that name the client", "Gateways, die den Client nennen"],
                [
                    "Addresses, with commas, of RADIUS servers and the like. They send the parameter client.",
                    "Adressen, mit Kommas, von RADIUS-Servern und Ähnlichem. Sie senden den Parameter client.",
                ],
            ),
        ],
    },
    Group {
        id: "time",
        names: ["Time and language", "Zeit und Sprache"],
        about: [
            "The language is everybody’s own choice, at the foot of the navigation.",
            "Die Sprache wählt jeder selbst, am Fuß der Navigation.",
        ],
        settings: &[known(
            "policy_time_zone",
            SettingType::Zone,
            "UTC",
            ["Time zone", "Zeitzone"],
            [
                "Of these pages and of times in policies. With summer time: CET-1CEST,M3.5.0,M10.5.0/3.",
                "Dieser Seiten und der Zeiten in Richtlinien. Mit Sommerzeit: CET-1CEST,M3.5.0,M10.5.0/3.",
            ],
        )],
    },
    Group {
        id: "stores",
        names: ["User stores", "Benutzerquellen"],
        about: ["", ""],
        settings: &[
            known(
                "user_lookup_cache.enabled",
                SettingType::Switch,
                "False",
                ["Remember users", "Benutzer merken"],
                [
                    "Lists of tokens become quicker. A login always asks the user store.",
                    "Listen von Token werden schneller. Eine Anmeldung fragt immer die Benutzerquelle.",
                ],
            ),
            known(
                "user_lookup_cache.expiration",
                SettingType::Duration,
                "36h",
                ["For how long", "Wie lange"],
                ["", ""],
            ),
        ],
    },
    Group {
        id: "servers",
        names: ["Other servers that check codes", "Andere Server, die Codes prüfen"],
        about: ["", ""],
        settings: &[
            known(
                "yubico.id",
                SettingType::Text,
                "",
                ["Client ID at YubiCloud", "Client-ID bei YubiCloud"],
                [
                    "YubiKeys that Yubico checks need it. It comes from upgrade.yubico.com/getapikey.",
                    "YubiKeys, die Yubico prüft, brauchen sie. Sie kommt von upgrade.yubico.com/getapikey.",
                ],
            ),
            known(
                "yubico.secret",
                SettingType::Secret,
                "",
                ["Secret key at YubiCloud", "Geheimer Schlüssel bei YubiCloud"],
                ["Comes with the client ID.", "Kommt mit der Client-ID."],
            ),
            known(
                "yubico.url",
                SettingType::Text,
                "",
                ["Other addresses than Yubico’s", "Andere Adressen als die von Yubico"],
                ["With commas. Empty: api.yubico.com.", "Mit Kommas. Leer: api.yubico.com."],
            ),
            known(
                "remote.verify_ssl_certificate",
                SettingType::Switch,
                "True",
                ["Other servers need a valid certificate", "Andere Server brauchen ein gültiges Zertifikat"],
                ["PINs and codes are sent there.", "PINs und Codes werden dorthin gesendet."],
            ),
            known(
                "RADIUS_NAS_IDENTIFIER",
                SettingType::Text,
                "LinOTP",
                ["Our name at RADIUS servers", "Unser Name bei RADIUS-Servern"],
                ["", ""],
            ),
            known(
                "RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR",
                SettingType::Choice(&[
                    (
                        "auto",
                        [
                            "from those that have sent one before",
                            "von denen, die schon einmal eine gesendet haben",
                        ],
                    ),
                    ("yes", ["from all", "von allen"]),
                ]),
                "auto",
                ["RADIUS servers must sign replies", "RADIUS-Server müssen Antworten signieren"],
                ["By the attribute Message-Authenticator.", "Mit dem Attribut Message-Authenticator."],
            ),
        ],
    },
    Group {
        id: "programs",
        names: ["Policies and programs", "Richtlinien und Programme"],
        about: ["", ""],
        settings: &[
            known(
                "policy_action_validation",
                SettingType::Switch,
                "False",
                ["Refuse policies with unknown actions", "Richtlinien mit unbekannten Aktionen ablehnen"],
                ["So that a slip of the pen is noticed.", "Damit ein Tippfehler auffällt."],
            ),
            known(
                "linotpGetotp.active",
                SettingType::Switch,
                "False",
                ["Codes can be read before they are due", "Codes sind vor ihrer Zeit lesbar"],
                [
                    "For printed lists. Administrators need a policy for it as well.",
                    "Für gedruckte Listen. Administratoren brauchen dazu auch eine Richtlinie.",
                ],
            ),
            known(
                "pagesize",
                SOME,
                "50",
                ["Tokens on a page that programs get", "Token auf einer Seite für Programme"],
                ["Unless they ask for another number.", "Sofern sie keine andere Zahl verlangen."],
            ),
            known(
                "errors",
                SettingType::Text,
                "",
                ["Errors that may become HTTP statuses", "Fehler, die HTTP-Status werden dürfen"],
                [
                    "Their numbers, with commas, if a program asks by httperror. Empty: all.",
                    "Ihre Nummern, mit Kommas, wenn ein Programm mit httperror fragt. Leer: alle.",
                ],
            ),
            known(
                "license.public_key",
                SettingType::Lines,
                "",
                ["Key of subscription files", "Schlüssel von Subskriptionsdateien"],
                [
                    "In PEM form. With it, their signatures are verified.",
                    "In PEM-Form. Damit werden ihre Signaturen geprüft.",
                ],
            ),
        ],
    },
    Group {
        id: "cluster",
        names: ["Cluster", "Cluster"],
        about: ["What the cluster does about nodes by itself.", "Was der Cluster mit Knoten von selbst tut."],
        settings: &[
            known(
                "autopilot.promote_after",
                SettingType::Duration,
                "2",
                ["A new node votes after", "Ein neuer Knoten stimmt ab nach"],
                [
                    "So long it must have kept up with the others.",
                    "So lange muss er mit den anderen mitgehalten haben.",
                ],
            ),
            known(
                "autopilot.remove_dead_after",
                SettingType::Duration,
                "0",
                ["A dead node is removed after", "Ein toter Knoten wird entfernt nach"],
                ["For ever. 0: never.", "Für immer. 0: nie."],
            ),
            known(
                "autopilot.voters_min",
                SOME,
                "3",
                ["… if so many others remain", "… wenn so viele andere bleiben"],
                ["", ""],
            ),
        ],
    },
    Group {
        id: "linotp",
        names: ["Kept for LinOTP", "Für LinOTP aufgehoben"],
        about: [
            "Nothing here depends on them. LinOTP’s own web interface shows them, and some it proposes for new tokens.",
            "Hier hängt nichts davon ab. LinOTPs eigene Oberfläche zeigt sie und schlägt manche für neue Token vor.",
        ],
        settings: &KEPT,
    },
];
