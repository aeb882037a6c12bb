//! `/manage/subscription`: shows, installs or removes the LinOTP subscription file. No feature depends on it.

use tessera_api_ops::license_upload::read_license;
use tessera_core::configuration::subscription_file::Volume;
use tessera_core::decide::system::settings::DelConfig;
use tessera_core::decide::system::subscription::{SetSupport, ShowSubscription, Subscription};
use tessera_core::time::time_zone::Zone;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::components::form_problem;
use crate::components::timestamp::localize;
use crate::layout::Section;
use crate::prelude::*;

const PAGE: &str = Tab::Subscription.url();

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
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
            Ok(Flash::new(action, target).redirect_to(&call, PAGE))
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
    let confirms_removal = subscription.is_some() && call.params.text("ask") == Some("remove");
    let content = render(&ctx, subscription.as_ref(), confirms_removal, problem.as_deref());
    Ok(ctx.page_with_flash(call, Tab::Subscription.name(ctx.language), &content))
}

fn render(
    ctx: &AdminContext,
    subscription: Option<&Subscription>,
    confirms_removal: bool,
    problem: Option<&str>,
) -> Html {
    html! {
        div.work.person.settings {
            div.head { h1 { (Tab::Subscription.name(ctx.language)) } }
            (Tab::Subscription.links(ctx.language))
            @if confirms_removal { (removal_dialog(ctx)) }
            @match subscription {
                Some(subscription) => { (details(ctx.language, subscription, ctx.now)) }
                None => { (empty_state(ctx.language)) }
            }
            @if ctx.may_write() { (upload_form(ctx, subscription.is_some(), confirms_removal, problem)) }
        }
    }
}

fn upload_form(
    ctx: &AdminContext,
    is_installed: bool,
    confirms_removal: bool,
    problem: Option<&str>,
) -> Html {
    let title = match is_installed {
        true => ctx.say(msg::subscription_replace_subscription),
        false => ctx.say(msg::subscription_install_subscription),
    };
    let input = html! { input.input type="file" name="license" id="license" accept=".pem,.txt,.lic" aria-describedby="license-help"; };
    html! {
        section {
            form.question.card.ask method="post" action=(PAGE) enctype="multipart/form-data" {
                (hidden_input("csrf_token", &ctx.csrf))
                h2 { (title) }
                (alert(problem))
                (field("license", ctx.say(msg::subscription_subscription_file), ctx.say(msg::subscription_text_file_came_with), None, &input))
                div.buttons {
                    button.button name="action" value="install" { (ctx.say(msg::subscription_install)) }
                    @if is_installed && !confirms_removal {
                        (button("stop", &format!("{PAGE}?ask=remove"), None, ctx.say(msg::subscription_remove_subscription)))
                    }
                }
            }
        }
    }
}

fn removal_dialog(ctx: &AdminContext) -> Html {
    let content = html! {
        h2 { (ctx.say(msg::subscription_remove_subscription_sentence)) }
        p.soft { (ctx.say(msg::subscription_no_features_affected_reinstall)) }
        (dialog_buttons(ctx.language, "stop", "remove", ctx.say(msg::common_remove_label), PAGE))
    };
    ctx.form(PAGE).wrap("question card ask", &content)
}

fn empty_state(language: Language) -> Html {
    let note = Note::new(
        Tone::Success,
        language.say(msg::subscription_no_subscription_required),
        language.say(msg::subscription_all_features_work_without),
    );
    note.banner()
}

fn details(language: Language, subscription: &Subscription, now: UnixMillis) -> Html {
    let usage = subscription.volume_usage.map(|usage| usage_text(language, usage));
    let impact = language.say(msg::subscription_logins_and_enrollment_not);
    let (tone, title, text) = match &subscription.problem {
        Some(problem) => (
            Tone::Warn,
            msg::subscription_subscription_not_valid,
            say!(language, subscription_reason_problem_impact, problem, impact),
        ),
        None => (Tone::Success, msg::subscription_subscription_valid, usage.clone().unwrap_or_default()),
    };
    html! {
        (Note::new(tone, language.say(title), &text).banner())
        dl.facts {
            dt { (language.say(msg::subscription_licensee)) } dd { (subscription.license.get("licensee").unwrap_or("–")) }
            @if let Some(usage) = &usage { dt { (language.say(msg::subscription_usage)) } dd { (usage) } }
            dt { (language.say(msg::subscription_expires)) }
            dd { @match subscription.last_day { Some(ends) => { (localize(&Zone::default(), now, ends).render_short(language)) } None => { (language.say(msg::subscription_never)) } } }
        }
        details {
            summary { (language.say(msg::subscription_file_contents)) }
            dl.facts.entries { @for (name, value) in &subscription.license.entries { dt.code { (name) } dd { (value) } } }
        }
    }
}

fn usage_text(language: Language, (volume, used): (Volume, u64)) -> String {
    let (Volume::Tokens(limit) | Volume::Users(limit)) = volume;
    let (used_text, limit) = (language.number(used), language.number(limit));
    match volume {
        Volume::Tokens(_) => say!(language, subscription_used_text_limit_active, used_text, limit),
        Volume::Users(_) => say!(language, subscription_used_text_limit_users, used_text, limit),
    }
}
