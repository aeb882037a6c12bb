//! Settings for logins and the self-service portal.

use super::{Group, Input, setting};

pub(super) const LOGINS: Group = Group {
    id: "logins",
    names: ["Authentication", "Anmeldung"],
    description: ["", ""],
    settings: &[
        setting(
            "PrependPin",
            ["PIN before code", "PIN vor dem Code"],
            ["If off, the PIN is entered after the code.", "Sonst wird die PIN nach dem Code eingegeben."],
        ),
        setting(
            "splitAtSign",
            ["Split usernames at @", "Benutzernamen am @ trennen"],
            [
                "Treats alice@office as user “alice” in realm “office”. Other usernames use the \
                 default realm.",
                "alice@office steht für „alice“ im Realm „office“. Für andere Namen gilt der \
                 Standard-Realm.",
            ],
        )
        .details(
            "A user whose full login is `alice@corp.example` takes precedence over `alice`, unless the \
             domain is the realm's own name and the request has no realm. The name then means `alice`, or \
             is rejected as ambiguous if the other user is in Active Directory. If this setting is off, \
             the whole name is looked up first, and `@realm` is split off only if that fails and the \
             request has no realm.",
        ),
        setting(
            "privacyidea_login_names",
            ["Read usernames like privacyIDEA", "Benutzernamen wie privacyIDEA auswerten"],
            [
                "A migration from privacyIDEA or eduMFA turns this on.",
                "Eine Migration von privacyIDEA oder eduMFA schaltet dies ein.",
            ],
        )
        .details(
            "If a request has a realm, `DOMAIN\\` and any existing `@realm` are dropped from the name. \
             Without `splitAtSign`, users' names are never split. Administrators can sign in as \
             `name@realm`. If a user's `username` has several values, policies match each of them, except \
             for administrators' permissions. A login by serial alone follows the owner's policies, and in \
             privacyIDEA's plugins only a challenged token can answer.",
        ),
        setting(
            "AutoResync",
            ["Resync tokens automatically", "Token automatisch synchronisieren"],
            [
                "If a token is too far ahead, entering two consecutive codes resyncs it and logs \
                 the user in.",
                "Zwei aufeinanderfolgende Codes synchronisieren ein Token, das zu weit voraus ist, und melden \
                 den Benutzer an.",
            ],
        ),
        setting(
            "AutoResyncTimeout",
            ["Automatic resync timeout (seconds)", "Timeout für das Synchronisieren (Sekunden)"],
            ["Maximum time between the two codes.", "Maximale Zeit zwischen den beiden Codes."],
        ),
        setting(
            "token.last_access",
            ["Record each token’s last login", "Letzte Anmeldung je Token speichern"],
            ["Adds a column to the token list.", "Fügt der Token-Liste eine Spalte hinzu."],
        )
        .input(Input::Choice(&[
            ("False", ["no", "nein"]),
            ("True", ["date and time", "Datum und Uhrzeit"]),
            ("%Y-%m-%d", ["date only", "nur Datum"]),
        ]))
        .details(
            "The CLI reports it as `last_success_at`. A format such as `%Y-%m-%d` records only the day.",
        ),
        setting(
            "PassOnUserNoToken",
            ["Accept users without a token", "Benutzer ohne Token zulassen"],
            [
                "Any input is accepted. To limit this to certain users, use a policy instead.",
                "Jede Eingabe wird akzeptiert. Um das auf bestimmte Benutzer zu beschränken, verwenden Sie eine \
                 Richtlinie.",
            ],
        ),
        setting(
            "PassOnUserNotFound",
            ["Accept unknown users", "Unbekannte Benutzer zulassen"],
            [
                "Any input is accepted for a username that is not in any resolver.",
                "Für Benutzernamen, die in keinem Resolver stehen, wird jede Eingabe akzeptiert.",
            ],
        )
        .details(
            "A name with an unrecognized domain or realm is not accepted if any realm has that user, with \
             or without the domain. However, `alice@lab` is accepted if the realm `lab` has no `alice`, \
             so assign a realm to clients that ignore the domain.",
        ),
        setting(
            "allowSamlAttributes",
            ["Return SAML attributes", "SAML-Attribute zurückgeben"],
            [
                "SAML servers receive the user’s name, email address and phone numbers at login.",
                "SAML-Server erhalten bei der Anmeldung Name, E-Mail-Adresse und Telefonnummern.",
            ],
        ),
    ],
};

pub(super) const SELF_SERVICE: Group = Group {
    id: "selfservice",
    names: ["Self-service", "Self-Service"],
    description: [
        "Policies control what users can do in the portal.",
        "Richtlinien regeln, was Benutzer im Portal tun dürfen.",
    ],
    settings: &[
        setting(
            "selfservice.url",
            ["Public URL", "Öffentliche URL"],
            ["Without a path, for example https://otp.example.com. After a change, OpenID Connect clients need the new URL.",
             "Ohne Pfad, zum Beispiel https://otp.example.com. Nach einer Änderung brauchen OpenID-Connect-Clients die neue URL."],
        )
        .details("Enrollment links need this setting. Give Tessera its own host name or port. A path is accepted with a \
             warning: the web pages work only at the root of a host, so a proxy must remove the path and also forward the root."),
        setting("selfservice.language", ["Email language", "Sprache der E-Mails"], ["", ""])
            .input(Input::Choice(&[("en", ["English", "Englisch"]), ("de", ["German", "Deutsch"])]))
            .details("Applies to emails with links and to security notices."),
        setting("selfservice.auth_expiry", ["Session lifetime", "Sitzungsdauer"], ["", ""]).details(
            "Activity does not extend a session. A user can have 16 sessions, and a further one ends the \
             oldest.",
        ),
        setting("oidc.session_lifetime", ["Single sign-on lifetime", "Dauer des Single Sign-on"], ["", ""]).details(
            "How long one sign-in serves OpenID Connect applications. Activity does not extend it, and a change \
             applies to later sign-ins.",
        ),
        setting(
            "selfservice.realmbox",
            ["Show a realm selector at sign-in", "Realm-Auswahl bei der Anmeldung anzeigen"],
            ["", ""],
        )
        .details("Without it, users outside the default realm type `login@realm`."),
    ],
};
