//! The groups of settings, in display order.

use tessera_texts::msg;

use super::linotp_compat::LINOTP_COMPAT;
use super::protection::PROTECTION;
use super::security::SECURITY;
use super::token_lifecycle::{LEAVERS, NOTICES};
use super::{Group, authentication, challenges, integrations, system, tokens};

pub(crate) const GROUPS: [Group; 18] = [
    authentication::LOGINS,
    authentication::SELF_SERVICE,
    SECURITY,
    PROTECTION,
    tokens::NEW_TOKENS,
    tokens::LOCKOUT,
    challenges::CHALLENGES,
    system::UNDO,
    NOTICES,
    LEAVERS,
    system::AUDIT_LOG,
    integrations::CLIENT_ADDRESSES,
    system::TIME,
    integrations::RESOLVERS,
    integrations::VALIDATION_SERVERS,
    system::POLICIES_AND_API,
    system::CLUSTER,
    Group {
        id: "linotp",
        names: msg::setting_linotp_compatibility,
        description: msg::setting_most_these_settings_no,
        settings: &LINOTP_COMPAT,
    },
];
