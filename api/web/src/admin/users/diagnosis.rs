//! The top of a user's page: whether the user can log in, why not, and what fixes it.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::login::diagnosis::Reason;

use super::view::{Last, UserPage};
use crate::admin::tokens::view::TokenPermissions;
use crate::components::{Note, Tone, button};

impl UserPage<'_> {
    pub(crate) fn answer(&self, language: Language) -> Markup {
        let who = self.short;
        let (tone, title) = match self.reason {
            Reason::Ready => {
                let is_odd = matches!(self.last, Last::WrongCode | Last::WrongPin);
                let title = say!(language, "{who} can log in", "{who} kann sich anmelden");
                (if is_odd { Tone::Warn } else { Tone::Good }, title)
            }
            Reason::NoToken if !self.doors.is_empty() => (
                Tone::Warn,
                say!(language, "{who} logs in without a token", "{who} meldet sich ohne Token an"),
            ),
            Reason::Forwarded => {
                let title = say!(
                    language,
                    "Logins for {who} are forwarded to another server",
                    "Anmeldungen von {who} prüft ein anderer Server"
                );
                (Tone::Plain, title)
            }
            Reason::Locked
            | Reason::UsedUp
            | Reason::Expired
            | Reason::NotYetValid
            | Reason::Disabled
            | Reason::Unconfirmed
            | Reason::Unconnected
            | Reason::TokenForbidden
            | Reason::OutOfScope
            | Reason::Damaged
            | Reason::NoToken
            | Reason::UserForbidden
            | Reason::UnknownUser
            | Reason::AmbiguousUser
            | Reason::AccountDisabled
            | Reason::AccountExpired
            | Reason::SilentStore => {
                (Tone::Stop, say!(language, "{who} cannot log in", "{who} kann sich nicht anmelden"))
            }
        };
        Note { tone, title: &title, text: &self.why(language), buttons: Some(self.remedy(language)) }.answer()
    }

    fn why(&self, language: Language) -> String {
        let several = self.tokens.len() > 1;
        let of = |one: &'static str, many: &'static str| if several { many } else { one };
        let (english, german) = match self.reason {
            Reason::Ready => return self.last_login(language),
            Reason::Locked => (
                of(
                    "The only token is locked after too many wrong codes.",
                    "No token is usable; one is locked after too many wrong codes.",
                ),
                of(
                    "Das einzige Token ist nach zu vielen falschen Codes gesperrt.",
                    "Kein Token ist nutzbar; eines ist nach zu vielen falschen Codes gesperrt.",
                ),
            ),
            Reason::UsedUp => {
                ("The token has reached its usage limit.", "Das Token hat sein Nutzungslimit erreicht.")
            }
            Reason::Expired => ("The token has expired.", "Das Token ist abgelaufen."),
            Reason::NotYetValid => {
                ("The token is not valid yet.", "Das Token ist noch nicht gültig.")
            }
            Reason::Disabled => (
                of("The only token is disabled.", "All tokens are disabled."),
                of("Das einzige Token ist deaktiviert.", "Alle Token sind deaktiviert."),
            ),
            Reason::Unconfirmed => (
                "The new token has not been confirmed with a valid code. If it was never added to the phone, enroll \
                 another one.",
                "Das neue Token wurde noch nicht mit einem Code bestätigt. Falls es nie auf dem Handy eingerichtet \
                 wurde, rollen Sie ein neues aus.",
            ),
            Reason::Unconnected => (
                "The phone or security key was never paired. Enroll the token again.",
                "Das Handy oder der Schlüssel wurde nie gekoppelt. Rollen Sie das Token erneut aus.",
            ),
            Reason::TokenForbidden => {
                ("A policy does not allow this token type.", "Eine Richtlinie verbietet diese Art von Token.")
            }
            Reason::OutOfScope => {
                ("The token’s scope does not allow this kind of login.", "Das Token ist für diese Art der Anmeldung nicht freigegeben.")
            }
            Reason::Damaged => (
                "The token’s limits are corrupt, or a token that it depends on is missing.",
                "Die Limits des Tokens sind beschädigt, oder ein benötigtes Token fehlt.",
            ),
            Reason::NoToken => return self.without_token(language),
            Reason::UserForbidden => (
                "No policy with the action authorize applies to this user.",
                "Für diesen Benutzer gilt keine Richtlinie mit der Aktion authorize.",
            ),
            Reason::Forwarded => (
                "The credentials are checked by the server specified in a policy.",
                "Die Anmeldedaten gehen an den Server, den eine Richtlinie festlegt.",
            ),
            Reason::UnknownUser => (
                "This username was not found in any of the realm’s resolvers.",
                "Dieser Benutzername wurde in keinem Resolver des Realms gefunden.",
            ),
            Reason::AmbiguousUser => (
                "Several users in the realm have this username.",
                "Mehrere Benutzer des Realms haben diesen Benutzernamen.",
            ),
            Reason::SilentStore => ("A resolver is unreachable.", "Ein Resolver ist nicht erreichbar."),
            Reason::AccountDisabled => {
                ("The directory account is disabled.", "Das Verzeichniskonto ist deaktiviert.")
            }
            Reason::AccountExpired => {
                ("The directory account has expired.", "Das Verzeichniskonto ist abgelaufen.")
            }
        };
        language.say(english, german).to_owned()
    }

    fn without_token(&self, language: Language) -> String {
        if self.doors.is_empty() {
            return language.say("This user has no token yet.", "Dieser Benutzer hat noch kein Token.").to_owned();
        }
        let doors = self.doors.join(", ");
        say!(
            language,
            "Logging in without a token is allowed by: {doors}.",
            "Die Anmeldung ohne Token ist erlaubt durch: {doors}."
        )
    }

    fn last_login(&self, language: Language) -> String {
        let (english, german) = match self.last {
            Last::Unknown => ("No problems found.", "Keine Probleme gefunden."),
            Last::Accepted => (
                "The last login succeeded. If logins fail now, check the VPN or application.",
                "Die letzte Anmeldung war erfolgreich. Bei Problemen prüfen Sie das VPN oder die Anwendung.",
            ),
            Last::WrongCode => (
                "However, the last code was wrong. It was mistyped or already used, or the token is out of sync.",
                "Der letzte Code war jedoch falsch: vertippt, schon benutzt, oder das Token ist nicht synchron.",
            ),
            Last::WrongPin => (
                "However, the last PIN or password was wrong.",
                "Aber die letzte PIN oder das letzte Passwort war falsch.",
            ),
            Last::Other => (
                "However, the last login was rejected or not completed. See below.",
                "Die letzte Anmeldung wurde jedoch abgelehnt oder nicht abgeschlossen, siehe unten.",
            ),
        };
        language.say(english, german).to_owned()
    }

    fn remedy(&self, language: Language) -> Markup {
        let TokenPermissions { reset, enable, edit, try_code, resync, set_pin, enroll, .. } = self.may;
        let worst = self.tokens.first();
        html! {
            @match self.reason {
                Reason::Locked => { @if reset { (self.act("main", "unlock", language.say("Unlock", "Entsperren"))) } }
                Reason::Disabled => { @if enable { (self.act("main", "enable", language.say("Enable", "Aktivieren"))) } }
                Reason::UsedUp | Reason::Expired | Reason::NotYetValid | Reason::Damaged => {
                    @if let (true, Some(item)) = (edit, worst) { (self.ask("main", item, "edit", language.say("Edit limits…", "Limits ändern…"))) }
                }
                Reason::NoToken | Reason::Unconfirmed | Reason::Unconnected => { @if enroll { (self.new_token("main", language)) } }
                Reason::Ready => {
                    @if let Some(item) = worst {
                        @if try_code && item.kind.shows_codes { (self.ask("", item, "try", language.say("Test a code…", "Code testen…"))) }
                        @if self.last == Last::WrongCode && resync { (self.ask("", item, "resync", language.say("Resync…", "Synchronisieren…"))) }
                        @if self.last == Last::WrongPin && set_pin { (self.ask("", item, "pin", language.say("Set PIN…", "PIN setzen…"))) }
                    }
                }
                Reason::TokenForbidden | Reason::UserForbidden | Reason::Forwarded => {
                    @if self.rules.is_some() { (button("", "/manage/policies", None, language.say("Policies", "Richtlinien"))) }
                }
                Reason::OutOfScope | Reason::UnknownUser | Reason::AmbiguousUser | Reason::SilentStore => {}
                Reason::AccountDisabled | Reason::AccountExpired => {}
            }
        }
    }
}
