//! Titles and troubleshooting advice for resolver errors.

use tessera_core::resolver::failure::FailureCause;

use crate::prelude::*;

pub(super) const fn title(language: Language, cause: &FailureCause) -> &'static str {
    let text = match cause {
        FailureCause::EncryptionRequired => msg::resolver_server_requires_encryption,
        FailureCause::AnonymousBindRefused => msg::resolver_anonymous_bind_not_allowed,
        FailureCause::CredentialsRefused => msg::resolver_invalid_credentials,
        FailureCause::CertificateNameMismatch(_) => msg::resolver_certificate_does_not_match,
        FailureCause::UnknownCertificateAuthority => msg::resolver_certificate_issued_by_unknown,
        FailureCause::CertificateExpired => msg::resolver_certificate_expired_or_not,
        FailureCause::CertificateInvalid => msg::resolver_invalid_certificate,
        FailureCause::TlsFailed => msg::resolver_tls_connection_failed,
        FailureCause::UnknownHost => msg::resolver_host_not_found,
        FailureCause::ConnectionRefused => msg::resolver_connection_refused,
        FailureCause::NoResponse => msg::resolver_connection_timed_out,
        FailureCause::BaseDnNotFound => msg::resolver_base_dn_not_found,
        FailureCause::DatabaseNotFound => msg::resolver_database_not_found,
        FailureCause::TableNotFound => msg::resolver_table_or_column_not,
        FailureCause::FileNotFound => msg::resolver_file_not_found_on,
        FailureCause::PermissionDenied => msg::resolver_no_permission_read_file,
        FailureCause::NoUsableLine => msg::resolver_file_contains_no_users,
        FailureCause::Other => msg::common_action_failed_label,
    };
    language.say(text)
}

pub(super) fn advice(language: Language, cause: &FailureCause) -> String {
    let text = match cause {
        FailureCause::CertificateNameMismatch(names) if !names.is_empty() => {
            return say!(language, resolver_connect_using_one_hostnames, names = names.join(", "));
        }
        FailureCause::EncryptionRequired => msg::resolver_use_ldaps_or_enable,
        FailureCause::AnonymousBindRefused => msg::resolver_enter_bind_dn_and,
        FailureCause::CredentialsRefused => msg::resolver_check_account_and_password,
        FailureCause::CertificateNameMismatch(_) => msg::resolver_certificate_contains_no_hostnames,
        FailureCause::UnknownCertificateAuthority => msg::resolver_open_encryption_and_paste,
        FailureCause::CertificateExpired => msg::resolver_renew_servers_certificate_if,
        FailureCause::CertificateInvalid => msg::resolver_server_needs_own_server,
        FailureCause::TlsFailed => msg::resolver_check_port_for_ldap,
        FailureCause::UnknownHost => msg::resolver_check_hostname_nodes_may,
        FailureCause::ConnectionRefused => msg::resolver_check_hostname_and_port,
        FailureCause::NoResponse => msg::resolver_firewall_may_blocking_traffic,
        FailureCause::BaseDnNotFound => msg::resolver_check_base_dn_should,
        FailureCause::DatabaseNotFound => msg::resolver_check_database_name_and,
        FailureCause::TableNotFound => msg::resolver_check_table_name_and,
        FailureCause::FileNotFound => msg::resolver_file_must_exist_at,
        FailureCause::PermissionDenied => msg::resolver_grant_read_access_account,
        FailureCause::NoUsableLine => msg::resolver_each_line_must_use,
        FailureCause::Other => msg::resolver_see_error_message_below,
    };
    language.say(text).to_owned()
}
