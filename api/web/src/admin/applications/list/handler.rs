//! `ANY /manage/applications`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::Reply;
use tessera_api_ops::applications::other_callers;
use tessera_core::decide::system::applications::{CheckApplications, ListApplications};
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::settings::security::REJECT_OTHER_CLIENTS;

use super::view::ListPage;
use crate::admin::applications::confirmation::Confirmation;
use crate::admin::applications::{LIST_URL, WRITE, editor};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::user_list::handler::LISTING_TIMEOUT;
use crate::components::loaded::{load, loading_timeout};
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("system/getApplications");
    let ctx = AdminContext::open(&call, Section::Applications).await?;
    if let Some(task) = call.params.get_owned("ask") {
        ctx.require_permission(WRITE)?;
        call.extend_timeout(LISTING_TIMEOUT);
        return match task.as_str() {
            "create" => Box::pin(editor::handler::page(&mut call, &ctx, None)).await,
            "reject" | "accept" => switch_other_clients(&call, &ctx, task == "reject").await,
            _ => Err(invalid_param("ask", "expected create, reject or accept").into()),
        };
    }
    let list = call.run(ListApplications::default()).await?;
    let timeout = loading_timeout(&call);
    let (statuses, callers) = tokio::join!(
        load(timeout, Box::pin(call.run(CheckApplications::default()))),
        load(timeout, Box::pin(other_callers(&call))),
    );
    let page = ListPage {
        list,
        statuses,
        callers,
        localize: &|at| ctx.timestamp(&call, at),
        may_write: ctx.has_right(WRITE),
    };
    Ok(ctx.page_with_flash(&call, Section::Applications.name(ctx.language), &page.render(ctx.language)))
}

async fn switch_other_clients(call: &Call, ctx: &AdminContext, rejects: bool) -> Result<Reply, Failure> {
    let say = |english, german| ctx.language.say(english, german);
    let (value, verb, consequence) = match rejects {
        true => (
            "True",
            say("Reject other clients", "Andere Clients ablehnen"),
            say(
                "Only applications will be able to log users in. The portal, phones and administrators are not affected.",
                "Anmeldungen sind dann nur über Anwendungen möglich. Portal, Handys und Administratoren sind nicht betroffen.",
            ),
        ),
        false => (
            "False",
            say("Accept other clients", "Andere Clients zulassen"),
            say(
                "Clients without an application will log users in under the policies alone, which may be weaker.",
                "Für Clients ohne Anwendung gelten dann nur die Richtlinien, die schwächer sein können.",
            ),
        ),
    };
    let confirmation = Confirmation {
        title: &format!("{verb}?"),
        consequence,
        verb,
        audit_action: "system/setConfig",
        url: LIST_URL,
        next_url: LIST_URL,
        flash: Flash { action: "save", subject: say("Setting", "Einstellung"), count: 1 },
    };
    confirmation
        .run(call, ctx, SetConfig::Bulk([(REJECT_OTHER_CLIENTS.to_owned(), value.to_owned())].into()))
        .await
}
