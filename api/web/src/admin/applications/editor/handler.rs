//! Previews and saves the form.

use std::ops::ControlFlow;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::impact::preview;
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::applications::{
    ApplicationEntry, ApplicationWarning, CheckApplications, ListApplications, OidcChange, SetApplication,
    WarningKind,
};
use tessera_core::decision::Refusal;
use tessera_core::record::{ApplicationKind, Key, OidcOptionsV1};
use tessera_texts::text;

use super::table::Table;
use super::view::EditorPage;
use crate::admin::applications::connection::Connection;
use crate::admin::applications::{records, task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::components::GroupPicker;
use crate::components::impact::is_unreviewed;
use crate::components::loaded::{load, loading_timeout};

pub(crate) async fn page(
    call: &mut Call,
    ctx: &AdminContext,
    mut editor: Editor,
    stored: Option<&ApplicationEntry>,
) -> Result<Reply, Failure> {
    let mut previewed = None;
    if matches!(editor.action(), "preview" | "save") {
        match Box::pin(submit(call, ctx, &editor, stored)).await {
            Ok(ControlFlow::Break(reply)) => return Ok(reply),
            Ok(ControlFlow::Continue(found)) => previewed = Some(found),
            Err(failure) => editor.refuse(failure)?,
        }
    }
    let (impact, warnings) = match (previewed, stored) {
        (Some((impact, warnings)), _) => (Some(impact), warnings),
        (None, Some(entry)) => (None, renames(call, entry).await),
        (None, None) => (None, Vec::new()),
    };
    let table = Table {
        picker: GroupPicker::load(call, "").await,
        language: ctx.language,
        configuration: &call.shared.node.configuration(),
        stored,
        adopted_client: call.params.non_empty("radius_clients").filter(|_| stored.is_none()),
    };
    let page = EditorPage { editor: &editor, table, impact, warnings };
    Ok(task_page(ctx, &page.title(), &page.render()))
}

/// The form holds the stored names, so that saving it unchanged keeps the groups. These warnings give the new names.
async fn renames(call: &Call, entry: &ApplicationEntry) -> Vec<ApplicationWarning> {
    let check = CheckApplications { name: Some(entry.application.name.to_string()) };
    let statuses = load(loading_timeout(call), Box::pin(call.run(check))).await;
    let status = statuses.ready().and_then(|all| all.get(&entry.application.name));
    let warnings = status.into_iter().flat_map(|status| &status.warnings);
    warnings.filter(|warning| matches!(warning.kind, WarningKind::RenamedGroup { .. })).cloned().collect()
}

/// Breaks with the next page once the application is saved.
async fn submit(
    call: &mut Call,
    ctx: &AdminContext,
    editor: &Editor,
    stored: Option<&ApplicationEntry>,
) -> Result<ControlFlow<Reply, (Impact, Vec<ApplicationWarning>)>, Failure> {
    let is_new = stored.is_none();
    let mut request = SetApplication { new: Some(is_new), ..call.params.parse()? };
    // The form hides this field, and an address left in it would take the place of the key.
    if is_new && request.kind == Some(ApplicationKind::Pam) {
        request.address = None;
    }
    // The form also sends the fields that it hides for the chosen type.
    if request.kind == Some(ApplicationKind::Oidc) {
        (request.address, request.first_factor) = (None, None);
        // The API takes an empty number for an absent one.
        request.oidc.token_lifetime.get_or_insert(OidcOptionsV1::default().token_lifetime().into());
    } else {
        request.oidc = OidcChange::default();
    }
    if request.kind == Some(ApplicationKind::Linotp) {
        (request.realm, request.groups, request.first_factor) = (None, None, None);
    }
    let name = request.name.trim().to_owned();
    let records = stored.map_or_else(
        || vec![Key::Application(name.as_str().into()), Key::RadiusClient(name.as_str().into())],
        records,
    );
    let mut submission = editor.submission(request, records, is_new);
    submission.generated_secret = |saved| saved.secret.clone();
    let (previewed, impact) = preview(call, submission.clone()).await?;
    if let Some(previewed) = previewed.reply
        && (editor.action() == "preview" || is_unreviewed(&impact, &call.params))
    {
        return Ok(ControlFlow::Continue((impact, previewed.warnings)));
    }
    let saved = call.run_as_action("system/setApplication", submission).await?;
    let Some(secret) = saved.secret else {
        return Ok(ControlFlow::Break(Flash::new("save", &name).redirect_to(call, &url(&name))));
    };
    let entry = match saved.reply {
        Some(saved) => Some(saved.entry),
        None => call.run(ListApplications { name: Some(name.clone()) }).await?.pop(),
    };
    let entry = entry.ok_or_else(|| Refusal::NotFound(text!(common_application_name_not_found, name)))?;
    Ok(ControlFlow::Break(Connection { call, ctx, entry: &entry }.secret_page(&secret)))
}
