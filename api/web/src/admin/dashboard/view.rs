//! Arranges the dashboard's cards.

use std::collections::BTreeMap;
use std::sync::Arc;

use maud::{Html, html};
use tessera_core::configuration::application::Application;
use tessera_core::decide::rollout::user_list::RealmCoverage;
use tessera_core::decide::system::doctor::Finding;
use tessera_core::record::TokenType;
use tessera_texts::{Language, msg};

use super::checklist::Checklist;
use super::health::{Services, findings_card};
use super::logins::Logins;
use super::{applications, enrollment};
use crate::admin::applications::Statuses;
use crate::admin::context::AdminContext;
use crate::components::loaded::Loaded;
use crate::components::{Icon, button};
use crate::layout::Section;

/// The dashboard's contents. A field is `None` if the administrator may not see that part.
pub(super) struct Dashboard<'a> {
    pub(super) checklist: Option<Checklist<'a>>,
    pub(super) logins: Option<Logins>,
    pub(super) applications: &'a [Arc<Application>],
    pub(super) statuses: Option<Loaded<Statuses>>,
    pub(super) coverage: Option<Loaded<Vec<RealmCoverage>>>,
    pub(super) token_types: Option<BTreeMap<TokenType, u64>>,
    pub(super) services: Services,
    pub(super) findings: Option<Loaded<Vec<Finding>>>,
    pub(super) ctx: &'a AdminContext,
}

impl Dashboard<'_> {
    pub(super) fn render(&self) -> Html {
        html! {
            div.work.dashboard {
                div.head {
                    h1 { (Section::Dashboard.name(self.ctx.language)) }
                    @if self.token_types.is_some() { (search_form(self.ctx.language)) }
                    @if self.ctx.has_right("admin/import") { (button("", "/manage/tokens/import", Some(Icon::Import), self.ctx.say(msg::common_import))) }
                    @if self.ctx.may_enroll() { (button("main", "/manage/tokens/new", Some(Icon::Plus), self.ctx.say(msg::common_new_token))) }
                }
                @if let Some(checklist) = &self.checklist { (checklist.render()) }
                @if let Some(logins) = &self.logins {
                    div.key-figures {
                        (logins.key_figures(self.ctx.language))
                        @if let Some(coverage) = &self.coverage { (enrollment::key_figures(self.ctx.language, coverage)) }
                    }
                    div.card-row { (logins.chart_card(self.ctx.language)) (logins.reasons_card(self.ctx.language)) }
                }
                @if let Some(statuses) = &self.statuses { (applications::render(self.ctx, self.applications, statuses)) }
                div.card-row {
                    @if let Some(coverage) = &self.coverage { (enrollment::coverage_card(self.ctx.language, coverage)) }
                    @if let Some(counts) = &self.token_types { (enrollment::token_types_card(self.ctx.language, counts)) }
                    (self.services.render(self.ctx.language))
                }
                @if let Some(findings) = &self.findings { (findings_card(self.ctx.language, findings)) }
            }
        }
    }
}

fn search_form(language: Language) -> Html {
    html! {
        form.search role="search" action=(Section::Tokens.url()) {
            (Icon::Search)
            input.input type="search" name="q" aria-label=(language.say(msg::common_search))
                placeholder=(language.say(msg::common_name_serial_or_current))
                autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
            kbd aria-hidden="true" { "/" }
        }
    }
}
