//! `/manage/sinks`: event sinks.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::sinks::run_test;
use tessera_core::decide::system::sinks::TestSink;
use tessera_core::decide::system::sinks::{DEFAULT_BATCH_SIZE, ListSinks, RemoveSink, SetSink};
use tessera_core::decision::Refusal;
use tessera_core::record::Key;
use tessera_core::record::SinkSecret;
use tessera_texts::text;

use super::table::{clear_parameter, table};
use super::view::{Dialog, PAGE, SinksPage, new_secret_page};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, page_with_confirmation};
use crate::layout::Section;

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
        "try" => run_test(&call, TestSink { name: name.clone() })
            .await
            .map(|outcome| tested = Some(outcome))
            .map(|()| None),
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
        (Some(outcome), ..) => Dialog::Tested { name: &name, outcome },
        (_, "create", ..) | (_, "", Some("create"), _) => Dialog::Edit(None),
        (_, "save", _, Some(_)) | (_, "", Some("edit"), Some(_)) => Dialog::Edit(stored),
        (_, "", Some("remove"), Some(_)) => Dialog::Remove(&name),
        _ => Dialog::Closed,
    };
    let page = SinksPage { ctx: &ctx, sinks: &sinks, node: call.shared.node.name(), dialog, editor: &editor };
    let table = stored.map(|_| table(ctx.language, stored)).unwrap_or_default();
    Ok(page_with_confirmation(
        &call,
        &ctx,
        (Section::Sinks.name(ctx.language), &page.render()),
        &name,
        &table,
    ))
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
