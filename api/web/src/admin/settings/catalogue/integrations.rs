//! Settings for proxies, resolvers and external validation servers.

use super::{Group, Input, setting};

pub(super) const CLIENT_ADDRESSES: Group = Group {
    id: "clients",
    names: ["Client IP addresses", "Client-Adressen"],
    description: [
        "Policies and the audit log use the client’s IP address. If Tessera is behind a proxy, the proxy must \
         forward it.",
        "Richtlinien und Audit-Log verwenden die IP-Adresse des Clients. Ein vorgeschalteter Proxy muss sie \
         weitergeben.",
    ],
    settings: &[
        setting(
            "client.FORWARDED_PROXY",
            ["Trusted proxies", "Zugelassene Proxys"],
            ["Comma-separated IP addresses and networks.", "IP-Adressen und Netze, durch Kommas getrennt."],
        )
        .input(Input::Networks),
        setting(
            "client.X_FORWARDED_FOR",
            ["Use the X-Forwarded-For header", "Header X-Forwarded-For auswerten"],
            ["", ""],
        ),
        setting(
            "client.FORWARDED",
            ["Use the Forwarded header", "Header Forwarded auswerten"],
            ["The newer header (RFC 7239).", "Der neuere Header (RFC 7239)."],
        ),
        setting(
            "mayOverwriteClient",
            ["Hosts that may override the client IP", "Hosts, die die Client-IP setzen dürfen"],
            [
                "Comma-separated IP addresses or networks of hosts, such as RADIUS servers, that may send the “client” \
                 parameter.",
                "IP-Adressen oder Netze, etwa von RADIUS-Servern, die den Parameter „client“ senden dürfen, durch Kommas \
                 getrennt.",
            ],
        ),
    ],
};

pub(super) const RESOLVERS: Group = Group {
    id: "stores",
    names: ["Resolvers", "Resolver"],
    description: ["", ""],
    settings: &[
        setting(
            "user_lookup_cache.enabled",
            ["Cache user lookups", "Benutzer-Cache"],
            [
                "Speeds up token lists. Logins always query the resolver.",
                "Beschleunigt Token-Listen. Anmeldungen fragen immer den Resolver ab.",
            ],
        )
        .details(
            "Each node caches up to 100,000 results or about 128 MiB, and clears its cache when it is \
             full. Changing a resolver clears the cached results on all nodes.",
        ),
        setting(
            "user_lookup_cache.expiration",
            ["User cache lifetime", "Gültigkeit des Benutzer-Caches"],
            ["", ""],
        ),
    ],
};

pub(super) const VALIDATION_SERVERS: Group = Group {
    id: "servers",
    names: ["External validation servers", "Externe Prüfserver"],
    description: ["", ""],
    settings: &[
        setting(
            "yubico.id",
            ["YubiCloud client ID", "Client-ID bei YubiCloud"],
            [
                "Required to validate YubiKeys with YubiCloud. Get one at upgrade.yubico.com/getapikey.",
                "Nötig, um YubiKeys über YubiCloud zu prüfen. Erhältlich unter upgrade.yubico.com/getapikey.",
            ],
        ),
        setting(
            "yubico.secret",
            ["YubiCloud secret key", "Geheimer Schlüssel bei YubiCloud"],
            ["Issued with the client ID.", "Wird mit der Client-ID ausgestellt."],
        ),
        setting(
            "yubico.url",
            ["YubiCloud URLs", "YubiCloud-URLs"],
            [
                "Comma-separated. Leave empty to use api.yubico.com.",
                "Durch Kommas getrennt. Leer lassen für api.yubico.com.",
            ],
        )
        .details(
            "Yubico's servers require HTTPS. Certificates must come from a public CA or one that the \
             machine trusts, and `HTTPS_PROXY` and `NO_PROXY` apply. Only a signed `OK`, `BAD_OTP` or \
             `REPLAYED_OTP` is final. After any other reply, or 1.5 seconds without one, the next server \
             is queried too.",
        ),
        setting(
            "remote.verify_ssl_certificate",
            ["Verify remote server certificates", "Zertifikate von Remote-Servern prüfen"],
            ["These servers receive PINs and codes.", "Diese Server erhalten PINs und Codes."],
        ),
        setting("RADIUS_NAS_IDENTIFIER", ["RADIUS NAS identifier", "NAS-Identifier für RADIUS"], ["", ""])
            .details("The name that Tessera sends to external RADIUS servers."),
    ],
};
