//! Renders each application's state and enrollment.

use std::sync::Arc;

use maud::{Html, html};
use tessera_core::configuration::application::Application;
use tessera_texts::msg;

use super::card::{card, share_bar};
use crate::admin::applications::labels::{badge, enrollment_text};
use crate::admin::applications::{Statuses, logins_url, url};
use crate::admin::context::AdminContext;
use crate::components::loaded::Loaded;
use crate::layout::Section;

pub(super) fn render(
    ctx: &AdminContext,
    applications: &[Arc<Application>],
    statuses: &Loaded<Statuses>,
) -> Html {
    let content = statuses.render(ctx.language, |statuses| html! {
        ul.application-tiles {
            @for application in applications {
                @let (name, status) = (application.name.as_str(), statuses.get(&application.name));
                li {
                    div.entry {
                        h3 { a href=(url(name)) { (name) } }
                        (badge(ctx.language, &application.record, status))
                        @if ctx.has_right("audit/view") { a.small href=(logins_url(name)) { (ctx.say(msg::common_logins)) } }
                    }
                    @if let Some(counts) = status.and_then(|status| status.enrollment.as_ref()) {
                        (share_bar(counts.enrolled, counts.members))
                        p.soft.small { (enrollment_text(ctx.language, counts)) }
                    }
                }
            }
        }
    });
    card("applications", Section::Applications.name(ctx.language), &content)
}
