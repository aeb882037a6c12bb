//! `/manage/self-service`: sets the public URL, opens the portal, and turns self-enrollment on or off.

use tessera_core::decide::system::doctor::settings::public_url_path;
use tessera_core::decide::system::self_enrollment::{
    GetSelfEnrollment, SelfEnrollment, SetSelfEnrollment, is_public_url,
};
use tessera_core::settings::has_path;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, revision_input};
use crate::components::extract_refusal;
use crate::layout::Section;
use crate::prelude::*;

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
    let values = form.unwrap_or_else(|| SetSelfEnrollment {
        enabled: status.enabled,
        portal: status.portal,
        url: status.url.clone(),
    });
    let form = settings_form(&ctx, &status, &values, &revision, problem.as_deref());
    Ok(ctx.page_with_flash(&call, title, &render(&ctx, &status, &form)))
}

fn render(ctx: &AdminContext, status: &SelfEnrollment, form: &Html) -> Html {
    html! {
        div.work.person.self-enrollment {
            div.head { h1 { (Section::SelfService.name(ctx.language)) } }
            (summary(ctx, status))
            @if status.url.as_deref().is_some_and(has_path) {
                p.problem { (ctx.language.localize(&public_url_path().message)) }
            }
            @if !status.other_policies.is_empty() {
                p {
                    (ctx.say(msg::self_service_these_policies_allow_enrollment))
                    @for (position, name) in status.other_policies.iter().enumerate() {
                        @if position > 0 { ", " }
                        a href={ (Section::Policies.url()) "/" (url_encode(name.as_str())) } { (name) }
                    }
                }
            }
            @if ctx.may_write() { (form) }
            (explanation(ctx.language))
        }
    }
}

fn summary(ctx: &AdminContext, status: &SelfEnrollment) -> Html {
    let (tone, title, text) = match (status.enabled, &status.passkey_domain) {
        (true, Some(domain)) => (
            Tone::Success,
            ctx.say(msg::self_service_self_enrollment_on),
            say!(ctx.language, self_service_users_can_set_up, domain),
        ),
        (true, None) => (
            Tone::Warn,
            ctx.say(msg::self_service_self_enrollment_on_without),
            say!(ctx.language, self_service_passkeys_need_public_url),
        ),
        (false, _) if status.portal => (
            Tone::Success,
            ctx.say(msg::self_service_portal_open_enrolled_users),
            say!(ctx.language, self_service_self_enrollment_off_users),
        ),
        (false, _) if !status.other_policies.is_empty() => {
            (Tone::Info, ctx.say(msg::self_service_own_policies_control_enrollment), String::new())
        }
        (false, _) => (
            Tone::Info,
            ctx.say(msg::self_service_self_enrollment_off),
            say!(ctx.language, self_service_users_need_invitation_or),
        ),
    };
    let buttons =
        status.url.as_ref().filter(|url| is_public_url(url)).map(|url| {
            button("", &format!("{url}/selfservice/"), None, ctx.say(msg::self_service_open_portal))
        });
    Note { tone, title, text: &text, buttons }.banner()
}

fn settings_form(
    ctx: &AdminContext,
    status: &SelfEnrollment,
    values: &SetSelfEnrollment,
    revision: &Html,
    problem: Option<&str>,
) -> Html {
    let url = values.url.as_deref().unwrap_or_default().trim();
    let url_problem =
        (!url.is_empty() && !is_public_url(url)).then(|| ctx.say(msg::self_service_enter_url_such_as));
    let help = ctx.say(msg::self_service_address_at_which_users);
    let input = html! {
        input.input #url type="url" name="url" value=(url) placeholder="https://otp.example.com" required
            aria-describedby="url-help" data-suggest-origin;
    };
    let content = html! {
        (revision)
        (field("url", ctx.say(msg::common_public_url), help, url_problem, &input))
        label.tick.label {
            input.toggle type="checkbox" name="portal" value="true" checked[values.portal || status.portal] disabled[status.portal];
            span { (ctx.say(msg::self_service_let_enrolled_users_manage)) }
        }
        label.tick.label {
            input.toggle type="checkbox" name="enabled" value="true" checked[values.enabled];
            span { (ctx.say(msg::self_service_let_users_enroll_themselves)) }
        }
        @if let (Some(problem), None) = (problem, url_problem) { p.problem role="alert" { (problem) } }
        div.buttons { button.button.main name="action" value="save" { (ctx.say(msg::common_save)) } }
    };
    ctx.form(Section::SelfService.url()).wrap("card question", &content)
}

fn explanation(language: Language) -> Html {
    html! {
        section.question {
            h2 { (language.say(msg::self_service_how_self_service_works)) }
            p { (language.say(msg::self_service_portal_asks_for_second)) }
            p { (language.say(msg::self_service_with_self_enrollment_password)) }
        }
    }
}
