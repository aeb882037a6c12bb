//! Page layouts: the full admin UI, and a minimal one for sign-in and errors.

use maud::{DOCTYPE, Html, html};
use tessera_texts::{Language, msg, say};

use crate::assets::{SCRIPTS, STYLES};
use crate::brand::Brand;
use crate::components::timestamp::zone_note;
use crate::components::{Form, Icon, StatusStyle, Tone, hidden_input};
use crate::language::other_languages;

/// A section in the admin UI's navigation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Section {
    Dashboard,
    Applications,
    Tokens,
    Users,
    Policies,
    Audit,
    Reports,
    Resolvers,
    Protection,
    SelfService,
    Messages,
    Sinks,
    Administrators,
    Settings,
    Cluster,
}

struct SectionEntry {
    url: &'static str,
    icon: Icon,
    /// The second key of the keyboard shortcut. The first key is always `g`.
    key: &'static str,
    /// The CSS class that scopes the section's styles, so that sections can reuse class names.
    class: &'static str,
}

impl Section {
    pub(crate) const PRIMARY: [Self; 6] =
        [Self::Dashboard, Self::Applications, Self::Tokens, Self::Users, Self::Audit, Self::Reports];
    pub(crate) const CONFIGURATION: [Self; 8] = [
        Self::Resolvers,
        Self::Protection,
        Self::SelfService,
        Self::Messages,
        Self::Sinks,
        Self::Administrators,
        Self::Settings,
        Self::Cluster,
    ];
    pub(crate) const ADVANCED: [Self; 1] = [Self::Policies];

    const fn entry(self) -> SectionEntry {
        let (url, icon, key, class) = match self {
            Self::Dashboard => ("/manage/", Icon::Tiles, "d", ""),
            Self::Applications => ("/manage/applications", Icon::Window, "l", "in-settings"),
            Self::Tokens => ("/manage/tokens", Icon::Token, "t", "in-tokens"),
            Self::Users => ("/manage/users", Icon::People, "u", "in-users"),
            Self::Policies => ("/manage/policies", Icon::Shield, "p", "in-policies"),
            Self::Audit => ("/manage/audit", Icon::Lines, "a", "in-audit"),
            Self::Reports => ("/manage/reports", Icon::Chart, "o", "in-settings"),
            Self::Resolvers => ("/manage/stores", Icon::Database, "s", "in-stores"),
            Self::Protection => ("/manage/protection", Icon::Lock, "b", "in-settings"),
            Self::SelfService => ("/manage/self-service", Icon::Phone, "v", ""),
            Self::Messages => ("/manage/messages", Icon::Message, "m", "in-messages"),
            Self::Sinks => ("/manage/sinks", Icon::Swap, "n", "in-settings"),
            Self::Administrators => ("/manage/administrators", Icon::Key, "i", "in-settings"),
            Self::Settings => ("/manage/settings", Icon::Sliders, "e", "in-settings"),
            Self::Cluster => ("/manage/cluster", Icon::Cluster, "c", "in-cluster"),
        };
        SectionEntry { url, icon, key, class }
    }

    pub(crate) const fn url(self) -> &'static str {
        self.entry().url
    }

    pub(crate) const fn name(self, language: Language) -> &'static str {
        match self {
            Self::Dashboard => language.say(msg::layout_dashboard),
            Self::Applications => language.say(msg::common_applications),
            Self::Tokens => language.say(msg::common_tokens),
            Self::Users => language.say(msg::common_users),
            Self::Policies => language.say(msg::common_policies),
            Self::Audit => language.say(msg::common_audit_log),
            Self::Reports => language.say(msg::common_reports),
            Self::Resolvers => language.say(msg::common_resolvers),
            Self::Protection => language.say(msg::layout_protection),
            Self::SelfService => language.say(msg::common_self_service),
            Self::Messages => language.say(msg::common_messages),
            Self::Sinks => language.say(msg::layout_event_sinks),
            Self::Administrators => language.say(msg::common_administrators),
            Self::Settings => language.say(msg::common_settings),
            Self::Cluster => language.say(msg::common_cluster),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Health {
    pub(crate) nodes: usize,
    pub(crate) reachable_nodes: usize,
    /// How many failures the cluster tolerates; `None` without a quorum.
    pub(crate) failure_tolerance: Option<usize>,
    pub(crate) has_warnings: bool,
}

impl Health {
    fn render(self, language: Language) -> Html {
        let Self { nodes, failure_tolerance: tolerates, has_warnings, .. } = self;
        let text = match (nodes, tolerates) {
            (1, Some(_)) => language.say(msg::layout_1_node).to_owned(),
            (_, Some(0)) => {
                say!(language, layout_nodes_nodes_no_fault, nodes)
            }
            (_, Some(1)) => {
                say!(language, layout_nodes_nodes_tolerates_1, nodes)
            }
            (_, Some(tolerated)) => {
                say!(language, layout_nodes_nodes_tolerates_tolerated, nodes, tolerated)
            }
            (_, None) => language.say(msg::layout_no_quorum).to_owned(),
        };
        let style = match tolerates {
            None => StatusStyle::Error,
            Some(_) if has_warnings => StatusStyle::Warn,
            Some(0) if nodes > 1 => StatusStyle::Warn,
            Some(_) => StatusStyle::Healthy,
        };
        style.badge(&text)
    }
}

/// The result of the last action, with an optional undo button.
#[derive(Clone, Debug)]
pub(crate) struct Notice<'a> {
    pub(crate) tone: Tone,
    pub(crate) text: &'a str,
    pub(crate) undo: Option<Html>,
}

#[derive(Clone, Debug)]
pub(crate) struct AdminLayout<'a> {
    pub(crate) language: Language,
    pub(crate) brand: &'a Brand,
    /// The name of the time zone that the page's times are in.
    pub(crate) zone: &'a str,
    /// The current section, or `None` on an error page.
    pub(crate) section: Option<Section>,
    pub(crate) visible_sections: &'a [Section],
    pub(crate) administrator: &'a str,
    /// True for a local administrator who cannot reach the button on the Administrators page.
    pub(crate) offers_password_change: bool,
    pub(crate) csrf: &'a str,
    /// `None` if the administrator may not view the cluster.
    pub(crate) health: Option<Health>,
    /// The number of serious findings. Always 0 if the administrator may not view the findings.
    pub(crate) serious_findings: usize,
    pub(crate) notice: Option<Notice<'a>>,
}

pub(crate) fn document(
    language: Language,
    brand: &Brand,
    title: &str,
    site: &str,
    class: &str,
    body: &Html,
) -> String {
    let page = html! {
        (DOCTYPE)
        html lang=(language.code()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " – " (site) }
                link rel="icon" href="data:,";
                link rel="stylesheet" href=(STYLES.url());
                (brand.stylesheet())
                // Block rendering until the page is parsed, to avoid layout shifts on slow devices.
                link rel="expect" href="#page-end" blocking="render";
                script type="module" src=(SCRIPTS.url()) {}
            }
            body class=(class) { (skip_link(language)) (body) (script_texts(language)) }
        }
    };
    page.into_string()
}

/// Ends the page, and carries what the scripts say when they cannot ask the server.
fn script_texts(language: Language) -> Html {
    html! {
        template #page-end
            data-offline=(language.say(msg::layout_server_cannot_reached_check))
            data-unanswered=(language.say(msg::layout_no_answer_arrived_so))
            data-stale=(language.say(msg::layout_page_not_been_updated))
            data-covered=(language.say(msg::layout_hidden_so_no_one))
            data-show=(language.say(msg::layout_show_again))
            data-forgotten=(language.say(msg::layout_removed_for_security_if))
            data-continue=(language.say(msg::common_continue)) {}
    }
}

fn skip_link(language: Language) -> Html {
    html! { a.skip href="#main" { (language.say(msg::layout_skip_content)) } }
}

impl AdminLayout<'_> {
    pub(crate) fn page(&self, title: &str, content: &Html) -> String {
        let language = self.language;
        let main = html! {
            main.sheet.(self.section.map_or("", |section| section.entry().class)) #main tabindex="-1" {
                (self.brand.banner())
                (self.notice())
                (content)
            }
        };
        document(
            language,
            self.brand,
            title,
            "Tessera",
            "admin-layout",
            &html! { (self.sidebar()) (main) (self.shortcuts()) },
        )
    }

    /// Renders the list of keyboard shortcuts, which is opened by pressing `?`.
    fn shortcuts(&self) -> Html {
        let language = self.language;
        let global_keys = [
            ("/", language.say(msg::layout_search)),
            ("?", language.say(msg::layout_show_shortcuts)),
            ("Esc", language.say(msg::layout_close)),
        ];
        let list_keys = [
            ("↑ ↓", language.say(msg::layout_move)),
            ("x", language.say(msg::layout_select_hold_shift_select)),
            ("↵", language.say(msg::layout_open)),
        ];
        let line = |(key, action): (&str, &str)| html! { dt { kbd { (key) } } dd { (action) } };
        html! {
            section.card.shortcuts #shortcuts popover aria-label=(language.say(msg::layout_keyboard_shortcuts)) {
                h2 { (language.say(msg::layout_keyboard_shortcuts)) }
                dl.facts {
                    @for key in global_keys { (line(key)) }
                    @for section in self.visible_sections { dt { kbd { "g" } " " kbd { (section.entry().key) } } dd { (section.name(language)) } }
                }
                h3 { (language.say(msg::layout_in_lists)) }
                dl.facts { @for key in list_keys { (line(key)) } }
                label.tick { input type="checkbox" checked; (language.say(msg::layout_enable_keyboard_shortcuts)) }
            }
        }
    }

    fn notice(&self) -> Html {
        html! {
            div.notice #notice role="status" {
                @if let Some(notice) = &self.notice {
                    p.(notice.tone.class()) {
                        span { (notice.text) }
                        @if let Some(undo) = &notice.undo { (undo) }
                    }
                }
            }
        }
    }

    fn sidebar(&self) -> Html {
        let language = self.language;
        let links = |sections: &[Section]| {
            html! {
                @for section in sections.iter().filter(|section| self.visible_sections.contains(section)) {
                    a href=(section.url()) data-key=(section.entry().key) aria-current=[(Some(*section) == self.section).then_some("page")] {
                        (section.entry().icon) (section.name(language))
                    }
                }
            }
        };
        let group = |title: &str, sections: &[Section]| {
            let is_visible = sections.iter().any(|section| self.visible_sections.contains(section));
            html! { @if is_visible { div { h2 { (title) } (links(sections)) } } }
        };
        html! {
            header.side {
                a.brand href="/manage/" { (self.brand.logo()) "Tessera" }
                button.button.round.menu-button type="button" popovertarget="menu"
                    aria-label=(language.say(msg::layout_menu)) { (Icon::Menu) }
                div.menu #menu popover {
                    nav aria-label=(language.say(msg::layout_main)) {
                        div { (links(&Section::PRIMARY)) }
                        (group(language.say(msg::common_configuration), &Section::CONFIGURATION))
                        (group(language.say(msg::common_advanced), &Section::ADVANCED))
                    }
                    (self.footer())
                }
            }
        }
    }

    fn footer(&self) -> Html {
        let language = self.language;
        html! {
            div.foot {
                (findings_link(language, self.serious_findings))
                @if let Some(health) = self.health { a href="/manage/cluster" { (health.render(language)) } }
                (zone_note(language, self.zone))
                @if self.offers_password_change {
                    a href={ (Section::Administrators.url()) "?ask=own" } { (language.say(msg::layout_change_password)) }
                }
                form method="post" action="/manage/logout" {
                    (hidden_input("csrf_token", self.csrf))
                    span.soft { (self.administrator) " · " }
                    button.plain { (language.say(msg::layout_sign_out)) }
                }
                (Form { action: "/manage/language", csrf: self.csrf }.wrap("", &other_languages(language, "plain")))
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct MinimalLayout<'a> {
    pub(crate) language: Language,
    pub(crate) brand: &'a Brand,
    pub(crate) site: &'a str,
    pub(crate) home: &'a str,
}

impl MinimalLayout<'_> {
    pub(crate) fn page(&self, title: &str, content: &Html) -> String {
        let body = html! {
            header { a.brand href=(self.home) { (self.brand.logo()) (self.site) } }
            main #main tabindex="-1" { (self.brand.banner()) (content) }
            footer {}
        };
        document(self.language, self.brand, title, self.site, "calm", &body)
    }
}

/// Renders a link to the doctor page if there are serious findings.
fn findings_link(language: Language, serious_count: usize) -> Html {
    let text = say!(language, layout_count_serious_findings, count = serious_count);
    html! { @if serious_count > 0 { a href="/manage/doctor" { (StatusStyle::Error.badge(&text)) } } }
}
