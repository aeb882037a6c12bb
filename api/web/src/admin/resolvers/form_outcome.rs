//! Outcomes shared by the resolver form and the user import form.

use maud::{Html, html};
use tessera_api_http::reply::Reply;
use tessera_core::decision::Refusal;
use tessera_texts::{msg, say};

use super::test_result::TestResult;
use crate::admin::context::AdminContext;
use crate::components::button;

pub(crate) enum FormOutcome {
    Done(Reply),
    Form(Html),
}

/// Reports that the resolver was saved but not added to the realm, usually because another resolver in that realm is
/// down.
pub(crate) fn saved_without_realm_reply(ctx: &AdminContext, name: &str, refusal: &Refusal) -> Reply {
    let problem = TestResult::from(refusal).render(ctx.language);
    let title = say!(ctx.language, resolver_name_saved_but_not, name);
    let back = button("main", "/manage/stores", None, ctx.language.say(msg::resolver_back_resolvers));
    ctx.page(&title, &html! { div.work.person { h1 { (title) } (problem) div.buttons { (back) } } }, None)
}
