//! Imports users from a file, after a preview.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use tessera_api_ops::table_params::table_options;
use tessera_api_ops::user_import::read_users;
use tessera_core::decide::users::resolver::ImportUsers;
use tessera_core::import::managed_users::{ManagedUser, ParsedUsers, UserDiff, UserFileFormat, parse};
use tessera_core::import::table::TableOptions;
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::text::charset::decode_text;
use tessera_core::user::ResolverName;
use tessera_node::has_password;

use super::realm_assignment::{self, NameAndRealm};
use super::test_result::{SampleUser, render_failure, table};
use super::view::{ResolverType, form_url, user_count};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::token_import::problems::{file_error, table_fields};
use crate::components::{checkbox, extract_refusal, select_field};
use crate::prelude::*;

const SAMPLE_SIZE: usize = 5;
const PASSWD_FIELDS: usize = 7;
/// Maximum number of usernames listed per group.
const MAX_LISTED: usize = 12;

/// Imports into the `stored` resolver, or else into a new one.
pub(super) async fn handle_form(
    call: &Call,
    ctx: &AdminContext,
    stored: Option<&str>,
) -> Result<ControlFlow<Reply, Html>, Failure> {
    let (language, is_new) = (ctx.language, stored.is_none());
    let mut placement =
        realm_assignment::name_and_realm_fields(call, ResolverType::Imported, stored, !is_new).await?;
    let name = stored.unwrap_or(&placement.name).trim().to_owned();
    let outcome = match call.params.text("action") {
        Some("look") => Some(preview(call, language, &name).await),
        Some("import") => match import(call, ctx, &name, is_new).await {
            Ok(reply) => return Ok(ControlFlow::Break(reply)),
            Err(failure) => Some(Err(failure)),
        },
        _ => None,
    };
    let preview = match outcome {
        None => None,
        Some(Ok(preview)) => Some(Ok(preview)),
        Some(Err(failure)) => {
            let refusal = extract_refusal(failure)?;
            placement.problem = realm_assignment::name_or_realm_problem(language, &refusal);
            Some(Err(language.localize(&(&refusal).into())))
        }
    };
    // A full page load clears the file input.
    let must_reselect_file = !call.page_request.is_fragment && preview.is_some();
    let [encoding, columns, delimiter] =
        ["encoding", "columns", "delimiter"].map(|name| call.params.text(name).unwrap_or_default());
    let encodings =
        [("", ctx.say(msg::resolver_unicode_default)), ("windows-1252", "Windows (windows-1252)")];
    let file = html! { input.input type="file" name="file" id="file" accept=".csv,.txt,text/*" autofocus[must_reselect_file]; };
    Ok(ControlFlow::Continue(html! {
        form.question.store method="post" enctype="multipart/form-data" action=(form_url(ResolverType::Imported, stored)) {
            (hidden_input("csrf_token", &ctx.csrf))
            (field("file", ctx.say(msg::resolver_full_user_list), ctx.say(msg::resolver_one_user_per_line), None, &file))
            (checkbox("passwords_in_plaintext", "true", call.params.is_set("passwords_in_plaintext"), ctx.say(msg::resolver_passwords_in_plain_text)))
            details open[[encoding, columns, delimiter] != [""; 3]] {
                summary { (ctx.say(msg::common_advanced_options)) }
                (select_field("encoding", ctx.say(msg::common_file_encoding), &encodings, encoding))
                (table_fields(language, columns, delimiter))
            }
            (footer(language, preview.as_ref(), is_new.then_some(&placement), must_reselect_file))
        }
    }))
}

/// Renders the preview and the buttons. The script replaces only this part, which preserves the selected file.
fn footer(
    language: Language,
    preview: Option<&Result<Html, String>>,
    placement: Option<&NameAndRealm>,
    must_reselect_file: bool,
) -> Html {
    let is_valid = preview.is_some_and(Result::is_ok);
    let may_import = is_valid || placement.is_some_and(|placement| placement.problem.is_some());
    html! {
        div.end #end tabindex="-1" {
            @match preview {
                Some(Ok(preview)) => (preview),
                Some(Err(message)) if !may_import => (render_failure(language, &ResolverFailure::other(message))),
                Some(Err(_)) | None => {}
            }
            @if let Some(placement) = placement.filter(|_| may_import) { (placement.fields(language)) }
            @if must_reselect_file && may_import { p.problem { (language.say(msg::resolver_select_file_again_import)) } }
            div.buttons {
                @if may_import { button.button.main name="action" value="import" { (language.say(msg::common_import)) } }
                button.button.main[!is_valid] name="action" value="look" data-end="end" {
                    (language.say(if preview.is_some() { msg::common_refresh_preview } else { msg::common_preview }))
                }
            }
            @if preview.is_none() { p.soft.small { (language.say(msg::resolver_shows_which_users_would)) } }
        }
    }
}

async fn preview(call: &Call, language: Language, name: &str) -> Result<Html, Failure> {
    let ParsedUsers { users, ignored_columns } = uploaded_users(call, language, name, true).await?;
    let first = users.iter().take(SAMPLE_SIZE);
    let sample: Vec<_> = first.map(|user| SampleUser::new(&user.username, &user.attributes())).collect();
    let passwords = users.iter().filter(|user| has_password(user)).count();
    let changes = run(call, name, users, true).await?;
    Ok(html! {
        (render_changes(language, &changes, u64::try_from(passwords).unwrap_or(u64::MAX)))
        @if !ignored_columns.is_empty() { p { (language.say(msg::resolver_ignored_columns)) (ignored_columns.join(", ")) } }
        @if !sample.is_empty() { (table(language, &sample)) }
    })
}

async fn import(call: &Call, ctx: &AdminContext, name: &str, is_new: bool) -> Result<Reply, Failure> {
    let realm = if is_new { realm_assignment::selected_realm(call).await? } else { None };
    let users = uploaded_users(call, ctx.language, name, false).await?.users;
    run(call, name, users, false).await?;
    realm_assignment::finish(call, ctx, realm, Flash::new("people", name), is_new).await
}

async fn run(call: &Call, name: &str, users: Vec<ManagedUser>, dry_run: bool) -> Result<UserDiff, Failure> {
    let request = ImportUsers { resolver: name.into(), users: users.into(), ignores_case: None, dry_run };
    call.run_as_action("tools/import_users", request).await
}

/// Parses the uploaded users and hashes any plain-text passwords.
async fn uploaded_users(
    call: &Call,
    language: Language,
    name: &str,
    dry_run: bool,
) -> Result<ParsedUsers, Failure> {
    let file_bytes = call.params.file("file").map_or(0, <[u8]>::len);
    read_users(call, &ResolverName::from(name), dry_run, file_bytes, || read(call, language)).await
}

fn read(call: &Call, language: Language) -> Result<(ParsedUsers, UserFileFormat), Refusal> {
    let content = call.params.file("file").filter(|content| !content.is_empty());
    let content = content.ok_or_else(|| Refusal::Invalid(text!(resolver_no_file_chosen_or)))?;
    let encoding = call.params.text("encoding").unwrap_or_default();
    let text = decode_text(content.to_vec(), encoding).map_err(Refusal::Invalid)?;
    let options = TableOptions { is_linotp: false, ..table_options(&call.params)? };
    let form = if is_passwd(&text) { UserFileFormat::Passwd } else { UserFileFormat::Csv(options) };
    let parsed =
        parse(&text, &form).map_err(|error| Refusal::Invalid(file_error(language, &error).into()))?;
    Ok((parsed, form))
}

/// Detects the `/etc/passwd` format, where the first separator is a colon.
fn is_passwd(text: &str) -> bool {
    let mut lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
    lines.next().is_some_and(|line| {
        let mark = line.find([':', ',', ';', '\t']).and_then(|index| line.get(index..));
        mark.is_some_and(|rest| rest.starts_with(':')) && line.split(':').count() >= PASSWD_FIELDS
    })
}

fn render_changes(language: Language, changes: &UserDiff, passwords: u64) -> Html {
    let count = |logins: &BTreeMap<String, String>| {
        user_count(language, u64::try_from(logins.len()).unwrap_or(u64::MAX))
    };
    html! {
        dl.facts.changes {
            (render_login_group(language, &say!(language, resolver_count_added, count = count(&changes.created)), &changes.created))
            (render_login_group(language, &say!(language, resolver_count_changed, count = count(&changes.modified)), &changes.modified))
            @if !changes.deleted.is_empty() {
                dt.going { (say!(language, resolver_count_removed, count = count(&changes.deleted))) }
                dd {
                    (names(language, &changes.deleted))
                    span.help { (language.say(msg::resolver_these_users_not_in)) }
                }
            }
            @if !changes.updated.is_empty() { dt { (count(&changes.updated)) } dd { (language.say(msg::resolver_unchanged)) } }
            dt { (user_count(language, passwords)) } dd { (language.say(msg::resolver_with_password_in_file)) }
        }
    }
}

fn render_login_group(language: Language, title: &str, logins: &BTreeMap<String, String>) -> Html {
    html! { @if !logins.is_empty() { dt { (title) } dd { (names(language, logins)) } } }
}

fn names(language: Language, logins: &BTreeMap<String, String>) -> String {
    let visible = logins.values().take(MAX_LISTED).map(String::as_str).collect::<Vec<_>>().join(", ");
    match logins.len().saturating_sub(MAX_LISTED) {
        0 => visible,
        more => say!(language, resolver_visible_and_more_more, visible, more),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_passwd_from_csv() {
        for (text, expected) in [
            ("# people\nalice:x:1001:1:Alice,Room 1,,,:/home/alice:/bin/sh\n", true),
            ("alice,1001,Adams,Alice,a:b:c:d:e:f:g\n", false),
            ("alice;1001\n", false),
            ("alice:1001\n", false),
            ("", false),
        ] {
            assert_eq!(is_passwd(text), expected, "{text}");
        }
    }
}
