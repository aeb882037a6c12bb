//! Renders the realm page.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::impact::Impact;
use tessera_core::user::RealmName;

use crate::admin::resolvers::view::{
    ResolverType, breadcrumb_nav, reachability_badge, realm_url, resolver_url,
};
use crate::components::form::{cancel_button, dialog_buttons, dropdown, hidden_input, url_encode};
use crate::components::{Form, Icon, Note, Tone, button, impact};

#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) kind: ResolverType,
    pub(crate) is_reachable: bool,
}

/// A submitted change that waits for the administrator to confirm its impact.
#[derive(Clone, Debug)]
pub(crate) struct PendingChange<'a> {
    pub(crate) action: &'a str,
    pub(crate) resolver: &'a str,
    pub(crate) impact: Impact,
}

#[derive(Clone, Debug)]
pub(crate) struct RealmPage<'a> {
    pub(crate) name: &'a str,
    pub(crate) aliases: &'a [RealmName],
    /// The realm's resolvers, in lookup order.
    pub(crate) members: &'a [Member],
    /// Resolvers that are not in the realm.
    pub(crate) other_resolvers: &'a [String],
    pub(crate) is_default: bool,
    pub(crate) is_admin_realm: bool,
    /// `Some` if the delete confirmation is shown. Holds the token count if the administrator may view it.
    pub(crate) delete_confirmation: Option<Option<u64>>,
    pub(crate) deletion_impact: Option<Impact>,
    pub(crate) pending: Option<PendingChange<'a>>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_change: bool,
    pub(crate) may_list_users: bool,
    pub(crate) csrf: &'a str,
}

impl RealmPage<'_> {
    fn form(&self, class: &str, content: &Html) -> Html {
        Form { action: &realm_url(self.name), csrf: self.csrf }.wrap(class, content)
    }

    fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person {
                div.head {
                    div.named { (breadcrumb_nav(language)) h1 { (self.name) } }
                    @if self.delete_confirmation.is_none() { (self.render_buttons(language)) }
                }
                p.soft { (self.description(language)) }
                @if let Some(problem) = self.problem {
                    (Note { tone: Tone::Error, title: language.say("The action failed", "Aktion fehlgeschlagen"), text: problem, buttons: None }.inline())
                }
                @if let Some(change) = &self.pending { (self.confirmation(language, change)) }
                @if let Some(tokens) = self.delete_confirmation { (self.render_dialog(language, tokens)) } @else {
                    (self.resolver_list(language))
                    @if !self.is_admin_realm { (self.alias_list(language)) }
                }
            }
        }
    }

    fn confirmation(&self, language: Language, change: &PendingChange<'_>) -> Html {
        let buttons = html! {
            (hidden_input("store", change.resolver))
            button.button.stop name="action" value=(change.action) { (language.say("Save anyway", "Trotzdem speichern")) }
            (cancel_button(language, &realm_url(self.name)))
        };
        self.form("", &impact::confirmation(language, &change.impact, &buttons))
    }

    const fn description(&self, language: Language) -> &'static str {
        if self.is_admin_realm {
            language.say(
                "All users in these resolvers are administrators. Policies define their permissions.",
                "Alle Benutzer dieser Resolver sind Administratoren. Richtlinien regeln ihre Berechtigungen.",
            )
        } else if self.is_default {
            language.say(
                "This is the default realm, used for logins that do not specify one.",
                "Dies ist der Standard-Realm. Er gilt für Anmeldungen ohne Angabe eines Realms.",
            )
        } else {
            language.say(
                "To log in to this realm, the user or the application must specify it.",
                "Dieser Realm muss bei der Anmeldung vom Benutzer oder von der Anwendung angegeben werden.",
            )
        }
    }

    fn render_buttons(&self, language: Language) -> Html {
        let page_url = realm_url(self.name);
        let users = format!("/manage/users?realm={}", url_encode(self.name));
        html! {
            @if self.may_list_users { (button("", &users, Some(Icon::People), language.say("Users", "Benutzer"))) }
            @if self.may_change && !self.is_admin_realm {
                @if self.is_default { (self.action_button("", "no-default", language.say("Unset as default", "Standard aufheben"))) }
                @else { (self.action_button("", "default", language.say("Make default", "Zum Standard machen"))) }
                (button("stop", &format!("{page_url}?ask=remove"), None, language.say("Delete…", "Löschen…")))
            }
        }
    }

    fn resolver_list(&self, language: Language) -> Html {
        html! {
            section {
                div.head { h2 { (language.say("Resolvers, in lookup order", "Reihenfolge der Resolver")) } }
                ol.card.items.stores.members {
                    @for (index, member) in self.members.iter().enumerate() { (self.render_member(language, index, member)) }
                }
                @if self.may_change && !self.other_resolvers.is_empty() { (self.add_form(language)) }
            }
        }
    }

    fn render_member(&self, language: Language, index: usize, member: &Member) -> Html {
        let name = member.name.as_str();
        let up = say!(language, "Move {name} up", "{name} nach oben");
        html! {
            li {
                span.soft { (index + 1) }
                div {
                    h3 { a href=(resolver_url(name)) { (name) } }
                    p.soft.small { (member.kind.name(language)) }
                }
                (reachability_badge(language, member.is_reachable))
                @if self.may_change && self.members.len() > 1 {
                    (self.form("buttons", &html! {
                        (hidden_input("store", name))
                        @if index > 0 { button.button.round name="action" value="up" aria-label=(up) title=(up) { (Icon::Up) } }
                        button.button name="action" value="out" { (language.say("Remove", "Entfernen")) }
                    }))
                } @else { span {} }
            }
        }
    }

    fn add_form(&self, language: Language) -> Html {
        let options: Vec<(&str, &str)> =
            self.other_resolvers.iter().map(|name| (name.as_str(), name.as_str())).collect();
        self.form(
            "addition",
            &html! {
                label.soft for="store" { (language.say("Add resolver", "Weiterer Resolver")) }
                (dropdown("store", &options, ""))
                button.button name="action" value="add" { (language.say("Add", "Hinzufügen")) }
            },
        )
    }

    fn alias_list(&self, language: Language) -> Html {
        let help = language.say(
            "Users can log in with an alias instead of the realm name, as in CORP\\anna or anna@corp.example.",
            "Benutzer können statt des Realm-Namens einen Alias angeben, etwa CORP\\anna oder anna@corp.example.",
        );
        html! {
            section {
                div.head { h2 { (language.say("Aliases", "Aliasse")) } }
                @if !self.aliases.is_empty() {
                    ul.card.items.stores.aliases { @for alias in self.aliases { (self.alias(language, alias.as_str())) } }
                }
                p.soft.addition { (help) }
                @if self.may_change {
                    (self.form("addition", &html! {
                        label.soft for="alias" { (language.say("New alias", "Neuer Alias")) }
                        input.input type="text" name="alias" id="alias" required autocapitalize="none" spellcheck="false";
                        button.button name="action" value="add-alias" { (language.say("Add alias", "Alias hinzufügen")) }
                    }))
                }
            }
        }
    }

    fn alias(&self, language: Language, alias: &str) -> Html {
        let label = say!(language, "Remove {alias}", "{alias} entfernen");
        html! {
            li {
                span { (alias) }
                @if self.may_change {
                    (self.form("", &html! {
                        (hidden_input("alias", alias))
                        button.button name="action" value="remove-alias" aria-label=(label) { (language.say("Remove", "Entfernen")) }
                    }))
                }
            }
        }
    }

    fn render_dialog(&self, language: Language, tokens: Option<u64>) -> Html {
        let name = self.name;
        let token_note = match tokens {
            None => language
                .say("Its tokens will be removed from the realm.", "Die Token werden aus dem Realm entfernt.")
                .to_owned(),
            Some(0) => language.say("The realm has no tokens.", "Der Realm enthält keine Token.").to_owned(),
            Some(1) => language
                .say(
                    "1 token will be removed from the realm and will no longer work in it.",
                    "1 Token wird aus dem Realm entfernt und gilt dort nicht mehr.",
                )
                .to_owned(),
            Some(count) => {
                let count = language.number(count);
                say!(
                    language,
                    "{count} tokens will be removed from the realm and will no longer work in it.",
                    "{count} Token werden aus dem Realm entfernt und gelten dort nicht mehr."
                )
            }
        };
        let disabled_note = language.say(
            " Assigned tokens with no other realm will be disabled.",
            " Zugewiesene Token ohne weiteren Realm werden deaktiviert.",
        );
        let resolver_note = language.say(
            " Its resolvers and the policies that refer to it are kept.",
            " Seine Resolver und Richtlinien bleiben erhalten.",
        );
        self.form(
            "card question boxed",
            &html! {
                h2 { (say!(language, "Delete the realm {name}?", "Den Realm {name} löschen?")) }
                p { (token_note) @if tokens != Some(0) { (disabled_note) } (resolver_note) }
                @if let Some(found) = &self.deletion_impact { (impact::render(language, found)) }
                (dialog_buttons(language, "stop", "remove", language.say("Delete", "Löschen"), &realm_url(name)))
            },
        )
    }
}
