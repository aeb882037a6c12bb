//! Renders the lists of resolvers and realms.

use tessera_core::named_enum;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER};

use crate::admin::context::AdminContext;
use crate::layout::Section;
use crate::prelude::*;

named_enum! {
    /// In display order. The names are used in URLs, and are those of `core` where it has the type.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum ResolverType {
        ActiveDirectory = "ad",
        Directory = "ldap",
        Entra = "entra",
        Scim = "scim",
        Database = "sql",
        /// A passwd-format file that must exist on every node.
        File = "passwd",
        /// Imported users, stored in the cluster.
        Imported = "people",
        /// The cluster's local administrators. This type cannot be created.
        Administrators = "",
    }
}

impl ResolverType {
    pub(super) const fn icon(self) -> Icon {
        match self {
            Self::ActiveDirectory | Self::Directory | Self::Entra | Self::Scim => Icon::PEOPLE,
            Self::Database => Icon::DATABASE,
            Self::File => Icon::LINES,
            Self::Imported => Icon::IMPORT,
            Self::Administrators => Icon::KEY,
        }
    }

    pub(crate) const fn label(self, language: Language) -> &'static str {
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

pub(crate) fn resolver_url(name: &str) -> String {
    format!("/manage/stores/{}", url_encode(name))
}

/// Returns the address of the form for a `stored` resolver, or else for a new one of this type.
pub(super) fn form_url(kind: ResolverType, stored: Option<&str>) -> String {
    stored.map_or_else(|| format!("/manage/stores/new?kind={}", kind.name()), resolver_url)
}

pub(crate) fn realm_url(name: &str) -> String {
    format!("/manage/realms/{}", url_encode(name))
}

/// Returns a label for the built-in realm and resolver, whose stored names come from LinOTP.
pub(super) fn display_name(language: Language, name: &str) -> &str {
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

pub(super) fn realm_links(language: Language, realms: &[RealmName]) -> Html {
    html! {
        @if realms.is_empty() { (language.say(msg::resolver_not_in_any_realm)) }
        @else { (language.say(msg::resolver_in)) (links(language, realms.iter().map(RealmName::as_str), realm_url)) }
    }
}

/// Renders the types that the administrator may add.
pub(super) fn type_picker(ctx: &AdminContext) -> Html {
    let (language, may_import) = (ctx.language, ctx.has_right("tools/import_users"));
    let kinds = ResolverType::ALL.into_iter().filter(|kind| {
        *kind != ResolverType::Administrators && (may_import || *kind != ResolverType::Imported)
    });
    html! {
        ul.kinds {
            @for kind in kinds {
                li.card {
                    a href=(form_url(kind, None)) {
                        (kind.icon())
                        b { (kind.label(language)) }
                        span.soft.small { (kind.hint(language)) }
                    }
                }
            }
        }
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

pub(crate) fn user_count(language: Language, count: u64) -> String {
    say!(language, common_count_users, count)
}
