//! `ANY /manage/applications/{name}`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::Reply;
use tessera_api_ops::applications::recent_logins;
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::system::applications::{
    AddApplicationKey, ApplicationEntry, CheckApplications, ListApplications, RemoveApplication,
    RevokeApplicationKey, SetApplication,
};
use tessera_core::decide::system::radius_clients::RemoveRadiusClient;
use tessera_core::decision::Refusal;
use tessera_texts::{msg, say, text};

use super::view::DetailPage;
use crate::admin::applications::confirmation::Confirmation;
use crate::admin::applications::connection::Connection;
use crate::admin::applications::editor::table::Table;
use crate::admin::applications::{
    LIST_URL, WRITE, editor, radius_client, records, task_page, test_login, url,
};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, page_with_confirmation};
use crate::admin::user_list::handler::LISTING_TIMEOUT;
use crate::components::GroupPicker;
use crate::components::loaded::{load, loading_timeout};
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("system/getApplications");
    let ctx = AdminContext::open(&call, Section::Applications).await?;
    let task = call.params.get_owned("ask").or_else(|| call.params.get_owned("action"));
    if task.is_some() {
        ctx.require_permission(WRITE)?;
        call.extend_timeout(LISTING_TIMEOUT);
    }
    let name = call.path_param("name").to_owned();
    let form = Editor::open(&call);
    let mut list = call.run(ListApplications { name: Some(name.clone()) }).await?;
    let entry =
        list.pop().ok_or_else(|| Refusal::NotFound(text!(common_application_name_not_found, name)))?;
    match task.as_deref() {
        None => Ok(show(&call, &ctx, &entry).await),
        Some("edit") => Box::pin(editor::handler::page(&mut call, &ctx, form, Some(&entry))).await,
        Some("try") => Box::pin(test_login::page(&mut call, &ctx, &entry.application)).await,
        Some(task @ ("enable" | "disable")) => set_enabled(&call, &ctx, &name, task == "enable").await,
        Some("remove") => remove(&call, &ctx, &entry).await,
        Some("client") => {
            let stored = (&*entry.application, selected_client(&call, &entry)?);
            Box::pin(radius_client::page(&mut call, &ctx, form, Some(stored))).await
        }
        Some("remove-client") => remove_client(&call, &ctx, &entry).await,
        Some("revoke") => revoke_key(&call, &ctx, &name).await,
        Some("add-key") if form.action() == "add-key" => Box::pin(add_key(&call, &ctx, form, &entry)).await,
        Some(_) => Err(invalid_param("action", "unknown action").into()),
    }
}

async fn show(call: &Call, ctx: &AdminContext, entry: &ApplicationEntry) -> Reply {
    let (name, timeout) = (&entry.application.name, loading_timeout(call));
    let (statuses, logins) = tokio::join!(
        load(timeout, Box::pin(call.run(CheckApplications { name: Some(name.to_string()) }))),
        load(timeout, Box::pin(recent_logins(call, name))),
    );
    let page = DetailPage { call, ctx, entry, statuses, logins };
    let (language, configuration) = (ctx.language, &call.shared.node.configuration());
    let table = Table {
        language,
        configuration,
        stored: Some(entry),
        adopted_client: None,
        picker: GroupPicker(None),
    };
    page_with_confirmation(call, ctx, (name.as_str(), &page.render(language)), name.as_str(), &table.groups())
}

async fn add_key(
    call: &Call,
    ctx: &AdminContext,
    mut editor: Editor,
    entry: &ApplicationEntry,
) -> Result<Reply, Failure> {
    let name = entry.application.name.as_str();
    let request = AddApplicationKey { name: name.to_owned(), secret: None };
    let mut submission = editor.submission(request, records(entry), false);
    submission.generated_secret = |added| added.key.clone();
    match call.run_as_action("system/setApplicationKey", submission).await {
        Ok(added) => {
            let key = added.secret.ok_or(Refusal::MissingParameter("secret"))?;
            return Ok(Connection { call, ctx, entry }.secret_page(&key));
        }
        Err(failure) => editor.refuse(failure)?,
    }
    let title = ctx.language.say(msg::app_no_key_added);
    Ok(task_page(ctx, name, &editor.alert(title, &[], &url(name))))
}

async fn set_enabled(call: &Call, ctx: &AdminContext, name: &str, enabled: bool) -> Result<Reply, Failure> {
    let (language, page) = (ctx.language, url(name));
    let (title, consequence, verb) = match enabled {
        true => (
            say!(language, app_enable_name, name),
            language.say(msg::app_users_will_able_log),
            language.say(msg::common_enable),
        ),
        false => (
            say!(language, app_disable_name, name),
            language.say(msg::app_every_login_there_will),
            language.say(msg::common_disable),
        ),
    };
    let flash = Flash { action: "save", subject: name, count: 1 };
    let request = SetApplication {
        name: name.to_owned(),
        new: Some(false),
        enabled: Some(enabled),
        ..SetApplication::default()
    };
    Confirmation {
        title: &title,
        consequence,
        verb,
        audit_action: "system/setApplication",
        url: &page,
        next_url: &page,
        flash,
    }
    .run(call, ctx, request)
    .await
}

async fn remove(call: &Call, ctx: &AdminContext, entry: &ApplicationEntry) -> Result<Reply, Failure> {
    let name = entry.application.name.as_str();
    let confirmation = Confirmation {
        title: &say!(ctx.language, common_delete_name, name),
        consequence: ctx.language.say(msg::app_also_deletes_keys_and),
        verb: ctx.language.say(msg::common_delete),
        audit_action: "system/delApplication",
        url: &url(name),
        next_url: LIST_URL,
        flash: Flash { action: "remove", subject: name, count: 1 },
    };
    confirmation.run(call, ctx, RemoveApplication { name: name.to_owned(), dry_run: false }).await
}

fn selected_client<'e>(call: &Call, entry: &'e ApplicationEntry) -> Result<&'e RadiusClientEntry, Refusal> {
    let id = call.params.required("id")?;
    let found = entry.radius_clients.iter().find(|client| client.name.as_str() == id);
    found.ok_or_else(|| Refusal::NotFound(text!(app_radius_client_id_not, id)))
}

async fn remove_client(call: &Call, ctx: &AdminContext, entry: &ApplicationEntry) -> Result<Reply, Failure> {
    let name = selected_client(call, entry)?.name.as_str();
    let confirmation = Confirmation {
        title: &say!(ctx.language, common_remove_name, name),
        consequence: ctx.language.say(msg::app_requests_from_client_will),
        verb: ctx.language.say(msg::common_remove_label),
        audit_action: "system/delRadiusClient",
        url: &url(entry.application.name.as_str()),
        next_url: LIST_URL,
        flash: Flash { action: "remove", subject: name, count: 1 },
    };
    confirmation.run(call, ctx, RemoveRadiusClient { name: name.to_owned() }).await
}

async fn revoke_key(call: &Call, ctx: &AdminContext, name: &str) -> Result<Reply, Failure> {
    let (id, page) = (call.params.required("id")?, url(name));
    let confirmation = Confirmation {
        title: &say!(ctx.language, app_revoke_key_id_name, id, name),
        consequence: ctx.language.say(msg::app_clients_still_use_key),
        verb: ctx.language.say(msg::common_revoke_label),
        audit_action: "system/delApplicationKey",
        url: &page,
        next_url: &page,
        flash: Flash { action: "revoke", subject: id, count: 1 },
    };
    confirmation.run(call, ctx, RevokeApplicationKey { name: name.to_owned(), id: Some(id.to_owned()) }).await
}
