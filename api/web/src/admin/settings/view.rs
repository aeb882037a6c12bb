//! Settings of the cluster, and what stands beside them: administrators, API keys, reports, subscription.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::catalogue::{self, Group, SettingSpec, SettingType};
use crate::admin::tokens::view::search;
use crate::components::form::encoded;
use crate::components::{Form, Note, Tone, hidden};

/// A page that belongs to the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    /// The settings themselves.
    Settings,
    /// Administrators.
    Administrators,
    /// API keys.
    Keys,
    /// RADIUS clients.
    Radius,
    /// The subscription.
    Subscription,
    /// Numbers of tokens and users.
    Reports,
    /// Weaknesses of the configuration and the cluster.
    Doctor,
}

impl Tab {
    const ALL: [Self; 7] = [
        Self::Settings,
        Self::Administrators,
        Self::Keys,
        Self::Radius,
        Self::Subscription,
        Self::Reports,
        Self::Doctor,
    ];

    /// Its address.
    pub(crate) const fn address(self) -> &'static str {
        match self {
            Self::Settings => "/manage/settings",
            Self::Administrators => "/manage/administrators",
            Self::Keys => "/manage/keys",
            Self::Radius => "/manage/radius",
            Self::Subscription => "/manage/subscription",
            Self::Reports => "/manage/reports",
            Self::Doctor => "/manage/doctor",
        }
    }

    /// Its name.
    pub(crate) const fn name(self, language: Language) -> &'static str {
        match self {
            Self::Settings => language.say("Settings", "Einstellungen"),
            Self::Administrators => language.say("Administrators", "Administratoren"),
            Self::Keys => language.say("API keys", "API-Schlüssel"),
            Self::Radius => "RADIUS",
            Self::Subscription => language.say("Subscription", "Subskription"),
            Self::Reports => language.say("Reports", "Berichte"),
            Self::Doctor => language.say("Doctor", "Diagnose"),
        }
    }

    /// Links to all of them.
    pub(crate) fn links(self, language: Language) -> Markup {
        html! {
            nav.chips.tabs aria-label=(Self::Settings.name(language)) {
                @for tab in Self::ALL {
                    a.chip href=(tab.address()) aria-current=[(tab == self).then_some("page")] { (tab.name(language)) }
                }
            }
        }
    }
}

/// A setting that we know.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// What we know.
    pub(crate) known: &'static SettingSpec,
    /// Its key as it is stored.
    pub(crate) key: String,
    /// The stored text; empty without any, and for secrets.
    pub(crate) seen: String,
    /// What the field shows.
    pub(crate) value: String,
    /// What a new cluster has.
    pub(crate) default: String,
    /// Whether it is different from that.
    pub(crate) is_changed: bool,
    /// Whether a secret is stored.
    pub(crate) has_secret: bool,
    /// What is wrong with what was typed.
    pub(crate) problem: Option<String>,
}

/// A setting of a free name.
#[derive(Clone, Debug)]
pub(crate) struct Free {
    /// Its key.
    pub(crate) key: String,
    /// The stored text; empty for secrets.
    pub(crate) seen: String,
    /// What the field shows.
    pub(crate) value: String,
    /// Whether its value is secret.
    pub(crate) is_secret: bool,
    /// What is wrong with what was typed.
    pub(crate) problem: Option<String>,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Settings<'a> {
    /// What is looked for.
    pub(crate) query: &'a str,
    /// The settings that we know, by group.
    pub(crate) groups: &'a [(&'static Group, Vec<Row>)],
    /// The others.
    pub(crate) others: &'a [Free],
    /// A setting that is to be added: key, value, and what is wrong with them.
    pub(crate) new: (&'a str, &'a str, Option<&'a str>),
    /// The time in the zone of the site, `HH:MM`.
    pub(crate) clock: &'a str,
    /// Whether the administrator may change anything.
    pub(crate) may_write: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// What a field is called in the form, so that a key can be any text.
fn field_of(key: &str) -> String {
    format!("set:{key}")
}

impl Settings<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let hint = language.say("Find a setting by word or name", "Einstellung nach Wort oder Name suchen");
        let is_plain = self.problems().is_empty() && self.may_write;
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Settings.name(language)) } }
                (Tab::Settings.links(language))
                (search(language, Tab::Settings.address(), (self.query, is_plain), hint))
                div #found { (self.found(language)) }
                (self.refusal(language))
                div.with-contents {
                    (Form { action: Tab::Settings.address(), csrf: self.csrf }.around("", &self.fields(language)))
                    (self.contents(language))
                }
            }
        }
    }

    fn rows(&self) -> impl Iterator<Item = &Row> {
        self.groups.iter().flat_map(|(_, rows)| rows)
    }

    /// The keys of the settings that were refused.
    fn problems(&self) -> Vec<&str> {
        let known = self.rows().filter(|row| row.problem.is_some()).map(|row| row.key.as_str());
        let others = self.others.iter().filter(|free| free.problem.is_some()).map(|free| free.key.as_str());
        known.chain(others).collect()
    }

    /// What stands at the top if something was refused.
    fn refusal(&self, language: Language) -> Markup {
        let problems = self.problems();
        if problems.is_empty() && self.new.2.is_none() {
            return html! {};
        }
        let links = html! {
            @for key in &problems {
                a href={ "#" (encoded(key)) } { (catalogue::find(key).map_or(*key, |known| known.name(language))) }
            }
            @if self.new.2.is_some() { a href="#new" { (language.say("The new setting", "Die neue Einstellung")) } }
        };
        let note = Note {
            tone: Tone::Stop,
            title: language.say("Nothing was saved yet", "Noch ist nichts gespeichert"),
            text: language.say(
                "What you typed is still there. Look at:",
                "Was Sie eingegeben haben, ist noch da. Sehen Sie nach bei:",
            ),
            buttons: Some(links),
        };
        html! { div role="alert" { (note.small()) } }
    }

    /// The keys of the settings that fit the search; none without a search.
    pub(crate) fn hits(&self) -> Vec<&str> {
        let words: Vec<String> = self.query.to_lowercase().split_whitespace().map(str::to_owned).collect();
        let fits = |text: &str| !words.is_empty() && words.iter().all(|word| text.contains(word));
        let known = self.rows().filter(|row| fits(&sought(row))).map(|row| row.key.as_str());
        let others = self.others.iter().map(|free| free.key.as_str()).filter(|key| fits(&key.to_lowercase()));
        known.chain(others).collect()
    }

    /// What the search has found: links into the page, so that nothing is lost that was typed there.
    fn found(&self, language: Language) -> Markup {
        let hits = self.hits();
        html! {
            @if self.query.is_empty() {} @else if hits.is_empty() {
                p.soft { (language.say("No setting fits. What differs by user or realm is a matter of ", "Keine Einstellung passt. Was je nach Benutzer oder Realm anders ist, regeln "))
                    a href="/manage/policies" { (language.say("policies", "Richtlinien")) } "." }
            } @else {
                ul.card.lines.hits {
                    @for key in hits {
                        li {
                            a href={ "#" (encoded(key)) } { (catalogue::find(key).map_or(key, |known| known.name(language))) }
                            " " span.code.soft { (key) }
                            @if let Some(row) = self.rows().find(|row| row.key == key && row.known.kind != SettingType::Secret) {
                                span.soft.value { (row.known.told(language, &row.value)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn contents(&self, language: Language) -> Markup {
        html! {
            nav.contents aria-label=(language.say("On this page", "Auf dieser Seite")) {
                @for (group, _) in self.groups { a href={ "#" (group.id) } { (group.name(language)) } }
                a href="#others" { (language.say("Others", "Weitere")) }
            }
        }
    }

    fn fields(&self, language: Language) -> Markup {
        html! {
            fieldset disabled[!self.may_write] {
                @for (group, rows) in self.groups {
                    section #(group.id) {
                        h2 { (group.name(language)) }
                        @if !group.about(language).is_empty() { p.soft { (group.about(language)) } }
                        @if group.id == "time" {
                            p.soft { (say!(language, "It is {0} there now.", "Dort ist es jetzt {0}.", self.clock)) }
                        }
                        @for row in rows { (row.show(language)) }
                    }
                }
                (self.free(language))
            }
            @if self.may_write {
                div.save {
                    button.button.main name="action" value="save" { (language.say("Save", "Speichern")) }
                    span.soft.small {
                        (language.say("Only what you have changed. An empty field goes back to the default.",
                            "Nur, was Sie geändert haben. Ein leeres Feld geht auf den Standard zurück."))
                    }
                }
            }
        }
    }

    fn free(&self, language: Language) -> Markup {
        let (key, value, problem) = self.new;
        html! {
            section #others {
                h2 { (language.say("Others", "Weitere")) }
                p.soft {
                    (language.say("Settings under names that these pages do not know: rare ones, and those of your own scripts.",
                        "Einstellungen unter Namen, die diese Seiten nicht kennen: seltene und die Ihrer eigenen Skripte."))
                }
                @for free in self.others { (free.show(language)) }
                @if self.may_write {
                    div.setting #new {
                        div {
                            label for="new-key" { (language.say("Name of a new one", "Name einer neuen")) }
                            input.input.code #new-key name="new-key" value=(key) autocomplete="off" autocapitalize="none" spellcheck="false";
                            @if let Some(problem) = problem { p.problem { (problem) } }
                        }
                        div {
                            label for="new-value" { (language.say("Value", "Wert")) }
                            input.input #new-value name="new-value" value=(value) autocomplete="off";
                        }
                    }
                }
            }
        }
    }
}

/// All the text that a search finds a setting by.
fn sought(row: &Row) -> String {
    let texts = Language::ALL.map(|language| [row.known.name(language), row.known.help(language)].join(" "));
    format!("{} {}", row.key, texts.join(" ")).to_lowercase()
}

/// A way to forget what is stored.
fn forget(language: Language, key: &str) -> Markup {
    html! {
        label.tick { input type="checkbox" name={ "drop:" (key) } value="1"; span { (language.say("Remove", "Entfernen")) } }
    }
}

impl Row {
    fn show(&self, language: Language) -> Markup {
        let (known, name) = (self.known, field_of(&self.key));
        let help = known.help(language);
        let default = known.told(language, &self.default);
        html! {
            div.setting.changed[self.is_changed] id=(self.key) {
                div {
                    label for=(name) { (known.name(language)) } " " span.code.soft { (self.key) }
                    @if !help.is_empty() { p.soft id={ (name) "-help" } { (help) } }
                    @if let Some(problem) = &self.problem { p.problem id={ (name) "-problem" } { (problem) } }
                }
                div {
                    (self.input(language, &name))
                    @if self.has_secret {
                        (forget(language, &self.key))
                    } @else if known.kind != SettingType::Secret {
                        span.soft.small {
                            @if self.is_changed { b { (language.say("Changed.", "Geändert.")) } " " }
                            (language.say("Default: ", "Standard: ")) (default)
                        }
                    }
                }
                (hidden(&format!("was:{}", self.key), &self.seen))
            }
        }
    }

    fn input(&self, language: Language, name: &str) -> Markup {
        let described = self.described_by(language, name);
        let invalid = self.problem.as_ref().map(|_| "true");
        let line = |kind: &str, mode: Option<&str>, hint: Option<&str>| {
            html! {
                input.input type=(kind) id=(name) name=(name) value=(self.value) inputmode=[mode] placeholder=[hint]
                    autocomplete=(if kind == "password" { "new-password" } else { "off" }) spellcheck="false"
                    aria-describedby=[described.as_deref()] aria-invalid=[invalid];
            }
        };
        match self.known.kind {
            SettingType::Switch => html! {
                label.tick {
                    input type="checkbox" id=(name) name=(name) value="True" checked[self.value == "True"] aria-describedby=[described.as_deref()];
                    span { (language.say("On", "An")) }
                }
            },
            SettingType::Choice(options) => html! {
                select.input id=(name) name=(name) aria-describedby=[described.as_deref()] {
                    @for (value, [english, german]) in options {
                        option value=(value) selected[*value == self.value] { (language.say(english, german)) }
                    }
                    @if options.iter().all(|(value, _)| *value != self.value) { option selected { (self.value) } }
                }
            },
            SettingType::Number(0.., _) => line("text", Some("numeric"), None),
            SettingType::Number(..)
            | SettingType::Duration
            | SettingType::Text
            | SettingType::Networks
            | SettingType::Zone => line("text", None, None),
            SettingType::Secret if self.has_secret => line(
                "password",
                None,
                Some(language.say("stored; type a new one", "gespeichert; neu eingeben")),
            ),
            SettingType::Secret => line("password", None, None),
            SettingType::Lines => {
                html! { textarea.input.code id=(name) name=(name) rows="3" spellcheck="false" { "\n" (self.value) } }
            }
        }
    }

    fn described_by(&self, language: Language, name: &str) -> Option<String> {
        let help = (!self.known.help(language).is_empty()).then(|| format!("{name}-help"));
        let problem = self.problem.as_ref().map(|_| format!("{name}-problem"));
        let all: Vec<String> = help.into_iter().chain(problem).collect();
        (!all.is_empty()).then(|| all.join(" "))
    }
}

impl Free {
    fn show(&self, language: Language) -> Markup {
        let name = field_of(&self.key);
        let hint =
            self.is_secret.then(|| language.say("stored; type a new one", "gespeichert; neu eingeben"));
        html! {
            div.setting id=(self.key) {
                div {
                    label.code for=(name) { (self.key) }
                    @if let Some(problem) = &self.problem { p.problem { (problem) } }
                }
                div {
                    @if self.value.contains('\n') {
                        textarea.input.code id=(name) name=(name) rows="3" spellcheck="false" { "\n" (self.value) }
                    } @else {
                        input.input type=(if self.is_secret { "password" } else { "text" }) id=(name) name=(name) value=(self.value)
                            placeholder=[hint] autocomplete=(if self.is_secret { "new-password" } else { "off" }) spellcheck="false";
                    }
                    (forget(language, &self.key))
                }
                (hidden(&format!("was:{}", self.key), &self.seen))
            }
        }
    }
}

/// What was saved, as the next page tells it: names, and the values before and after, unless nobody is to see them.
pub(crate) fn saved(language: Language, changes: &[(&str, Option<(String, String)>)]) -> String {
    match changes {
        [(name, Some((before, after)))] => {
            say!(language, "{name}: {after} now, {before} before", "{name}: jetzt {after}, vorher {before}")
        }
        [(name, None)] => say!(language, "{name}: saved", "{name}: gespeichert"),
        several => {
            let names: Vec<&str> = several.iter().map(|(name, _)| *name).collect();
            say!(language, "Saved: {0}", "Gespeichert: {0}", names.join(" · "))
        }
    }
}

/// The button that takes back what was saved; `saved` says what that is.
pub(crate) fn undo(language: Language, csrf: &str, saved: &str) -> Markup {
    let content = html! {
        (hidden("saved", saved))
        button.button.bare name="action" value="undo" { (language.say("Undo", "Rückgängig")) }
    };
    Form { action: Tab::Settings.address(), csrf }.around("", &content)
}
