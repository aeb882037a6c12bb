//! Arranges the dashboard's cards.

use std::collections::BTreeMap;

use maud::{Html, html};
use tessera_core::decide::rollout::user_list::RealmCoverage;
use tessera_core::decide::system::doctor::Finding;
use tessera_core::record::TokenType;
use tessera_texts::{Language, msg};

use super::applications::Applications;
use super::checklist::Checklist;
use super::enrollment;
use super::health::{Services, findings_card};
use super::logins::Logins;
use crate::components::loaded::Loaded;
use crate::components::{Icon, button};
use crate::layout::Section;

/// The dashboard's contents. A field is `None` if the administrator may not see that part.
pub(super) struct Dashboard<'a> {
    pub(super) checklist: Option<Checklist<'a>>,
    pub(super) logins: Option<Logins>,
    pub(super) applications: Option<Applications>,
    pub(super) coverage: Option<Loaded<Vec<RealmCoverage>>>,
    pub(super) token_types: Option<BTreeMap<TokenType, u64>>,
    pub(super) services: Services,
    pub(super) findings: Option<Loaded<Vec<Finding>>>,
    pub(super) may_import: bool,
    pub(super) may_enroll: bool,
}

impl Dashboard<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.dashboard {
                div.head {
                    h1 { (Section::Dashboard.name(language)) }
                    @if self.token_types.is_some() { (search_form(language)) }
                    @if self.may_import { (button("", "/manage/tokens/import", Some(Icon::Import), language.say(msg::common_import))) }
                    @if self.may_enroll { (button("main", "/manage/tokens/new", Some(Icon::Plus), language.say(msg::common_new_token))) }
                }
                @if let Some(checklist) = &self.checklist { (checklist.render(language)) }
                @if let Some(logins) = &self.logins {
                    div.key-figures {
                        (logins.key_figures(language))
                        @if let Some(coverage) = &self.coverage { (enrollment::key_figures(language, coverage)) }
                    }
                    div.card-row { (logins.chart_card(language)) (logins.reasons_card(language)) }
                }
                @if let Some(applications) = &self.applications { (applications.render(language)) }
                div.card-row {
                    @if let Some(coverage) = &self.coverage { (enrollment::coverage_card(language, coverage)) }
                    @if let Some(counts) = &self.token_types { (enrollment::token_types_card(language, counts)) }
                    (self.services.render(language))
                }
                @if let Some(findings) = &self.findings { (findings_card(language, findings)) }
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
