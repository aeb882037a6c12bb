//! Settings for proxies, resolvers and external validation servers.

use tessera_texts::{Label, msg};

use super::{Group, Input, setting};

pub(super) const CLIENT_ADDRESSES: Group = Group {
    id: "clients",
    names: msg::setting_client_ip_addresses,
    description: msg::setting_policies_and_audit_log,
    settings: &[
        setting(
            "client.FORWARDED_PROXY",
            msg::setting_trusted_proxies,
            msg::setting_comma_separated_ip_addresses,
        )
        .input(Input::Networks),
        setting("client.X_FORWARDED_FOR", msg::setting_use_x_forwarded_for, Label::EMPTY),
        setting("client.FORWARDED", msg::setting_use_forwarded_header, msg::setting_newer_header_rfc_7239),
        setting(
            "mayOverwriteClient",
            msg::setting_hosts_may_override_client,
            msg::setting_comma_separated_ip_addresses_or,
        ),
    ],
};

pub(super) const RESOLVERS: Group = Group {
    id: "stores",
    names: msg::common_resolvers,
    description: Label::EMPTY,
    settings: &[
        setting(
            "user_lookup_cache.enabled",
            msg::setting_cache_user_lookups,
            msg::setting_speeds_up_token_lists,
        )
        .details(
            "Each node caches up to 100,000 results or about 128 MiB, and clears its cache when it is \
             full. Changing a resolver clears the cached results on all nodes.",
        ),
        setting("user_lookup_cache.expiration", msg::setting_user_cache_lifetime, Label::EMPTY),
    ],
};

pub(super) const VALIDATION_SERVERS: Group = Group {
    id: "servers",
    names: msg::setting_external_validation_servers,
    description: Label::EMPTY,
    settings: &[
        setting("yubico.id", msg::setting_yubicloud_client_id, msg::setting_required_validate_yubikeys_with),
        setting("yubico.secret", msg::setting_yubicloud_secret_key, msg::setting_issued_with_client_id),
        setting("yubico.url", msg::setting_yubicloud_urls, msg::setting_comma_separated_leave_empty).details(
            "Yubico's servers require HTTPS. Certificates must come from a public CA or one that the \
             machine trusts, and `HTTPS_PROXY` and `NO_PROXY` apply. Only a signed `OK`, `BAD_OTP` or \
             `REPLAYED_OTP` is final. After any other reply, or 1.5 seconds without one, the next server \
             is queried too.",
        ),
        setting(
            "remote.verify_ssl_certificate",
            msg::setting_verify_remote_server_certificates,
            msg::setting_these_servers_receive_pins,
        ),
        setting("RADIUS_NAS_IDENTIFIER", msg::setting_radius_nas_identifier, Label::EMPTY)
            .details("The name that Tessera sends to external RADIUS servers."),
    ],
};
