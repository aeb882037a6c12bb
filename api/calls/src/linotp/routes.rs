//! The routes of the LinOTP API.

use tessera_api_http::endpoint::Access::{AdminWithoutQuorum, Open};
use tessera_api_http::endpoint::{ADMIN_CHECKED_IN_HANDLER, Access, SESSION, requires_action};
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;
use tessera_core::decide::rights::Right;
use tessera_core::policy::catalogue::{access, cluster};

use super::admin::{
    self, find, init, lifecycle, loadtokens, login, losttoken, owner, set, show, testresolver, userlist,
};
use super::api_v2::{self, tokens};
use super::audit::{auditlog, export, search};
use super::reporting::{self, list};
use super::system::{config, policy, provider, realm, resolver, support};
use super::validate::{self, check, check_status, check_t, facets, passkey, phone};
use super::{gettoken, maintenance, manage, monitoring, tools, ttype, userservice};

const READ: Access = requires_action(&access::READ);
const WRITE: Access = requires_action(&access::WRITE);

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    let parts = [administration, logins, configuration, lists, userservice::routes::routes];
    parts.into_iter().fold(table, |table, add| add(table))
}

/// Administrators' sessions, tokens and users.
fn administration(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/admin/getsession", Open => login::{getsession, GETSESSION};
        Post "/admin/login", Open => login::{login, LOGIN};
        Any "/admin/logout", SESSION => login::{logout, LOGOUT};
        Post "/admin/init", ADMIN_CHECKED_IN_HANDLER => init::{init, INIT};
        Post "/admin/loadtokens", ADMIN_CHECKED_IN_HANDLER => loadtokens::{loadtokens, LOADTOKENS};
        Any "/admin/show", ADMIN_CHECKED_IN_HANDLER => show::{show, SHOW};
        Post "/admin/remove", ADMIN_CHECKED_IN_HANDLER => lifecycle::{remove, REMOVE};
        Post "/admin/enable", ADMIN_CHECKED_IN_HANDLER => lifecycle::{enable, ENABLE};
        Post "/admin/disable", ADMIN_CHECKED_IN_HANDLER => lifecycle::{disable, DISABLE};
        Post "/admin/assign", ADMIN_CHECKED_IN_HANDLER => lifecycle::{assign, ASSIGN};
        Post "/admin/unassign", ADMIN_CHECKED_IN_HANDLER => lifecycle::{unassign, UNASSIGN};
        Post "/admin/reset", ADMIN_CHECKED_IN_HANDLER => lifecycle::{reset, RESET};
        Post "/admin/losttoken", ADMIN_CHECKED_IN_HANDLER => losttoken::{losttoken, LOSTTOKEN};
        Post "/admin/set", ADMIN_CHECKED_IN_HANDLER => set::{set, SET};
        Post "/admin/setPin", ADMIN_CHECKED_IN_HANDLER => set::{set_pin, SET_PIN};
        Post "/admin/resync", ADMIN_CHECKED_IN_HANDLER => lifecycle::{resync, RESYNC};
        Any "/admin/userlist", ADMIN_CHECKED_IN_HANDLER => userlist::{userlist, USERLIST};
        Post "/admin/testresolver", READ => testresolver::{testresolver, TESTRESOLVER};
        Post "/tools/import_users", requires_action(&access::IMPORT_USERS) => tools::{import_users, IMPORT_USERS};
        Post "/tools/migrate_resolver", requires_action(&access::MIGRATE_RESOLVER)
            => tools::{migrate_resolver, MIGRATE_RESOLVER};
        Any "/gettoken/getotp", ADMIN_CHECKED_IN_HANDLER => gettoken::{getotp, GETOTP};
        Any "/gettoken/getmultiotp", ADMIN_CHECKED_IN_HANDLER => gettoken::{getmultiotp, GETMULTIOTP};
        Post "/tools/setPassword", SESSION => tools::{set_password, SET_PASSWORD};
        Post "/admin/setValidity", ADMIN_CHECKED_IN_HANDLER => set::{set_validity, SET_VALIDITY};
        Post "/admin/tokenrealm", ADMIN_CHECKED_IN_HANDLER => owner::{token_realm, TOKEN_REALM};
        Post "/admin/unpair", ADMIN_CHECKED_IN_HANDLER => lifecycle::{unpair, UNPAIR};
        Any "/admin/getTokenOwner", ADMIN_CHECKED_IN_HANDLER => owner::{get_token_owner, GET_TOKEN_OWNER};
        Any "/admin/checkstatus", ADMIN_CHECKED_IN_HANDLER => admin::check_status::{check_status, CHECK_STATUS};
        Post "/admin/verify", ADMIN_CHECKED_IN_HANDLER => init::{verify, VERIFY};
        Post "/admin/invite", ADMIN_CHECKED_IN_HANDLER => init::{invite, INVITE};
        Post "/admin/copyTokenPin", ADMIN_CHECKED_IN_HANDLER => owner::{copy_token_pin, COPY_TOKEN_PIN};
        Post "/admin/copyTokenUser", ADMIN_CHECKED_IN_HANDLER => owner::{copy_token_user, COPY_TOKEN_USER};
        Any "/admin/check_serial", SESSION => find::{check_serial, CHECK_SERIAL};
        Any "/admin/getSerialByOtp", ADMIN_CHECKED_IN_HANDLER => find::{get_serial_by_otp, GET_SERIAL_BY_OTP};
        Any "/admin/totp_lookup", ADMIN_CHECKED_IN_HANDLER => find::{totp_lookup, TOTP_LOOKUP};
    }
}

/// Logins, and the calls of phone apps.
fn logins(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/validate/check", Open => check::{check, CHECK};
        Any "/validate/check_s", Open => check::{check_s, CHECK_S};
        Any "/validate/check_t", Open => check_t::{check_t, CHECK_T};
        Any "/validate/check_status", Open => check_status::{check_status, CHECK_STATUS};
        Any "/validate/check_yubikey", Open => check::{check_yubikey, CHECK_YUBIKEY};
        Any "/validate/simplecheck", Open => check::{simplecheck, SIMPLECHECK};
        Any "/validate/samlcheck", Open => check::{samlcheck, SAMLCHECK};
        Any "/validate/smspin", Open => check::{smspin, SMSPIN};
        Any "/validate/pair", Open => phone::{pair, PAIR};
        Any "/validate/accept_transaction", Open => phone::{accept, ACCEPT_TRANSACTION};
        Any "/validate/reject_transaction", Open => phone::{reject, REJECT};
        Any "/ttype/push", Open => ttype::{push, PUSH};
        Any "/ttype/edupush", Open => ttype::{push, PUSH};
        Any "/validate/initialize", Open => passkey::{initialize, INITIALIZE};
        Get "/.well-known/webauthn", Open => passkey::{related_origins, RELATED_ORIGINS};
        Get "/u2f/valid_facets", Open => facets::{facets, FACETS};
        Get "/u2f/valid_facets/{realm}", Open => facets::{realm_facets, REALM_FACETS};
        Any "/validate/ok", Open => validate::{ok, OK};
        Any "/validate/fail", Open => validate::{fail, FAIL};
    }
}

/// Everything below `/system` that configures the cluster.
fn configuration(table: RouteTable) -> RouteTable {
    routes! { table;
        Post "/system/setResolver", WRITE => resolver::{set_resolver, SET_RESOLVER};
        Any "/system/getResolvers", READ => resolver::{get_resolvers, GET_RESOLVERS};
        Any "/system/getResolver", READ => resolver::{get_resolver, GET_RESOLVER};
        Post "/system/delResolver", WRITE => resolver::{del_resolver, DEL_RESOLVER};
        Post "/system/setRealm", WRITE => realm::{set_realm, SET_REALM};
        Any "/system/getRealms", READ => realm::{get_realms, GET_REALMS};
        Post "/system/delRealm", WRITE => realm::{del_realm, DEL_REALM};
        Post "/system/changeRealmAliases", WRITE => realm::{change_aliases, CHANGE_ALIASES};
        Post "/system/setDefaultRealm", WRITE => realm::{set_default_realm, SET_DEFAULT_REALM};
        Any "/system/getDefaultRealm", READ => realm::{get_default_realm, GET_DEFAULT_REALM};
        Post "/system/setConfig", WRITE => config::{set_config, SET_CONFIG};
        Post "/system/setDefault", WRITE => config::{set_default, SET_DEFAULT};
        Any "/system/getConfig", READ => config::{get_config, GET_CONFIG};
        Post "/system/delConfig", WRITE => config::{del_config, DEL_CONFIG};
        Post "/system/setProvider", WRITE => provider::{set_provider, SET_PROVIDER};
        Any "/system/getProvider", READ => provider::{get_provider, GET_PROVIDER};
        Post "/system/delProvider", WRITE => provider::{del_provider, DEL_PROVIDER};
        Post "/system/testProvider", READ => provider::{test_provider, TEST_PROVIDER};
        Post "/system/testProviderDraft", WRITE => provider::{test_draft, TEST_DRAFT};
        Post "/system/testResolverDraft", WRITE => testresolver::{test_draft, TEST_DRAFT};
        Post "/system/setDefaultProvider", WRITE => provider::{set_default_provider, SET_DEFAULT_PROVIDER};
        Post "/system/setSupport", ADMIN_CHECKED_IN_HANDLER => support::{set_support, SET_SUPPORT};
        Any "/system/getSupportInfo", SESSION => support::{get_support_info, GET_SUPPORT_INFO};
        Any "/system/isSupportValid", SESSION => support::{is_support_valid, IS_SUPPORT_VALID};
        Post "/system/setupSecurityModule", SESSION => support::{setup_security_module, SETUP_SECURITY_MODULE};
        Post "/system/setPolicy", WRITE => policy::{set_policy, SET_POLICY};
        Any "/system/getPolicy", READ => policy::{get_policy, GET_POLICY};
        // Old clients append a file name when exporting.
        Any "/system/getPolicy/{file}", READ => policy::{get_policy, GET_POLICY_FILE};
        Post "/system/delPolicy", WRITE => policy::{del_policy, DEL_POLICY};
        Post "/system/importPolicy", ADMIN_CHECKED_IN_HANDLER => policy::{import_policy, IMPORT_POLICY};
        Any "/system/checkPolicy", READ => policy::{check_policy, CHECK_POLICY};
        Any "/system/explainPolicy", READ => policy::{explain_policy, EXPLAIN_POLICY};
        Any "/system/getPolicyDef", READ => policy::{get_policy_def, GET_POLICY_DEF};
        Any "/system/policies_flexi", READ => policy::{policies_flexi, POLICIES_FLEXI};
    }
}

/// Tables, the audit log, monitoring, reports and maintenance.
fn lists(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/api/v2/tokens/", ADMIN_CHECKED_IN_HANDLER => tokens::{list, LIST_TOKENS};
        Get "/api/v2/tokens/{serial}", ADMIN_CHECKED_IN_HANDLER => tokens::{get, GET};
        Get "/api/v2/realms/", READ => api_v2::{list_realms, LIST_REALMS};
        Get "/api/v2/realms/{realm}/users", ADMIN_CHECKED_IN_HANDLER => api_v2::{realm_users, REALM_USERS};
        Get "/api/v2/resolvers/", READ => api_v2::{list_resolvers, LIST_RESOLVERS};
        Get "/api/v2/resolvers/{resolver}/users", ADMIN_CHECKED_IN_HANDLER => api_v2::{resolver_users, RESOLVER_USERS};
        Get "/api/v2/resolvers/{resolver}/users/{user}", ADMIN_CHECKED_IN_HANDLER => api_v2::{resolver_user, RESOLVER_USER};
        Get "/manage/context", SESSION => manage::{context, CONTEXT};
        Any "/manage/tokenview_flexi", ADMIN_CHECKED_IN_HANDLER => manage::{token_view, TOKEN_VIEW};
        Any "/manage/tokeninfo", ADMIN_CHECKED_IN_HANDLER => manage::{token_info, TOKEN_INFO};
        Any "/manage/userview_flexi", ADMIN_CHECKED_IN_HANDLER => manage::{user_view, USER_VIEW};
        Any "/audit/search", requires_action(&access::VIEW) => search::{search, SEARCH};
        Get "/audit/trail", requires_action(&access::VIEW) => export::{export, EXPORT};
        Get "/api/v2/auditlog/", requires_action(&access::VIEW) => auditlog::{auditlog, AUDITLOG};
        Any "/monitoring/tokens", ADMIN_CHECKED_IN_HANDLER => monitoring::{tokens, TOKENS};
        Any "/monitoring/config", requires_action(&access::CONFIG) => monitoring::{config, CONFIG};
        Any "/monitoring/storageEncryption", requires_action(&access::STORAGE_ENCRYPTION)
            => monitoring::{storage_encryption, STORAGE_ENCRYPTION};
        Any "/monitoring/license", requires_action(&access::LICENSE) => monitoring::{license, LICENSE};
        Any "/monitoring/userinfo", ADMIN_CHECKED_IN_HANDLER => monitoring::{userinfo, USERINFO};
        Any "/monitoring/activeUsers", ADMIN_CHECKED_IN_HANDLER => monitoring::{active_users, ACTIVE_USERS};
        Any "/system/getReportedStatuses", ADMIN_CHECKED_IN_HANDLER
            => reporting::{get_reported_statuses, GET_REPORTED_STATUSES};
        Any "/reporting/maximum", ADMIN_CHECKED_IN_HANDLER => reporting::{maximum, MAXIMUM_DOC};
        Any "/reporting/period", ADMIN_CHECKED_IN_HANDLER => reporting::{period, PERIOD_DOC};
        Any "/reporting/show", ADMIN_CHECKED_IN_HANDLER => list::{show, SHOW_DOC};
        Post "/reporting/delete_all", ADMIN_CHECKED_IN_HANDLER => reporting::{delete_all, DELETE_ALL_DOC};
        Post "/reporting/delete_before", ADMIN_CHECKED_IN_HANDLER => reporting::{delete_before, DELETE_BEFORE_DOC};
        Post "/maintenance/setLogLevel", requires_action(&cluster::MAINTENANCE)
            => maintenance::{set_log_level, SET_LOG_LEVEL};
        Any "/maintenance/check_status", AdminWithoutQuorum(Right::Session)
            => maintenance::{check_status, CHECK_STATUS};
    }
}
