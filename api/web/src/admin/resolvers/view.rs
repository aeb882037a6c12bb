//! Renders the lists of resolvers and realms.

use maud::{Html, html};
use tessera_core::decide::users::realm::RealmView;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, name_of};
use tessera_texts::{Language, msg, say};

use crate::components::{
    Form, Icon, Note, StatusStyle, Tone, breadcrumbs, button, cancel_button, checkbox, field, text,
    url_encode,
};
use crate::layout::Section;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResolverType {
    ActiveDirectory,
    Directory,
    Entra,
    Scim,
    Database,
    /// A passwd-format file that must exist on every node.
    File,
    /// Imported users, stored in the cluster.
    Imported,
    /// The cluster's local administrators.
    Administrators,
}

impl ResolverType {
    /// The types that can be created, in display order.
    pub(crate) const CREATABLE: [Self; 7] = [
        Self::ActiveDirectory,
        Self::Directory,
        Self::Entra,
        Self::Scim,
        Self::Database,
        Self::File,
        Self::Imported,
    ];

    /// Returns the value used in URLs.
    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::ActiveDirectory => "ad",
            Self::Directory => "ldap",
            Self::Entra => "entra",
            Self::Scim => "scim",
            Self::Database => "sql",
            Self::File => "passwd",
            Self::Imported => "people",
            Self::Administrators => "",
        }
    }

    pub(crate) fn parse(code: &str) -> Option<Self> {
        Self::CREATABLE.into_iter().find(|kind| kind.code() == code)
    }

    const fn icon(self) -> Icon {
        match self {
            Self::ActiveDirectory | Self::Directory | Self::Entra | Self::Scim => Icon::People,
            Self::Database => Icon::Database,
            Self::File => Icon::Lines,
            Self::Imported => Icon::Import,
            Self::Administrators => Icon::Key,
        }
    }

    pub(crate) const fn name(self, language: Language) -> &'static str {
        match self {
            Self::ActiveDirectory => "Active Directory",
            Self::Directory => language.say(msg::resolver_ldap_directory),
            Self::Entra => "Microsoft Entra ID",
            Self::Scim => language.say(msg::resolver_scim_server),
            Self::Database => language.say(msg::resolver_sql_database),
            Self::File => language.say(msg::resolver_file_in_passwd_format),
            Self::Imported => language.say(msg::resolver_imported_users),
            Self::Administrators => language.say(msg::common_administrators),
        }
    }

    const fn hint(self, language: Language) -> &'static str {
        match self {
            Self::ActiveDirectory => language.say(msg::resolver_windows_domain_accounts),
            Self::Directory => language.say(msg::resolver_openldap_freeipa_389_and),
            Self::Database => language.say(msg::resolver_postgresql_mysql_mariadb_sqlite),
            Self::Entra => language.say(msg::resolver_microsoft_365_accounts),
            Self::Scim => language.say(msg::resolver_any_service_with_scim),
            Self::File => language.say(msg::resolver_must_exist_on_every),
            Self::Imported => language.say(msg::resolver_upload_csv_file_cluster),
            Self::Administrators => "",
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ResolverRow {
    pub(crate) name: String,
    pub(crate) kind: ResolverType,
    /// The server, database or file; may be empty.
    pub(crate) location: String,
    pub(crate) realms: Vec<String>,
    pub(crate) is_reachable: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NewRealm {
    pub(crate) name: String,
    pub(crate) resolvers: Vec<String>,
    pub(crate) problem: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct ResolversPage<'a> {
    pub(crate) resolvers: &'a [ResolverRow],
    pub(crate) realms: &'a [RealmView],
    pub(crate) may_change: bool,
    pub(crate) kinds: &'a [ResolverType],
    pub(crate) new_realm: Option<&'a NewRealm>,
    pub(crate) csrf: &'a str,
}

pub(crate) fn resolver_url(name: &str) -> String {
    format!("/manage/stores/{}", url_encode(name))
}

pub(crate) fn realm_url(name: &str) -> String {
    format!("/manage/realms/{}", url_encode(name))
}

/// Returns a label for the built-in realm and resolver, whose stored names come from LinOTP.
fn display_name(language: Language, name: &str) -> &str {
    match name {
        ADMIN_REALM => language.say(msg::resolver_administrators_built_in),
        LOCAL_ADMIN_RESOLVER => language.say(msg::resolver_local_accounts),
        _ => name,
    }
}

pub(super) fn links(
    language: Language,
    names: impl IntoIterator<Item = impl AsRef<str>>,
    address: fn(&str) -> String,
) -> Html {
    html! {
        @for (index, name) in names.into_iter().enumerate() {
            @if index > 0 { ", " }
            a href=(address(name.as_ref())) { (display_name(language, name.as_ref())) }
        }
    }
}

pub(crate) fn type_picker(language: Language, kinds: &[ResolverType]) -> Html {
    html! {
        ul.kinds {
            @for kind in kinds {
                li.card {
                    a href={ "/manage/stores/new?kind=" (kind.code()) } {
                        (kind.icon())
                        b { (kind.name(language)) }
                        span.soft.small { (kind.hint(language)) }
                    }
                }
            }
        }
    }
}

impl ResolversPage<'_> {
    /// Returns all resolvers except the one for local administrators.
    fn user_resolvers(&self) -> impl Iterator<Item = &ResolverRow> {
        self.resolvers.iter().filter(|resolver| resolver.kind != ResolverType::Administrators)
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let has_resolvers = self.user_resolvers().next().is_some();
        let has_user_realm = self.realms.iter().any(|realm| !realm.admin);
        let show_realm_form =
            self.may_change && (self.new_realm.is_some() || (has_resolvers && !has_user_realm));
        html! {
            div.work.person {
                div.head {
                    h1 { (language.say(msg::common_resolvers)) }
                    @if self.may_change && has_resolvers {
                        (button("main", "/manage/stores/new", Some(Icon::Plus), language.say(msg::resolver_new_resolver)))
                    }
                }
                @if !has_user_realm { (self.setup_guide(language, has_resolvers)) }
                @if show_realm_form { (self.realm_form(language)) }
                @if !self.resolvers.is_empty() { (self.list(language)) }
                @if !self.realms.is_empty() { (self.realms(language, show_realm_form)) }
            }
        }
    }

    fn setup_guide(&self, language: Language, has_resolvers: bool) -> Html {
        let (title, text) = if has_resolvers {
            (
                language.say(msg::resolver_one_more_step_create),
                language.say(msg::resolver_realm_groups_users_from),
            )
        } else {
            (
                language.say(msg::resolver_add_first_resolver),
                language.say(msg::resolver_resolver_where_users_come),
            )
        };
        html! {
            (Note::new(Tone::Info, title, text).banner())
            @if self.may_change && !has_resolvers { (type_picker(language, self.kinds)) }
        }
    }

    fn list(&self, language: Language) -> Html {
        html! {
            section aria-label=(language.say(msg::common_resolvers)) {
                ul.card.items.stores {
                    @for resolver in self.resolvers {
                        li {
                            (resolver.kind.icon())
                            div {
                                h2 { a href=(resolver_url(&resolver.name)) { (display_name(language, &resolver.name)) } }
                                p.soft.small { (resolver.kind.name(language)) @if !resolver.location.is_empty() { " · " (resolver.location) } }
                            }
                            p.small.soft.users-of {
                                @if resolver.realms.is_empty() { (language.say(msg::resolver_not_in_any_realm)) }
                                @else { (language.say(msg::resolver_in)) (links(language, &resolver.realms, realm_url)) }
                            }
                            (reachability_badge(language, resolver.is_reachable))
                        }
                    }
                }
            }
        }
    }

    fn realms(&self, language: Language, show_realm_form: bool) -> Html {
        html! {
            section {
                div.head {
                    h2 { (language.say(msg::common_realms)) }
                    @if self.may_change && !show_realm_form && self.user_resolvers().next().is_some() {
                        (button("bare", "/manage/stores?ask=realm", Some(Icon::Plus), language.say(msg::resolver_new_realm_dialog)))
                    }
                }
                ul.card.items.stores {
                    @for realm in self.realms {
                        li {
                            (if realm.admin { Icon::Key } else { Icon::People })
                            div {
                                h3 { a href=(realm_url(realm.name.as_str())) { (display_name(language, realm.name.as_str())) } }
                                @if realm.admin {
                                    p.soft.small { (language.say(msg::resolver_users_in_realm_administrators)) }
                                }
                            }
                            p.small.soft.users-of { (links(language, realm.resolvers.iter().map(name_of), resolver_url)) }
                            @if realm.default { span.state { (language.say(msg::common_default)) } } @else { span {} }
                        }
                    }
                }
            }
        }
    }

    fn realm_form(&self, language: Language) -> Html {
        let submitted = self.new_realm.cloned().unwrap_or_default();
        let has_one_resolver = self.user_resolvers().count() == 1;
        let content = html! {
            h2 { (language.say(msg::resolver_new_realm)) }
            (field("realm", language.say(msg::common_name), language.say(msg::resolver_users_can_append_their),
                submitted.problem.as_deref(), &text("realm", "text", &submitted.name)))
            fieldset {
                legend.label { (language.say(msg::common_resolvers)) }
                @for resolver in self.user_resolvers() {
                    (checkbox("stores[]", &resolver.name, has_one_resolver || submitted.resolvers.contains(&resolver.name), &resolver.name))
                }
            }
            div.buttons {
                button.button.main name="action" value="realm" { (language.say(msg::resolver_create_realm)) }
                @if self.realms.iter().any(|realm| !realm.admin) { (cancel_button(language, "/manage/stores")) }
            }
        };
        Form { action: "/manage/stores", csrf: self.csrf }.wrap("card question boxed", &content)
    }
}

pub(crate) fn reachability_badge(language: Language, is_reachable: bool) -> Html {
    if is_reachable {
        StatusStyle::Healthy.badge(&language.say(msg::common_reachable))
    } else {
        StatusStyle::Error.badge(&language.say(msg::common_unreachable))
    }
}

pub(crate) fn breadcrumb_nav(language: Language) -> Html {
    breadcrumbs(&[(Section::Resolvers.url(), Section::Resolvers.name(language))], "")
}

pub(crate) fn type_selection_page(language: Language, kinds: &[ResolverType]) -> Html {
    html! {
        div.work.person {
            div { (breadcrumb_nav(language)) h1 { (language.say(msg::resolver_choose_resolver_type)) } }
            (type_picker(language, kinds))
        }
    }
}

pub(crate) fn user_count(language: Language, count: u64) -> String {
    say!(language, common_count_users, count)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(resolvers: &[ResolverRow], realms: &[RealmView], may_change: bool) -> String {
        let page = ResolversPage {
            resolvers,
            realms,
            may_change,
            kinds: &ResolverType::CREATABLE,
            new_realm: None,
            csrf: "c",
        };
        page.render(Language::En).into_string()
    }

    #[test]
    fn suggests_the_next_setup_step() {
        let admins = |name: &str| RealmView {
            name: name.into(),
            entry: String::new(),
            resolvers: Vec::new(),
            aliases: Vec::new(),
            default: false,
            admin: name == "linotp_admins",
        };
        let resolver = ResolverRow {
            name: "corp".to_owned(),
            kind: ResolverType::Directory,
            location: "ldap://a".to_owned(),
            realms: Vec::new(),
            is_reachable: true,
        };
        let shown_steps =
            |page: &str| ["kind=ad", "value=\"realm\"", "ask=realm"].map(|part| page.contains(part));
        assert_eq!(shown_steps(&page(&[], &[admins("linotp_admins")], true)), [true, false, false]);
        assert_eq!(shown_steps(&page(std::slice::from_ref(&resolver), &[], true)), [false, true, false]);
        assert_eq!(
            shown_steps(&page(std::slice::from_ref(&resolver), &[admins("office")], true)),
            [false, false, true]
        );
        assert_eq!(shown_steps(&page(&[resolver], &[admins("office")], false)), [false, false, false]);
    }
}
