//! The banner on a user's page that says whether the user can log in and, if not, why and how to fix it.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::login::diagnosis::DiagnosisReason;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::record::TokenType;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::view::{LastLogin, UserPage, UserToken};
use crate::admin::tokens::view::TokenPermissions;
use crate::components::{Form, Note, Tone, button, hidden_input};

impl UserPage<'_> {
    pub(crate) fn diagnosis(&self, language: Language) -> Html {
        if self.reason != DiagnosisReason::Ready
            || self.password_problem.is_some()
            || !self.protection.tokens.iter().any(|token| token.is_locked)
        {
            return self.reason_banner(language);
        }
        let user_name = self.short_name;
        let unlock = || self.action_button("main", "unlock", language.say("Unlock", "Entsperren"));
        Note {
            tone: Tone::Warn,
            title: &say!(
                language,
                "{user_name} can log in from familiar networks",
                "{user_name} kann sich aus vertrauten Netzen anmelden"
            ),
            text: language.say(
                "Elsewhere, a token is locked after too many failed attempts.",
                "Für andere Netze ist ein Token nach zu vielen Fehlversuchen gesperrt.",
            ),
            buttons: self.permissions.may_reset.then(unlock),
        }
        .banner()
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "every other reason prevents logins")]
    fn headline(&self, language: Language) -> (Tone, String) {
        let user_name = self.short_name;
        match self.reason {
            DiagnosisReason::Ready => {
                let tone = match (self.last_login, self.password_problem) {
                    (LastLogin::Accepted | LastLogin::NotRecorded, None) => Tone::Success,
                    (LastLogin::Unknown, None) => Tone::Info,
                    _ => Tone::Warn,
                };
                (tone, say!(language, "{user_name} can log in", "{user_name} kann sich anmelden"))
            }
            DiagnosisReason::NoToken | DiagnosisReason::Unconfirmed | DiagnosisReason::Unpaired
                if !self.bypass_rules.is_empty() || self.realm == ADMIN_REALM =>
            {
                (Tone::Warn, self.tokenless_title(language))
            }
            DiagnosisReason::Forwarded => {
                let title = say!(
                    language,
                    "Logins for {user_name} are forwarded to another server",
                    "Anmeldungen von {user_name} prüft ein anderer Server"
                );
                (Tone::Info, title)
            }
            _ => (
                Tone::Error,
                say!(language, "{user_name} cannot log in", "{user_name} kann sich nicht anmelden"),
            ),
        }
    }

    fn tokenless_title(&self, language: Language) -> String {
        let user_name = self.short_name;
        // The diagnosis simulates `/validate`, so it cannot tell whether an administrator may sign in without a token.
        if self.realm == ADMIN_REALM {
            say!(
                language,
                "{user_name} has no second factor in this realm",
                "{user_name} hat in diesem Realm keinen zweiten Faktor"
            )
        } else {
            say!(language, "{user_name} logs in without a token", "{user_name} meldet sich ohne Token an")
        }
    }

    fn reason_banner(&self, language: Language) -> Html {
        let (tone, title) = self.headline(language);
        let headline = self.access.headline(language, self.short_name, tone != Tone::Error);
        let is_pending = matches!(self.reason, DiagnosisReason::Unconfirmed | DiagnosisReason::Unpaired);
        let invitation = self.invitation.as_ref().filter(|_| {
            is_pending
                || (self.reason <= DiagnosisReason::Disabled && self.status == Some(UserStatus::Invited))
        });
        let text = match (&headline, invitation) {
            (_, Some((_, end))) => say!(
                language,
                "The invitation has not been accepted yet. Its link expires on {end}.",
                "Die Einladung wurde noch nicht angenommen. Ihr Link gilt bis {end}."
            ),
            (Some(_), _) if tone == Tone::Success => language
                .say(
                    "The token works. See the applications below.",
                    "Das Token funktioniert. Einzelheiten stehen unten bei den Anwendungen.",
                )
                .to_owned(),
            _ => self.banner_text(language),
        };
        let (tone, title) = match headline {
            Some((Tone::Info, title)) if tone == Tone::Warn => (tone, title),
            other => other.unwrap_or((tone, title)),
        };
        let repeatable = invitation.filter(|(open, _)| self.permissions.enroll && !open.has_pin);
        let buttons = html! {
            @if let Some((open, _)) = repeatable { (self.resend_button(language, open.token_type)) }
            @else { (self.suggested_fix(language)) }
        };
        Note { tone, title: &title, text: &text, buttons: Some(buttons) }.banner()
    }

    fn resend_button(&self, language: Language, kind: TokenType) -> Html {
        let content = html! {
            (hidden_input("user", self.login)) (hidden_input("realm", self.realm)) (hidden_input("type", kind.name()))
            button.button.main name="action" value="invite" { (language.say("Send a new link", "Neuen Link senden")) }
        };
        Form { action: "/manage/tokens/new", csrf: self.csrf }.wrap("", &content)
    }

    fn banner_text(&self, language: Language) -> String {
        let explanation = self.explanation(self.reason, language);
        let Some(problem) = self.password_problem.filter(|problem| *problem != self.reason) else {
            return explanation;
        };
        let consequence = language.say(
            "Password logins, including the portal, will fail.",
            "Das Portal und andere Anmeldungen mit dem Passwort schlagen fehl.",
        );
        let warning = format!("{} {consequence}", self.explanation(problem, language));
        if self.reason == DiagnosisReason::Ready { warning } else { format!("{explanation} {warning}") }
    }

    #[expect(clippy::too_many_lines, reason = "a table of texts")]
    fn explanation(&self, reason: DiagnosisReason, language: Language) -> String {
        let multiple_tokens = self.tokens.len() > 1;
        let (english, german) = match reason {
            DiagnosisReason::Ready => return self.last_login(language),
            DiagnosisReason::Locked if multiple_tokens => (
                "No token is usable; one is locked after too many wrong codes.",
                "Kein Token ist nutzbar; eines ist nach zu vielen falschen Codes gesperrt.",
            ),
            DiagnosisReason::Locked => (
                "The only token is locked after too many wrong codes.",
                "Das einzige Token ist nach zu vielen falschen Codes gesperrt.",
            ),
            DiagnosisReason::NoRecipient => (
                "The phone number or address is missing or unusable. Enter a number with + and its country code.",
                "Die Telefonnummer oder Adresse fehlt oder ist unbrauchbar. Geben Sie Nummern mit + und Ländervorwahl an.",
            ),
            DiagnosisReason::UsedUp => {
                ("The token has reached its usage limit.", "Das Token hat sein Nutzungslimit erreicht.")
            }
            DiagnosisReason::Expired => ("The token has expired.", "Das Token ist abgelaufen."),
            DiagnosisReason::NotYetValid => ("The token is not valid yet.", "Das Token gilt noch nicht."),
            DiagnosisReason::Disabled if self.has_nothing_to_enable() => (
                "The device was reported lost, and no replacement is ready.",
                "Das Gerät wurde als verloren gemeldet, und kein Ersatz ist bereit.",
            ),
            DiagnosisReason::Disabled if multiple_tokens => {
                ("No token is enabled.", "Kein Token ist aktiviert.")
            }
            DiagnosisReason::Disabled => ("The only token is disabled.", "Das Token ist deaktiviert."),
            DiagnosisReason::Unconfirmed => (
                "The new token has not been confirmed with a valid code. If it was never added to the phone, enroll \
                 another one.",
                "Das neue Token wurde noch nicht mit einem Code bestätigt. Falls es nie auf dem Handy eingerichtet \
                 wurde, rollen Sie ein neues aus.",
            ),
            DiagnosisReason::Unpaired => (
                "The phone or security key was never paired. Enroll the token again.",
                "Das Handy oder der Schlüssel wurde nie gekoppelt. Rollen Sie das Token erneut aus.",
            ),
            DiagnosisReason::TokenForbidden => {
                ("This token type is blocked by a policy.", "Eine Richtlinie verbietet diesen Token-Typ.")
            }
            DiagnosisReason::OutOfScope => (
                "The token’s scope does not allow this kind of login.",
                "Das Token ist für diese Art der Anmeldung nicht freigegeben.",
            ),
            DiagnosisReason::Corrupt => (
                "The token’s limits are corrupt, or a token that it depends on is missing.",
                "Die Limits des Tokens sind beschädigt, oder ein benötigtes Token fehlt.",
            ),
            DiagnosisReason::NoToken => return self.no_token_text(language),
            DiagnosisReason::UserForbidden => (
                "The policies do not allow this user to log in.",
                "Die Richtlinien erlauben diesem Benutzer keine Anmeldung.",
            ),
            DiagnosisReason::Forwarded => (
                "The credentials are checked by the server specified in a policy.",
                "Die Anmeldedaten gehen an den Server, den eine Richtlinie festlegt.",
            ),
            DiagnosisReason::UnknownUser => (
                "This username was not found in any of the realm’s resolvers.",
                "Dieser Benutzername wurde in keinem Resolver des Realms gefunden.",
            ),
            DiagnosisReason::AmbiguousUser => (
                "Several users in the realm have this username.",
                "Mehrere Benutzer des Realms haben diesen Benutzernamen.",
            ),
            DiagnosisReason::ResolverUnavailable => {
                ("A resolver is unreachable.", "Ein Resolver ist nicht erreichbar.")
            }
            DiagnosisReason::SourceBlocked => ("The address is blocked.", "Die Adresse ist blockiert."),
            DiagnosisReason::UserBlocked => {
                ("The user is blocked in this realm.", "Der Benutzer ist in diesem Realm blockiert.")
            }
            DiagnosisReason::Suspended => (
                "The tokens belong to a user who has left or was renamed, or forward to a stopped token. If this is someone else, delete them and enroll a new one.",
                "Die Token gehören einem ausgeschiedenen oder umbenannten Benutzer oder leiten an ein gestopptes Token weiter. Ist dies jemand anderes, löschen Sie sie und rollen Sie ein neues aus.",
            ),
            DiagnosisReason::AccountDisabled => {
                ("The directory account is disabled.", "Das Verzeichniskonto ist deaktiviert.")
            }
            DiagnosisReason::GuestAccount => {
                ("The resolver leaves guests out.", "Der Resolver schließt Gäste aus.")
            }
            DiagnosisReason::AccountExpired => {
                ("The directory account has expired.", "Das Verzeichniskonto ist abgelaufen.")
            }
            DiagnosisReason::AccountLocked => {
                ("The directory account is locked.", "Das Verzeichniskonto ist gesperrt.")
            }
            DiagnosisReason::PasswordExpired => {
                ("The directory password has expired.", "Das Verzeichnispasswort ist abgelaufen.")
            }
            DiagnosisReason::UnverifiablePassword => (
                "The resolver has a password hash that cannot be verified.",
                "Der Passwort-Hash im Resolver kann nicht geprüft werden.",
            ),
            DiagnosisReason::PasswordMustChange => {
                ("The directory password must be changed.", "Das Verzeichnispasswort muss geändert werden.")
            }
        };
        language.say(english, german).to_owned()
    }

    /// Returns true if the only disabled tokens are lost ones.
    fn has_nothing_to_enable(&self) -> bool {
        let has = |state| self.tokens.iter().any(|item| item.state == state);
        has(TokenState::Lost) && !has(TokenState::Disabled)
    }

    fn no_token_text(&self, language: Language) -> String {
        if let Some(resolver) = self.linked_resolver.as_ref().filter(|_| self.bypass_rules.is_empty()) {
            return say!(
                language,
                "A linked account in resolver {resolver} has a token, so a password is not enough. Enroll a token for this account.",
                "Ein verknüpftes Konto im Resolver {resolver} hat ein Token, daher genügt kein Passwort. Richten Sie für dieses Konto ein Token ein."
            );
        }
        if self.bypass_rules.is_empty() && self.has_former_factor {
            return language.say("This user has had a second factor, so a password is not enough. Enroll a new token.", "Dieser Benutzer hatte einen zweiten Faktor, daher genügt kein Passwort. Richten Sie ein neues Token ein.").to_owned();
        }
        if self.bypass_rules.is_empty() {
            return language
                .say("This user has no token yet.", "Dieser Benutzer hat noch kein Token.")
                .to_owned();
        }
        let bypass_rules = self.bypass_rules.join(", ");
        say!(
            language,
            "Logging in without a token is allowed by: {bypass_rules}.",
            "Die Anmeldung ohne Token ist erlaubt durch: {bypass_rules}."
        )
    }

    fn last_login(&self, language: Language) -> String {
        let (english, german) = match self.last_login {
            LastLogin::Unknown => (
                "Whether recent logins failed is unknown. See below.",
                "Ob Anmeldungen zuletzt fehlschlugen, ist unbekannt, siehe unten.",
            ),
            LastLogin::NotRecorded => ("No problems found.", "Keine Probleme gefunden."),
            LastLogin::Accepted => (
                "The last login succeeded. If logins fail now, check the VPN or application.",
                "Die letzte Anmeldung war erfolgreich. Bei Problemen prüfen Sie das VPN oder die Anwendung.",
            ),
            LastLogin::WrongCode => (
                "However, the last code was wrong. It was mistyped or already used, or the token is out of sync.",
                "Der letzte Code war jedoch ungültig. Er war vertippt oder schon benutzt, oder das Token ist nicht synchron.",
            ),
            LastLogin::WrongPin => (
                "However, the last PIN or code was wrong.",
                "Zuletzt war jedoch die PIN oder der Code falsch.",
            ),
            LastLogin::WrongCodeOrPassword => (
                "However, the last code or password was wrong. Test a code first: the token may be out of sync.",
                "Zuletzt war jedoch der Code oder das Passwort falsch. Testen Sie zuerst einen Code: Das Token ist \
                 möglicherweise nicht synchron.",
            ),
            LastLogin::Other => (
                "However, the last login was rejected or not completed. See below.",
                "Die letzte Anmeldung wurde jedoch abgelehnt oder nicht abgeschlossen, siehe unten.",
            ),
        };
        language.say(english, german).to_owned()
    }

    /// Several tokens may be disabled for different reasons, so each of them has its own button in the list.
    fn enable_button(&self, language: Language) -> Html {
        let label = language.say("Enable", "Aktivieren");
        match self.tokens_in(|item| item.state == TokenState::Disabled).as_slice() {
            [only] => self.token_action_button("main", only, "enable", label),
            // This user's token is on another server.
            [] if self.tokens.is_empty() => self.action_button("main", "enable", label),
            _ => html! {},
        }
    }

    fn tokens_in(&self, is_selected: impl Fn(&UserToken) -> bool) -> Vec<&UserToken> {
        self.tokens.iter().filter(|item| is_selected(item)).collect()
    }

    /// Links to a dialog once for each of these tokens, and names them if there are several.
    fn dialog_links(&self, class: &str, tokens: &[&UserToken], dialog_name: &str, label: &str) -> Html {
        html! {
            @for item in tokens {
                @let name = if tokens.len() > 1 { format!(" ({})", item.serial) } else { String::new() };
                (self.dialog_link(class, item, dialog_name, &format!("{label}{name}")))
            }
        }
    }

    fn suggested_fix(&self, language: Language) -> Html {
        let TokenPermissions { may_reset: reset, enable, edit, try_code, resync, set_pin, enroll, .. } =
            self.permissions;
        let limited = self.tokens_in(|item| {
            matches!(
                item.state,
                TokenState::UsedUp | TokenState::Expired | TokenState::NotYetValid | TokenState::Corrupt
            )
        });
        let usable = self.tokens_in(|item| item.state.is_usable());
        let with_codes = self.tokens_in(|item| item.state.is_usable() && item.kind.shows_codes);
        html! {
            @match self.reason {
                DiagnosisReason::UserBlocked | DiagnosisReason::Suspended => { (self.unblock_button(language)) }
                DiagnosisReason::Locked => { @if reset { (self.action_button("main", "unlock", language.say("Unlock", "Entsperren"))) } }
                DiagnosisReason::Disabled => { @if enable { (self.enable_button(language)) } }
                DiagnosisReason::UsedUp | DiagnosisReason::Expired | DiagnosisReason::NotYetValid | DiagnosisReason::Corrupt => {
                    @if edit { (self.dialog_links("main", &limited, "edit", language.say("Edit limits…", "Limits ändern…"))) }
                }
                DiagnosisReason::NoToken | DiagnosisReason::Unconfirmed | DiagnosisReason::Unpaired => { @if enroll { (self.new_token_button("main", language)) } }
                DiagnosisReason::Ready => {
                    @if try_code { (self.dialog_links("", &with_codes, "try", language.say("Test a code…", "Code testen…"))) }
                    @if self.last_login != LastLogin::Accepted && resync { (self.dialog_links("", &with_codes, "resync", language.say("Resync…", "Synchronisieren…"))) }
                    @if self.last_login == LastLogin::WrongPin && set_pin { (self.dialog_links("", &usable, "pin", language.say("Set PIN…", "PIN setzen…"))) }
                }
                DiagnosisReason::TokenForbidden | DiagnosisReason::UserForbidden | DiagnosisReason::Forwarded => {
                    @if self.rules.is_some() { (button("", "/manage/policies", None, language.say("Policies", "Richtlinien"))) }
                }
                DiagnosisReason::NoRecipient | DiagnosisReason::OutOfScope | DiagnosisReason::UnknownUser | DiagnosisReason::AmbiguousUser | DiagnosisReason::ResolverUnavailable => {}
                DiagnosisReason::AccountDisabled | DiagnosisReason::GuestAccount | DiagnosisReason::AccountExpired | DiagnosisReason::SourceBlocked => {}
                DiagnosisReason::AccountLocked | DiagnosisReason::PasswordExpired | DiagnosisReason::PasswordMustChange | DiagnosisReason::UnverifiablePassword => {}
            }
        }
    }
}
