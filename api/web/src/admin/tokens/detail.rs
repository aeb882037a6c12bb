//! Renders a token's status, history, settings and actions.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::tokens::state::TokenState;

use super::row::{Owner, Settings};
use super::view::TokenPermissions;
use crate::components::audit_event::{self, RecentEvents};
use crate::components::form::{alert, checkbox, dialog_buttons, dropdown, text, url_encode};
use crate::components::status::StatusStyle;
use crate::components::token::{TokenTypeLabel, last_token_notice, state_label, token_url, undo_notice};
use crate::components::{Form, Icon, Timestamp, Tone, button, field, hidden_input};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    #[default]
    Closed,
    Pin,
    RemovePin,
    Edit,
    Found,
    TestCode,
    Resync,
    Assign,
    Remove,
}

impl Dialog {
    pub(crate) fn parse(name: &str) -> Self {
        match name {
            "pin" => Self::Pin,
            "no-pin" => Self::RemovePin,
            "edit" => Self::Edit,
            "found" => Self::Found,
            "try" => Self::TestCode,
            "resync" => Self::Resync,
            "assign" => Self::Assign,
            "remove" => Self::Remove,
            _ => Self::Closed,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct TokenDetail<'a> {
    pub(crate) serial: &'a str,
    pub(crate) owner: Option<&'a Owner>,
    pub(crate) kind: TokenTypeLabel,
    pub(crate) state: TokenState,
    pub(crate) active: bool,
    pub(crate) locked_until: Option<Timestamp>,
    pub(crate) undo_days: u32,
    pub(crate) fail_count: u32,
    pub(crate) created: Timestamp,
    pub(crate) events: &'a RecentEvents,
    pub(crate) settings: &'a Settings,
    pub(crate) dialog: Dialog,
    pub(crate) problem: Option<&'a str>,
    pub(crate) realms: &'a [String],
    pub(crate) permissions: TokenPermissions,
    /// The return URL; empty for the token list.
    pub(crate) return_url: &'a str,
    /// The parameters of the list beside the token.
    pub(crate) list_query: &'a str,
    /// The username and realm with which the form for assigning starts.
    pub(crate) new_owner: (&'a str, &'a str),
    pub(crate) csrf: &'a str,
}

impl TokenDetail<'_> {
    fn url(&self) -> String {
        token_url(self.serial)
    }

    /// Returns where a link to `page` leads, unless there is a return URL.
    fn back(&self, page: &str) -> String {
        if self.return_url.is_empty() {
            format!("{page}?{}", self.list_query)
        } else {
            self.return_url.to_owned()
        }
    }

    fn dialog_link(&self, class: &str, dialog_name: &str, text: &str) -> Html {
        let back = url_encode(self.return_url);
        button(
            class,
            &format!("{}?ask={dialog_name}&back={back}&{}", self.url(), self.list_query),
            None,
            text,
        )
    }

    fn form(&self, class: &str, content: &Html) -> Html {
        let body = html! { (hidden_input("back", self.return_url)) (content) };
        Form { action: &self.url(), csrf: self.csrf }.wrap(class, &body)
    }

    fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    pub(crate) fn pane(&self, language: Language) -> Html {
        let title = match self.owner {
            Some(owner) => owner.name.as_str(),
            None => language.say("Unassigned token", "Token ohne Besitzer"),
        };
        html! {
            aside.pane.open #token aria-label=(self.serial) {
                header.title {
                    div {
                        h2 { (title) }
                        p.soft {
                            @if let Some(owner) = self.owner.filter(|owner| !owner.address.is_empty()) {
                                a href=(owner.address) { (language.say("View user", "Benutzer anzeigen")) } " · "
                            }
                            (self.kind.name(language))
                            // A dialog replaces the properties, and on a phone it also hides the list.
                            @if self.dialog != Dialog::Closed { " · " span.code { (self.serial) } }
                        }
                    }
                    a.button.round href=(self.back("/manage/tokens"))
                        aria-label=(language.say("Close", "Schließen")) { (Icon::Cross) }
                }
                (alert(self.problem))
                @if self.dialog == Dialog::Closed {
                    (self.status_note(language))
                    (self.recent_activity(language))
                    (self.properties(language))
                    (self.render_buttons(language))
                    (self.permissions.remark(language))
                } @else {
                    (self.render_dialog(language))
                }
            }
        }
    }

    /// Renders the token's current problem and the action that fixes it.
    fn status_note(&self, language: Language) -> Html {
        let TokenPermissions { may_reset: reset, enable, .. } = self.permissions;
        let (style, state) = state_label(language, self.state);
        let (text, buttons) = match self.state {
            TokenState::Locked => (
                match &self.locked_until {
                    _ if self.fail_count < self.settings.max_fail_count => {
                        html! { (language.say("Too many failed attempts from unfamiliar networks. The token still works from familiar ones.",
                        "Zu viele Fehlversuche aus fremden Netzen. Aus vertrauten Netzen funktioniert das Token weiterhin.")) }
                    }
                    Some(until) => html! {
                        (say!(language, "{0} failed attempts in a row. Locked until ", "{0} Fehlversuche in Folge. Gesperrt bis ", self.fail_count))
                        (until.render_long(language)) "."
                    },
                    None => {
                        html! { (say!(language, "{0} failed attempts in a row.", "{0} Fehlversuche in Folge.", self.fail_count)) }
                    }
                },
                html! { @if reset { (self.action_button("main", "unlock", language.say("Unlock", "Entsperren"))) } },
            ),
            TokenState::Disabled => (
                html! { (language.say("This token cannot be used until it is enabled.", "Dieses Token ist erst nach dem Aktivieren nutzbar.")) },
                html! { @if enable { (self.action_button("main", "enable", language.say("Enable", "Aktivieren"))) } },
            ),
            TokenState::Lost => (
                html! { (language.say("This token was reported lost and cannot be used.", "Dieses Token wurde als verloren gemeldet und ist nicht nutzbar.")) },
                html! { @if enable { (self.dialog_link("", "found", language.say("It was found…", "Wiedergefunden…"))) } },
            ),
            TokenState::Orphaned => (
                html! { (language.say("The owner is no longer in the directory.", "Der Besitzer ist nicht mehr im Verzeichnis.")) },
                html! {},
            ),
            TokenState::Suspended => (
                html! { (language.say("The owner has left, or the token forwards to a stopped one. Delete it, or resume it on the user’s page if they are back.",
                "Der Besitzer ist ausgeschieden, oder das Token leitet an ein gestopptes weiter. Löschen Sie es, oder lassen Sie es bei einer Rückkehr auf der Benutzerseite wieder zu.")) },
                html! {},
            ),
            TokenState::Unassigned => (
                html! { (language.say("Assign this token to a user.", "Weisen Sie dieses Token einem Benutzer zu.")) },
                html! { @if self.permissions.assign { (self.dialog_link("main", "assign", language.say("Assign…", "Zuweisen…"))) } },
            ),
            TokenState::Expired
            | TokenState::Expiring
            | TokenState::UsedUp
            | TokenState::NotYetValid
            | TokenState::Corrupt => (
                html! { (language.say("Check the token’s validity period and usage limits.", "Prüfen Sie Gültigkeit und Limits des Tokens.")) },
                html! { @if self.permissions.edit { (self.dialog_link("main", "edit", language.say("Edit limits…", "Limits ändern…"))) } },
            ),
            TokenState::Pending => (
                html! { (language.say("The user has not finished setting up this token. If the link or QR code is lost, enroll a new token.", "Die Einrichtung ist noch nicht abgeschlossen. Falls der Link oder QR-Code verloren ist, rollen Sie ein neues Token aus.")) },
                html! {},
            ),
            TokenState::Ready | TokenState::Unused | TokenState::Forbidden => return html! {},
        };
        let tone = match style {
            StatusStyle::Error => Tone::Error,
            StatusStyle::Warn => Tone::Warn,
            StatusStyle::Healthy | StatusStyle::New | StatusStyle::Off => Tone::Info,
        };
        html! {
            div.note.(tone.class()) {
                (tone.icon())
                h3 { (state) }
                p { (text) }
                div.buttons { (buttons) }
            }
        }
    }

    fn recent_activity(&self, language: Language) -> Html {
        html! {
            section {
                h3 {
                    @if self.events.may_view_log { (language.say("Recent activity", "Letzte Ereignisse")) }
                    @else { (language.say("Recent logins", "Letzte Anmeldungen")) }
                }
                (self.events.render(language, audit_event::list))
                @if self.events.may_view_log {
                    p { a href={ "/manage/audit?q=" (url_encode(self.serial)) } { (language.say("All events", "Alle Ereignisse")) } }
                }
            }
        }
    }

    fn properties(&self, language: Language) -> Html {
        let Settings {
            description,
            realms,
            digits,
            max_fail_count,
            step,
            target,
            valid_from,
            valid_until,
            ..
        } = self.settings;
        let codes = match step {
            Some(step) => say!(
                language,
                "{digits} digits every {step} seconds",
                "{digits} Ziffern alle {step} Sekunden"
            ),
            None => say!(language, "{digits} digits", "{digits} Ziffern"),
        };
        let property =
            |name: &str, value: &str| html! { @if !value.is_empty() { dt { (name) } dd { (value) } } };
        html! {
            section {
                h3 { (language.say("Settings", "Einstellungen")) }
                dl.facts {
                    (property(language.say("Serial", "Seriennummer"), self.serial))
                    (property(language.say("Description", "Beschreibung"), description))
                    (property(language.say("Realms", "Realms"), realms))
                    (property(language.say("Codes", "Codes"), &codes))
                    @if let Some((_, target)) = target { (property(language.say("Sent to", "Gesendet an"), target)) }
                    (property(language.say("Valid from (UTC)", "Gültig ab (UTC)"), &valid_from.replace('T', " ")))
                    (property(language.say("Valid until (UTC)", "Gültig bis (UTC)"), &valid_until.replace('T', " ")))
                    (property(language.say("Locks after", "Sperrt nach"), &say!(language, "{max_fail_count} failed attempts", "{max_fail_count} Fehlversuchen")))
                    dt { (language.say("Created", "Angelegt")) } dd { (self.created.render_with_day(language)) }
                }
            }
        }
    }

    fn render_buttons(&self, language: Language) -> Html {
        let TokenPermissions {
            edit,
            set_pin,
            try_code,
            resync,
            report_lost: lost,
            assign,
            disable,
            unassign,
            remove,
            ..
        } = self.permissions;
        let has_owner = self.owner.is_some();
        html! {
            div.buttons {
                @if edit { (self.dialog_link("", "edit", language.say("Edit…", "Bearbeiten…"))) }
                @if set_pin { (self.dialog_link("", "pin", language.say("Set PIN…", "PIN setzen…"))) }
                @if lost && has_owner { (self.dialog_link("", "lost", language.say("Report lost…", "Verlust melden…"))) }
                @if try_code && self.kind.shows_codes { (self.dialog_link("", "try", language.say("Test a code…", "Code testen…"))) }
                @if resync { (self.dialog_link("", "resync", language.say("Resync…", "Synchronisieren…"))) }
                @if disable && self.active { (self.action_button("", "disable", language.say("Disable", "Deaktivieren"))) }
                @if assign && has_owner { (self.dialog_link("", "assign", language.say("Reassign…", "Neu zuweisen…"))) }
                @else if assign && self.state != TokenState::Unassigned { (self.dialog_link("", "assign", language.say("Assign…", "Zuweisen…"))) }
                @if unassign && has_owner { (self.action_button("", "unassign", language.say("Unassign", "Zuweisung aufheben"))) }
                @if remove { (self.dialog_link("stop", "remove", language.say("Delete…", "Löschen…"))) }
            }
        }
    }

    fn render_dialog(&self, language: Language) -> Html {
        let back = self.back(&self.url());
        let dialog_form =
            |title: &str, text: &str, fields: &Html, (class, action, verb): (&str, &str, &str)| {
                self.form(
                    "question",
                    &html! {
                        h3 { (title) }
                        @if !text.is_empty() { p.soft { (text) } }
                        (fields)
                        (dialog_buttons(language, class, action, verb, &back))
                    },
                )
            };
        match self.dialog {
            Dialog::Closed => html! {},
            Dialog::Pin => dialog_form(
                language.say("New PIN", "Neue PIN"),
                language.say("The PIN is entered before the code.", "Die PIN wird vor dem Code eingegeben."),
                &html! {
                    (field("pin", "PIN", "", None, &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password" autofocus; }))
                    p { (self.dialog_link("bare", "no-pin", language.say("Remove the PIN…", "PIN entfernen…"))) }
                },
                ("main", "pin", language.say("Save", "Speichern")),
            ),
            Dialog::RemovePin => dialog_form(
                language.say("Remove the PIN?", "PIN entfernen?"),
                language.say("Where no password is required, the code alone is then accepted.", "Wo kein Passwort verlangt wird, genügt dann der Code allein."),
                &html! {},
                ("stop", "no-pin", language.say("Remove", "Entfernen")),
            ),
            Dialog::Edit => dialog_form(language.say("Settings", "Einstellungen"), "", &self.fields(language), ("main", "edit", language.say("Save", "Speichern"))),
            Dialog::Found => dialog_form(
                language.say("Enable a lost token?", "Verlorenes Token aktivieren?"),
                language.say(
                    "Anyone who has the device can use it again. Continue only if its owner has it back, then delete any temporary replacement.",
                    "Wer das Gerät hat, kann es dann wieder verwenden. Fahren Sie nur fort, wenn der Besitzer es zurückhat, und löschen Sie danach einen vorläufigen Ersatz.",
                ),
                &html! {},
                ("stop", "found", language.say("Enable", "Aktivieren")),
            ),
            Dialog::TestCode => dialog_form(
                language.say("Test a code", "Code testen"),
                language.say(
                    "Enter the token’s current code. This does not log anyone in or count as a failed attempt.",
                    "Geben Sie den aktuellen Code des Tokens ein. Das zählt weder als Anmeldung noch als Fehlversuch.",
                ),
                &field("code", "Code", "", None, &html! { input.input name="code" id="code" inputmode="numeric" autocomplete="off" autofocus; }),
                ("main", "try", language.say("Test", "Testen")),
            ),
            Dialog::Resync => dialog_form(
                language.say("Resync token", "Token synchronisieren"),
                language.say("Enter two consecutive codes from the token.", "Geben Sie zwei Codes ein, die das Gerät nacheinander zeigt."),
                &html! {
                    (field("otp1", language.say("First code", "Erster Code"), "", None, &html! { input.input name="otp1" id="otp1" inputmode="numeric" autocomplete="off" autofocus; }))
                    (field("otp2", language.say("Next code", "Nächster Code"), "", None, &html! { input.input name="otp2" id="otp2" inputmode="numeric" autocomplete="off"; }))
                },
                ("main", "resync", language.say("Resync", "Synchronisieren")),
            ),
            Dialog::Assign => dialog_form(language.say("Assign token", "Token zuweisen"), "", &self.owner_fields(language), ("main", "assign", language.say("Assign", "Zuweisen"))),
            Dialog::Remove => dialog_form(
                &say!(language, "Delete {0}?", "{0} löschen?", self.serial),
                &self.removal_warning(language),
                &html! {},
                ("stop", "remove", language.say("Delete", "Löschen")),
            ),
        }
    }

    fn removal_warning(&self, language: Language) -> String {
        let effect = self.owner.map_or("", |_| {
            language.say(
                "The owner will no longer be able to log in with it. ",
                "Der Besitzer kann sich dann nicht mehr damit anmelden. ",
            )
        });
        let exemption = self.owner.map(|_| format!("{} ", last_token_notice(language))).unwrap_or_default();
        format!("{effect}{exemption}{}", undo_notice(language, self.undo_days))
    }

    fn owner_fields(&self, language: Language) -> Html {
        let (login, realm) = self.new_owner;
        let realms: Vec<_> = self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())).collect();
        html! {
            @if let Some(Owner { name, .. }) = self.owner {
                (hidden_input("reassign", "true"))
                p { (say!(language, "{name} will no longer be able to log in with this token.", "{name} kann sich dann nicht mehr mit diesem Token anmelden.")) }
            }
            (field("user", language.say("Username", "Benutzername"), "", None, &html! { input.input name="user" id="user" value=(login) autocomplete="off" autocapitalize="none" autofocus; }))
            (field("realm", "Realm", "", None, &dropdown("realm", &realms, realm)))
        }
    }

    fn fields(&self, language: Language) -> Html {
        let settings = self.settings;
        let number = |name: &str, label: &str, help: &str, value: &str| {
            field(name, label, help, None, &text(name, "number", value))
        };
        let datetime = |name: &str, label: &str, value: &str| {
            field(name, label, "", None, &text(name, "datetime-local", value))
        };
        let chosen: Vec<&str> = settings.realms.split(',').map(str::trim).collect();
        html! {
            (field("description", language.say("Description", "Beschreibung"), "", None, &text("description", "text", &settings.description)))
            fieldset {
                legend.label { "Realms" }
                @for realm in self.realms { (checkbox("realms[]", realm, chosen.contains(&realm.as_str()), realm)) }
            }
            // `admin/set` can change a phone number, but not an email address.
            @if let Some((name, target)) = settings.target.as_ref().filter(|(name, _)| name == "phone") {
                (field(name, language.say("Send codes to", "Codes senden an"), "", None, &text(name, "text", target)))
            }
            div.pair {
                (datetime("starts", language.say("Valid from (UTC)", "Gültig ab (UTC)"), &settings.valid_from))
                (datetime("ends", language.say("Valid until (UTC)", "Gültig bis (UTC)"), &settings.valid_until))
            }
            details {
                summary { (language.say("Limits and windows", "Limits und Toleranzen")) }
                (number("maxfailcount", language.say("Maximum failed attempts", "Maximale Fehlversuche"), "", &settings.max_fail_count.to_string()))
                (number("otplen", language.say("Code length", "Code-Länge"), "", &settings.digits.to_string()))
                (number("counterwindow", language.say("Look-ahead window", "Zählerfenster"), "", &settings.window.to_string()))
                (number("syncwindow", language.say("Resync window", "Sync-Fenster"), "", &settings.sync_window.to_string()))
                (number("countauthmax", language.say("Maximum logins", "Limit für Anmeldungen"), language.say("Leave empty for no limit", "Leer lassen für unbegrenzt"), &settings.max_logins))
                (number("countauthsuccessmax", language.say("Maximum successful logins", "Limit für erfolgreiche Anmeldungen"), language.say("Leave empty for no limit", "Leer lassen für unbegrenzt"), &settings.max_successes))
                @if let Some(step) = &settings.step { (number("timestep", language.say("Time step (seconds)", "Zeitschritt (Sekunden)"), "", step)) }
            }
        }
    }
}
