//! Renders the form. Its fields are named after the parameters of `/system/setApplication`.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::configuration::application::is_second_factor;
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::applications::ApplicationWarning;
use tessera_core::decision::Refusal;
use tessera_core::record::{ApplicationKind, FirstFactor, TokenType};

use super::draft::Draft;
use crate::admin::applications::labels::{kind_label, warning, warnings};
use crate::admin::applications::{LIST_URL, oidc, url};
use crate::components::form::{checkbox, dropdown, problem_text};
use crate::components::form::{text, verbatim_input};
use crate::components::group_picker::GroupPicker;
use crate::components::impact;
use crate::components::token::type_label;
use crate::components::{Form, Icon, Note, Tone, button, field, hidden_input};
use crate::layout::Section;

pub(super) enum Feedback {
    None,
    Preview(Impact, Vec<ApplicationWarning>),
    Refused(Refusal),
}

pub(super) struct Editor<'a> {
    pub(super) renames: Vec<ApplicationWarning>,
    pub(super) draft: Draft,
    pub(super) feedback: Feedback,
    pub(super) picker: GroupPicker,
    pub(super) realms: Vec<&'a str>,
    pub(super) language: Language,
    pub(super) csrf: &'a str,
}

impl Editor<'_> {
    pub(super) fn title(&self) -> String {
        match (&self.draft.version, &self.draft.adopted_client) {
            (Some(_), _) => say!(self.language, "Edit {}", "{} bearbeiten", self.draft.name),
            (None, Some(client)) => {
                say!(self.language, "Give {client} its own rules", "Eigene Regeln für {client}")
            }
            (None, None) => say!(self.language, "New application", "Neue Anwendung"),
        }
    }

    pub(super) fn render(&self) -> Html {
        let (draft, language) = (&self.draft, self.language);
        let has_rules = draft.kind != ApplicationKind::Linotp || !draft.is_connected();
        if has_rules && self.realms.is_empty() {
            return Note {
                tone: Tone::Info,
                title: language
                    .say("Connect your user directory first", "Binden Sie zuerst Ihr Benutzerverzeichnis an"),
                text: language.say(
                    "An application needs a realm with users.",
                    "Eine Anwendung braucht einen Realm mit Benutzern.",
                ),
                buttons: Some(button(
                    "main",
                    Section::Resolvers.url(),
                    None,
                    language.say("Add a resolver", "Resolver hinzufügen"),
                )),
            }
            .inline();
        }
        let page = if draft.version.is_some() { url(&draft.name) } else { LIST_URL.to_owned() };
        let must_preview = draft.adopted_client.is_some() && !matches!(self.feedback, Feedback::Preview(..));
        let content = html! {
            // Pressing Enter in a field activates the form's first button.
            button.hidden name="action" value=(if must_preview { "preview" } else { "save" }) tabindex="-1" aria-hidden="true" {}
            (hidden_input("ask", if draft.version.is_some() { "edit" } else { "create" }))
            (self.feedback())
            (self.connection())
            @if !draft.is_connected() || draft.kind == ApplicationKind::Oidc { (oidc::fields(language, &draft.oidc, &draft.claimed_groups)) }
            (warnings(language, &self.renames))
            @if has_rules {
                div.question.own-rules { (self.users()) }
                div.question.first-factor { (self.first_factor()) }
                @if draft.is_connected() { (self.further_rules()) }
            }
            div.buttons {
                @if !must_preview { (self.save_button()) }
                @if draft.is_connected() {
                    button.button.main[must_preview] name="action" value="preview" { (language.say("Show impact", "Auswirkung anzeigen")) }
                }
                (button("", &page, None, language.say("Cancel", "Abbrechen")))
            }
        };
        Form { action: &page, csrf: self.csrf }.wrap("question", &content)
    }

    fn save_button(&self) -> Html {
        html! { button.button.main name="action" value="save" { (self.language.say("Save", "Speichern")) } }
    }

    fn feedback(&self) -> Html {
        let language = self.language;
        html! {
            @match &self.feedback {
                Feedback::None => {}
                Feedback::Preview(found, all) => { (warnings(language, all)) (impact::confirmation(language, found, &self.save_button())) }
                Feedback::Refused(refusal) => {
                    div.note.stop role="alert" { (Icon::Warning) h2 { (language.say("Not saved", "Nicht gespeichert")) } p { (problem_text(refusal)) } }
                }
            }
        }
    }

    fn connection(&self) -> Html {
        let (draft, language) = (&self.draft, self.language);
        let kinds = ApplicationKind::ALL.map(|kind| (kind.name(), kind_label(language, kind)));
        html! {
            @if let Some(client) = &draft.adopted_client {
                (hidden_input("radius_clients", client))
                p { (language.say("The device keeps its addresses and shared secret.", "Das Gerät behält seine Adressen und sein Shared Secret.")) }
            }
            @if let Some(version) = &draft.version {
                (hidden_input("version", version)) (hidden_input("name", &draft.name))
            } @else {
                (field("name", "Name", language.say("Without spaces, such as vpn. Users see this name.", "Ohne Leerzeichen, etwa vpn. Benutzer sehen diesen Namen."),
                    None, &verbatim_input("name", &draft.name)))
            }
            @if draft.is_connected() { (hidden_input("type", draft.kind.name())) }
            @else { (field("type", language.say("Type", "Typ"), "", None, &dropdown("type", &kinds, draft.kind.name()))) }
            @if let Some(address) = &draft.address {
                div.field.addresses {
                    label for="address" { (language.say("Addresses", "Adressen")) }
                    (verbatim_input("address", address))
                    span.help.for-radius { (language.say("The device’s IP addresses or networks, such as 192.0.2.10, 10.1.0.0/16",
                        "IP-Adressen oder Netze des Geräts, etwa 192.0.2.10, 10.1.0.0/16")) }
                    span.help.for-http { (language.say("Leave empty, unless a client cannot send a key.", "Leer lassen, außer ein Client kann keinen Schlüssel senden.")) }
                }
            }
        }
    }

    fn users(&self) -> Html {
        let (draft, language) = (&self.draft, self.language);
        let realms: Vec<_> = self.realms.iter().map(|realm| (*realm, *realm)).collect();
        html! {
            (field("realm", "Realm", "", None, &dropdown("realm", &realms, &draft.realm)))
            div.field {
                label #groups-label for="group-0" { (language.say("Allowed groups", "Erlaubte Gruppen")) }
                @for (index, group) in draft.groups.iter().map(String::as_str).chain([""]).enumerate() {
                    input.input name="groups[]" id={ "group-" (index) } value=(group) list="groups" aria-labelledby="groups-label"
                        autocomplete="off" autocapitalize="none" spellcheck="false";
                }
                (self.picker.suggestions(language, "groups", false))
                span.help { (language.say("Without a group, all users in the realm may log in.", "Ohne Gruppe dürfen sich alle Benutzer des Realms anmelden.")) }
                p { button.button.bare name="action" value="add-group" { (Icon::Plus) (language.say("Another group", "Weitere Gruppe")) } }
            }
        }
    }

    fn first_factor(&self) -> Html {
        let language = self.language;
        let label = |factor| match factor {
            FirstFactor::Password => language.say("Directory password", "Passwort aus dem Verzeichnis"),
            FirstFactor::Pin => language.say("Token PIN", "Token-PIN"),
            FirstFactor::Application => {
                language.say("Checked by the application", "Prüft die Anwendung selbst")
            }
        };
        let options = FirstFactor::ALL.map(|factor| (factor.name(), label(factor)));
        html! {
            (field("first_factor", language.say("First factor", "Erster Faktor"), "", None, &dropdown("first_factor", &options, self.draft.first_factor.name())))
            div.for-trusted {
                (warning(language.say("Tessera then accepts the code alone. Choose this only if the application checks a password, SSH key or certificate first.",
                    "Tessera akzeptiert dann den Code allein. Wählen Sie das nur, wenn die Anwendung vorher Passwort, SSH-Schlüssel oder Zertifikat prüft.")))
            }
        }
    }

    fn otp_prompt(&self) -> Html {
        let language = self.language;
        let options = [
            ("0", language.say("Typed after the first factor", "Direkt nach dem ersten Faktor")),
            ("1", language.say("Also in a separate prompt", "Auch in einer eigenen Abfrage")),
        ];
        let chosen = if self.draft.prompts_for_otp { "1" } else { "0" };
        field(
            "otp_prompt",
            language.say("One-time password", "Einmalpasswort"),
            "",
            None,
            &dropdown("otp_prompt", &options, chosen),
        )
    }

    fn further_rules(&self) -> Html {
        let (draft, language) = (&self.draft, self.language);
        // The chosen methods come first, so that saving keeps their order.
        let offered = TokenType::ALL.iter().filter(|method| {
            draft.kind.can_carry(**method) && is_second_factor(**method) && !draft.methods.contains(method)
        });
        html! {
            details open[!draft.methods.is_empty()] {
                summary.label { (language.say("Allow only certain methods", "Nur bestimmte Methoden erlauben")) }
                p.soft.small { (language.say("If you select none, every second factor is allowed.", "Ohne Auswahl ist jeder zweite Faktor erlaubt.")) }
                // An omitted parameter would keep the stored methods.
                (hidden_input("methods[]", ""))
                div.pair.methods {
                    @for method in draft.methods.iter().chain(offered) {
                        (checkbox("methods[]", method.name(), draft.methods.contains(method), type_label(language, *method)))
                    }
                }
            }
            @if draft.kind != ApplicationKind::Oidc {
                (self.otp_prompt())
                (field("grace_until", language.say("Admit unenrolled users until", "Benutzer ohne Token zulassen bis"),
                    language.say("Until the end of this day (UTC), users who never had a second factor need only the first. Leave empty to reject them.",
                        "Bis zum Ende dieses Tages (UTC) genügt der erste Faktor, wenn jemand noch nie einen zweiten hatte. Leer lassen, um sie abzulehnen."),
                    None, &text("grace_until", "date", &draft.grace_until)))
            }
            @if draft.kind == ApplicationKind::Radius {
                (field("replies", language.say("Reply attributes", "Antwortattribute"),
                    language.say("One line per group, such as “admins: Filter-Id=full”. Use * for all users.",
                        "Eine Zeile pro Gruppe, etwa „admins: Filter-Id=full“. * steht für alle Benutzer."),
                    None, &html! { textarea.input.code #replies name="replies" rows="3" spellcheck="false" { (draft.replies) } }))
            }
        }
    }
}
