//! Renders each application's state and enrollment.

use std::sync::Arc;

use maud::{Html, html};
use tessera_core::configuration::application::Application;
use tessera_texts::{Language, msg};

use super::card::{card, share_bar};
use crate::admin::applications::labels::{badge, enrollment_text};
use crate::admin::applications::{Statuses, logins_url, url};
use crate::components::loaded::Loaded;
use crate::layout::Section;

pub(super) struct Applications {
    pub(super) applications: Vec<Arc<Application>>,
    pub(super) statuses: Loaded<Statuses>,
    pub(super) may_view_audit: bool,
}

impl Applications {
    pub(super) fn render(&self, language: Language) -> Html {
        let content = self.statuses.render(language, |statuses| html! {
            ul.application-tiles {
                @for application in &self.applications {
                    @let (name, status) = (application.name.as_str(), statuses.get(&application.name));
                    li {
                        div.entry {
                            h3 { a href=(url(name)) { (name) } }
                            (badge(language, &application.record, status))
                            @if self.may_view_audit { a.small href=(logins_url(name)) { (language.say(msg::common_logins)) } }
                        }
                        @if let Some(counts) = status.and_then(|status| status.enrollment.as_ref()) {
                            (share_bar(counts.enrolled, counts.members))
                            p.soft.small { (enrollment_text(language, counts)) }
                        }
                    }
                }
            }
        });
        card("applications", Section::Applications.name(language), &content)
    }
}
