//! `/manage/sinks`: event sinks, which are syslog servers and webhooks.

mod table;

use tessera_api_ops::sinks::run_test;
use tessera_core::decide::system::sinks::{
    DEFAULT_BATCH_SIZE, ListSinks, RemoveSink, SetSink, SinkStatus, TestSink,
};
use tessera_core::record::{Key, SinkSecret};
use tessera_proto::SinkTest;

use self::table::{clear_parameter, table};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, page_with_confirmation};
use crate::components::{copyable_secret, empty_state};
use crate::layout::Section;
use crate::prelude::*;

const PAGE: &str = Section::Sinks.url();

pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let (ctx, mut editor) = (AdminContext::open(&call, Section::Sinks).await?, Editor::open(&call));
    let name = call.params.text("name").or(call.params.text("about")).unwrap_or_default().trim().to_owned();
    let mut tested = None;
    let result = match editor.action() {
        "" => Ok(None),
        "create" | "save" => Box::pin(save(&mut call, &ctx, &editor, &name)).await.map(Some),
        "remove" => {
            let removed = call.run_as_action("system/delSink", RemoveSink { name: name.clone() }).await;
            removed.map(|()| Some(Flash::new("remove", &name).redirect_to(&call, PAGE)))
        }
        "try" => run_test(&call, TestSink { name: name.clone() }).await.map(|outcome| {
            tested = Some(outcome);
            None
        }),
        _ => Err(Refusal::Invalid(text!(common_unknown_action)).into()),
    };
    match result {
        Ok(Some(reply)) => return Ok(reply),
        Ok(None) => {}
        Err(failure) => editor.refuse(failure)?,
    }
    let sinks = call.run_as_action("system/getSinks", ListSinks).await?;
    let stored = sinks.iter().find(|sink| sink.name.as_str() == name);
    let dialog = match (tested, editor.action(), call.params.text("ask"), stored) {
        (Some(outcome), ..) => Dialog::Tested(test_result(&ctx, &name, &outcome)),
        (_, "create", ..) | (_, "", Some("create"), _) => Dialog::Edit(None),
        (_, "save", _, Some(_)) | (_, "", Some("edit"), Some(_)) => Dialog::Edit(stored),
        (_, "", Some("remove"), Some(_)) => Dialog::Remove(&name),
        _ => Dialog::Closed,
    };
    let content = render(&ctx, &editor, &sinks, &dialog);
    let table = stored.map(|_| table(ctx.language, stored)).unwrap_or_default();
    Ok(page_with_confirmation(&call, &ctx, (Section::Sinks.name(ctx.language), &content), &name, &table))
}

async fn save(call: &mut Call, ctx: &AdminContext, editor: &Editor, name: &str) -> Result<Reply, Failure> {
    let is_new = editor.action() == "create";
    let mut request = SetSink { new: Some(is_new), ..call.params.parse()? };
    // The API takes an empty number for an absent one.
    request.batch_size = request.batch_size.or(Some(DEFAULT_BATCH_SIZE));
    // The form never shows a stored secret, so an empty field keeps it.
    for (kind, secret) in [
        (SinkSecret::Signing, &mut request.secret),
        (SinkSecret::Authorization, &mut request.authorization),
        (SinkSecret::Proxy, &mut request.proxy),
        (SinkSecret::ClientCertificate, &mut request.client_certificate),
    ] {
        secret.take_if(|secret| {
            secret.expose().trim().is_empty() && !call.params.is_set(clear_parameter(kind))
        });
    }
    let mut submission = editor.submission(request, vec![Key::Sink(name.into())], is_new);
    submission.generated_secret = Option::clone;
    Ok(match call.run_as_action("system/setSink", submission).await?.secret {
        Some(secret) => ctx.page(
            Section::Sinks.name(ctx.language),
            &new_secret_page(ctx.language, name, secret.expose()),
            None,
        ),
        None => Flash::new(editor.action(), name).redirect_to(call, PAGE),
    })
}

#[derive(Clone, Debug)]
enum Dialog<'a> {
    Closed,
    /// Holds `None` for a new sink.
    Edit(Option<&'a SinkStatus>),
    Remove(&'a str),
    Tested(Html),
}

fn render(ctx: &AdminContext, editor: &Editor, sinks: &[SinkStatus], dialog: &Dialog<'_>) -> Html {
    let has_form = !matches!(dialog, Dialog::Closed | Dialog::Tested(_));
    html! {
        div.work.person.settings {
            div.head {
                h1 { (Section::Sinks.name(ctx.language)) }
                @if ctx.may_write() && !has_form {
                    (button("main", &format!("{PAGE}?ask=create"), Some(Icon::PLUS), ctx.say(msg::sink_new_event_sink)))
                }
            }
            (render_dialog(ctx, editor, dialog))
            @if !sinks.is_empty() {
                ul.card.items.lines { @for sink in sinks { (row(ctx, sink)) } }
            } @else if !has_form {
                (empty_state(ctx.language, msg::sink_no_event_sinks_yet, msg::sink_send_logins_and_changes))
            }
        }
    }
}

fn row(ctx: &AdminContext, SinkStatus { name, sink, cursor, lag, framing_in_use }: &SinkStatus) -> Html {
    let dialog_url = |ask| dialog_url(ask, name.as_str());
    let is_syslog = framing_in_use.is_some();
    let (style, status) = match (sink.is_enabled, &cursor.failure) {
        (false, _) => (StatusStyle::Off, ctx.say(msg::sink_paused)),
        (true, Some(_)) => (StatusStyle::Error, ctx.say(msg::sink_failing)),
        (true, None) if is_syslog => (StatusStyle::New, ctx.say(msg::sink_unconfirmed)),
        (true, None) => (StatusStyle::Healthy, ctx.say(msg::sink_active)),
    };
    let buttons = html! {
        input type="hidden" name="name" value=(name.as_str());
        button.button name="action" value="try" { (ctx.say(msg::common_test)) }
        (button("", &dialog_url("edit"), None, ctx.say(msg::common_edit)))
        (button("stop", &dialog_url("remove"), None, ctx.say(msg::common_remove)))
    };
    html! {
        li {
            (Icon::SWAP)
            div {
                h3 { (name.as_str()) }
                p.soft {
                    (&*sink.url) " · " (sink.format.name().to_uppercase())
                    @if let Some(framing) = framing_in_use { " · Framing " (framing.name()) }
                    @if sink.syslog.is_strict { " · " (ctx.say(msg::sink_strict_confirmation)) }
                    @if !sink.filter.types.is_empty() { " · " (sink.filter.types.join(", ")) }
                    @for realm in &sink.filter.realms { " · Realm " (realm.as_str()) }
                    @if *lag > 0 { " · " (say!(ctx.language, sink_lag_waiting, lag)) }
                }
                @if let Some(failure) = cursor.failure.as_ref().filter(|_| sink.is_enabled) {
                    p.problem lang="en" { (&*failure.message) }
                } @else if is_syslog && sink.is_enabled {
                    p.soft { (unconfirmed_advice(ctx.language, sink.syslog.is_strict)) }
                }
            }
            (style.badge(&html! { (status) }))
            @if ctx.may_write() { (ctx.form(PAGE).wrap("buttons", &buttons)) }
        }
    }
}

fn render_dialog(ctx: &AdminContext, editor: &Editor, dialog: &Dialog<'_>) -> Html {
    let say = |text| ctx.say(text);
    let content = match *dialog {
        Dialog::Closed => {
            return editor.alert(say(msg::common_action_failed), &[], PAGE);
        }
        Dialog::Tested(ref result) => return result.clone(),
        Dialog::Edit(stored) => {
            let (table, name) = (table(ctx.language, stored), stored.map(|stored| stored.name.as_str()));
            html! {
                h2 { (name.unwrap_or(say(msg::sink_new_event_sink))) }
                (editor.not_saved(&table, &dialog_url("edit", name.unwrap_or_default())))
                (editor.fields(&table))
                (dialog_buttons(ctx.language, "main", if name.is_some() { "save" } else { "create" }, say(msg::common_save), PAGE))
            }
        }
        Dialog::Remove(name) => html! {
            h2 { (say!(ctx.language, common_remove_name, name)) }
            p.soft { (say(msg::sink_waiting_events_will_not)) }
            (hidden_input("name", name))
            (dialog_buttons(ctx.language, "stop", "remove", say(msg::common_remove_label), PAGE))
        },
    };
    editor.form(PAGE, "question card ask", &content)
}

fn test_result(ctx: &AdminContext, name: &str, outcome: &SinkTest) -> Html {
    let node = outcome.node.as_str();
    let (tone, title, text) = match &outcome.error {
        None if outcome.acknowledged => (
            Tone::Success,
            say!(ctx.language, sink_node_delivered_test_event, node, name),
            ctx.say(msg::sink_type_sink_test),
        ),
        None => (
            Tone::Info,
            say!(ctx.language, sink_node_sent_test_event, node, name),
            unconfirmed_advice(ctx.language, outcome.strict_confirmation),
        ),
        Some(error) => {
            (Tone::Warn, say!(ctx.language, sink_node_failed_deliver_test, node, name), error.as_str())
        }
    };
    Note::new(tone, &title, text).inline()
}

fn dialog_url(ask: &str, name: &str) -> String {
    format!("{PAGE}?ask={ask}&about={}", url_encode(name))
}

const fn unconfirmed_advice(language: Language, is_strict: bool) -> &'static str {
    if is_strict {
        language.say(msg::sink_most_outages_behind_proxy)
    } else {
        language.say(msg::sink_syslog_no_acknowledgements_behind)
    }
}

/// Renders a newly generated signing secret. This is the only time that the secret is shown.
fn new_secret_page(language: Language, name: &str, secret: &str) -> Html {
    let title = &say!(language, sink_signing_secret_for_name, name);
    let text = language.say(msg::sink_copy_now_will_not);
    html! {
        div.work.person.settings {
            (Note::new(Tone::Success, title, text).banner())
            (copyable_secret(language, secret))
            p.soft { (language.say(msg::sink_receiver_verifies_requests_with)) }
            p { (button("main", PAGE, None, language.say(msg::common_done))) }
        }
    }
}
