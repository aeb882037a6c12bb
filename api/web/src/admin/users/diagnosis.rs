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
                    "Another server decides about {who}",
                    "Ein anderer Server entscheidet über {who}"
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
                ("The token was used as often as it may be.", "Das Token wurde so oft benutzt, wie es darf.")
            }
            Reason::Expired => ("The token’s time is over.", "Die Zeit des Tokens ist abgelaufen."),
            Reason::NotYetValid => {
                ("The token’s time has not begun.", "Die Zeit des Tokens hat noch nicht begonnen.")
            }
            Reason::Disabled => (
                of("The only token is disabled.", "All tokens are disabled."),
                of("Das einzige Token ist deaktiviert.", "Alle Token sind deaktiviert."),
            ),
            Reason::Unconfirmed => (
                "The new token waits for its first right code. If the phone never got it, set up another one.",
                "Das neue Token wartet auf seinen ersten richtigen Code. Hat das Handy es nie bekommen, richten Sie ein anderes ein.",
            ),
            Reason::Unconnected => (
                "The phone or key of the new token was never connected. Set it up again.",
                "Das Handy oder der Schlüssel zum neuen Token wurde nie verbunden. Richten Sie es noch einmal ein.",
            ),
            Reason::TokenForbidden => {
                ("A policy forbids this kind of token.", "Eine Richtlinie verbietet diese Art von Token.")
            }
            Reason::OutOfScope => {
                ("The token is not for logins here.", "Das Token ist nicht für Anmeldungen hier.")
            }
            Reason::Damaged => (
                "The token’s limits cannot be read, or another token that it needs is gone.",
                "Die Grenzen des Tokens sind nicht lesbar, oder ein anderes, das es braucht, ist weg.",
            ),
            Reason::NoToken => return self.without_token(language),
            Reason::UserForbidden => (
                "No policy with the action authorize lets this person in.",
                "Keine Richtlinie mit der Aktion authorize lässt diese Person hinein.",
            ),
            Reason::Forwarded => (
                "What is typed goes to the server that a policy names.",
                "Was eingegeben wird, geht an den Server, den eine Richtlinie nennt.",
            ),
            Reason::UnknownUser => (
                "No user store of the realm knows this login.",
                "Keine Benutzerquelle des Realms kennt dieses Login.",
            ),
            Reason::AmbiguousUser => (
                "Several people of the realm have this login.",
                "Mehrere Personen des Realms haben dieses Login.",
            ),
            Reason::SilentStore => ("A user store does not answer.", "Eine Benutzerquelle antwortet nicht."),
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
            return language.say("There is no token yet.", "Es gibt noch kein Token.").to_owned();
        }
        let doors = self.doors.join(", ");
        say!(
            language,
            "There is no token, and this lets people without one in: {doors}.",
            "Es gibt kein Token, und das lässt Personen ohne eines hinein: {doors}."
        )
    }

    fn last_login(&self, language: Language) -> String {
        let (english, german) = match self.last {
            Last::Unknown => ("Nothing stands in the way.", "Nichts steht im Weg."),
            Last::Accepted => (
                "The last login worked. If it fails now, look at the VPN or portal.",
                "Die letzte Anmeldung hat funktioniert. Wenn es jetzt nicht geht, sehen Sie beim VPN oder Portal nach.",
            ),
            Last::WrongCode => (
                "But the last code was wrong: mistyped, used before, or the device is out of step.",
                "Aber der letzte Code war falsch: vertippt, schon benutzt, oder das Gerät geht falsch.",
            ),
            Last::WrongPin => (
                "But the last PIN or password was wrong.",
                "Aber die letzte PIN oder das letzte Passwort war falsch.",
            ),
            Last::Other => (
                "But the last login was not finished or was refused; see below.",
                "Aber die letzte Anmeldung wurde nicht beendet oder abgelehnt; siehe unten.",
            ),
        };
        language.say(english, german).to_owned()
    }

    /// What puts it right.
    fn remedy(&self, language: Language) -> Markup {
        let TokenPermissions { reset, enable, edit, try_code, resync, set_pin, enroll, .. } = self.may;
        let worst = self.tokens.first();
        html! {
            @match self.reason {
                Reason::Locked => { @if reset { (self.act("main", "unlock", language.say("Unlock", "Entsperren"))) } }
                Reason::Disabled => { @if enable { (self.act("main", "enable", language.say("Enable", "Aktivieren"))) } }
                Reason::UsedUp | Reason::Expired | Reason::NotYetValid | Reason::Damaged => {
                    @if let (true, Some(item)) = (edit, worst) { (self.ask("main", item, "edit", language.say("Change its limits…", "Grenzen ändern…"))) }
                }
                Reason::NoToken | Reason::Unconfirmed | Reason::Unconnected => { @if enroll { (self.new_token("main", language)) } }
                Reason::Ready => {
                    @if let Some(item) = worst {
                        @if try_code && item.kind.shows_codes { (self.ask("", item, "try", language.say("Try a code together…", "Zusammen einen Code ausprobieren…"))) }
                        @if self.last == Last::WrongCode && resync { (self.ask("", item, "resync", language.say("Put right with two codes…", "Mit zwei Codes nachstellen…"))) }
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
