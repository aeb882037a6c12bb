//! Every setting, with its key, type, range, default and label.
//!
//! The table drives reading, validation, the doctor, the form and the reference.
//!
//! Settings are stored as strings. A stored value that is invalid is read as its row's safe choice.

use tessera_texts::{Label, msg};

use super::spec::{Group, Input, Spec, row};
use super::value_type::OnWords::{Any, ExactlyTrue, True};
use super::value_type::ValueType::{self, Duration, Number, Secret, Switch, Text, Unused};
use super::{Settings, formats, protection, user_lookup};
use crate::algo::hotp::WINDOW_MAX;
use crate::settings::branding::{HIDE_CHECKLIST_KEY, NAME_KEY};

const SWITCH: ValueType = Switch(Any);
const COUNT: ValueType = Number(0, u32::MAX as i64);
const POSITIVE: ValueType = Number(1, u32::MAX as i64);
const WINDOW: ValueType = Number(1, WINDOW_MAX.cast_signed());
/// These limits cannot be disabled, because every counted item takes up storage.
const USER_LIMIT: ValueType = Number(1, 1000);
const DURATION: ValueType = Duration(0, u64::MAX);
const UP_TO_A_WEEK: ValueType = Duration(1, 7 * 86_400);

/// Rows that each cover a family of keys.
pub(super) const TYPE_VALIDITY: &str = "<Type>ChallengeValidityTime";
pub(super) const TYPE_PROMPT: &str = "<TYPE>_CHALLENGE_PROMPT";
pub(super) const FIRST_RESOLVER: &str = "prefer_first_resolver.<realm>";
pub(super) const ORGANIZATION: &str = "resolver_organization.<resolver>";
pub(super) const LOG_LEVEL: &str = "log_level";
pub(crate) const WEB_PUSH_PROXY: &str = "web_push.proxy";

const DIGITS: Input = Input::Choice(&[("6", msg::setting_6), ("8", msg::setting_8), ("10", msg::setting_10)]);
const HASHES: Input = Input::Choice(&[
    ("sha1", msg::setting_sha_1_works_with),
    ("sha256", msg::setting_sha_256),
    ("sha512", msg::setting_sha_512),
]);
const PIN_CHECK: Input = Input::Choice(&[("0", msg::setting_on_remote_server), ("1", msg::setting_locally)]);
const PRECISIONS: Input = Input::Choice(&[
    ("False", msg::common_no),
    ("True", msg::setting_date_and_time),
    ("%Y-%m-%d", msg::setting_date_only),
]);
const TIME_STEPS: Input = Input::Choice(&[("30", msg::setting_30_seconds), ("60", msg::setting_60_seconds)]);

/// Declares [`GROUPS`], in the order of the form. A row's doc comment is Markdown that only the manual shows. `=> name: Type` adds a
/// method to [`Settings`] that returns the row's effective value.
macro_rules! table {
    ($($id:literal, $title:path, $text:path {
        $($(#[doc = $doc:literal])* $make:ident $args:tt $(.$step:ident $with:tt)* $(=> $name:ident: $value:ty)?;)+
    })+) => {
        pub(super) const GROUPS: &[Group] = &[$(Group {
            id: $id,
            name: $title,
            description: $text,
            settings: &[$($make $args $(.$step $with)*.details(concat!($($doc),*))),+],
        }),+];

        impl Settings {$($(table!(@read $make $args $(.$step $with)* $(=> $name: $value)?);)+)+}
    };
    (@read $row:expr) => {};
    (@read $row:expr => $name:ident: $value:ty) => {
        #[must_use]
        pub fn $name(&self) -> $value {
            self.read(&const { $row })
        }
    };
}

pub fn all() -> impl Iterator<Item = &'static Spec> + Clone {
    GROUPS.iter().flat_map(|group| group.settings)
}

table! {
    // Changing how a stored value of the first two is read would lock users out.
    "logins", msg::common_authentication, Label::EMPTY {
        row("PrependPin", SWITCH, "True").for_linotp().listed().alias("", "False").if_invalid("False")
            .label(msg::setting_pin_before_code).help(msg::setting_if_off_pin_entered) => prepends_pin: bool;
        /// A user whose full login is `alice@corp.example` takes precedence over `alice`, unless the domain is the realm's own
        /// name and the request has no realm. The name then means `alice`, or is rejected as ambiguous if the other user is in
        /// Active Directory. If this setting is off, the whole name is looked up first, and `@realm` is split off only if that
        /// fails and the request has no realm.
        row("splitAtSign", Switch(True), "True").alias("", "False").if_invalid("False")
            .label(msg::setting_split_usernames_at).help(msg::setting_treats_alice_office_as) => split_at_sign: bool;
        /// If a request has a realm, `DOMAIN\` and any existing `@realm` are dropped from the name. Without `splitAtSign`, users'
        /// names are never split. Administrators can sign in as `name@realm`. If a user's `username` has several values, policies
        /// match each of them, except for administrators' permissions. A login by serial alone follows the owner's policies, and
        /// in privacyIDEA's plugins only a challenged token can answer.
        row(user_lookup::PRIVACYIDEA_NAMES, SWITCH, "False").for_linotp()
            .label(msg::setting_read_usernames_like_privacyidea).help(msg::setting_migration_from_privacyidea_or)
            => has_privacyidea_names: bool;
        row("AutoResync", SWITCH, "False")
            .label(msg::setting_resync_tokens_automatically).help(msg::setting_if_token_too_far) => auto_resync_enabled: bool;
        row("AutoResyncTimeout", COUNT, "240").listed()
            .label(msg::setting_automatic_resync_timeout_seconds).help(msg::setting_maximum_time_between_two)
            => auto_resync_timeout_seconds: u32;
        /// The CLI reports it as `last_success_at`. A format such as `%Y-%m-%d` records only the day.
        row("token.last_access", formats::LAST_ACCESS, "True")
            .label(msg::setting_record_each_tokens_last).help(msg::setting_adds_column_token_list).input(PRECISIONS)
            => last_access_format: &str;
        row("PassOnUserNoToken", Switch(True), "False").for_linotp()
            .label(msg::setting_accept_users_without_token).help(msg::setting_any_input_accepted_limit)
            => allows_users_without_token: bool;
        /// A name with an unrecognized domain or realm is not accepted if any realm has that user, with or without the domain.
        /// However, `alice@lab` is accepted if the realm `lab` has no `alice`, so assign a realm to clients that ignore the
        /// domain.
        row("PassOnUserNotFound", Switch(True), "False").for_linotp()
            .label(msg::setting_accept_unknown_users).help(msg::setting_any_input_accepted_for) => accepts_unknown_users: bool;
        row("allowSamlAttributes", Switch(ExactlyTrue), "False").for_linotp()
            .label(msg::setting_return_saml_attributes).help(msg::setting_saml_servers_receive_users) => returns_saml_attributes: bool;
    }

    "selfservice", msg::common_self_service, msg::setting_policies_control_what_users {
        /// Enrollment links need this setting. Give Tessera its own host name or port. A path is accepted with a warning: the web
        /// pages work only at the root of a host, so a proxy must remove the path and also forward the root.
        row("selfservice.url", formats::URL, "")
            .label(msg::common_public_url).help(msg::setting_without_path_for_example) => selfservice_url: &str;
        /// Applies to emails with links and to security notices.
        row("selfservice.language", formats::LANGUAGE, "en").label(msg::setting_email_language).input(Input::Language);
        /// Activity does not extend a session. A user can have 16 sessions, and a further one ends the oldest.
        row("selfservice.auth_expiry", DURATION, "3600").alias("0", "3600")
            .label(msg::setting_session_lifetime) => selfservice_session_seconds: u64;
        /// How long one sign-in serves OpenID Connect and SAML applications. Activity does not extend it, and a change applies to later
        /// sign-ins.
        row("oidc.session_lifetime", Duration(60, 30 * 86_400), "28800")
            .label(msg::setting_single_sign_on_lifetime).help(msg::setting_closing_browser_ends_earlier) => oidc_session_seconds: u64;
        /// Without it, users outside the default realm type `login@realm`.
        row("selfservice.realmbox", SWITCH, "False")
            .label(msg::setting_show_realm_selector_at) => shows_realm_selector: bool;
        /// [Notifications](push.md#notifications) go only to the push services of the common browsers, and to these hosts.
        row("web_push.hosts", formats::HOSTS, "")
            .label(msg::setting_web_push_hosts).help(msg::setting_web_push_hosts_help) => web_push_hosts: &str;
        /// It is stored encrypted, because it may contain a password.
        row(WEB_PUSH_PROXY, Secret, "").label(msg::setting_web_push_proxy).help(msg::setting_web_push_proxy_help);
    }

    "security", msg::setting_security, Label::EMPTY {
        /// `/admin/init` then always acts as with `reset_counter=1`, and each reset is audited. Imports and self-service never
        /// reset a counter.
        row("security.init_resets_counter", SWITCH, "False")
            .label(msg::setting_enrolling_seed_again_resets).help(msg::setting_makes_seeds_used_codes) => init_resets_counter: bool;
        /// At the limit, other tokens keep working. Answering a challenge or resetting the token clears the count.
        row("security.max_push_prompts", USER_LIMIT, "10").clamped()
            .label(msg::setting_maximum_unconfirmed_push_prompts).help(msg::setting_per_user_per_15) => push_prompts_max: usize;
        row("security.max_messages", USER_LIMIT, "10").clamped()
            .label(msg::setting_maximum_unanswered_sms_emails).help(msg::setting_per_user_per_hour) => messages_max: usize;
        row("security.max_open_challenges", USER_LIMIT, "10").clamped()
            .label(msg::setting_maximum_open_challenges).help(msg::setting_per_user_at_limit) => open_challenges_max: usize;
        /// Applies to `qr` and `push` tokens.
        row("security.pairing_time", DURATION, "3600").for_linotp().alias("0", "3600")
            .label(msg::setting_pairing_timeout_for_linotp) => pairing_timeout_seconds: u64;
    }

    "protection", msg::setting_attack_protection, Label::EMPTY {
        row(protection::SPRAYING_USERS, Number(2, 100), "20").clamped()
            .label(msg::setting_spraying_threshold).help(msg::setting_number_different_users_with) => spraying_users: u32;
        row("protection.spraying_window", UP_TO_A_WEEK, "600")
            .label(msg::setting_spraying_window).help(msg::setting_how_long_failure_counts) => spraying_window_seconds: u64;
        row("protection.block_time", UP_TO_A_WEEK, "900")
            .label(msg::setting_block_duration).help(msg::setting_at_most_7_days) => block_seconds: u64;
        /// They send the address in the `calling_station_id` parameter.
        row(protection::GATEWAYS, formats::NETWORKS, "")
            .label(msg::setting_trusted_gateways).help(msg::setting_pam_hosts_and_applications).input(Input::Networks)
            => trusted_gateways: &str;
    }

    "new", msg::setting_new_tokens, msg::setting_existing_tokens_not_affected {
        row("DefaultOtpLen", Number(4, 10), "6").listed()
            .label(msg::common_code_length).help(msg::setting_some_apps_support_only).input(DIGITS) => default_digits: u32;
        /// A new cluster starts with the domain of its nodes.
        row(NAME_KEY, Text, "LinOTP")
            .label(msg::common_organization_name).help(msg::setting_shown_in_portal_and) => site_name: &str;
        row("totp.timeStep", POSITIVE, "30").listed()
            .label(msg::setting_totp_time_step).help(msg::setting_most_apps_support_only).input(TIME_STEPS)
            => totp_time_step_seconds: u32;
        row("totp.hashlib", formats::HASH, "sha1")
            .label(msg::setting_totp_hash_algorithm).help(msg::setting_used_unless_token_specifies).input(HASHES) => totp_hash: &str;
        row("hotp.hashlib", formats::HASH, "sha1")
            .label(msg::setting_hotp_hash_algorithm).help(msg::setting_used_unless_token_specifies).input(HASHES) => hotp_hash: &str;
        row("totp.timeShift", Number(i64::MIN, i64::MAX), "0").listed()
            .label(msg::setting_totp_time_offset_seconds).help(msg::setting_only_for_devices_ship) => totp_time_shift_seconds: i64;
    }

    "locks", msg::setting_lockout_and_resync, Label::EMPTY {
        row("DefaultMaxFailCount", POSITIVE, "10").listed()
            .label(msg::common_maximum_failed_attempts).help(msg::setting_applies_new_tokens_token) => default_fail_count_max: u32;
        row("DefaultLockEnds", Duration(1, u64::MAX), "15m").listed()
            .label(msg::setting_initial_lockout_duration).help(msg::setting_repeated_lockouts_last_longer)
            => lock_duration: Option<u64>;
        row("DefaultResetFailCount", Switch(ExactlyTrue), "True").listed().alias("", "False").if_invalid("False")
            .label(msg::setting_reset_failed_attempts_on).help(msg::setting_applies_counter_based_tokens) => resets_fail_count: bool;
        row("DefaultCountWindow", WINDOW, "10").listed().clamped()
            .label(msg::common_look_ahead_window).help(msg::setting_number_unused_codes_can) => default_count_window: u32;
        row("DefaultSyncWindow", WINDOW, "1000").listed().clamped()
            .label(msg::common_resync_window).help(msg::setting_number_codes_checked_during) => default_sync_window: u32;
    }

    "messages", msg::setting_messages_and_challenges, Label::EMPTY {
        /// `<Type>ChallengeValidityTime` overrides it for one token type.
        row("DefaultChallengeValidityTime", POSITIVE, "120").listed()
            .label(msg::setting_challenge_lifetime_seconds).help(msg::setting_how_long_user_complete) => default_validity_seconds: u32;
        type_validity("EmailChallengeValidityTime", "600")
            .label(msg::setting_email_challenge_lifetime_seconds).help(msg::setting_leave_empty_use_general);
        row("SmsChallengeValidityTime", POSITIVE, "")
            .label(msg::setting_sms_challenge_lifetime_seconds).help(msg::setting_leave_empty_use_general);
        row("Ocra2ChallengeValidityTime", POSITIVE, "").for_linotp()
            .label(msg::setting_ocra2_challenge_lifetime_seconds).help(msg::setting_leave_empty_use_general);
        row("Ocra2MaxChallengeRequests", COUNT, "3").for_linotp()
            .label(msg::setting_failed_attempts_per_ocra2).help(msg::setting_once_limit_exceeded_new) => ocra_wrong_answers_max: u32;
        type_validity("QRChallengeValidityTime", "150").for_linotp().label(msg::setting_qr_challenge_lifetime_seconds);
        row("QRMaxChallenges", COUNT, "4").for_linotp().listed().label(msg::setting_failed_attempts_per_qr) => qr_wrong_answers_max: u32;
        row("QRTokenOtpLen", Number(6, 12), "8").for_linotp().listed().label(msg::setting_qr_token_code_length) => qr_digits: u32;
        type_validity("PushChallengeValidityTime", "150").label(msg::setting_push_challenge_lifetime_seconds);
        row("PushMaxChallenges", COUNT, "4").listed()
            .label(msg::setting_failed_attempts_per_push) => push_wrong_answers_max: u32;
        type_validity("FIDO2ChallengeValidityTime", "120").label(msg::setting_passkey_challenge_lifetime_seconds);
        row("SMSProviderTimeout", POSITIVE, "300").listed()
            .label(msg::setting_sms_code_lifetime_seconds) => sms_validity_seconds: u32;
        row("SMSBlockingTimeout", COUNT, "30").listed()
            .label(msg::setting_sms_resend_delay_seconds).help(msg::setting_users_who_retry_sooner) => sms_cooldown_seconds: u32;
        row("EmailBlockingTimeout", COUNT, "120").listed()
            .label(msg::setting_email_resend_delay_seconds) => email_cooldown_seconds: u32;
        row("VoiceBlockingTimeout", COUNT, "60").label(msg::setting_voice_call_retry_delay) => voice_cooldown_seconds: u32;
        row("TransactionIdLength", Number(12, 17), "17").for_linotp()
            .label(msg::setting_transaction_id_length).help(msg::setting_reduce_only_for_legacy) => transaction_id_length: u32;
    }

    // An invalid value of a retention setting never causes a deletion.
    "token-changes", msg::setting_restoring_tokens, Label::EMPTY {
        row("undo.retention_days", Number(0, 365), "7").clamped().retention()
            .label(msg::setting_days_keep_token_changes).help(msg::setting_applies_new_changes_use) => undo_days: u32;
        /// Use 0 to keep nothing.
        row("undo.max_changes", Number(0, 2_000_000), "200000").clamped().retention()
            .label(msg::setting_maximum_number_kept_changes).help(msg::setting_further_changes_permanent) => undo_changes_max: usize;
    }

    "notices", msg::setting_security_notices, msg::setting_users_get_email_when {
        /// `added` covers assignment, completed enrollment and a new seed, phone number or address. `removed` covers deletion,
        /// unassignment, reassignment and unpairing. `locked` includes locks for unfamiliar networks. One request causes one
        /// email per user and event, listing up to ten serials. Key rotation, `tessera migrate` and moving tokens between
        /// resolvers send nothing. `none` also discards queued notices as they come due.
        row("notifications.events", formats::EVENTS, "all")
            .label(msg::setting_changes_report).help(msg::setting_all_none_or_some) => notified_events: &str;
        /// Users' own changes are sent first and bulk changes last. A user gets at most one `locked` notice a day, and 30 notices
        /// an hour for their own changes. The queue holds about 200,000 notices, and one transaction can add 2,500. If the hourly
        /// or queue limit drops a notice, the audit entry of the change says so.
        row("notifications.per_minute", Number(1, 60_000), "60").clamped()
            .label(msg::setting_notices_per_minute).help(msg::setting_stay_below_mail_servers) => notices_per_minute: u32;
    }

    "leavers", msg::common_leavers, msg::setting_job_stops_if_would {
        row("leavers.enabled", SWITCH, "False")
            .label(msg::setting_run_leavers_job_daily).help(msg::setting_disables_tokens_whose_owner) => runs_leavers_job: bool;
        row("leavers.unused_after", formats::PERIOD, "0")
            .label(msg::setting_also_disable_tokens_unused).help(msg::setting_for_example_180d_or) => unused_after: Option<u64>;
        row("leavers.remove_after", formats::PERIOD, "30d").alias("", "0").if_invalid("0").retention()
            .label(msg::setting_delete_these_tokens_after).help(msg::setting_at_least_1d_or) => remove_leavers_after: Option<u64>;
    }

    "trail", msg::common_audit_log, Label::EMPTY {
        /// Older rows are removed about once an hour.
        row("audit.retention_days", formats::RETENTION, "0").retention()
            .label(msg::setting_retention_days).help(msg::setting_use_0_keep_events) => audit_days_max: Option<u64>;
        /// The log may exceed the limit by a tenth. A lower limit takes effect within about a minute.
        row("audit.retention_rows", formats::RETENTION, "10000000").listed().alias("", "0").if_invalid("0").retention()
            .label(msg::setting_maximum_number_events).help(msg::setting_use_0_for_no) => audit_rows_max: Option<u64>;
    }

    "clients", msg::setting_client_ip_addresses, msg::setting_policies_and_audit_log {
        row("client.FORWARDED_PROXY", formats::NETWORKS, "")
            .label(msg::setting_trusted_proxies).help(msg::setting_comma_separated_ip_addresses).input(Input::Networks)
            => trusted_proxies: Option<&str>;
        row("client.X_FORWARDED_FOR", SWITCH, "False")
            .label(msg::setting_use_x_forwarded_for) => trusts_x_forwarded_for: bool;
        row("client.FORWARDED", SWITCH, "False")
            .label(msg::setting_use_forwarded_header).help(msg::setting_newer_header_rfc_7239) => trusts_forwarded_header: bool;
        row("mayOverwriteClient", formats::ADDRESSES, "")
            .label(msg::setting_hosts_may_override_client).help(msg::setting_comma_separated_ip_addresses_or)
            => client_overriding_hosts: Option<&str>;
    }

    "time", msg::setting_time_and_language, msg::setting_administrators_choose_their_own {
        /// Use an IANA name such as `Europe/Berlin` for daylight saving time. `UTC+1` is one hour ahead of UTC. The zone database
        /// is built in, so if a country changes its rules before you upgrade, set a POSIX rule such as
        /// `CET-1CEST,M3.5.0,M10.5.0/3`.
        row("policy_time_zone", formats::ZONE, "UTC")
            .label(msg::setting_time_zone).help(msg::setting_used_for_times_in).input(Input::Zone) => time_zone_name: &str;
    }

    "stores", msg::common_resolvers, Label::EMPTY {
        /// Each node caches up to 100,000 results or about 128 MiB, and clears its cache when it is full. Changing a resolver
        /// clears the cached results on all nodes.
        row("user_lookup_cache.enabled", SWITCH, "False").listed()
            .label(msg::setting_cache_user_lookups).help(msg::setting_speeds_up_token_lists) => caches_users: bool;
        row("user_lookup_cache.expiration", DURATION, "64800").listed()
            .label(msg::setting_user_cache_lifetime) => user_cache_lifetime: u64;
    }

    "servers", msg::setting_external_validation_servers, Label::EMPTY {
        row("yubico.id", Text, "")
            .label(msg::setting_yubicloud_client_id).help(msg::setting_required_validate_yubikeys_with)
            => yubico_client_id: Option<&str>;
        row("yubico.secret", Secret, "").label(msg::setting_yubicloud_secret_key).help(msg::setting_issued_with_client_id);
        /// Yubico's servers require HTTPS. Certificates must come from a public CA or one that the machine trusts, and
        /// `HTTPS_PROXY` and `NO_PROXY` apply. Only a signed `OK`, `BAD_OTP` or `REPLAYED_OTP` is final. After any other reply,
        /// or 1.5 seconds without one, the next server is queried too.
        row("yubico.url", formats::YUBICO_URLS, "")
            .label(msg::setting_yubicloud_urls).help(msg::setting_comma_separated_leave_empty) => yubico_urls: Option<&str>;
        // Unlike in LinOTP, this is on by default, because those servers receive PINs and OTPs.
        row("remote.verify_ssl_certificate", SWITCH, "True").for_linotp()
            .label(msg::setting_verify_remote_server_certificates).help(msg::setting_these_servers_receive_pins)
            => verifies_remote_certificates: bool;
        /// The name that Tessera sends to external RADIUS servers.
        row("RADIUS_NAS_IDENTIFIER", Text, "LinOTP").alias("", "")
            .label(msg::setting_radius_nas_identifier) => radius_nas_identifier: &str;
    }

    "programs", msg::setting_policies_and_api, Label::EMPTY {
        row("linotpGetotp.active", SWITCH, "False").for_linotp()
            .label(msg::setting_allow_retrieving_future_codes).help(msg::setting_for_printed_lists_administrators)
            => allows_otp_retrieval: bool;
        row("pagesize", POSITIVE, "50").clamped()
            .label(msg::setting_api_page_size).help(msg::setting_tokens_per_page_unless) => page_size: u32;
        row("errors", formats::ERROR_CODES, "").for_linotp()
            .label(msg::setting_errors_returned_as_http).help(msg::setting_comma_separated_error_numbers)
            => http_error_codes: Option<&str>;
        row("license.public_key", Text, "").for_linotp()
            .label(msg::setting_subscription_public_key).help(msg::setting_pem_format_used_verify).input(Input::Lines)
            => license_public_key: Option<&str>;
    }

    "cluster", msg::common_cluster, msg::setting_automatic_promotion_and_removal {
        /// Leadership moves once that node has been healthy for 20 seconds, even after a manual transfer. While the zone is down,
        /// any node can lead.
        row("autopilot.leader_zone", Text, "")
            .label(msg::setting_preferred_leader_zone).help(msg::setting_leadership_moves_healthy_voter) => leader_zone: Option<&str>;
        /// A node is in sync while it is reachable and fewer than 100 log entries behind.
        row("autopilot.promote_after", DURATION, "2")
            .label(msg::setting_promote_new_nodes_voters).help(msg::setting_how_long_new_node) => promote_after_seconds: u64;
        /// A node is removed only if a majority of the remaining voters is reachable.
        row("autopilot.remove_dead_after", DURATION, "0")
            .label(msg::setting_remove_dead_nodes_after).help(msg::setting_removal_permanent_use_0)
            => remove_dead_after_seconds: Option<u64>;
        /// An unreachable node is removed automatically only if at least this many voters remain.
        row("autopilot.voters_min", POSITIVE, "3").label(msg::setting_minimum_voters_after_removal) => voters_min: usize;
    }

    // Most of these are read only by LinOTP's web interface.
    "linotp", msg::setting_linotp_compatibility, msg::setting_most_these_settings_no {
        row("FailCounterIncOnFalsePin", SWITCH, "True").listed()
            .label(msg::setting_count_wrong_pins_as).help(msg::setting_tessera_always_counts_them);
        /// This has no effect.
        row("DefaultBlockingTimeout", COUNT, "0").listed().label(msg::setting_seconds_between_messages);
        /// This value is only displayed. The token's look-ahead window determines how much clock drift is accepted.
        row("totp.timeWindow", COUNT, "300").listed()
            .label(msg::setting_totp_time_window_seconds) => totp_time_window_seconds: u32;
        row("remote.server", Unused, "").label(msg::setting_remote_linotp_server);
        row("remote.realm", Unused, "").label(msg::common_remote_realm);
        row("remote.resConf", Unused, "").label(msg::setting_remote_resolver);
        row("remote.local_checkpin", formats::ZERO_OR_ONE, "0").label(msg::setting_pin_check_for_remote).input(PIN_CHECK);
        row("radius.server", Unused, "").label(msg::common_radius_server);
        row("radius.secret", Secret, "").label(msg::setting_radius_shared_secret);
        row("radius.local_checkpin", formats::ZERO_OR_ONE, "0").label(msg::setting_pin_check_for_radius).input(PIN_CHECK);
        row("yubico.timeout", Unused, "").label(msg::setting_yubicloud_timeouts);
        row("Ocra2ChallengeTimeout", Unused, "").label(msg::setting_ocra2_challenge_timeout);
        row("resolver_lookup_cache.enabled", SWITCH, "False").listed().label(msg::setting_cache_resolver_lookups);
        row("resolver_lookup_cache.expiration", DURATION, "64800").listed().label(msg::setting_resolver_cache_lifetime);
        /// This has no effect.
        row("certificates.use_system_certificates", SWITCH, "False").listed().label(msg::setting_use_system_certificates);
    }

    // These are rarely used or edited on other pages, so the form lists them only once they are set.
    "others", Label::EMPTY, Label::EMPTY {
        /// `True` makes a user of that realm belong only to the [first resolver](policy-matching.md#resolver-order) with their
        /// login.
        row(FIRST_RESOLVER, SWITCH, "False");
        /// The [organization](login-rules.md#organizations) whose users the resolver holds. Within one, a login means one person.
        row(ORGANIZATION, Text, "");
        /// The characters that PIN policies count as letters.
        row("linotpPolicy.pin_c", formats::PATTERN, "[a-zA-Z]").no_fallback() => pin_letters: &str;
        /// The characters that PIN policies count as digits.
        row("linotpPolicy.pin_n", formats::PATTERN, "[0-9]").no_fallback() => pin_digits: &str;
        /// The characters that PIN policies count as special characters.
        // The hyphen does not count as special, because LinOTP's pattern treats `;-_` as a range.
        row("linotpPolicy.pin_s", formats::PATTERN, "[.:,;-_<>+*!/()=?$§%&#~^]").no_fallback() => pin_symbols: &str;
        /// The URL scheme in the QR codes for LinOTP's app.
        row("mobile_app_protocol_id", Text, "lseqr") => app_url_scheme: &str;
        /// The suite of new `ocra2` tokens.
        row("OcraDefaultSuite", formats::OCRA_SUITE, "OCRA-1:HOTP-SHA256-8:C-QN08").no_fallback() => ocra_suite: &str;
        /// The suite of `ocra2` tokens that are enrolled by QR code.
        row("QrOcraDefaultSuite", formats::OCRA_SUITE, "OCRA-1:HOTP-SHA256-6:C-QA64").no_fallback() => ocra_app_suite: &str;
        /// The clock drift that time-based `ocra2` tokens may have, in seconds.
        row("ocra.timeWindow", COUNT, "180") => ocra_time_window_seconds: u32;
        /// The challenge lifetime of any other token type, in seconds.
        row(TYPE_VALIDITY, POSITIVE, "");
        /// Replaces the challenge prompt of one token type, as in `PUSH_CHALLENGE_PROMPT`.
        row(TYPE_PROMPT, Text, "");
        /// Wrong answers after which the activation of an `ocra2` token starts over.
        row("OcraMaxChallengeRequests", COUNT, "3") => ocra_activation_attempts: u32;
        /// The default of an `ocra2` token's `max_check_challenge_retry`.
        row("ocra2.max_check_challenge_retry", COUNT, "0") => ocra_retries_max: u32;
        /// `True` hides the dashboard's setup checklist.
        row(HIDE_CHECKLIST_KEY, Switch(True), "False") => hides_checklist: bool;
        /// The log level of all nodes. `log_level.TARGET` applies to one log target.
        row(LOG_LEVEL, formats::LOG_LEVELS, "");
    }
}

/// A token type's own challenge lifetime. An empty value leaves it to `DefaultChallengeValidityTime`.
const fn type_validity(key: &'static str, default: &'static str) -> Spec {
    row(key, POSITIVE, default).listed().alias("", "").if_invalid("")
}
