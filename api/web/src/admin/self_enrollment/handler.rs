//! `/manage/self-service`: sets the public URL, opens the portal, and turns self-enrollment on or off.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::system::self_enrollment::{GetSelfEnrollment, SetSelfEnrollment};

use super::view::SelfServicePage;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::handler::extract_refusal;
use crate::components::form::problem_text;
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::SelfService).await?;
    let title = Section::SelfService.name(ctx.language);
    let mut rejected = None;
    if call.params.has("action") {
        let request = SetSelfEnrollment {
            enabled: call.params.is_set("enabled"),
            portal: call.params.is_set("portal"),
            url: call.params.get_owned("url"),
        };
        match call.run_as_action("system/setSelfEnrollment", request.clone()).await {
            Ok(()) => {
                return Ok(Flash::new("save", title).redirect_to(&call, Section::SelfService.url()));
            }
            Err(failure) => rejected = Some((request, problem_text(&extract_refusal(failure)?))),
        }
    }
    let status = call.run_as_action("system/getSelfEnrollment", GetSelfEnrollment).await?;
    let (form, problem) = rejected.unzip();
    let page = SelfServicePage {
        form: form.unwrap_or_else(|| SetSelfEnrollment {
            enabled: status.is_enabled,
            portal: status.has_portal,
            url: status.url.clone(),
        }),
        status,
        problem,
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(&call, title, &page.render(ctx.language)))
}
