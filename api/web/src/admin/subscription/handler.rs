//! `/manage/subscription`: installs or removes the optional LinOTP subscription file.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::license_upload::read_license;
use tessera_core::decide::system::settings::DelConfig;
use tessera_core::decide::system::subscription::{SetSupport, ShowSubscription};

use super::view::SubscriptionPage;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::components::form::form_problem;
use crate::layout::Section;

pub(crate) async fn subscription(call: Call) -> Result<Reply, Failure> {
    if call.params.has("action") {
        AdminContext::open(&call, Section::Settings).await?.require_permission("system/write")?;
    }
    let result = match call.params.text("action") {
        Some("install") => install(&call).await.map(|()| "save"),
        Some("remove") => call
            .run_as_action("system/delConfig", DelConfig { key: Some("license".to_owned()) })
            .await
            .map(|_| "remove"),
        Some(_) | None => return render_page(&call, None).await,
    };
    match result {
        Ok(action) => {
            let target = Tab::Subscription.name(call.page_request.language);
            Ok(Flash::new(action, target).redirect_to(&call, Tab::Subscription.url()))
        }
        Err(failure) => render_page(&call, Some(form_problem(&call, failure)?)).await,
    }
}

async fn install(call: &Call) -> Result<(), Failure> {
    call.run_as_action("system/setSupport", SetSupport { license: read_license(&call.params)? }).await
}

async fn render_page(call: &Call, problem: Option<String>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Settings).await?;
    let subscription = call.run_as_action("system/getSupportInfo", ShowSubscription).await?;
    let page = SubscriptionPage {
        now: ctx.now,
        subscription: subscription.as_ref(),
        confirm_removal: subscription.is_some() && call.params.text("ask") == Some("remove"),
        problem: problem.as_deref(),
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(call, Tab::Subscription.name(ctx.language), &page.render(ctx.language)))
}
