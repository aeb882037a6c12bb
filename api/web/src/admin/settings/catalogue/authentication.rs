//! Settings for logins and the self-service portal.

use tessera_texts::{Label, msg};

use super::{Group, Input, setting};

pub(super) const LOGINS: Group = Group {
    id: "logins",
    names: msg::common_authentication,
    description: Label::EMPTY,
    settings: &[
        setting(
            "PrependPin",
            msg::setting_pin_before_code,
            msg::setting_if_off_pin_entered,
        ),
        setting(
            "splitAtSign",
            msg::setting_split_usernames_at,
            msg::setting_treats_alice_office_as,
        )
        .details(
            "A user whose full login is `alice@corp.example` takes precedence over `alice`, unless the \
             domain is the realm's own name and the request has no realm. The name then means `alice`, or \
             is rejected as ambiguous if the other user is in Active Directory. If this setting is off, \
             the whole name is looked up first, and `@realm` is split off only if that fails and the \
             request has no realm.",
        ),
        setting(
            "privacyidea_login_names",
            msg::setting_read_usernames_like_privacyidea,
            msg::setting_migration_from_privacyidea_or,
        )
        .details(
            "If a request has a realm, `DOMAIN\\` and any existing `@realm` are dropped from the name. \
             Without `splitAtSign`, users' names are never split. Administrators can sign in as \
             `name@realm`. If a user's `username` has several values, policies match each of them, except \
             for administrators' permissions. A login by serial alone follows the owner's policies, and in \
             privacyIDEA's plugins only a challenged token can answer.",
        ),
        setting(
            "AutoResync",
            msg::setting_resync_tokens_automatically,
            msg::setting_if_token_too_far,
        ),
        setting(
            "AutoResyncTimeout",
            msg::setting_automatic_resync_timeout_seconds,
            msg::setting_maximum_time_between_two,
        ),
        setting(
            "token.last_access",
            msg::setting_record_each_tokens_last,
            msg::setting_adds_column_token_list,
        )
        .input(Input::Choice(&[
            ("False", msg::common_no),
            ("True", msg::setting_date_and_time),
            ("%Y-%m-%d", msg::setting_date_only),
        ]))
        .details(
            "The CLI reports it as `last_success_at`. A format such as `%Y-%m-%d` records only the day.",
        ),
        setting(
            "PassOnUserNoToken",
            msg::setting_accept_users_without_token,
            msg::setting_any_input_accepted_limit,
        ),
        setting(
            "PassOnUserNotFound",
            msg::setting_accept_unknown_users,
            msg::setting_any_input_accepted_for,
        )
        .details(
            "A name with an unrecognized domain or realm is not accepted if any realm has that user, with \
             or without the domain. However, `alice@lab` is accepted if the realm `lab` has no `alice`, \
             so assign a realm to clients that ignore the domain.",
        ),
        setting(
            "allowSamlAttributes",
            msg::setting_return_saml_attributes,
            msg::setting_saml_servers_receive_users,
        ),
    ],
};

pub(super) const SELF_SERVICE: Group = Group {
    id: "selfservice",
    names: msg::common_self_service,
    description: msg::setting_policies_control_what_users,
    settings: &[
        setting(
            "selfservice.url",
            msg::common_public_url,
            msg::setting_without_path_for_example,
        )
        .details("Enrollment links need this setting. Give Tessera its own host name or port. A path is accepted with a \
             warning: the web pages work only at the root of a host, so a proxy must remove the path and also forward the root."),
        setting("selfservice.language", msg::setting_email_language, Label::EMPTY)
            .input(Input::Language)
            .details("Applies to emails with links and to security notices."),
        setting("selfservice.auth_expiry", msg::setting_session_lifetime, Label::EMPTY).details(
            "Activity does not extend a session. A user can have 16 sessions, and a further one ends the \
             oldest.",
        ),
        setting("oidc.session_lifetime", msg::setting_single_sign_on_lifetime, msg::setting_closing_browser_ends_earlier).details(
            "How long one sign-in serves OpenID Connect applications. Activity does not extend it, and a change \
             applies to later sign-ins.",
        ),
        setting(
            "selfservice.realmbox",
            msg::setting_show_realm_selector_at,
            Label::EMPTY,
        )
        .details("Without it, users outside the default realm type `login@realm`."),
    ],
};
