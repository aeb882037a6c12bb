//! Previews and runs a user import.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::users::resolver::{ImportUsers, ResolverView};
use tessera_core::decision::Refusal;
use tessera_core::managed::{Differences, FileForm, ManagedUser, parse};
use tessera_core::text_file::decoded;
use tessera_core::user::ResolverName;
use tessera_node::{check_passwords, has_password};

use super::view::{Changes, Import, ImportPreview};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::edit::handler::{Answer, half_done};
use crate::admin::resolvers::handler::refusal;
use crate::admin::resolvers::test_result::SampleUser;
use crate::admin::resolvers::view::{ResolverType, resolver_address};
use crate::admin::resolvers::{detail, placement};

const SHOWN: usize = 5;
const PASSWD_FIELDS: usize = 7;

struct File {
    users: Vec<ManagedUser>,
    form: FileForm,
}

/// `ANY /manage/stores/new?kind=people`.
pub(crate) async fn new(call: Call, ctx: &AdminContext, address: &str) -> Result<Reply, Failure> {
    let title = ResolverType::People.name(ctx.language);
    match answer(&call, ctx, None, address).await? {
        Answer::Done(reply) => Ok(reply),
        Answer::Form(form) => {
            Ok(ctx.page(title, &detail::new(ctx.language, ResolverType::People, &form), None))
        }
    }
}

/// Handles an import into an existing resolver.
pub(crate) async fn change(call: &Call, ctx: &AdminContext, view: &ResolverView) -> Result<Answer, Failure> {
    answer(call, ctx, Some(&view.name), &resolver_address(&view.name)).await
}

async fn answer(
    call: &Call,
    ctx: &AdminContext,
    stored: Option<&str>,
    address: &str,
) -> Result<Answer, Failure> {
    let mut placement = placement::placement(call, ResolverType::People, stored, stored.is_some()).await?;
    let name = stored.unwrap_or(&placement.name).trim().to_owned();
    let looked = match call.params.text("action") {
        Some("look") => Some(look(call, &name).await),
        Some("import") => match import(call, ctx, &name, stored.is_none()).await {
            Ok(reply) => return Ok(Answer::Done(reply)),
            Err(failure) => Some(Err(failure)),
        },
        _ => None,
    };
    let looked = match looked {
        None => None,
        Some(Ok(fits)) => Some(fits),
        Some(Err(failure)) => {
            let refusal = refusal(failure)?;
            placement.problem = placement::is_about_place(&refusal).then(|| refusal.to_string());
            Some(ImportPreview::Fails(refusal.to_string()))
        }
    };
    let form = Import {
        address,
        is_stored: stored.is_some(),
        is_plain: call.params.is_set("passwords_in_plaintext"),
        encoding: call.params.text("encoding").unwrap_or_default(),
        looked: looked.as_ref(),
        wants_file: !call.page_request.is_part && looked.is_some(),
        placement: &placement,
        csrf: &ctx.csrf,
    };
    Ok(Answer::Form(form.show(ctx.language)))
}

async fn look(call: &Call, name: &str) -> Result<ImportPreview, Failure> {
    let users = people(call, name, true).await?;
    let first = users.iter().take(SHOWN).map(person).collect();
    let passwords = users.iter().filter(|user| has_password(user)).count();
    let request = ImportUsers { resolver: ResolverName::from(name), users: users.into(), dry_run: true };
    let Differences { created, updated, modified, deleted } =
        call.run_as("tools/import_users", request).await?;
    let changes = Changes {
        new: created.into_values().collect(),
        changed: modified.into_values().collect(),
        gone: deleted.into_values().collect(),
        same: u64::try_from(updated.len()).unwrap_or(u64::MAX),
    };
    Ok(ImportPreview::Fits { changes, first, passwords: u64::try_from(passwords).unwrap_or(u64::MAX) })
}

async fn import(call: &Call, ctx: &AdminContext, name: &str, is_new: bool) -> Result<Reply, Failure> {
    let realm = if is_new { placement::chosen(call).await? } else { None };
    let users = people(call, name, false).await?;
    let request = ImportUsers { resolver: ResolverName::from(name), users: users.into(), dry_run: false };
    call.run_as("tools/import_users", request).await?;
    if let Some(realm) = realm
        && let Err(problem) = placement::join(call, &realm, name).await
    {
        return Ok(half_done(ctx, name, &refusal(problem)?));
    }
    let page = if is_new { "/manage/stores".to_owned() } else { resolver_address(name) };
    Ok(Flash { what: "people", about: name, count: 1 }.back_to(&page))
}

/// Parses the uploaded users and hashes any plain-text passwords.
async fn people(call: &Call, name: &str, dry_run: bool) -> Result<Vec<ManagedUser>, Failure> {
    let said = |problem: String| Failure::from(Refusal::Other(problem));
    let is_plain = call.params.is_set("passwords_in_plaintext");
    let File { users, form } = read(call)?;
    if is_plain || form != FileForm::Passwd {
        check_passwords(&users, is_plain).map_err(|problem| said(problem.to_string()))?;
    }
    if !is_plain {
        return Ok(users);
    }
    let hashing = call.shared.node.hash_passwords(&ResolverName::from(name), users, dry_run).await;
    hashing.map_err(|problem| said(problem.to_string()))
}

fn read(call: &Call) -> Result<File, Refusal> {
    let content = call.params.file("file").filter(|content| !content.is_empty());
    let content = content.ok_or_else(|| Refusal::Other("no file was chosen, or it is empty".to_owned()))?;
    let encoding = call.params.text("encoding").unwrap_or_default();
    let text = decoded(content.to_vec(), encoding).map_err(|problem| Refusal::Other(problem.to_string()))?;
    let form = if is_passwd(&text) { FileForm::Passwd } else { FileForm::default() };
    let users = parse(&text, &form).map_err(|problem| Refusal::Other(problem.to_string()))?;
    Ok(File { users, form })
}

/// Detects the `/etc/passwd` format, where the first separator is a colon.
fn is_passwd(text: &str) -> bool {
    let mut lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
    lines.next().is_some_and(|line| {
        let mark = line.find([':', ',', ';', '\t']).and_then(|place| line.get(place..));
        mark.is_some_and(|rest| rest.starts_with(':')) && line.split(':').count() >= PASSWD_FIELDS
    })
}

fn person(user: &ManagedUser) -> SampleUser {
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
    fn lines_of_passwd_are_told_from_tables() {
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
