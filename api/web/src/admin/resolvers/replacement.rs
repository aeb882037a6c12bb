//! Previews and replaces a resolver.

use tessera_core::decide::users::resolver::{ReplaceResolver, ResolverReplacement};

use super::view::resolver_url;
use crate::admin::context::AdminContext;
use crate::prelude::*;

/// The number of names in one list. `tessera resolver replace --json` has all.
const NAMES_MAX: usize = 500;

pub(super) async fn page(
    call: &Call,
    ctx: &AdminContext,
    old: &str,
    dry_run: bool,
) -> Result<Reply, Failure> {
    let (new, language) = (call.params.get_owned("to").unwrap_or_default(), ctx.language);
    let force = call.params.flag("force")? == Some(true);
    let request = ReplaceResolver { from: old.to_owned(), to: new.clone(), dry_run, force };
    let result = call.run_as_action("tools/replace_resolver", request).await?;
    let title = match dry_run {
        true => say!(language, resolver_replace_old_with_new, old, new),
        false => say!(language, resolver_new_replaced_old, new, old),
    };
    let content = html! {
        (report(language, &result))
        @if dry_run {
            (hidden_input("to", &new))
            @if result.objection.is_some() {
                label.tick {
                    input type="checkbox" name="force" value="true" required;
                    span { (language.say(msg::resolver_replace_in_spite_these)) }
                }
            }
            (dialog_buttons(language, "main", "replace", language.say(msg::resolver_replace), &resolver_url(old)))
        } @else {
            div.buttons { (button("main", &resolver_url(&new), None, language.say(msg::common_done))) }
        }
    };
    let form = ctx.form(&resolver_url(old)).wrap("card stack", &content);
    Ok(ctx.page(&title, &html! { div.work.undo { h1 { (title) } (form) } }, None))
}

fn report(language: Language, result: &ResolverReplacement) -> Html {
    let logins = |wanted: bool| -> Vec<String> {
        let users = result.unmatched_users.iter().filter(|user| user.has_tokens == wanted);
        users.map(|user| user.login.clone()).collect()
    };

    let groups: Vec<_> =
        result.unmatched_groups.iter().map(|one| format!("{} ({})", one.group, one.used_by)).collect();
    let differences = result
        .differences
        .iter()
        .map(|one| format!("{} ({}: {})", one.subject, one.users, one.examples.join(", ")))
        .collect();
    let changed = [
        (language.say(msg::common_realms), &result.realms),
        (language.say(msg::common_applications), &result.applications),
        (language.say(msg::common_policies), &result.policies),
        (language.say(msg::common_roles), &result.roles),
    ];
    let problems = [
        (language.say(msg::resolver_token_owners_without_match), &logins(true)),
        (language.say(msg::resolver_other_users_without_match), &logins(false)),
        (language.say(msg::resolver_groups_without_match), &groups),
        (language.say(msg::resolver_roles_end), &result.ended_roles),
        (language.say(msg::resolver_rules_apply_other_users), &differences),
    ];
    html! {
        p { (say!(language, resolver_tokens_tokens_moved_tokens, tokens = result.tokens, tokens_left = result.tokens_left)) }
        @for (label, names) in changed { (list("", label, names)) }
        @for (label, names) in problems { (list("problem", label, names)) }
        @if !groups.is_empty() {
            p.problem { (language.say(msg::resolver_group_without_match_admits)) }
        }
    }
}

fn list(class: &str, label: &str, names: &[String]) -> Html {
    let (shown, rest) = names.split_at(names.len().min(NAMES_MAX));
    html! {
        @if !names.is_empty() {
            p class=(class) { strong { (label) ":" } " " (shown.join(", ")) @if !rest.is_empty() { ", … (" (names.len()) ")" } }
        }
    }
}
