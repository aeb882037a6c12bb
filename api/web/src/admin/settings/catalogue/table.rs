//! The groups of settings, in display order.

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
        names: ["LinOTP compatibility", "Aus LinOTP übernommen"],
        description: [
            "Most of these settings have no effect in Tessera. LinOTP’s web interface displays them and uses some \
             as defaults for new tokens.",
            "Die meisten dieser Einstellungen haben in Tessera keine Wirkung. Die Oberfläche von LinOTP zeigt sie \
             an und schlägt manche für neue Token vor.",
        ],
        settings: &LINOTP_COMPAT,
    },
];
