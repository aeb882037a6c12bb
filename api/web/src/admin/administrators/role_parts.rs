//! Renders the summary of an assigned role, and the button that changes it.

use maud::{Html, html};
use tessera_core::decide::admins::roles::{HolderStatus, RoleEntry, RoleHolder};
use tessera_core::policy::role::Holder;
use tessera_texts::{Language, msg, say};

use super::PAGE;
use crate::components::role::role_label;
use crate::components::{StatusStyle, button, url_encode};

pub(super) fn parameters(holder: &Holder) -> impl Iterator<Item = (&'static str, String)> {
    let RoleHolder { username, group, resolver, api_key } = holder.into();
    let all = [("username", username), ("group", group), ("resolver", resolver), ("api_key", api_key)];
    all.into_iter().filter_map(|(name, value)| Some((name, value?)))
}

pub(super) fn change_role_button(language: Language, holder: &Holder) -> Html {
    let query: Vec<String> =
        parameters(holder).map(|(name, value)| format!("{name}={}", url_encode(&value))).collect();
    button("", &format!("{PAGE}?ask=role&{}", query.join("&")), None, language.say(msg::admin_change_role))
}

pub(super) fn role_summary(language: Language, entry: &RoleEntry) -> Html {
    let realms: Vec<&str> = entry.realms.iter().map(|realm| realm.as_str()).collect();
    html! {
        p {
            (role_label(language, entry.role))
            span.soft { " · " @if realms.is_empty() { (language.say(msg::admin_all_realms)) } @else { (realms.join(", ")) } }
        }
        @match &entry.status {
            HolderStatus::Present => {}
            HolderStatus::Renamed(login) => { p.soft { (say!(language, admin_renamed_login, login)) } }
            HolderStatus::Gone => {
                p { (StatusStyle::Warn.badge(&language.say(msg::admin_no_effect))) }
                p.soft { (language.say(msg::admin_account_had_role_gone)) }
            }
            HolderStatus::Unknown => { p { (StatusStyle::Warn.badge(&language.say(msg::admin_account_status_unknown))) } }
        }
        @if entry.is_modified { p { (StatusStyle::Warn.badge(&language.say(msg::admin_policies_edited))) } }
        @if !entry.other_policies.is_empty() {
            p { (StatusStyle::Warn.badge(&language.say(msg::admin_extra_permissions))) }
            @for name in &entry.other_policies {
                p.tick { a.code href={ "/manage/policies?q=" (url_encode(name.as_str())) } { (name) } }
            }
        }
    }
}
