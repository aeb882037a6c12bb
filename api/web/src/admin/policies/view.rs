//! Renders the policy list and the read-only view of a policy.

use maud::{Html, html};
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::policy::LostRights;
use tessera_core::policy::Scope;
use tessera_texts::{Language, msg, say};

use super::action_labels::{self, action_sentence};
use super::lost_rights::{self, scope_label};
use super::model::Policy;
use super::{NEW_POLICY_PATH, condition_labels, templates};
use crate::admin::tokens::view::search;
use crate::components::item_url::item_url;
use crate::components::role::role_label;
use crate::components::{Form, Icon, Note, StatusStyle, Tone, cancel_button, hidden_input, impact};

pub(crate) const POLICIES_PATH: &str = "/manage/policies";
pub(super) const IMPORT_PATH: &str = "/manage/policies/import";
const EXPORT_URL: &str = "/system/getPolicy/policy.cfg?export=true&display_inactive=1";

/// Maximum number of policies listed. The rest can be found by searching.
const MAX_LISTED: usize = 250;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Login,
    Tokens,
    Administrators,
    Selfservice,
    Others,
    Roles,
    Off,
}

impl Topic {
    const ALL: [Self; 7] = [
        Self::Login,
        Self::Tokens,
        Self::Administrators,
        Self::Selfservice,
        Self::Others,
        Self::Roles,
        Self::Off,
    ];

    fn for_policy(policy: &Policy) -> Self {
        match policy.scope.as_str() {
            _ if !policy.active => Self::Off,
            _ if policy.role.is_some() => Self::Roles,
            "authentication" | "authorization" => Self::Login,
            "enrollment" | "gettoken" | "notification" => Self::Tokens,
            "selfservice" => Self::Selfservice,
            scope if condition_labels::is_admin_scope(scope) => Self::Administrators,
            _ => Self::Others,
        }
    }

    const fn name(self, language: Language) -> &'static str {
        match self {
            Self::Login => language.say(msg::common_authentication),
            Self::Tokens => language.say(msg::common_tokens),
            Self::Administrators => language.say(msg::common_administrators),
            Self::Selfservice => language.say(msg::common_self_service),
            Self::Others => language.say(msg::policy_other),
            Self::Roles => language.say(msg::common_roles),
            Self::Off => language.say(msg::common_disabled),
        }
    }
}

pub(crate) fn url(name: &str) -> String {
    item_url(POLICIES_PATH, name)
}

impl Policy {
    pub(crate) fn title(&self, language: Language) -> String {
        if let Some((assignment, scope)) = self.role.as_ref().zip(Scope::named(&self.scope)) {
            return format!("{}: {}", role_label(language, assignment.role), scope_label(language, scope));
        }
        if let Some(title) = templates::title(language, self) {
            return title.to_owned();
        }
        let Some(((action, value), others)) = self.actions.split_first() else { return self.name.clone() };
        let rights: Vec<String> = self
            .actions
            .iter()
            .filter_map(|(name, _)| action_labels::permission_label(language, &self.scope, name))
            .collect();
        if rights.len() == self.actions.len() {
            let visible = rights.iter().take(2).cloned().collect::<Vec<_>>().join(", ");
            let remaining = rights.len().saturating_sub(2);
            return match remaining {
                0 => action_labels::capitalize(&visible),
                1 => action_labels::capitalize(&rights.join(", ")),
                _ => say!(
                    language,
                    policy_visible_and_remaining_more,
                    visible = action_labels::capitalize(&visible),
                    remaining
                ),
            };
        }
        let first = action_sentence(language, &self.scope, action, value);
        match others {
            [] => first,
            [(action, value)] => {
                format!("{first}. {}", action_sentence(language, &self.scope, action, value))
            }
            _ => {
                say!(language, policy_first_and_count_more, first, count = others.len())
            }
        }
    }

    pub(crate) fn conditions_summary(&self, language: Language) -> String {
        condition_labels::summarize(language, self)
    }

    /// Returns true if every word of `query` occurs in the displayed or stored text.
    pub(crate) fn matches(&self, language: Language, query: &str) -> bool {
        let actions = self.actions.iter().flat_map(|(name, value)| {
            [name.clone(), value.clone(), action_sentence(language, &self.scope, name, value)]
        });
        let texts = [&self.name, &self.scope, &self.user, &self.realm, &self.client].map(Clone::clone);
        let text = actions
            .chain(texts)
            .chain([self.conditions_summary(language), self.title(language)])
            .collect::<Vec<_>>()
            .join(" ")
            .to_lowercase();
        query.to_lowercase().split_whitespace().all(|word| text.contains(word))
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Policies<'a> {
    pub(crate) list: &'a [Policy],
    pub(crate) query: &'a str,
    /// URL of the current page, used as the target of the search form.
    pub(crate) current_url: &'a str,
    pub(crate) selected: &'a str,
    pub(crate) may_write: bool,
}

impl Policies<'_> {
    /// Renders the list as a sidebar next to `content`.
    pub(crate) fn render_sidebar(&self, language: Language, content: &Html) -> Html {
        html! {
            div.rules { (self.index(language, true)) div.rule-page { (content) } }
        }
    }

    /// Renders the list as the main content. `content` appears next to it on wide screens.
    pub(crate) fn render_main(&self, language: Language, content: &Html) -> Html {
        html! {
            div.rules.alone { (self.index(language, false)) div.rule-page { (content) } }
        }
    }

    fn index(&self, language: Language, has_title: bool) -> Html {
        let title = language.say(msg::common_policies);
        html! {
            nav.index aria-label=(title) {
                div.head {
                    @if has_title { h2 { a href=(POLICIES_PATH) { (title) } } } @else { h1 { (title) } }
                    @if self.may_write {
                        a.button.round href=(NEW_POLICY_PATH) aria-label=(language.say(msg::common_new_policy)) { (Icon::Plus) }
                    }
                }
                (search(language, self.current_url, (self.query, !has_title), language.say(msg::policy_name_action_user_or)))
                @if !has_title { h2.hidden { (language.say(msg::policy_by_topic)) } }
                div.groups #found { (self.groups(language)) }
                footer.soft.small {
                    @if self.may_write { a href=(IMPORT_PATH) { (language.say(msg::policy_import)) } }
                    @if !self.list.is_empty() { a href=(EXPORT_URL) download { (language.say(msg::policy_export_all)) } }
                }
            }
        }
    }

    fn groups(&self, language: Language) -> Html {
        let visible = self.list.get(..MAX_LISTED).unwrap_or(self.list);
        let policies_for = |topic| {
            visible.iter().filter(move |policy| Topic::for_policy(policy) == topic).collect::<Vec<_>>()
        };
        let groups = Topic::ALL.map(|topic| (topic, policies_for(topic)));
        let hidden = self.list.len() - visible.len();
        html! {
            @for (topic, group) in groups.iter().filter(|(_, group)| !group.is_empty()) {
                h3 { (topic.name(language)) }
                ul { @for policy in group { li { (self.row(language, policy)) } } }
            }
            @if hidden > 0 { p.soft { (say!(language, policy_hidden_more_use_search, hidden)) } }
            @if visible.is_empty() {
                p.soft {
                    @if self.query.is_empty() { (language.say(msg::policy_no_policies_yet)) }
                    @else { (language.say(msg::policy_no_matching_policies)) }
                }
            }
        }
    }

    fn row(&self, language: Language, policy: &Policy) -> Html {
        html! {
            a href=(url(&policy.name)) aria-current=[(policy.name == self.selected).then_some("true")] {
                b { (policy.title(language)) }
                span.soft { (policy.conditions_summary(language)) @if policy.role.is_none() { " · " span.code { (policy.name) } } }
            }
        }
    }
}

pub(crate) fn read_only_view(language: Language, policy: &Policy) -> Html {
    let detail_row = |name: &str, value: &str| html! { dt { (name) } dd.code { (value) } };
    html! {
        article.rule {
            header.head {
                h1 { (policy.title(language)) " " span.code.soft { (policy.name) } }
                (status_badge(language, policy.active))
            }
            p { (action_labels::capitalize(&policy.conditions_summary(language))) ":" }
            ul.told { @for (action, value) in &policy.actions { li { (action_sentence(language, &policy.scope, action, value)) "." } } }
            dl.facts {
                (detail_row("scope", &policy.scope))
                (detail_row("user", &policy.user))
                (detail_row("realm", &policy.realm))
                (detail_row("client", &policy.client))
                (detail_row("time", &policy.time))
            }
        }
    }
}

/// Renders the delete confirmation. `version` is the policy version being displayed, and is used to detect concurrent
/// edits.
pub(crate) fn confirm_removal(
    language: Language,
    policy: &Policy,
    version: &str,
    csrf: &str,
    lost: &LostRights,
    impact: Option<&Impact>,
) -> Html {
    let address = url(&policy.name);
    let conditions = policy.conditions_summary(language);
    let buttons = html! {
        (Form { action: &address, csrf }.wrap("", &html! {
            (hidden_input("seen", version))
            button.button.stop name="action" value="remove" { (language.say(msg::common_delete)) }
        }))
        (cancel_button(language, &address))
    };
    let note = Note {
        tone: Tone::Error,
        title: &say!(language, common_delete_name, name = policy.name),
        text: &say!(language, policy_title_will_no_longer, title = policy.title(language), conditions),
        buttons: Some(buttons),
    };
    let impact = impact.map(|impact| impact::render(language, impact)).unwrap_or_default();
    html! { div.rule { (lost_rights::warning(language, lost)) (impact) (note.banner()) } }
}

/// Renders the button that undoes enabling or disabling a policy. The button has no effect if the policy no longer
/// matches `version`.
pub(crate) fn render_undo(language: Language, name: &str, version: &str, action: &str, csrf: &str) -> Html {
    let address = url(name);
    let button = html! {
        (hidden_input("seen", version))
        button.button.bare name="action" value=(action) { (language.say(msg::common_undo_label)) }
    };
    Form { action: &address, csrf }.wrap("", &button)
}

pub(crate) fn status_badge(language: Language, active: bool) -> Html {
    let (style, text) = match active {
        true => (StatusStyle::Healthy, language.say(msg::common_enabled)),
        false => (StatusStyle::Off, language.say(msg::common_disabled)),
    };
    style.badge(&text)
}
