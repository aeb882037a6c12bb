//! Previews and saves the form.

use std::ops::ControlFlow;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::applications::read;
use tessera_api_ops::impact::preview;
use tessera_core::decide::system::applications::{
    ApplicationEntry, ApplicationWarning, CheckApplications, OidcChange, SetApplication,
};
use tessera_core::record::ApplicationKind;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::draft::Draft;
use super::view::{Editor, Feedback};
use crate::admin::applications::connection::Connection;
use crate::admin::applications::{task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::handler::extract_refusal;
use crate::components::group_picker::GroupPicker;
use crate::components::impact::is_unreviewed;
use crate::components::loaded::{load, loading_timeout};

pub(crate) async fn page(
    call: &mut Call,
    ctx: &AdminContext,
    stored: Option<&ApplicationEntry>,
) -> Result<Reply, Failure> {
    let configuration = call.shared.node.configuration();
    let draft = match stored {
        _ if call.params.has("action") => Draft::from_form(&call.params),
        Some(entry) => Draft::from_stored(entry),
        None => Draft::new(&configuration, call.params.non_empty("radius_clients")),
    };
    let feedback = match Box::pin(submit(call, ctx, stored.is_none())).await {
        Ok(ControlFlow::Break(reply)) => return Ok(reply),
        Ok(ControlFlow::Continue(feedback)) => feedback,
        Err(failure) => Feedback::Refused(extract_refusal(failure)?),
    };
    let renames = match stored {
        Some(entry) if !matches!(feedback, Feedback::Preview(..)) => renames(call, entry).await,
        _ => Vec::new(),
    };
    let editor = Editor {
        renames,
        draft,
        feedback,
        picker: GroupPicker::load(call, "").await,
        realms: configuration
            .realms
            .keys()
            .map(|realm| realm.as_str())
            .filter(|realm| *realm != ADMIN_REALM)
            .collect(),
        language: ctx.language,
        csrf: &ctx.csrf,
    };
    Ok(task_page(ctx, &editor.title(), &editor.render()))
}

/// The form holds the stored names, so that saving it unchanged keeps the groups. These warnings give the new names.
async fn renames(call: &Call, entry: &ApplicationEntry) -> Vec<ApplicationWarning> {
    let check = CheckApplications { name: Some(entry.application.name.to_string()) };
    let statuses = load(loading_timeout(call), Box::pin(call.run(check))).await;
    let status = statuses.ready().and_then(|all| all.get(&entry.application.name));
    let warnings = status.into_iter().flat_map(|status| &status.warnings);
    warnings.filter(|warning| matches!(warning, ApplicationWarning::RenamedGroup { .. })).cloned().collect()
}

/// Breaks with the next page once the application is saved.
async fn submit(
    call: &mut Call,
    ctx: &AdminContext,
    is_new: bool,
) -> Result<ControlFlow<Reply, Feedback>, Failure> {
    let is_preview = match call.params.text("action") {
        Some("preview") => true,
        Some("save") => false,
        _ => return Ok(ControlFlow::Continue(Feedback::None)),
    };
    let mut request = SetApplication { is_new: Some(is_new), ..read(&mut call.params)? };
    // The form hides this field, and an address left in it would take the place of the key.
    if is_new && request.kind == Some(ApplicationKind::Pam) {
        request.addresses = None;
    }
    // The form also sends the fields that it hides for the chosen type.
    if request.kind == Some(ApplicationKind::Oidc) {
        (request.addresses, request.first_factor) = (None, None);
    } else {
        (request.oidc, request.claimed_groups) = (OidcChange::default(), None);
    }
    if request.kind == Some(ApplicationKind::Linotp) {
        (request.realm, request.groups, request.first_factor) = (None, None, None);
    }
    let (previewed, impact) = preview(call, request.clone()).await?;
    if is_preview || is_unreviewed(&impact, &call.params) {
        return Ok(ControlFlow::Continue(Feedback::Preview(impact, previewed.warnings)));
    }
    let saved = call.run_as_action("system/setApplication", request).await?;
    let name = saved.entry.application.name.as_str();
    Ok(ControlFlow::Break(match &saved.secret {
        Some(secret) => Connection { call, ctx, entry: &saved.entry }.secret_page(secret),
        None => Flash { action: "save", subject: name, count: 1 }.redirect_to(call, &url(name)),
    }))
}
