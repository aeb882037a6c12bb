//! Previews and runs a user import.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::table_params::table_options;
use tessera_core::decide::users::resolver::{ImportUsers, ResolverView};
use tessera_core::decision::Refusal;
use tessera_core::import::managed_users::{ManagedUser, ParsedUsers, UserDiff, UserFileFormat, parse};
use tessera_core::import::table::TableOptions;
use tessera_core::text::charset::decode_text;
use tessera_core::user::ResolverName;
use tessera_node::{check_passwords, has_password};
use tessera_texts::{Language, text};

use super::view::{Import, ImportPreview};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::form_outcome::{FormOutcome, saved_without_realm_reply};
use crate::admin::resolvers::test_result::SampleUser;
use crate::admin::resolvers::view::{ResolverType, resolver_url};
use crate::admin::resolvers::{detail, realm_assignment};
use crate::admin::token_import::problems::file_error;
use crate::components::extract_refusal;

const SAMPLE_SIZE: usize = 5;
const PASSWD_FIELDS: usize = 7;

/// `ANY /manage/stores/new?kind=people`.
pub(crate) async fn new(call: Call, ctx: &AdminContext, address: &str) -> Result<Reply, Failure> {
    let title = ResolverType::Imported.name(ctx.language);
    match handle_form(&call, ctx, None, address).await? {
        FormOutcome::Done(reply) => Ok(reply),
        FormOutcome::Form(form) => {
            Ok(ctx.page(title, &detail::new_resolver_page(ctx.language, ResolverType::Imported, &form), None))
        }
    }
}

/// Handles an import into an existing resolver.
pub(crate) async fn change(
    call: &Call,
    ctx: &AdminContext,
    view: &ResolverView,
) -> Result<FormOutcome, Failure> {
    handle_form(call, ctx, Some(&view.name), &resolver_url(&view.name)).await
}

async fn handle_form(
    call: &Call,
    ctx: &AdminContext,
    stored: Option<&str>,
    address: &str,
) -> Result<FormOutcome, Failure> {
    let mut placement =
        realm_assignment::name_and_realm_fields(call, ResolverType::Imported, stored, stored.is_some())
            .await?;
    let name = stored.unwrap_or(&placement.name).trim().to_owned();
    let outcome = match call.params.text("action") {
        Some("look") => Some(preview(call, ctx.language, &name).await),
        Some("import") => match import(call, ctx, &name, stored.is_none()).await {
            Ok(reply) => return Ok(FormOutcome::Done(reply)),
            Err(failure) => Some(Err(failure)),
        },
        _ => None,
    };
    let outcome = match outcome {
        None => None,
        Some(Ok(result)) => Some(result),
        Some(Err(failure)) => {
            let refusal = extract_refusal(failure)?;
            placement.problem = realm_assignment::is_name_or_realm_error(&refusal)
                .then(|| call.page_request.language.localize(&(&refusal).into()));
            Some(ImportPreview::Invalid(call.page_request.language.localize(&(&refusal).into())))
        }
    };
    let form = Import {
        address,
        is_stored: stored.is_some(),
        plaintext_passwords: call.params.is_set("passwords_in_plaintext"),
        encoding: call.params.text("encoding").unwrap_or_default(),
        columns: call.params.text("columns").unwrap_or_default(),
        delimiter: call.params.text("delimiter").unwrap_or_default(),
        preview: outcome.as_ref(),
        must_reselect_file: !call.page_request.is_fragment && outcome.is_some(),
        name_and_realm: &placement,
        csrf: &ctx.csrf,
    };
    Ok(FormOutcome::Form(form.render(ctx.language)))
}

async fn preview(call: &Call, language: Language, name: &str) -> Result<ImportPreview, Failure> {
    let ParsedUsers { users, ignored_columns } = uploaded_users(call, language, name, true).await?;
    let first = users.iter().take(SAMPLE_SIZE).map(sample_user).collect();
    let passwords = users.iter().filter(|user| has_password(user)).count();
    let changes = run(call, name, users, true).await?;
    Ok(ImportPreview::Valid {
        changes,
        sample: first,
        ignored_columns,
        password_count: u64::try_from(passwords).unwrap_or(u64::MAX),
    })
}

async fn import(call: &Call, ctx: &AdminContext, name: &str, is_new: bool) -> Result<Reply, Failure> {
    let realm = if is_new { realm_assignment::selected_realm(call).await? } else { None };
    let users = uploaded_users(call, ctx.language, name, false).await?.users;
    run(call, name, users, false).await?;
    if let Some(realm) = realm
        && let Err(problem) = realm_assignment::add_to_realm(call, &realm, name).await
    {
        return Ok(saved_without_realm_reply(ctx, name, &extract_refusal(problem)?));
    }
    let page = if is_new { "/manage/stores".to_owned() } else { resolver_url(name) };
    Ok(Flash::new("people", name).redirect_to(call, &page))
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
    let to_failure = |problem: String| Failure::from(Refusal::Invalid(problem.into()));
    let is_plaintext = call.params.is_set("passwords_in_plaintext");
    let (parsed, file_format) = read(call, language)?;
    check_passwords(&parsed.users, &file_format, is_plaintext)
        .map_err(|problem| to_failure(problem.to_string()))?;
    if !is_plaintext {
        return Ok(parsed);
    }
    let result = call.shared.node.hash_passwords(&ResolverName::from(name), parsed.users, dry_run).await;
    Ok(ParsedUsers { users: result.map_err(|problem| to_failure(problem.to_string()))?, ..parsed })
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

fn sample_user(user: &ManagedUser) -> SampleUser {
    let phone = if user.mobile.is_empty() { &user.phone } else { &user.mobile };
    SampleUser {
        name: format!("{} {}", user.givenname, user.surname).trim().to_owned(),
        login: user.username.clone(),
        email: user.email.clone(),
        phone: phone.clone(),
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
