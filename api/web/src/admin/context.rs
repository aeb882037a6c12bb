//! Context shared by all admin pages: permissions, navigation and cluster health.

use tessera_api_http::page_request::{PageRequest, SignedInAdmin};
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::configuration::Configuration;
use tessera_core::decide::admins::own_permissions::AdminView;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use tessera_core::settings::LastAccess;
use tessera_core::time::time_zone::Zone;

use super::flash::session_csrf;
use super::health_cache::HealthCache;
use crate::brand::Brand;
use crate::components::timestamp::localize;
use crate::components::{Form, Timestamp};
use crate::layout::{Health, Section};
use crate::prelude::*;

pub(crate) struct AdminContext {
    pub(crate) language: Language,
    pub(crate) csrf: String,
    pub(crate) rights: AdminView,
    /// Cluster time.
    pub(crate) now: UnixMillis,
    /// The reader's time zone.
    pub(crate) zone: Zone,
    /// False if no login asks for a token's PIN.
    pub(crate) uses_token_pins: bool,
    /// False if no caller has LinOTP's rules, so that pages put what only such callers need under "More".
    pub(crate) has_linotp_callers: bool,
    /// For how many days a change to a token can be undone.
    pub(crate) undo_days: u32,
    pub(crate) records_last_login: bool,
    pub(crate) has_public_url: bool,
    pub(super) brand: Brand,
    /// `None` on an error page.
    pub(super) section: Option<Section>,
    pub(crate) administrator: String,
    pub(super) is_local: bool,
    /// `None` if the administrator may not view the cluster.
    pub(crate) health: Option<Health>,
    /// Always 0 if the administrator may not view the findings.
    pub(super) serious_findings: usize,
}

impl AdminContext {
    pub(crate) async fn open(call: &Call, section: Section) -> Result<Self, Failure> {
        // Read the permissions from local state, so that pages that only need local data work without a quorum. This is
        // safe because local state is at least as recent as the state used to validate the session.
        let rights = call.shared.node.rights_of(&call.caller).await?.map_err(Failure::Unaudited)?;
        let health = match rights.has_right_in_any_realm("cluster/read") {
            true => Some(call.shared.extension::<HealthCache>().health(call).await),
            false => None,
        };
        let serious_findings = match rights.has_right_in_any_realm("system/read") {
            true => call.shared.extension::<DoctorCache>().serious_finding_count(call).await,
            false => 0,
        };
        let administrator = call.caller.administrator.as_ref();
        let admin = SignedInAdmin {
            login: administrator.map(|user| user.login.clone()).unwrap_or_default(),
            is_local: administrator.is_some_and(|user| is_local_admin_resolver(&user.resolver)),
            csrf: session_csrf(call).to_owned(),
            rights,
            now: call.shared.node.store().now(),
        };
        let context = Self::new(&call.shared.node.configuration(), &call.page_request, admin);
        Ok(Self { section: Some(section), health, serious_findings, ..context })
    }

    /// Creates the context of a page that belongs to no section and does not show the cluster's health.
    pub(crate) fn new(
        configuration: &Configuration,
        page_request: &PageRequest,
        admin: SignedInAdmin,
    ) -> Self {
        Self {
            language: page_request.language,
            csrf: admin.csrf,
            rights: admin.rights,
            now: admin.now,
            zone: page_request.display_zone(configuration),
            uses_token_pins: configuration.uses_token_pins(),
            has_linotp_callers: configuration.has_linotp_callers(),
            undo_days: configuration.settings.undo_days(),
            records_last_login: configuration.settings.last_access() != LastAccess::Off,
            has_public_url: configuration.settings.selfservice_base_url().is_some(),
            brand: Brand::load(configuration),
            section: None,
            administrator: admin.login,
            is_local: admin.is_local,
            health: None,
            serious_findings: 0,
        }
    }

    /// Returns true if the administrator has `right`, such as `admin/enable`, in any realm.
    pub(crate) fn has_right(&self, right: &str) -> bool {
        self.rights.has_right_in_any_realm(right)
    }

    pub(crate) fn may_write(&self) -> bool {
        self.has_right("system/write")
    }

    /// Fails unless the administrator has `right` in some realm, so that a page can deny access up front.
    pub(crate) fn require_permission(&self, right: &str) -> Result<(), Refusal> {
        let refused = || Refusal::NotAllowed(text!(context_do_not_right_permission, right));
        self.has_right(right).then_some(()).ok_or_else(refused)
    }

    /// Renders a point in time in the reader's zone.
    pub(crate) fn time(&self, at: UnixMillis) -> Html {
        self.local_time(at).render_long(self.language)
    }

    pub(crate) fn visible_sections(&self) -> Vec<Section> {
        let is_visible = |section: &Section| match section {
            Section::Dashboard => self.has_right("admin/show") || self.has_right("system/read"),
            Section::Tokens => self.has_right("admin/show"),
            Section::Users => self.has_right("admin/userlist"),
            Section::Audit => self.has_right("audit/view"),
            Section::Reports => {
                self.has_right("monitoring/tokens") || self.has_right("reporting.access/period")
            }
            Section::Applications
            | Section::Policies
            | Section::Resolvers
            | Section::Protection
            | Section::SelfService
            | Section::Messages
            | Section::Sinks
            | Section::Administrators
            | Section::Settings => self.has_right("system/read"),
            Section::Cluster => self.has_right("cluster/read"),
        };
        Section::PRIMARY
            .into_iter()
            .chain(Section::CONFIGURATION)
            .chain(Section::ADVANCED)
            .filter(is_visible)
            .collect()
    }

    /// Returns the realms, other than the admin realm, in which the administrator has at least one permission.
    pub(crate) fn realms(&self) -> impl Iterator<Item = &RealmName> {
        let all = self.rights.by_realm.iter();
        all.filter(|(name, rights)| name.as_str() != ADMIN_REALM && !rights.is_empty()).map(|(name, _)| name)
    }

    pub(crate) fn may_enroll(&self) -> bool {
        let mut all = self.rights.by_realm.values().flatten().chain(&self.rights.permissions_in_all_realms);
        all.any(|right| right.starts_with("admin/init"))
    }

    /// Returns true if there are no user realms yet and the administrator may add a resolver.
    pub(crate) fn needs_resolver(&self) -> bool {
        self.realms().next().is_none() && self.may_write()
    }

    pub(crate) const fn say(&self, label: Label) -> &'static str {
        self.language.say(label)
    }

    /// An empty `action` posts to the current page.
    pub(crate) fn form<'a>(&'a self, action: &'a str) -> Form<'a> {
        Form { action, csrf: &self.csrf }
    }

    pub(crate) fn local_time(&self, at: UnixMillis) -> Timestamp {
        localize(&self.zone, self.now, at)
    }
}

#[cfg(test)]
impl AdminContext {
    pub(crate) fn with_rights(language: Language, rights: &[&str]) -> Self {
        let global_permissions = rights.iter().map(|right| (*right).to_owned()).collect();
        Self {
            language,
            csrf: "c".to_owned(),
            rights: AdminView { global_permissions, ..AdminView::default() },
            now: UnixMillis(0),
            zone: Zone::default(),
            uses_token_pins: true,
            has_linotp_callers: true,
            undo_days: 0,
            records_last_login: false,
            has_public_url: false,
            brand: Brand::load(&Configuration::default()),
            section: None,
            administrator: "admin".to_owned(),
            is_local: true,
            health: None,
            serious_findings: 0,
        }
    }
}
