//! `/manage/self-service`: sets the public URL, opens the portal, and turns self-enrollment on or off.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::system::self_enrollment::{GetSelfEnrollment, SetSelfEnrollment};

use super::view::SelfServicePage;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, revision_input};
use crate::admin::resolvers::handler::extract_refusal;
use crate::components::form::problem_text;
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::SelfService).await?;
    let title = Section::SelfService.name(ctx.language);
    let (mut form, mut problem) = (None, None);
    if call.params.has("action") {
        let request = SetSelfEnrollment {
            enabled: call.params.is_set("enabled"),
            portal: call.params.is_set("portal"),
            url: call.params.get_owned("url"),
        };
        let submission = Editor::open(&call).policy_submission(request.clone());
        match call.run_as_action("system/setSelfEnrollment", submission).await {
            Ok(_) => return Ok(Flash::new("save", title).redirect_to(&call, Section::SelfService.url())),
            Err(failure) => {
                let refusal = extract_refusal(failure)?;
                // A stale form shows the current values instead.
                form = (!refusal.is_stale()).then_some(request);
                problem = Some(problem_text(call.page_request.language, &refusal));
            }
        }
    }
    let revision = revision_input(&call);
    let status = call.run_as_action("system/getSelfEnrollment", GetSelfEnrollment).await?;
    let page = SelfServicePage {
        form: form.unwrap_or_else(|| SetSelfEnrollment {
            enabled: status.is_enabled,
            portal: status.has_portal,
            url: status.url.clone(),
        }),
        status,
        problem,
        revision,
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(&call, title, &page.render(ctx.language)))
}
