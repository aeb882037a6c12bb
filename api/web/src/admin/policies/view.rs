//! Renders the policy list and the read-only view of a policy.

use std::sync::Arc;

use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::policy::LostRights;
use tessera_core::policy::form::Entry;
use tessera_core::policy::import_export::export;
use tessera_core::policy::{Policy, PolicyFields};

use super::action_labels::{action_sentence, capitalize, permission_label};
use super::condition_labels::{conditions_summary, is_admin_scope};
use super::draft::actions_of;
use super::lost_rights::{self, scope_label};
use super::{NEW_POLICY_PATH, templates};
use crate::admin::context::AdminContext;
use crate::admin::forms::switch_value;
use crate::admin::tokens::view::search;
use crate::components::impact;
use crate::components::item_url::item_url;
use crate::components::role::role_label;
use crate::prelude::*;

pub(crate) const POLICIES_PATH: &str = "/manage/policies";
pub(super) const IMPORT_PATH: &str = "/manage/policies/import";
const EXPORT_URL: &str = "/system/getPolicy/policy.cfg?export=true&display_inactive=1";

/// Maximum number of policies listed. The rest can be found by searching.
const MAX_LISTED: usize = 250;

/// The headings of the list, in order.
const TOPICS: [Label; 7] = [
    msg::common_authentication,
    msg::common_tokens,
    msg::common_administrators,
    msg::common_self_service,
    msg::policy_other,
    msg::common_roles,
    msg::common_disabled,
];

fn topic_of(policy: &Policy) -> Label {
    match &*policy.fields.scope {
        _ if !policy.fields.active => msg::common_disabled,
        _ if policy.role.is_some() => msg::common_roles,
        "authentication" | "authorization" => msg::common_authentication,
        "enrollment" | "gettoken" | "notification" => msg::common_tokens,
        "selfservice" => msg::common_self_service,
        scope if is_admin_scope(scope) => msg::common_administrators,
        _ => msg::policy_other,
    }
}

pub(crate) fn url(name: &str) -> String {
    item_url(POLICIES_PATH, name)
}

pub(crate) fn title(language: Language, policy: &Policy) -> String {
    if let Some((assignment, scope)) = policy.role.as_ref().zip(policy.scope) {
        return format!("{}: {}", role_label(language, assignment.role), scope_label(language, scope));
    }
    if let Some(title) = templates::title(language, policy) {
        return title.to_owned();
    }
    let (scope, actions) = (&policy.fields.scope, actions_of(policy));
    let rights: Option<Vec<_>> =
        actions.iter().map(|entry| permission_label(language, scope, &entry.key)).collect();
    match (rights.as_deref(), sentences(language, policy).as_slice()) {
        (_, []) => policy.name.to_string(),
        (Some([first, second, others @ ..]), _) if others.len() > 1 => {
            let visible = capitalize(&format!("{first}, {second}"));
            say!(language, policy_visible_and_remaining_more, visible, remaining = others.len())
        }
        (Some(rights), _) => capitalize(&rights.join(", ")),
        (None, few @ ([_] | [_, _])) => few.join(". "),
        (None, [first, others @ ..]) => {
            say!(language, policy_first_and_count_more, first, count = others.len())
        }
    }
}

fn sentences(language: Language, policy: &Policy) -> Vec<String> {
    let sentence = |entry: &Entry| action_sentence(language, &policy.fields.scope, &entry.key, &entry.value);
    actions_of(policy).iter().map(sentence).collect()
}

/// Returns true if every word of `query` occurs in the displayed or stored text.
fn matches(language: Language, policy: &Policy, query: &str) -> bool {
    let PolicyFields { scope, user, realm, client, .. } = &policy.fields;
    let mut texts = sentences(language, policy);
    texts.extend(actions_of(policy).into_iter().flat_map(|entry| [entry.key, entry.value]));
    texts.extend([conditions_summary(language, policy), title(language, policy)]);
    let text = format!("{} {scope} {user} {realm} {client} {}", policy.name, texts.join(" ")).to_lowercase();
    query.to_lowercase().split_whitespace().all(|word| text.contains(word))
}

/// Returns the name and the stored text of each field.
pub(super) fn columns(fields: &PolicyFields) -> impl Iterator<Item = (&'static str, &str)> {
    let PolicyFields { scope, action, user, realm, client, time, active } = fields;
    let texts: [&str; 7] = [scope, action, user, realm, client, time, switch_value(*active)];
    ["scope", "action", "user", "realm", "client", "time", "active"].into_iter().zip(texts)
}

/// Returns the name and both values of each field that differs.
pub(crate) fn differences(one: &PolicyFields, other: &PolicyFields) -> Vec<(&'static str, String, String)> {
    let changed = columns(one).zip(columns(other)).filter(|(one, other)| one != other);
    changed.map(|((name, one), (_, other))| (name, one.to_owned(), other.to_owned())).collect()
}

#[derive(Default)]
pub(crate) struct PolicyList {
    all: Vec<Arc<Policy>>,
    matching: Vec<Arc<Policy>>,
    query: String,
    may_write: bool,
}

impl PolicyList {
    pub(crate) fn new(ctx: &AdminContext, all: Vec<Arc<Policy>>, query: &str) -> Self {
        let matching = all.iter().filter(|policy| matches(ctx.language, policy, query)).cloned().collect();
        Self { all, matching, query: query.to_owned(), may_write: ctx.may_write() }
    }

    /// Returns the policy if a search has found no other.
    pub(crate) fn only_match(&self) -> Option<&Policy> {
        let [only] = self.matching.as_slice() else { return None };
        (!self.query.is_empty()).then_some(&**only)
    }

    pub(super) fn get(&self, name: &str) -> Option<&Policy> {
        self.all.iter().find(|policy| policy.name.as_str() == name).map(AsRef::as_ref)
    }

    /// Returns an unused policy name derived from `text`.
    pub(crate) fn unused_name(&self, text: &str) -> String {
        let is_name_char = |c: &char| c.is_ascii_alphanumeric() || *c == '_';
        let base: String = text.chars().take_while(is_name_char).collect();
        let base = if base.is_empty() { "policy".to_owned() } else { base };
        let mut names =
            std::iter::once(base.clone()).chain((2_u64..).map(|number| format!("{base}_{number}")));
        names.find(|name| self.get(name).is_none()).unwrap_or(base)
    }

    /// Renders the list as a sidebar next to `content`.
    pub(crate) fn render_sidebar(&self, language: Language, selected: Option<&str>, content: &Html) -> Html {
        html! { div.rules { (self.index(language, selected, true)) div.rule-page { (content) } } }
    }

    /// Renders the list as the main content. `content` appears next to it on wide screens.
    pub(crate) fn render_main(&self, language: Language, content: &Html) -> Html {
        html! { div.rules.alone { (self.index(language, None, false)) div.rule-page { (content) } } }
    }

    fn index(&self, language: Language, selected: Option<&str>, has_title: bool) -> Html {
        let current_url = selected.map_or_else(|| POLICIES_PATH.to_owned(), url);
        let title = language.say(msg::common_policies);
        html! {
            nav.index aria-label=(title) {
                div.head {
                    @if has_title { h2 { a href=(POLICIES_PATH) { (title) } } } @else { h1 { (title) } }
                    @if self.may_write {
                        a.button.round href=(NEW_POLICY_PATH) aria-label=(language.say(msg::common_new_policy)) { (Icon::PLUS) }
                    }
                }
                (search(language, &current_url, (&self.query, !has_title), language.say(msg::policy_name_action_user_or)))
                @if !has_title { h2.hidden { (language.say(msg::policy_by_topic)) } }
                div.groups #found { (self.groups(language, selected)) }
                footer.soft.small {
                    @if self.may_write { a href=(IMPORT_PATH) { (language.say(msg::policy_import)) } }
                    @if !self.matching.is_empty() { a href=(EXPORT_URL) download { (language.say(msg::policy_export_all)) } }
                }
            }
        }
    }

    fn groups(&self, language: Language, selected: Option<&str>) -> Html {
        let (visible, hidden) = self.matching.split_at(self.matching.len().min(MAX_LISTED));
        html! {
            @for topic in TOPICS {
                @let group: Vec<_> = visible.iter().filter(|policy| topic_of(policy) == topic).collect();
                @if !group.is_empty() {
                    h3 { (language.say(topic)) }
                    ul { @for policy in group { li { (row(language, policy, selected)) } } }
                }
            }
            @if !hidden.is_empty() { p.soft { (say!(language, policy_hidden_more_use_search, hidden = hidden.len())) } }
            @if visible.is_empty() {
                p.soft {
                    @if self.query.is_empty() { (language.say(msg::policy_no_policies_yet)) }
                    @else { (language.say(msg::policy_no_matching_policies)) }
                }
            }
        }
    }
}

fn row(language: Language, policy: &Policy, selected: Option<&str>) -> Html {
    html! {
        a href=(url(policy.name.as_str())) aria-current=[(Some(policy.name.as_str()) == selected).then_some("true")] {
            b { (title(language, policy)) }
            span.soft { (conditions_summary(language, policy)) @if policy.role.is_none() { " · " span.code { (policy.name) } } }
        }
    }
}

pub(crate) fn read_only_view(language: Language, policy: &Policy) -> Html {
    let PolicyFields { active, scope, user, realm, client, time, .. } = &policy.fields;
    let facts: [(&str, &str); 5] =
        [("scope", scope), ("user", user), ("realm", realm), ("client", client), ("time", time)];
    html! {
        article.rule {
            header.head {
                h1 { (title(language, policy)) " " span.code.soft { (policy.name) } }
                (status_badge(language, *active))
            }
            p { (capitalize(&conditions_summary(language, policy))) ":" }
            ul.told { @for sentence in sentences(language, policy) { li { (sentence) "." } } }
            dl.facts { @for (name, value) in facts { dt { (name) } dd.code { (value) } } }
        }
    }
}

pub(crate) fn confirm_removal(
    ctx: &AdminContext,
    policy: &Policy,
    lost: &LostRights,
    impact: Option<&Impact>,
) -> Html {
    let (language, conditions) = (ctx.language, conditions_summary(ctx.language, policy));
    let buttons = html! {
        (action_button(ctx, policy, "stop", "remove", msg::common_delete))
        (cancel_button(language, &url(policy.name.as_str())))
    };
    let question = say!(language, common_delete_name, name = policy.name);
    let text = say!(language, policy_title_will_no_longer, title = title(language, policy), conditions);
    let note = Note::new(Tone::Error, &question, &text).with_buttons(buttons);
    let impact = impact.map(|impact| impact::render(language, impact)).unwrap_or_default();
    html! { div.rule { (lost_rights::warning(language, lost)) (impact) (note.banner()) } }
}

/// Renders a button that has no effect once someone else has changed the policy.
pub(crate) fn action_button(
    ctx: &AdminContext,
    policy: &Policy,
    class: &str,
    action: &str,
    text: Label,
) -> Html {
    let content = html! {
        (hidden_input("seen", &export([policy])))
        button.button.(class) name="action" value=(action) { (ctx.say(text)) }
    };
    ctx.form(&url(policy.name.as_str())).wrap("", &content)
}

pub(crate) fn status_badge(language: Language, active: bool) -> Html {
    let (style, text) = match active {
        true => (StatusStyle::Healthy, language.say(msg::common_enabled)),
        false => (StatusStyle::Off, language.say(msg::common_disabled)),
    };
    style.badge(&text)
}
