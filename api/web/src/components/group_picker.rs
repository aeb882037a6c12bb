//! An input that suggests the directory's groups, with their member counts.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_core::decide::directory::groups::{GroupList, ListedGroup};
use tessera_core::decide::rollout::group_list::SuggestGroups;
use tessera_core::policy::condition::user_list::escape_group;
use tessera_texts::{Language, msg, say};

/// Any other group can still be typed.
const SUGGESTIONS_MAX: usize = 1000;

/// Holds `None` if the groups could not be listed. The input works without them.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupPicker(pub(crate) Option<GroupList>);

impl GroupPicker {
    /// An empty `realm` means all realms. Does not wait for a slow directory.
    pub(crate) async fn load(call: &Call, realm: &str) -> Self {
        Self(call.run_as_action("admin/grouplist", SuggestGroups { realm: realm.to_owned() }).await.ok())
    }

    /// Renders a text input with the ID `name`.
    pub(crate) fn input(&self, language: Language, name: &str, value: &str) -> Html {
        let list = format!("{name}-groups");
        html! {
            input.input type="text" name=(name) id=(name) value=(value) list=(list) autocomplete="off" spellcheck="false";
            (self.suggestions(language, &list, false))
        }
    }

    /// Renders a `datalist`, and a hint if it lacks groups. A policy names them as `group:NAME`.
    pub(crate) fn suggestions(&self, language: Language, id: &str, is_for_policy: bool) -> Html {
        let is_complete =
            |list: &GroupList| list.unavailable_resolvers.is_empty() && list.groups.len() <= SUGGESTIONS_MAX;
        html! {
            datalist id=(id) {
                @if let Some(list) = &self.0 {
                    @for listed in list.groups.iter().take(SUGGESTIONS_MAX) {
                        option value={ @if is_for_policy { "group:" (escape_group(&listed.reference)) } @else { (listed.reference) } } { (listed.group.name) " · " (member_count(language, list, listed)) }
                    }
                }
            }
            @if !self.0.as_ref().is_some_and(is_complete) {
                span.help { (language.say(msg::group_not_all_groups_could)) }
            }
        }
    }
}

pub(crate) fn member_count(language: Language, list: &GroupList, listed: &ListedGroup) -> String {
    let count = listed.members;
    match list.is_complete_for(&listed.group.resolver) {
        true => say!(language, group_count_members, count),
        false => say!(language, group_at_least_count_members, count),
    }
}
