//! The policy editor: fill-in sentences, a dry run, and the raw fields. Edits to raw fields take precedence.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::policy::Text;

use super::action_labels::{Sentence, action_sentence};
use super::conditions::{self, is_open, lead, times};
use super::dry_run::DryRun;
use super::view::{self, Policy, address};
use crate::components::form::{choice, encoded, text};
use crate::components::status::StatusStyle;
use crate::components::{Icon, button, field, hidden};

/// The menu option that reveals a free-text input.
pub(crate) const OTHER: &str = "…";
/// Longer values get a multi-line input.
const LINE_MAX: usize = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValueInput {
    Switch,
    Choice(&'static [&'static str]),
    /// A number with optional bounds.
    Number(Option<(i64, i64)>),
    Text,
}

#[derive(Clone, Debug)]
pub(crate) struct Action {
    pub(crate) name: String,
    pub(crate) value: String,
    pub(crate) blank: ValueInput,
    pub(crate) about: String,
    /// A missing feature that this action depends on.
    pub(crate) waits_for: Option<&'static str>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FieldError {
    /// The field of the policy; `None` for the client address of the dry run.
    pub(crate) place: Option<Text>,
    pub(crate) reason: String,
}

/// A concurrent change by another administrator.
#[derive(Clone, Debug, Default)]
pub(crate) struct Version {
    pub(crate) is_gone: bool,
    /// Name, stored value and form value of each field that differs.
    pub(crate) texts: Vec<(&'static str, String, String)>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Editor<'a> {
    pub(crate) policy: &'a Policy,
    pub(crate) column: &'a str,
    pub(crate) is_new: bool,
    /// The stored policy as it was when the form was opened.
    pub(crate) seen: &'a str,
    pub(crate) actions: &'a [Action],
    pub(crate) offers: &'a [Action],
    pub(crate) find: &'a str,
    pub(crate) realms: &'a [String],
    pub(crate) scopes: &'a [&'static str],
    pub(crate) faults: &'a [FieldError],
    pub(crate) problem: Option<&'a str>,
    pub(crate) overtaken: Option<&'a Version>,
    pub(crate) trial: &'a DryRun<'a>,
    /// Index of the action that was just added.
    pub(crate) added: Option<usize>,
    pub(crate) csrf: &'a str,
}

pub(crate) fn state(language: Language, active: bool) -> Markup {
    let (look, text) = match active {
        true => (StatusStyle::Well, language.say("Enabled", "Aktiviert")),
        false => (StatusStyle::Off, language.say("Disabled", "Deaktiviert")),
    };
    look.state(&text)
}

impl Editor<'_> {
    fn address(&self) -> String {
        if self.is_new { view::NEW.to_owned() } else { address(&self.policy.name) }
    }

    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            form.rule #rule method="post" action=(self.address()) data-draft="answer texts" {
                // Pressing Enter in a field activates the form's first button.
                button.hidden name="action" value="look" data-draft="answer texts" tabindex="-1" aria-hidden="true" {}
                (hidden("csrf_token", self.csrf))
                (hidden("seen", self.seen))
                (self.head(language))
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                @if let Some(version) = self.overtaken { (self.versions(language, version)) }
                div {
                    (self.lead(language))
                    ul.sentences { @for (place, action) in self.actions.iter().enumerate() {
                        (self.sentence(language, place, action)) } }
                    (self.offers(language))
                }
                (self.try_out(language))
                details.raw #as-text open[self.must_see_texts()] {
                    summary { (language.say("Edit as text", "Als Text bearbeiten")) }
                    div #texts { (self.texts(language)) }
                }
                (self.buttons(language))
            }
        }
    }

    fn head(&self, language: Language) -> Markup {
        let Policy { name, active, .. } = self.policy;
        html! {
            header.head {
                @if self.is_new {
                    h1 { (language.say("New policy", "Neue Richtlinie")) }
                    label.soft for="name" { (language.say("Name", "Name")) }
                    input.input.code.short #name name="name" value=(name) maxlength="255"
                        autocomplete="off" autocapitalize="none" spellcheck="false";
                } @else {
                    h1 { (self.policy.title(language)) " " span.code.soft { (name) } }
                    (state(language, *active))
                }
            }
            (self.fault(&Text::Name, ""))
        }
    }

    fn fault(&self, place: &Text, label: &str) -> Markup {
        html! {
            @for fault in self.faults.iter().filter(|fault| fault.place.as_ref() == Some(place)) {
                p.problem { @if !label.is_empty() { (label) ": " } (fault.reason) }
            }
        }
    }

    /// Returns true if an error can only be shown next to a raw field.
    fn must_see_texts(&self) -> bool {
        let is_text =
            |fault: &FieldError| matches!(fault.place, Some(Text::Scope | Text::Active | Text::Actions));
        self.faults.iter().any(is_text) && !(self.is_new && self.actions.is_empty())
    }

    fn lead(&self, language: Language) -> Markup {
        let Policy { scope, user, client, .. } = self.policy;
        let lead = lead(language, scope);
        let user = if conditions::knows_everybody(scope) && user == "*" { "" } else { user.as_str() };
        let client = if is_open(client) { "" } else { client.as_str() };
        let [users, addresses] = [language.say("Users", "Benutzer"), language.say("Addresses", "Adressen")];
        html! {
            p.sentence {
                (lead.user)
                (typed("who", user, lead.nobody_named, users))
                @if let Some(before) = lead.realm { (before) (self.realm(language)) }
                @if let Some(before) = lead.client { (before) (typed("from", client, lead.anywhere, addresses)) }
                (lead.time) (self.time(language)) (lead.end)
            }
            (self.fault(&Text::User, users))
            (self.fault(&Text::Realm, "Realm"))
            (self.fault(&Text::Client, addresses))
            (self.fault(&Text::Time, language.say("Time", "Zeit")))
        }
    }

    fn realm(&self, language: Language) -> Markup {
        let realm = self.policy.realm.as_str();
        let any = [("*".to_owned(), language.say("any realm", "irgendeinem Realm").to_owned())];
        let all = self.realms.iter().map(|realm| (realm.clone(), realm.clone()));
        let options: Vec<(String, String)> = any.into_iter().chain(all).collect();
        let other = language.say("these realms:", "diesen Realms:");
        let hint = language.say("office, partners", "office, partner");
        menu_or_text(["where", "wheres"], &options, (realm, other), ("Realm", hint))
    }

    fn time(&self, language: Language) -> Markup {
        let time = self.policy.time.as_str();
        let time = if is_open(time) { "* * * * * *;" } else { time };
        let options: Vec<(String, String)> =
            times(language).into_iter().map(|(stored, name)| (stored.to_owned(), name.to_owned())).collect();
        let other = language.say("at these times:", "zu diesen Zeiten:");
        let hint =
            language.say("minute hour day month weekday year", "Minute Stunde Tag Monat Wochentag Jahr");
        menu_or_text(["when", "whens"], &options, (time, other), (language.say("Time", "Zeit"), hint))
    }

    fn sentence(&self, language: Language, place: usize, action: &Action) -> Markup {
        let Action { name, value, about, .. } = action;
        let id = format!("do.{place}.{name}");
        let sentence = Sentence::of(language, &self.policy.scope, name, value);
        let is_told = sentence.as_ref().is_some_and(|sentence| !sentence.values.is_empty());
        let Sentence { before, after, values } = sentence.unwrap_or_else(|| Sentence {
            before: format!("{name} "),
            after: String::new(),
            values: Vec::new(),
        });
        html! {
            li {
                p.sentence {
                    (before) (blank(language, &id, action, &values, self.added == Some(place))) (after) "."
                    button.button.round name="drop" value=(place) data-draft="rule"
                        aria-label=(say!(language, "Remove {name}", "{name} entfernen")) { (Icon::Cross) }
                }
                (self.fault(&Text::Action(name.as_str().into()), ""))
                p.soft.small {
                    span.code { (name) }
                    @if !is_told { " · " span lang="en" { (about) } }
                    (waiting(language, action))
                }
            }
        }
    }

    fn is_looked_for(&self, language: Language, action: &Action) -> bool {
        let Action { name, value, about, .. } = action;
        let text = format!("{name} {about} {}", action_sentence(language, &self.policy.scope, name, value))
            .to_lowercase();
        self.find.to_lowercase().split_whitespace().all(|word| text.contains(word))
    }

    /// Renders the scope's remaining actions, starting with those that have a sentence template.
    fn offers(&self, language: Language) -> Markup {
        let has_words =
            |offer: &&Action| Sentence::of(language, &self.policy.scope, &offer.name, &offer.value).is_some();
        let fitting = self.offers.iter().filter(|offer| self.is_looked_for(language, offer));
        let (mut offers, others): (Vec<&Action>, Vec<&Action>) = fitting.partition(has_words);
        offers.extend(others);
        html! {
            details.offers #more open[self.actions.is_empty() || !self.find.is_empty()] {
                summary { (Icon::Plus) (language.say("Add another rule", "Weitere Regel hinzufügen")) }
                input.input type="search" name="find" value=(self.find) data-draft="offers" autocomplete="off"
                    aria-label=(language.say("Search rules", "Regeln suchen"))
                        placeholder=(language.say("Search by name or description", "Nach Name oder Beschreibung suchen"));
                ul #offers {
                    @for offer in &offers { (self.offer(language, offer)) }
                    @if offers.is_empty() { li.soft { (language.say("No matching rules.", "Keine Treffer.")) } }
                }
            }
        }
    }

    fn offer(&self, language: Language, action: &Action) -> Markup {
        let Action { name, value, about, .. } = action;
        let words =
            action_sentence(language, &self.policy.scope, name, if value.is_empty() { OTHER } else { value });
        let has_words = Sentence::of(language, &self.policy.scope, name, value).is_some();
        html! {
            li {
                button.plain name="add" value=(name) data-draft="rule" {
                    @if has_words { b { (words) } " " span.code.soft { (name) } } @else { b.code { (name) } }
                }
                @if !has_words { span.soft lang="en" { (about) } }
                (waiting(language, action))
            }
        }
    }

    fn try_out(&self, language: Language) -> Markup {
        let DryRun { user, client, .. } = self.trial;
        let who = if conditions::is_about_administrators(&self.policy.scope) { "eve" } else { "bob@office" };
        html! {
            section.card.try-out aria-labelledby="try" {
                h2 #try { (language.say("Test before saving", "Vor dem Speichern testen")) }
                div.pair {
                    (field("try_user", language.say("User", "Benutzer"), "", None,
                        &html! { input.input #try_user name="try_user" value=(user) placeholder=(who)
                            autocomplete="off" autocapitalize="none" spellcheck="false"; }))
                    (field("try_client", language.say("Client IP", "Client-IP"), "", None,
                        &html! { input.input #try_client name="try_client" value=(client) placeholder="10.4.2.17"
                            autocomplete="off" spellcheck="false"; }))
                }
                div #answer aria-live="polite" { (self.trial.show(language, self.policy, self.faults)) }
            }
        }
    }

    /// Renders the raw fields, with hidden copies of their values so that edits can be detected.
    fn texts(&self, language: Language) -> Markup {
        let Policy { scope, user, realm, client, time, active, .. } = self.policy;
        let say = |english, german| language.say(english, german);
        let scopes: Vec<(&str, &str)> = self.scopes.iter().map(|scope| (*scope, *scope)).collect();
        let active = if *active { "True" } else { "False" };
        let one = |name: &str, help: &str, place: &Text, value: &str| {
            let reason = self.faults.iter().find(|fault| fault.place.as_ref() == Some(place));
            let id = format!("t.{name}");
            field(&id, name, help, reason.map(|fault| fault.reason.as_str()), &text(&id, "text", value))
        };
        let actions = self.faults.iter().find(|fault| fault.place == Some(Text::Actions));
        let shown: [(&str, &str); 7] = [
            ("scope", scope),
            ("action", self.column),
            ("user", user),
            ("realm", realm),
            ("client", client),
            ("time", time),
            ("active", active),
        ];
        html! {
            (field("t.scope", "scope", say("The part of the system that the policy applies to.",
                "Der Bereich, für den die Richtlinie gilt."), None, &choice("t.scope", &scopes, scope)))
            (field("t.action", "action", say("Comma-separated actions, such as otppin=1, autosms.",
                "Aktionen, durch Kommas getrennt, etwa otppin=1, autosms."),
                actions.map(|fault| fault.reason.as_str()),
                &html! { textarea.input.code name="t.action" id="t.action" rows="2" spellcheck="false" { (self.column) } }))
            (one("user", say("Comma-separated usernames. Use * for all, or the prefix ! to exclude.",
                "Benutzernamen, durch Kommas getrennt. * für alle, ! davor zum Ausschließen."), &Text::User, user))
            (one("realm", say("Comma-separated realms. Use * for all.", "Realms, durch Kommas getrennt. * für alle."), &Text::Realm, realm))
            (one("client", say("Comma-separated IP addresses and networks.",
                "IP-Adressen und Netze, durch Kommas getrennt."), &Text::Client, client))
            (one("time", say("Minute, hour, day, month, weekday, year. Separate time windows with semicolons.",
                "Minute, Stunde, Tag, Monat, Wochentag, Jahr. Zeitfenster durch Semikolons trennen."), &Text::Time, time))
            (field("t.active", "active", "", None, &choice("t.active", &[("True", "True"), ("False", "False")], active)))
            @for (name, value) in shown { (hidden(&format!("s.{name}"), value)) }
        }
    }

    fn buttons(&self, language: Language) -> Markup {
        let Policy { name, active, .. } = self.policy;
        let (switch, text) = match active {
            true => ("off", language.say("Disable", "Deaktivieren")),
            false => ("on", language.say("Enable", "Aktivieren")),
        };
        html! {
            footer.buttons {
                button.button.main name="action" value="save" { (language.say("Save", "Speichern")) }
                @if !self.is_new {
                    button.button name="action" value=(switch) { (text) }
                    (button("", &format!("{}?copy={}", view::NEW, encoded(name)), None, language.say("Duplicate",
                        "Duplizieren")))
                    (button("stop", &format!("{}?ask=remove", self.address()), None, language.say("Delete…", "Löschen…")))
                }
            }
        }
    }

    /// Renders both versions side by side. Saving again overwrites the stored version.
    fn versions(&self, language: Language, version: &Version) -> Markup {
        let title = match version.is_gone {
            true => language.say(
                "This policy was deleted while you were editing it",
                "Jemand hat diese Richtlinie inzwischen gelöscht",
            ),
            false => language.say(
                "This policy was changed while you were editing it",
                "Jemand hat diese Richtlinie inzwischen geändert",
            ),
        };
        let theirs = if version.is_gone { view::ADDRESS.to_owned() } else { self.address() };
        html! {
            div.note.warn role="alert" {
                (Icon::Warning)
                h2 { (title) }
                p { (language.say("Nothing was overwritten. Save again to apply your version.",
                    "Nichts wurde überschrieben. Speichern Sie erneut, um Ihre Fassung zu übernehmen.")) }
                @if !version.texts.is_empty() {
                    table.versions {
                        thead { tr { th {} th { (language.say("Current", "Aktuell")) } th { (language.say("Yours", "Ihre")) } } }
                        tbody {
                            @for (name, stored, mine) in &version.texts { tr { th.code { (name) } td.code { (stored) }
                                td.code { (mine) } } }
                        }
                    }
                }
                div.buttons { (button("", &theirs, None, language.say("Discard my changes", "Änderungen verwerfen"))) }
            }
        }
    }
}

fn waiting(language: Language, action: &Action) -> Markup {
    html! {
        @if let Some(feature) = action.waits_for {
            " " span.soft { (say!(language, "Requires: {feature}.", "Erfordert: {feature}.")) }
        }
    }
}

fn typed(name: &str, value: &str, hint: &str, label: &str) -> Markup {
    let size = value.chars().count().max(hint.chars().count()).clamp(4, 32);
    html! {
        input.blank name=(name) value=(value) placeholder=(hint) aria-label=(label) size=(size)
            autocomplete="off" autocapitalize="none" spellcheck="false";
    }
}

/// Renders a menu with a text input that appears when "other" is selected.
fn menu_or_text(
    [menu, field]: [&str; 2],
    options: &[(String, String)],
    (present, other): (&str, &str),
    (label, hint): (&str, &str),
) -> Markup {
    let is_known = options.iter().any(|(value, _)| value == present);
    html! {
        select.blank name=(menu) aria-label=(label) {
            @for (value, name) in options { option value=(value) selected[value == present] { (name) } }
            option value=(OTHER) selected[!is_known] { (other) }
        }
        input.blank.other name=(field) value=(if is_known { "" } else { present }) placeholder=(hint) aria-label=(label)
            size=(hint.chars().count().clamp(8, 36)) autocomplete="off" autocapitalize="none" spellcheck="false";
    }
}

fn blank(language: Language, id: &str, action: &Action, values: &[(String, &str)], is_first: bool) -> Markup {
    let Action { name, value, blank, .. } = action;
    let switch =
        [("true".to_owned(), language.say("on", "an")), ("false".to_owned(), language.say("off", "aus"))];
    let plain: Vec<(String, &str)> = match blank {
        ValueInput::Choice(list) => list.iter().map(|value| ((*value).to_owned(), *value)).collect(),
        ValueInput::Switch => switch.to_vec(),
        ValueInput::Number(_) | ValueInput::Text => Vec::new(),
    };
    let options = if values.is_empty() { plain.as_slice() } else { values };
    let is_known = options.iter().any(|(known, _)| known == value);
    let size = value.chars().count().clamp(6, LINE_MAX);
    let limits = if let ValueInput::Number(limits) = blank { *limits } else { None };
    html! {
        @if !options.is_empty() {
            select.blank name=(id) id=(id) aria-label=(name) autofocus[is_first] {
                @for (value, name) in options { option value=(value) selected[value == &action.value] { (name) } }
                @if !is_known { option value=(value) selected { (value) } }
            }
        } @else if value.contains('\n') || value.chars().count() > LINE_MAX {
            textarea.input name=(id) id=(id) aria-label=(name) rows="3" autofocus[is_first] { (value) }
        } @else if matches!(blank, ValueInput::Number(_)) {
            input.blank type="number" name=(id) id=(id) value=(value) aria-label=(name) autofocus[is_first]
                min=[limits.map(|(least, _)| least)] max=[limits.map(|(_, most)| most)];
        } @else {
            input.blank name=(id) id=(id) value=(value) aria-label=(name) size=(size) autocomplete="off"
                spellcheck="false" autofocus[is_first];
        }
    }
}
