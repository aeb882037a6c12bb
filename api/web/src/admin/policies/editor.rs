//! A policy as a form: sentences with blanks, a try-out, and the texts as they are stored. The texts win where they were changed.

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

/// The choice that lets one type something else.
pub(crate) const OTHER: &str = "…";
/// From this length on, a value gets a field of several lines.
const LINE_MAX: usize = 60;

/// What fits in the blank of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValueInput {
    /// On or off.
    Switch,
    /// One of these.
    Choice(&'static [&'static str]),
    /// A number, between these if there are any.
    Number(Option<(i64, i64)>),
    /// A text.
    Text,
}

/// An action.
#[derive(Clone, Debug)]
pub(crate) struct Action {
    /// Its name.
    pub(crate) name: String,
    /// Its value: `true` or `false` for switches.
    pub(crate) value: String,
    /// What can be its value.
    pub(crate) blank: ValueInput,
    /// What it does, in the words of the manual.
    pub(crate) about: String,
    /// The feature without which it has no effect yet.
    pub(crate) waits_for: Option<&'static str>,
}

/// Something that is wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FieldError {
    /// The field of the policy; `None` for the client address of the dry run.
    pub(crate) place: Option<Text>,
    /// What.
    pub(crate) reason: String,
}

/// What somebody else has made of the policy meanwhile.
#[derive(Clone, Debug, Default)]
pub(crate) struct Version {
    /// Whether it is gone.
    pub(crate) is_gone: bool,
    /// The texts that differ: their names, the stored one, and the one in the form.
    pub(crate) texts: Vec<(&'static str, String, String)>,
}

/// The form.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Editor<'a> {
    /// The policy as it is in the form.
    pub(crate) policy: &'a Policy,
    /// Its actions as one text.
    pub(crate) column: &'a str,
    /// Whether it is not stored yet.
    pub(crate) is_new: bool,
    /// The stored policy as it was when the form was opened.
    pub(crate) seen: &'a str,
    /// Its actions.
    pub(crate) actions: &'a [Action],
    /// Actions that could be added.
    pub(crate) offers: &'a [Action],
    /// What is looked for among those.
    pub(crate) find: &'a str,
    /// All realms.
    pub(crate) realms: &'a [String],
    /// All scopes.
    pub(crate) scopes: &'a [&'static str],
    /// What is wrong.
    pub(crate) faults: &'a [FieldError],
    /// Why it was not saved.
    pub(crate) problem: Option<&'a str>,
    /// What somebody else has made of it.
    pub(crate) overtaken: Option<&'a Version>,
    /// What was found out about it.
    pub(crate) trial: &'a DryRun<'a>,
    /// The action that was just added.
    pub(crate) added: Option<usize>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// Whether a policy is in force.
pub(crate) fn state(language: Language, active: bool) -> Markup {
    let (look, text) = match active {
        true => (StatusStyle::Well, language.say("In force", "In Kraft")),
        false => (StatusStyle::Off, language.say("Switched off", "Ausgeschaltet")),
    };
    look.state(&text)
}

impl Editor<'_> {
    fn address(&self) -> String {
        if self.is_new { view::NEW.to_owned() } else { address(&self.policy.name) }
    }

    /// The form.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            form.rule #rule method="post" action=(self.address()) data-draft="answer texts" {
                // Enter in a field presses the first button of a form.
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
                    summary { (language.say("As text", "Als Text")) }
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

    /// What is wrong at a place.
    fn fault(&self, place: &Text, label: &str) -> Markup {
        html! {
            @for fault in self.faults.iter().filter(|fault| fault.place.as_ref() == Some(place)) {
                p.problem { @if !label.is_empty() { (label) ": " } (fault.reason) }
            }
        }
    }

    /// Faults that the sentences have no blank for are shown beside the texts.
    fn must_see_texts(&self) -> bool {
        let is_text =
            |fault: &FieldError| matches!(fault.place, Some(Text::Scope | Text::Active | Text::Actions));
        self.faults.iter().any(is_text) && !(self.is_new && self.actions.is_empty())
    }

    /// Who, from where and when.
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

    /// An action with its blank.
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

    /// Whether an action fits what is looked for.
    fn is_looked_for(&self, language: Language, action: &Action) -> bool {
        let Action { name, value, about, .. } = action;
        let text = format!("{name} {about} {}", action_sentence(language, &self.policy.scope, name, value))
            .to_lowercase();
        self.find.to_lowercase().split_whitespace().all(|word| text.contains(word))
    }

    /// Everything else that the scope knows, beginning with what has words of its own.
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
                    aria-label=(language.say("Search the rules", "Regeln suchen"))
                        placeholder=(language.say("What is to be laid down?", "Was soll festgelegt werden?"));
                ul #offers {
                    @for offer in &offers { (self.offer(language, offer)) }
                    @if offers.is_empty() { li.soft { (language.say("No rule fits.", "Keine Regel passt.")) } }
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
                h2 #try { (language.say("Try it before you save", "Vor dem Speichern ausprobieren")) }
                div.pair {
                    (field("try_user", language.say("Who", "Wer"), "", None,
                        &html! { input.input #try_user name="try_user" value=(user) placeholder=(who)
                            autocomplete="off" autocapitalize="none" spellcheck="false"; }))
                    (field("try_client", language.say("From", "Von"), "", None,
                        &html! { input.input #try_client name="try_client" value=(client) placeholder="10.4.2.17"
                            autocomplete="off" spellcheck="false"; }))
                }
                div #answer aria-live="polite" { (self.trial.show(language, self.policy, self.faults)) }
            }
        }
    }

    /// The texts as they are stored, and what they were here: whichever differs was changed.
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
            (field("t.scope", "scope", say("The part of the system.",
                "Der Teil des Systems."), None, &choice("t.scope", &scopes, scope)))
            (field("t.action", "action", say("What is laid down, with commas: otppin=1, autosms.",
                "Was gilt, mit Kommas: otppin=1, autosms."),
                actions.map(|fault| fault.reason.as_str()),
                &html! { textarea.input.code name="t.action" id="t.action" rows="2" spellcheck="false" { (self.column) } }))
            (one("user", say("Logins with commas; * for all, ! in front for “not”.",
                "Logins mit Kommas; * für alle, ! davor für „nicht“."), &Text::User, user))
            (one("realm", say("Realms with commas; * for all.", "Realms mit Kommas; * für alle."), &Text::Realm, realm))
            (one("client", say("Addresses and networks with commas.",
                "Adressen und Netze mit Kommas."), &Text::Client, client))
            (one("time", say("Minute, hour, day, month, day of the week, year; windows with semicolons.",
                "Minute, Stunde, Tag, Monat, Wochentag, Jahr; Fenster mit Semikolon."), &Text::Time, time))
            (field("t.active", "active", "", None, &choice("t.active", &[("True", "True"), ("False", "False")], active)))
            @for (name, value) in shown { (hidden(&format!("s.{name}"), value)) }
        }
    }

    fn buttons(&self, language: Language) -> Markup {
        let Policy { name, active, .. } = self.policy;
        let (switch, text) = match active {
            true => ("off", language.say("Switch off", "Ausschalten")),
            false => ("on", language.say("Switch on", "Einschalten")),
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

    /// Both versions side by side. Saving once more takes the one in the form.
    fn versions(&self, language: Language, version: &Version) -> Markup {
        let title = match version.is_gone {
            true => language.say(
                "Somebody has deleted this policy meanwhile",
                "Jemand hat diese Richtlinie inzwischen gelöscht",
            ),
            false => language.say(
                "Somebody has changed this policy meanwhile",
                "Jemand hat diese Richtlinie inzwischen geändert",
            ),
        };
        let theirs = if version.is_gone { view::ADDRESS.to_owned() } else { self.address() };
        html! {
            div.note.warn role="alert" {
                (Icon::Warning)
                h2 { (title) }
                p { (language.say("Nothing was overwritten. “Save” below takes your version.",
                    "Nichts wurde überschrieben. „Speichern“ unten nimmt Ihre Fassung.")) }
                @if !version.texts.is_empty() {
                    table.versions {
                        thead { tr { th {} th { (language.say("Now", "Jetzt")) } th { (language.say("Yours", "Ihre")) } } }
                        tbody {
                            @for (name, stored, mine) in &version.texts { tr { th.code { (name) } td.code { (stored) }
                                td.code { (mine) } } }
                        }
                    }
                }
                div.buttons { (button("", &theirs, None, language.say("Drop mine", "Meine verwerfen"))) }
            }
        }
    }
}

/// Says that an action has no effect yet.
fn waiting(language: Language, action: &Action) -> Markup {
    html! {
        @if let Some(feature) = action.waits_for {
            " " span.soft { (say!(language, "Waits for: {feature}.", "Wartet auf: {feature}.")) }
        }
    }
}

/// A blank that one types into.
fn typed(name: &str, value: &str, hint: &str, label: &str) -> Markup {
    let size = value.chars().count().max(hint.chars().count()).clamp(4, 32);
    html! {
        input.blank name=(name) value=(value) placeholder=(hint) aria-label=(label) size=(size)
            autocomplete="off" autocapitalize="none" spellcheck="false";
    }
}

/// A menu, with a field that appears if one chooses something that is not in it.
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

/// The blank of an action.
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
