//! The form's values, which need not be valid.

use tessera_api_http::params::Params;
use tessera_api_ops::applications::{claimed_groups_text, group_reference, replies_text};
use tessera_core::configuration::Configuration;
use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::decide::system::applications::format_last_day;
use tessera_core::record::{ApplicationKind, FirstFactor, OidcClientV1, TokenType};
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use crate::admin::applications::oidc;

pub(super) struct Draft {
    pub(super) name: String,
    /// The version that the administrator is editing, or `None` for a new application.
    pub(super) version: Option<String>,
    /// The RADIUS client that a new application takes over.
    pub(super) adopted_client: Option<String>,
    pub(super) kind: ApplicationKind,
    /// `None` if the addresses are edited with their RADIUS clients.
    pub(super) address: Option<String>,
    pub(super) realm: String,
    pub(super) groups: Vec<String>,
    pub(super) first_factor: FirstFactor,
    pub(super) prompts_for_otp: bool,
    pub(super) methods: Vec<TokenType>,
    pub(super) grace_until: String,
    pub(super) replies: String,
    pub(super) oidc: OidcClientV1,
    pub(super) claimed_groups: String,
}

impl Draft {
    /// Takes nothing but a RADIUS client from the URL, so that a link cannot preset weaker rules.
    pub(super) fn new(configuration: &Configuration, adopted_client: Option<&str>) -> Self {
        let client =
            configuration.radius_clients.iter().find(|client| Some(client.name.as_str()) == adopted_client);
        let realm = client
            .and_then(|client| client.record.realm.clone())
            .or_else(|| configuration.settings.default_realm());
        Self {
            name: adopted_client.unwrap_or_default().to_owned(),
            adopted_client: adopted_client.map(str::to_owned),
            address: adopted_client.is_none().then(String::new),
            realm: realm
                .filter(|realm| realm.as_str() != ADMIN_REALM)
                .map(|realm| realm.to_string())
                .unwrap_or_default(),
            ..Self::from_form(&Params::default())
        }
    }

    pub(super) fn from_stored(entry: &ApplicationEntry) -> Self {
        let record = &entry.application.record;
        Self {
            name: entry.application.name.to_string(),
            version: Some(entry.version.to_string()),
            adopted_client: None,
            kind: record.kind,
            address: (!record.is_radius() || entry.radius_clients.len() <= 1)
                .then(|| entry.addresses().join(", ")),
            realm: record.realm.to_string(),
            groups: record.groups.iter().map(|group| group_reference(record, group)).collect(),
            first_factor: record.first_factor,
            prompts_for_otp: record.prompts_for_otp,
            methods: record.methods.clone().unwrap_or_default(),
            grace_until: record.grace_until.map(format_last_day).unwrap_or_default(),
            replies: replies_text(record),
            oidc: record.connection.oidc.clone().unwrap_or_default(),
            claimed_groups: claimed_groups_text(record),
        }
    }

    pub(super) fn from_form(params: &Params) -> Self {
        let adds_group = params.text("action") == Some("add-group");
        let text = |name| params.get_owned(name).unwrap_or_default();
        Self {
            name: text("name"),
            version: params.get_owned("version"),
            adopted_client: params.get_owned("radius_clients"),
            kind: ApplicationKind::find(&text("type")).unwrap_or(ApplicationKind::Radius),
            address: params.get_owned("address"),
            realm: text("realm"),
            groups: params
                .list("groups")
                .into_iter()
                .filter(|name| adds_group || !name.trim().is_empty())
                .collect(),
            first_factor: FirstFactor::find(&text("first_factor")).unwrap_or_default(),
            prompts_for_otp: params.is_set("otp_prompt"),
            methods: params.list("methods").iter().filter_map(|name| TokenType::find(name)).collect(),
            grace_until: text("grace_until"),
            replies: text("replies"),
            oidc: oidc::from_form(params),
            claimed_groups: params.get_owned("claim_groups").unwrap_or_default(),
        }
    }

    /// Returns true if people may already log in through the connection. The form then offers every rule.
    pub(super) const fn is_connected(&self) -> bool {
        self.version.is_some() || self.adopted_client.is_some()
    }
}
