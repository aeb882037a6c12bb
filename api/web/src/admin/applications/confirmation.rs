//! Shows the impact of a change that has no form, and makes the change once it is confirmed.

use tessera_api_ops::impact::preview;
use tessera_core::context::Request;
use tessera_core::decide::impact::Impact;

use super::task_page;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::{extract_refusal, impact};
use crate::prelude::*;

pub(super) struct Confirmation<'a> {
    pub(super) title: &'a str,
    pub(super) consequence: Label,
    pub(super) verb: Label,
    pub(super) audit_action: &'a str,
    /// The page that asks.
    pub(super) url: &'a str,
    /// The page to show afterwards, with `flash`.
    pub(super) next_url: &'a str,
    pub(super) flash: Flash<'a>,
}

impl Confirmation<'_> {
    pub(super) async fn run<R: Request + Clone>(
        &self,
        call: &Call,
        ctx: &AdminContext,
        request: R,
    ) -> Result<Reply, Failure> {
        let previewed = match Box::pin(preview(call, request.clone())).await {
            Ok((_, found)) => Ok(found),
            Err(failure) => Err(extract_refusal(failure)?),
        };
        if call.params.has("action")
            && previewed.as_ref().is_ok_and(|found| !impact::is_unreviewed(found, &call.params))
        {
            Box::pin(call.run_as_action(self.audit_action, request)).await?;
            return Ok(self.flash.redirect_to(call, self.next_url));
        }
        let content = self.render(ctx.language, &call.params, &previewed);
        Ok(task_page(ctx, self.title, &ctx.form(self.url).wrap("question", &content)))
    }

    fn render(&self, language: Language, params: &Params, previewed: &Result<Impact, Refusal>) -> Html {
        let cancel = cancel_button(language, self.url);
        html! {
            p { (language.say(self.consequence)) }
            @for name in ["ask", "id"] {
                @if let Some(value) = params.text(name) { (hidden_input(name, value)) }
            }
            @match previewed {
                Ok(found) => {
                    (impact::confirmation(language, found, &html! { button.button.main name="action" value="confirm" { (language.say(self.verb)) } (cancel) }))
                }
                Err(refusal) => { p.problem role="alert" { (problem_text(language, refusal)) } p { (cancel) } }
            }
        }
    }
}
