//! Renders the settings page and the tabs for related pages.

use std::collections::BTreeMap;

use tessera_core::decide::system::doctor::settings::{public_url_path, unreadable};
use tessera_core::decide::system::settings::StoredSetting;
use tessera_core::settings::{
    Group, Input, Spec, ValueType, find, form, has_path, nearest_key, needs_plaintext,
};
use tessera_core::time::time_zone::Zone;

use crate::admin::forms::{Control, Editor, Field};
use crate::admin::tokens::view::search;
use crate::components::more;
use crate::prelude::*;

/// The group that is under "More" unless a caller has LinOTP's rules.
pub(super) const LINOTP_GROUP: &str = "linotp";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    Settings,
    Branding,
    History,
    Administrators,
    Keys,
    Subscription,
    Doctor,
}

impl Tab {
    const ACCESS_TABS: &[Self] = &[Self::Administrators, Self::Keys];
    const SETTINGS_TABS: &[Self] = &[Self::Settings, Self::Branding, Self::History, Self::Doctor];

    const fn entry(self) -> (&'static str, Label) {
        match self {
            Self::Settings => ("/manage/settings", msg::common_settings),
            Self::Branding => ("/manage/branding", msg::settings_branding),
            Self::History => ("/manage/history", msg::settings_history),
            Self::Administrators => ("/manage/administrators", msg::common_administrators),
            Self::Keys => ("/manage/keys", msg::settings_api_keys),
            Self::Subscription => ("/manage/subscription", msg::settings_subscription),
            Self::Doctor => ("/manage/doctor", msg::settings_doctor),
        }
    }

    pub(crate) const fn url(self) -> &'static str {
        self.entry().0
    }

    pub(crate) const fn name(self, language: Language) -> &'static str {
        language.say(self.entry().1)
    }

    pub(crate) fn links(self, language: Language) -> Html {
        let (first, tabs) = match Self::ACCESS_TABS.contains(&self) {
            true => (Self::Administrators, Self::ACCESS_TABS),
            false => (Self::Settings, Self::SETTINGS_TABS),
        };
        html! {
            nav.chips.tabs aria-label=(first.name(language)) {
                @for &tab in tabs {
                    a.chip href=(tab.url()) aria-current=[(tab == self).then_some("page")] { (tab.name(language)) }
                }
            }
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) spec: &'static Spec,
    pub(crate) key: String,
    /// The stored value; empty if unset or secret.
    pub(crate) original_value: String,
    pub(crate) value: String,
    pub(crate) default: String,
    /// Whether the value differs from the default.
    pub(crate) is_changed: bool,
    /// False if the initial value differs from cluster to cluster.
    pub(crate) has_default: bool,
    pub(crate) has_secret: bool,
}

#[derive(Default)]
pub(super) struct Problems {
    pub(super) by_key: BTreeMap<String, String>,
    pub(super) new_setting: Option<String>,
}

impl Problems {
    pub(super) fn is_empty(&self) -> bool {
        self.by_key.is_empty() && self.new_setting.is_none()
    }
}

pub(crate) struct SettingsPage<'a> {
    pub(crate) query: &'a str,
    pub(crate) groups: &'a [(&'static Group, Vec<Row>)],
    /// The settings that are not in the catalogue.
    pub(super) custom_settings: &'a [&'a StoredSetting],
    pub(super) problems: &'a Problems,
    /// The current time in the configured zone, as `HH:MM`.
    pub(crate) local_time: &'a str,
    pub(crate) may_write: bool,
    pub(crate) has_linotp_callers: bool,
    pub(crate) editor: &'a Editor,
}

/// Returns the form field name for `key`. The prefix prevents clashes with other fields.
fn field_name(key: &str) -> String {
    format!("set:{key}")
}

impl SettingsPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let hint = language.say(msg::settings_search_settings);
        let has_focus = self.keys_with_problems().is_empty() && self.may_write;
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Settings.name(language)) } }
                (Tab::Settings.links(language))
                (search(language, Tab::Settings.url(), (self.query, has_focus), hint))
                div #found { (self.search_results(language)) }
                (self.error_summary(language))
                div.with-contents {
                    (self.editor.form(Tab::Settings.url(), "", &self.fields(language)))
                    (self.table_of_contents(language))
                }
                @if self.has_linotp_callers { (subscription_link(language)) }
            }
        }
    }

    fn rows(&self) -> impl Iterator<Item = &Row> {
        self.groups.iter().flat_map(|(_, rows)| rows)
    }

    fn keys_with_problems(&self) -> Vec<&str> {
        let keys =
            self.rows().map(|row| &row.key).chain(self.custom_settings.iter().map(|setting| &setting.key));
        keys.filter(|key| self.problem(key).is_some()).map(String::as_str).collect()
    }

    fn problem(&self, key: &str) -> Option<&str> {
        self.problems.by_key.get(key).map(String::as_str)
    }

    fn error_summary(&self, language: Language) -> Html {
        let problems = self.keys_with_problems();
        if problems.is_empty() && self.problems.new_setting.is_none() {
            return html! {};
        }
        let links = html! {
            @for key in &problems {
                a href={ "#" (url_encode(key)) } { (form::field(key).map_or(*key, |spec| language.say(spec.name))) }
            }
            @if self.problems.new_setting.is_some() { a href="#new" { (language.say(msg::settings_new_setting)) } }
        };
        let (title, text) =
            (language.say(msg::settings_changes_not_saved), language.say(msg::settings_fix_these_fields_and));
        html! { div role="alert" { (Note::new(Tone::Error, title, text).with_buttons(links).inline()) } }
    }

    pub(crate) fn matching_keys(&self) -> Vec<&str> {
        let terms: Vec<String> = self.query.to_lowercase().split_whitespace().map(str::to_owned).collect();
        let matches_terms = |text: &str| !terms.is_empty() && terms.iter().all(|word| text.contains(word));
        let builtin_keys =
            self.rows().filter(|row| matches_terms(&searchable_text(row))).map(|row| row.key.as_str());
        let custom_keys = self
            .custom_settings
            .iter()
            .map(|setting| setting.key.as_str())
            .filter(|key| matches_terms(&key.to_lowercase()));
        builtin_keys.chain(custom_keys).collect()
    }

    /// Renders search results as in-page links, so that unsaved input is preserved.
    fn search_results(&self, language: Language) -> Html {
        let hits = self.matching_keys();
        html! {
            @if self.query.is_empty() {} @else if hits.is_empty() {
                p.soft { (language.say(msg::settings_no_matching_settings_for))
                    a href="/manage/policies" { (language.say(msg::settings_policies)) } "." }
            } @else {
                ul.card.lines.hits {
                    @for key in hits {
                        li {
                            a href={ "#" (url_encode(key)) } { (form::field(key).map_or(key, |spec| language.say(spec.name))) }
                            " " span.code.soft { (key) }
                            @if let Some(row) = self.rows().find(|row| row.key == key && row.spec.input != Input::Secret) {
                                span.soft.value { (row.spec.display_value(language, &row.value)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn table_of_contents(&self, language: Language) -> Html {
        html! {
            nav.contents aria-label=(language.say(msg::settings_on_page)) {
                @for (group, _) in self.groups.iter().filter(|(group, _)| self.is_main(group)) { a href={ "#" (group.id) } { (language.say(group.name)) } }
                a href="#others" { (language.say(msg::settings_other_settings)) }
            }
        }
    }

    fn is_main(&self, group: &Group) -> bool {
        self.has_linotp_callers || group.id != LINOTP_GROUP
    }

    fn section(&self, language: Language, group: &Group, rows: &[Row]) -> Html {
        html! {
            section #(group.id) {
                h2 { (language.say(group.name)) }
                @if !language.say(group.description).is_empty() { p.soft { (language.say(group.description)) } }
                @if group.id == "time" {
                    p.soft { (say!(language, settings_current_time_in_zone, local_time = self.local_time)) }
                }
                @for row in rows { (row.render(self.editor, self.problem(&row.key))) }
            }
        }
    }

    fn fields(&self, language: Language) -> Html {
        html! {
            fieldset disabled[!self.may_write] {
                @for (group, rows) in self.groups {
                    @let section = self.section(language, group, rows);
                    @if self.is_main(group) { (section) } @else {
                        @let is_open = rows.iter().any(|row| row.is_changed || self.problem(&row.key).is_some());
                        (more(language, is_open, &html! { (section) (subscription_link(language)) }))
                    }
                }
                (self.custom_section(language))
            }
            @if self.may_write {
                div.save {
                    button.button.main name="action" value="save" { (language.say(msg::common_save)) }
                    span.soft.small {
                        (language.say(msg::settings_only_changed_fields_saved))
                    }
                }
            }
        }
    }

    fn custom_section(&self, language: Language) -> Html {
        let input = |name, problem| self.editor.input(&Field::new(name, "", Control::Text), problem);
        html! {
            section #others {
                h2 { (language.say(msg::settings_other_settings)) }
                p.soft {
                    (language.say(msg::settings_rarely_used_settings_and))
                }
                @for setting in self.custom_settings { (custom_setting(self.editor, setting, self.problem(&setting.key))) }
                @if self.may_write {
                    div.setting #new {
                        div {
                            label for="new-key" { (language.say(msg::settings_new_setting_name)) }
                            (input("new-key", self.problems.new_setting.as_deref()))
                            @if let Some(problem) = &self.problems.new_setting { p.problem #new-key-problem { (problem) } }
                        }
                        div {
                            label for="new-value" { (language.say(msg::settings_value)) }
                            (input("new-value", None))
                        }
                    }
                }
            }
        }
    }
}

fn subscription_link(language: Language) -> Html {
    html! {
        p.small { a href=(Tab::Subscription.url()) { (language.say(msg::settings_subscription_from_linotp_installation)) } }
    }
}

fn searchable_text(row: &Row) -> String {
    let texts =
        Language::ALL.map(|language| [language.say(row.spec.name), language.say(row.spec.help)].join(" "));
    format!("{} {}", row.key, texts.join(" ")).to_lowercase()
}

/// Points out an unreadable value or a misspelled key. `stored` is `None` if the value is encrypted.
fn stored_value_warning(language: Language, key: &str, stored: Option<&str>) -> Html {
    let warning = match find(key) {
        _ if key == "selfservice.url" && stored.is_some_and(has_path) => {
            Some(language.localize(&public_url_path().message))
        }
        Some(row) if needs_plaintext(key) && stored.and_then(|text| row.parse(text)).is_none() => {
            Some(language.localize(&unreadable(key, row.effective(stored).as_deref()).message))
        }
        Some(_) => None,
        None => nearest_key(key).map(|known| say!(language, settings_tessera_does_not_use, known)),
    };
    html! { @if let Some(warning) = warning { p.problem { (warning) } } }
}

fn removal_checkbox(editor: &Editor, key: &str) -> Html {
    editor.input(
        &Field::new(&format!("drop:{key}"), editor.language.say(msg::common_remove_label), Control::Checkbox),
        None,
    )
}

/// Keeps the value that the form first showed, so that a refused form does not later undo others' changes. After a
/// conflict, the administrator has been told the new value, and may overwrite it.
fn original_input(editor: &Editor, key: &str, stored: &str) -> Html {
    let shows_input = editor.refusal.as_ref().and_then(Refusal::parameter) != Some(key);
    editor.input(&Field { shows_input, ..Field::hidden(&format!("was:{key}"), stored) }, None)
}

const fn secret_placeholder(language: Language, is_stored: bool) -> &'static str {
    if is_stored { language.say(msg::settings_stored_type_replace) } else { "" }
}

impl Row {
    fn render(&self, editor: &Editor, problem: Option<&str>) -> Html {
        let language = editor.language;
        let (spec, name) = (self.spec, field_name(&self.key));
        let help = language.say(spec.help);
        let default = spec.display_value(language, &self.default);
        html! {
            div.setting.changed[self.is_changed] id=(self.key) {
                div {
                    label for=(name) { (language.say(spec.name)) } " " span.code.soft { (self.key) }
                    @if !help.is_empty() { p.soft id={ (name) "-help" } { (help) } }
                    (stored_value_warning(language, &self.key, (!self.has_secret).then_some(&self.original_value)))
                    @if let Some(problem) = problem { p.problem id={ (name) "-problem" } { (problem) } }
                }
                div {
                    (editor.input(&self.field(language, &name), problem))
                    @if spec.input == Input::Zone {
                        // Omit the `Etc/GMT+1` style of name, whose sign is the opposite of what people expect.
                        datalist #zones { @for name in Zone::iana_names().filter(|name| !name.starts_with("Etc/")) { option value=(name) {} } }
                    }
                    @if self.has_secret {
                        (removal_checkbox(editor, &self.key))
                    } @else if spec.input != Input::Secret && self.has_default {
                        span.soft.small {
                            @if self.is_changed { b { (language.say(msg::settings_changed)) } " " }
                            (language.say(msg::settings_default)) (default)
                        }
                    }
                }
                (original_input(editor, &self.key, &self.original_value))
            }
        }
    }

    fn field<'a>(&self, language: Language, name: &'a str) -> Field<'a> {
        let options = self.spec.options(language).into_iter();
        // An empty value that is not offered must not turn into the first option.
        let is_unlisted = self.value.is_empty() && options.clone().all(|(value, _)| !value.is_empty());
        let options = options.chain(is_unlisted.then_some(("", "")));
        let control = match self.spec.input {
            // A checkbox could not show an invalid value.
            Input::Switch if matches!(self.value.as_str(), "True" | "False") => Control::Checkbox,
            Input::Switch | Input::Choice(_) | Input::Language => Control::Choice(options.collect()),
            Input::Text if matches!(self.spec.value_type, ValueType::Number(0.., _)) => Control::Number,
            Input::Text | Input::Networks | Input::Zone => Control::Text,
            Input::Secret => Control::Secret,
            Input::Lines => Control::Lines,
        };
        Field {
            placeholder: secret_placeholder(language, self.has_secret),
            suggestions: if self.spec.input == Input::Zone { "zones" } else { "" },
            ..Field::new(name, language.say(msg::settings_on), control)
                .value(&self.value)
                .help(language.say(self.spec.help))
        }
    }
}

fn custom_setting(
    editor: &Editor,
    StoredSetting { key, value }: &StoredSetting,
    problem: Option<&str>,
) -> Html {
    let (language, name, original) = (editor.language, field_name(key), value.as_deref().unwrap_or_default());
    let control = match value {
        None => Control::Secret,
        Some(text) if text.contains('\n') => Control::Lines,
        Some(_) => Control::Text,
    };
    let placeholder = secret_placeholder(language, value.is_none());
    let field = Field { placeholder, ..Field::new(&name, "", control).value(original) };
    html! {
        div.setting id=(key) {
            div {
                label.code for=(name) { (key) }
                (stored_value_warning(language, key, value.as_deref()))
                @if let Some(problem) = problem { p.problem id={ (name) "-problem" } { (problem) } }
            }
            div { (editor.input(&field, problem)) (removal_checkbox(editor, key)) }
            (original_input(editor, key, original))
        }
    }
}
