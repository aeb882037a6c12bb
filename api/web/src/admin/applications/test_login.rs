//! Runs a real login at an application.

use tessera_api_ops::applications::run_test;
use tessera_api_ops::audit::labels::reason_label;
use tessera_api_ops::radius_clients;
use tessera_core::audit::detail::Detail;
use tessera_core::configuration::application::Application;
use tessera_core::record::FirstFactor;
use tessera_proto as proto;

use super::{task_page, url};
use crate::admin::context::AdminContext;
use crate::components::{extract_refusal, password_input, verbatim_input};
use crate::prelude::*;

pub(super) async fn page(
    call: &mut Call,
    ctx: &AdminContext,
    application: &Application,
) -> Result<Reply, Failure> {
    let (language, name) = (ctx.language, application.name.as_str());
    let record = &application.record;
    // Under LinOTP's rules, the policies may choose by the NAS-Identifier, which only the test of a client can set.
    let client =
        record.connection.radius_clients.first().filter(|_| record.is_linotp() && record.is_radius());
    let (mut result, mut problem) = (None, None);
    if call.params.has("action") {
        let tested = if client.is_some() {
            let sent = call.params.parse()?;
            radius_clients::run_test(call, sent).await
        } else {
            let sent = call.params.parse()?;
            run_test(call, sent).await
        };
        match tested {
            Ok(reply) => result = Some(reply),
            Err(failure) => problem = Some(problem_text(language, &extract_refusal(failure)?)),
        }
    }
    let state = result.iter().flat_map(|result| &result.attributes).find(|(name, _)| name == "State");
    let label = match record.first_factor {
        _ if state.is_some() => language.say(msg::common_response),
        _ if record.is_linotp() => language.say(msg::app_pin_or_password_and),
        FirstFactor::Password => language.say(msg::app_password_followed_by_code),
        FirstFactor::Pin => language.say(msg::app_pin_followed_by_code),
        FirstFactor::Application => language.say(msg::common_code),
    };
    let help = language.say(msg::common_real_login_uses_up);
    let content = html! {
        @if let Some(result) = &result { (result_note(language, result)) }
        (alert(problem.as_deref()))
        (hidden_input("name", client.map_or(name, |client| client.as_str())))
        @if let Some((_, state)) = state { (hidden_input("state", state)) }
        (field("user", language.say(msg::common_username), "", None, &verbatim_input("user", call.params.text("user").unwrap_or_default())))
        (field("pass", label, help, None, &password_input("pass")))
        @if client.is_some() {
            (field("nas_identifier", "NAS-Identifier", language.say(msg::app_defaults_clients_nas_identifier),
                None, &verbatim_input("nas_identifier", call.params.text("nas_identifier").unwrap_or_default())))
        }
        div.buttons {
            button.button.main name="action" value="try" { (language.say(msg::app_log_in)) }
            (button("", &url(name), None, language.say(msg::common_back)))
        }
    };
    let title = say!(language, app_test_login_at_name, name);
    Ok(task_page(ctx, &title, &ctx.form(&url(name)).wrap("question", &content)))
}

fn result_note(language: Language, result: &proto::RadiusTrial) -> Html {
    let (tone, title) = match result.reply.as_str() {
        "Access-Accept" => (Tone::Success, language.say(msg::common_accepted)),
        "Access-Challenge" => (Tone::Info, language.say(msg::app_second_step_required)),
        _ => (Tone::Error, language.say(msg::common_rejected)),
    };
    html! {
        div.note.(tone.class()) role="status" {
            (tone.icon())
            h2 { (title) }
            @if let Detail::Failure(reason) = Detail::parse(&result.reason) { p { (reason_label(language, reason)) } }
            @else if tone == Tone::Error { p { (result.reason) } }
            @for (name, value) in result.attributes.iter().filter(|(name, _)| name != "State") { p.code { (name) " = " (value) } }
        }
    }
}
