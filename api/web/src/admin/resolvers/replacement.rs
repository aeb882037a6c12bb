//! Previews and replaces a resolver.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::Reply;
use tessera_api_http::say;
use tessera_core::decide::users::resolver::{ReplaceResolver, Replacement};

use super::view::resolver_url;
use crate::admin::context::AdminContext;
use crate::components::form::dialog_buttons;
use crate::components::{Form, button, hidden_input};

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
    let request = ReplaceResolver { from: Some(old.to_owned()), to: Some(new.clone()), dry_run, force };
    let result = call.run_as_action("tools/replace_resolver", request).await?;
    let title = match dry_run {
        true => say!(language, "Replace {old} with {new}?", "{old} durch {new} ersetzen?"),
        false => say!(language, "{new} has replaced {old}", "{new} hat {old} ersetzt"),
    };
    let content = html! {
        (report(language, &result))
        @if dry_run {
            (hidden_input("to", &new))
            @if result.objection().is_some() {
                label.tick {
                    input type="checkbox" name="force" value="true" required;
                    span { (language.say("Replace it in spite of these problems",
                        "Trotz dieser Probleme ersetzen")) }
                }
            }
            (dialog_buttons(language, "main", "replace", language.say("Replace", "Ersetzen"), &resolver_url(old)))
        } @else {
            div.buttons { (button("main", &resolver_url(&new), None, language.say("Done", "Fertig"))) }
        }
    };
    let form = Form { action: &resolver_url(old), csrf: &ctx.csrf }.wrap("card stack", &content);
    Ok(ctx.page(&title, &html! { div.work.undo { h1 { (title) } (form) } }, None))
}

fn report(language: Language, result: &Replacement) -> Html {
    let logins = |wanted: bool| -> Vec<String> {
        result
            .unmatched_users
            .iter()
            .filter(|(_, has_tokens)| *has_tokens == wanted)
            .map(|(login, _)| login.clone())
            .collect()
    };
    let realms = result.realms.iter().map(ToString::to_string).collect();
    let groups: Vec<_> =
        result.unmatched_groups.iter().map(|(group, user)| format!("{group} ({user})")).collect();
    let differences = result
        .differences
        .iter()
        .map(|one| format!("{} ({}: {})", one.subject, one.users, one.examples.join(", ")))
        .collect();
    let changed = [
        (language.say("Realms", "Realms"), &realms),
        (language.say("Applications", "Anwendungen"), &result.applications),
        (language.say("Policies", "Richtlinien"), &result.policies),
        (language.say("Roles", "Rollen"), &result.roles),
    ];
    let problems = [
        (language.say("Token owners without a match", "Token-Besitzer ohne Entsprechung"), &logins(true)),
        (language.say("Other users without a match", "Weitere Benutzer ohne Entsprechung"), &logins(false)),
        (language.say("Groups without a match", "Gruppen ohne Entsprechung"), &groups),
        (language.say("Roles that end", "Rollen, die enden"), &result.ended_roles),
        (
            language.say("Rules that apply to other users", "Regeln, die für andere Benutzer gelten"),
            &differences,
        ),
    ];
    html! {
        p { (say!(language, "Tokens: {0} moved, {1} left behind.", "Token: {0} verschoben, {1} bleiben zurück.", result.tokens, result.tokens_left)) }
        @for (label, names) in changed { (list("", label, names)) }
        @for (label, names) in problems { (list("problem", label, names)) }
        @if !groups.is_empty() {
            p.problem { (language.say("A group without a match admits nobody. A policy that restricts it rejects its members, users whom the old resolver lacks, and everyone while that is down. Create the group or edit the rule.",
                "Eine Gruppe ohne Entsprechung lässt niemanden zu. Eine Richtlinie, die sie einschränkt, lehnt ihre Mitglieder ab, ebenso im alten Resolver fehlende Benutzer und bei dessen Ausfall alle. Legen Sie die Gruppe an, oder ändern Sie die Regel.")) }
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
