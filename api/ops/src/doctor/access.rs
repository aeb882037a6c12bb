//! Messages for findings about settings, administrators, RADIUS clients and tokens.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::AffectedTokens;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::text::shell::shell_quote;
use tessera_core::user::{PolicyName, RadiusClientName};

use super::{AffectedObject, Description, names};

pub(crate) fn describe_pass_on_user_not_found(language: Language) -> Description {
    let effect = language.say(
        "unknown users can log in with any password",
        "Unbekannte Benutzer können sich mit beliebigem Passwort anmelden",
    );
    describe_bypass_setting(language, "PassOnUserNotFound", effect)
}

pub(crate) fn describe_pass_on_no_token(language: Language) -> Description {
    let effect = language.say(
        "users without a token can log in with any password",
        "Benutzer ohne Token können sich mit beliebigem Passwort anmelden",
    );
    describe_bypass_setting(language, "PassOnUserNoToken", effect)
}

fn describe_bypass_setting(language: Language, key: &str, effect: &str) -> Description {
    Description {
        object: AffectedObject::Setting,
        names: names(&[key]),
        message: say!(language, "{key} is on: {effect}.", "{key} ist eingeschaltet: {effect}."),
        fix: language.say("Turn the setting off.", "Schalten Sie die Einstellung aus.").to_owned(),
        command: Some(format!("tessera config set {key} False")),
    }
}

pub(crate) fn describe_exempt_admin(language: Language, login: &str, policy: &PolicyName) -> Description {
    Description {
        object: AffectedObject::Policy,
        names: names(&[policy]),
        message: say!(
            language,
            "Policy {policy} lets administrator {login} sign in with the password alone.",
            "Mit der Richtlinie {policy} meldet sich der Administrator {login} allein mit dem Passwort an."
        ),
        fix: say!(
            language,
            "Enroll a token for a person, and give a script an API key. Give a plugin's account only the role that it needs.",
            "Richten Sie für eine Person ein Token ein, und geben Sie einem Skript einen API-Schlüssel. Geben Sie dem Konto \
             eines Plugins nur die nötige Rolle."
        ),
        command: Some(format!("tessera token invite {} --realm {ADMIN_REALM} --print", shell_quote(login))),
    }
}

pub(crate) fn describe_unsigned_radius(language: Language, client: &RadiusClientName) -> Description {
    Description {
        object: AffectedObject::RadiusClient,
        names: names(&[client]),
        message: say!(
            language,
            "RADIUS client {client} may send requests without a Message-Authenticator, so an attacker on the network can \
             forge an Access-Accept (Blast-RADIUS).",
            "Der RADIUS-Client {client} darf Anfragen ohne Message-Authenticator senden; ein Angreifer im Netz kann daher \
             ein Access-Accept fälschen (Blast-RADIUS)."
        ),
        fix: say!(
            language,
            "Enable the Message-Authenticator on the device, then require it.",
            "Aktivieren Sie den Message-Authenticator am Gerät und erzwingen Sie ihn anschließend."
        ),
        command: Some(format!(
            "tessera radius client set {} --allow-unsigned=false",
            shell_quote(client.as_str())
        )),
    }
}

pub(crate) fn describe_static_tokens(language: Language, tokens: &AffectedTokens) -> Description {
    let problem = language.say(
        "Assigned spass or pw tokens let their owners log in with a fixed password that never expires",
        "Zugewiesene spass- oder pw-Token erlauben die Anmeldung mit einem festen Passwort, das nie abläuft",
    );
    let fix = language.say(
        "Issue replacement tokens, then remove the old ones with `tessera token remove SERIAL`.",
        "Geben Sie den Besitzern andere Token und entfernen Sie die bisherigen mit `tessera token remove SERIAL`.",
    );
    token_finding(language, tokens, problem, fix)
}

pub(super) fn describe_unknown_owners(language: Language, tokens: &AffectedTokens) -> Description {
    let problem = language.say(
        "Tokens are suspended because their stored user ID does not show whose they are",
        "Token sind ausgesetzt, weil ihre gespeicherte Benutzer-ID den Besitzer nicht erkennen lässt",
    );
    let fix = language.say(
        "Find each owner with `tessera audit search --serial SERIAL`, and assign the token again or remove it.",
        "Ermitteln Sie die Besitzer mit `tessera audit search --serial SERIAL`. Weisen Sie die Token neu zu oder entfernen Sie sie.",
    );
    token_finding(language, tokens, problem, fix)
}

pub(super) fn describe_self_enrolled_passkeys(language: Language, application: &str) -> Description {
    Description {
        object: AffectedObject::Application,
        names: names(&[application]),
        message: say!(
            language,
            "Application {application} accepts only passkeys, but users can add their first one with a method that can be phished.",
            "Die Anwendung {application} akzeptiert nur Passkeys, aber Benutzer können ihren ersten mit einer Methode hinzufügen, die nicht vor Phishing schützt."
        ),
        fix: say!(
            language,
            "After the rollout, remove enrollFIDO2 from the selfservice policies, and invite new users.",
            "Entfernen Sie nach dem Rollout enrollFIDO2 aus den selfservice-Richtlinien und laden Sie neue Benutzer ein."
        ),
        command: None,
    }
}

fn token_finding(language: Language, tokens: &AffectedTokens, problem: &str, fix: &str) -> Description {
    let (serials, count) = (names(&tokens.serials), tokens.count);
    let (named, more) = (serials.join(", "), count.saturating_sub(serials.len()));
    let serial_list = match (serials.is_empty(), more) {
        (true, _) => say!(language, "{count} in total", "insgesamt {count}"),
        (false, 0) => named,
        (false, _) => say!(language, "{named} and {more} more", "{named} und {more} weitere"),
    };
    let message = format!("{problem}: {serial_list}.");
    Description { object: AffectedObject::Token, names: serials, message, fix: fix.to_owned(), command: None }
}

pub(super) fn describe_counter_resets(language: Language) -> Description {
    let effect = language.say(
        "used codes become valid again when an administrator enrolls their seed again",
        "Benutzte Codes werden wieder gültig, wenn ein Administrator ihren Seed erneut einrichtet",
    );
    describe_bypass_setting(language, "security.init_resets_counter", effect)
}

pub(super) fn describe_missing_spare_token(language: Language, login: &str) -> Description {
    Description {
        object: AffectedObject::Administrator,
        names: names(&[login]),
        message: say!(
            language,
            "If {login} loses their only token, no local Owner can sign in until you run `tessera admin recover` on a node.",
            "Geht das einzige Token von {login} verloren, hilft nur noch `tessera admin recover` auf einem Knoten."
        ),
        fix: say!(
            language,
            "Enroll a spare token on another device, or add a second Owner.",
            "Richten Sie ein Ersatz-Token auf einem anderen Gerät ein, oder legen Sie ein zweites Konto mit dieser Rolle an."
        ),
        command: Some(format!(
            "tessera token init --type totp --owner={} --realm {ADMIN_REALM}",
            shell_quote(login)
        )),
    }
}
