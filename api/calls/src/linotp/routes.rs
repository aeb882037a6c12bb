//! The routes of the LinOTP API.

use tessera_api_http::endpoint::Access::{AdminLocal, Open};
use tessera_api_http::endpoint::{IN_HANDLER, SESSION, needs};
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;
use tessera_core::decide::rights::Right;
use tessera_core::policy::catalogue::{access, cluster};

use super::admin::{
    self, copy, endsessions, find, getsession, init, invite, lifecycle, loadtokens, login, logout, losttoken,
    owner, resync, set, set_validity, show, testresolver, unpair, userlist, why,
};
use super::api_v2::{realms, resolvers, tokens};
use super::audit::{auditlog, export, key, search};
use super::gettoken::{getmultiotp, getotp};
use super::manage::{self, context, users};
use super::reporting::{self, list};
use super::system::{config, policy, provider, radius_clients, realm, resolver, security_module, support};
use super::tools::{import_users, migrate_resolver, set_password};
use super::validate::{
    check, check_s, check_status, check_t, check_yubikey, facets, ok_and_fail, passkey, phone, samlcheck,
    simplecheck, smspin,
};
use super::{maintenance, monitoring, ttype, userservice};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    [
        tokens,
        token_utilities,
        logins,
        system,
        policies,
        radius_clients,
        api_v2,
        manage,
        monitoring,
        userservice::routes::routes,
    ]
    .into_iter()
    .fold(table, |table, add| add(table))
}

fn radius_clients(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/system/getRadiusClients", needs(&access::READ) => radius_clients::{list, LIST};
        Post "/system/setRadiusClient", needs(&access::WRITE) => radius_clients::{set, SET};
        Post "/system/delRadiusClient", needs(&access::WRITE) => radius_clients::{remove, REMOVE};
        Post "/system/testRadiusClient", needs(&access::WRITE) => radius_clients::{test, TEST};
    }
}

/// Adds the routes for administrator sessions, token management and user management.
fn tokens(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/admin/getsession", Open => getsession::{getsession, GETSESSION};
        Post "/admin/login", Open => login::{login, LOGIN};
        Any "/admin/logout", SESSION => logout::{logout, LOGOUT};
        Post "/admin/init", IN_HANDLER => init::{init, INIT};
        Post "/admin/loadtokens", IN_HANDLER => loadtokens::{loadtokens, LOADTOKENS};
        Any "/admin/show", IN_HANDLER => show::{show, SHOW};
        Post "/admin/remove", IN_HANDLER => lifecycle::{remove, REMOVE};
        Post "/admin/enable", IN_HANDLER => lifecycle::{enable, ENABLE};
        Post "/admin/disable", IN_HANDLER => lifecycle::{disable, DISABLE};
        Post "/admin/assign", IN_HANDLER => lifecycle::{assign, ASSIGN};
        Post "/admin/unassign", IN_HANDLER => lifecycle::{unassign, UNASSIGN};
        Post "/admin/reset", IN_HANDLER => lifecycle::{reset, RESET};
        Post "/admin/losttoken", IN_HANDLER => losttoken::{losttoken, LOSTTOKEN};
        Post "/admin/set", IN_HANDLER => set::{set, SET};
        Post "/admin/setPin", IN_HANDLER => set::{set_pin, SET_PIN};
        Post "/admin/resync", IN_HANDLER => resync::{resync, RESYNC};
        Any "/admin/userlist", IN_HANDLER => userlist::{userlist, USERLIST};
        Post "/admin/testresolver", needs(&access::READ) => testresolver::{testresolver, TESTRESOLVER};
        Post "/tools/import_users", needs(&access::IMPORT_USERS)
            => import_users::{import_users, IMPORT_USERS};
        Post "/tools/migrate_resolver", needs(&access::MIGRATE_RESOLVER)
            => migrate_resolver::{migrate_resolver, MIGRATE_RESOLVER};
        Any "/gettoken/getotp", IN_HANDLER => getotp::{getotp, GETOTP};
        Any "/gettoken/getmultiotp", IN_HANDLER => getmultiotp::{getmultiotp, GETMULTIOTP};
    }
}

/// Adds the routes for user authentication and callbacks from phone apps.
fn logins(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/validate/check", Open => check::{check, CHECK};
        Any "/validate/check_s", Open => check_s::{check_s, CHECK_S};
        Any "/validate/check_t", Open => check_t::{check_t, CHECK_T};
        Any "/validate/check_status", Open => check_status::{check_status, CHECK_STATUS};
        Any "/validate/check_yubikey", Open => check_yubikey::{check_yubikey, CHECK_YUBIKEY};
        Any "/validate/simplecheck", Open => simplecheck::{simplecheck, SIMPLECHECK};
        Any "/validate/samlcheck", Open => samlcheck::{samlcheck, SAMLCHECK};
        Any "/validate/smspin", Open => smspin::{smspin, SMSPIN};
        Any "/validate/pair", Open => phone::{pair, PAIR};
        Any "/validate/accept_transaction", Open => phone::{accept, ACCEPT};
        Any "/validate/reject_transaction", Open => phone::{reject, REJECT};
        Any "/ttype/push", Open => ttype::{push, PUSH};
        Any "/validate/initialize", Open => passkey::{initialize, INITIALIZE};
        Get "/.well-known/webauthn", Open => passkey::{related_origins, RELATED_ORIGINS};
        Get "/u2f/valid_facets", Open => facets::{facets, FACETS};
        Get "/u2f/valid_facets/{realm}", Open => facets::{realm_facets, REALM_FACETS};
        Any "/validate/ok", Open => ok_and_fail::{ok, OK};
        Any "/validate/fail", Open => ok_and_fail::{fail, FAIL};
    }
}

/// Adds the routes for looking up tokens, copying between tokens and setting validity limits.
fn token_utilities(table: RouteTable) -> RouteTable {
    routes! { table;
        Post "/tools/setPassword", SESSION => set_password::{set_password, SET_PASSWORD};
        Post "/admin/setValidity", IN_HANDLER => set_validity::{set_validity, SET_VALIDITY};
        Post "/admin/tokenrealm", IN_HANDLER => owner::{token_realm, TOKEN_REALM};
        Post "/admin/unpair", IN_HANDLER => unpair::{unpair, UNPAIR};
        Post "/admin/endsessions", IN_HANDLER => endsessions::{end_sessions, END_SESSIONS};
        Any "/admin/getTokenOwner", IN_HANDLER => owner::{get_token_owner, GET_TOKEN_OWNER};
        Any "/admin/checkstatus", IN_HANDLER => admin::check_status::{check_status, CHECK_STATUS};
        Post "/admin/verify", IN_HANDLER => init::{verify, VERIFY};
        Post "/admin/invite", IN_HANDLER => invite::{invite, INVITE};
        Any "/admin/why", IN_HANDLER => why::{why, WHY};
        Post "/admin/copyTokenPin", IN_HANDLER => copy::{copy_token_pin, COPY_TOKEN_PIN};
        Post "/admin/copyTokenUser", IN_HANDLER => copy::{copy_token_user, COPY_TOKEN_USER};
        Any "/admin/check_serial", SESSION => find::{check_serial, CHECK_SERIAL};
        Any "/admin/getSerialByOtp", IN_HANDLER => find::{get_serial_by_otp, GET_SERIAL_BY_OTP};
        Any "/admin/totp_lookup", IN_HANDLER => find::{totp_lookup, TOTP_LOOKUP};
    }
}

fn system(table: RouteTable) -> RouteTable {
    routes! { table;
        Post "/system/setResolver", needs(&access::WRITE) => resolver::{set_resolver, SET_RESOLVER};
        Any "/system/getResolvers", needs(&access::READ) => resolver::{get_resolvers, GET_RESOLVERS};
        Any "/system/getResolver", needs(&access::READ) => resolver::{get_resolver, GET_RESOLVER};
        Post "/system/delResolver", needs(&access::WRITE) => resolver::{del_resolver, DEL_RESOLVER};
        Post "/system/setRealm", needs(&access::WRITE) => realm::{set_realm, SET_REALM};
        Any "/system/getRealms", needs(&access::READ) => realm::{get_realms, GET_REALMS};
        Post "/system/delRealm", needs(&access::WRITE) => realm::{del_realm, DEL_REALM};
        Post "/system/changeRealmAliases", needs(&access::WRITE) => realm::{change_aliases, CHANGE_ALIASES};
        Post "/system/setDefaultRealm", needs(&access::WRITE)
            => realm::{set_default_realm, SET_DEFAULT_REALM};
        Any "/system/getDefaultRealm", needs(&access::READ) => realm::{get_default_realm, GET_DEFAULT_REALM};
        Post "/system/setConfig", needs(&access::WRITE) => config::{set_config, SET_CONFIG};
        Post "/system/setDefault", needs(&access::WRITE) => config::{set_default, SET_DEFAULT};
        Any "/system/getConfig", needs(&access::READ) => config::{get_config, GET_CONFIG};
        Post "/system/delConfig", needs(&access::WRITE) => config::{del_config, DEL_CONFIG};
        Post "/system/setProvider", needs(&access::WRITE) => provider::{set_provider, SET_PROVIDER};
        Any "/system/getProvider", needs(&access::READ) => provider::{get_provider, GET_PROVIDER};
        Post "/system/delProvider", needs(&access::WRITE) => provider::{del_provider, DEL_PROVIDER};
        Post "/system/testProvider", needs(&access::READ) => provider::{test_provider, TEST_PROVIDER};
        Post "/system/setDefaultProvider", needs(&access::WRITE)
            => provider::{set_default_provider, SET_DEFAULT_PROVIDER};
        Post "/system/setSupport", IN_HANDLER => support::{set_support, SET_SUPPORT};
        Any "/system/getSupportInfo", SESSION => support::{get_support_info, GET_SUPPORT_INFO};
        Any "/system/isSupportValid", SESSION => support::{is_support_valid, IS_SUPPORT_VALID};
        Post "/system/setupSecurityModule", SESSION
            => security_module::{setup_security_module, SETUP_SECURITY_MODULE};
    }
}

fn policies(table: RouteTable) -> RouteTable {
    routes! { table;
        Post "/system/setPolicy", needs(&access::WRITE) => policy::{set_policy, SET_POLICY};
        Any "/system/getPolicy", needs(&access::READ) => policy::{get_policy, GET_POLICY};
        // Old clients append a file name when exporting.
        Any "/system/getPolicy/{file}", needs(&access::READ) => policy::{get_policy, GET_POLICY_FILE};
        Post "/system/delPolicy", needs(&access::WRITE) => policy::{del_policy, DEL_POLICY};
        Post "/system/importPolicy", IN_HANDLER => policy::{import_policy, IMPORT_POLICY};
        Any "/system/checkPolicy", needs(&access::READ) => policy::{check_policy, CHECK_POLICY};
        Any "/system/explainPolicy", needs(&access::READ) => policy::{explain_policy, EXPLAIN_POLICY};
        Any "/system/getPolicyDef", needs(&access::READ) => policy::{get_policy_def, GET_POLICY_DEF};
        Any "/system/policies_flexi", needs(&access::READ) => policy::{policies_flexi, POLICIES_FLEXI};
    }
}

fn api_v2(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/api/v2/tokens/", IN_HANDLER => tokens::{list, LIST};
        Get "/api/v2/tokens/{serial}", IN_HANDLER => tokens::{get, GET};
        Get "/api/v2/realms/", needs(&access::READ) => realms::{list, LIST};
        Get "/api/v2/realms/{realm}/users", IN_HANDLER => realms::{users, USERS};
        Get "/api/v2/resolvers/", needs(&access::READ) => resolvers::{list, LIST};
        Get "/api/v2/resolvers/{resolver}/users", IN_HANDLER => resolvers::{users, USERS};
        Get "/api/v2/resolvers/{resolver}/users/{user}", IN_HANDLER => resolvers::{user, USER};
    }
}

fn manage(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/manage/context", SESSION => context::{context, CONTEXT};
        Any "/manage/tokenview_flexi", IN_HANDLER => manage::tokens::{token_view, TOKEN_VIEW};
        Any "/manage/tokeninfo", IN_HANDLER => manage::tokens::{token_info, TOKEN_INFO};
        Any "/manage/userview_flexi", IN_HANDLER => users::{user_view, USER_VIEW};
    }
}

/// Adds the audit, monitoring, reporting and maintenance routes.
fn monitoring(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/audit/search", needs(&access::VIEW) => search::{search, SEARCH};
        Get "/audit/trail", needs(&access::VIEW) => export::{export, EXPORT};
        Get "/audit/key", needs(&access::VIEW) => key::{key, KEY};
        Get "/api/v2/auditlog/", needs(&access::VIEW) => auditlog::{auditlog, AUDITLOG};
        Any "/monitoring/tokens", IN_HANDLER => monitoring::{tokens, TOKENS};
        Any "/monitoring/config", needs(&access::CONFIG) => monitoring::{config, CONFIG};
        Any "/monitoring/storageEncryption", needs(&access::STORAGE_ENCRYPTION)
            => monitoring::{storage_encryption, STORAGE_ENCRYPTION};
        Any "/monitoring/license", needs(&access::LICENSE) => monitoring::{license, LICENSE};
        Any "/monitoring/userinfo", IN_HANDLER => monitoring::{userinfo, USERINFO};
        Any "/monitoring/activeUsers", IN_HANDLER => monitoring::{active_users, ACTIVE_USERS};
        Any "/system/getReportedStatuses", IN_HANDLER
            => reporting::{get_reported_statuses, GET_REPORTED_STATUSES};
        Any "/reporting/maximum", IN_HANDLER => reporting::{maximum, MAXIMUM_DOC};
        Any "/reporting/period", IN_HANDLER => reporting::{period, PERIOD_DOC};
        Any "/reporting/show", IN_HANDLER => list::{show, SHOW_DOC};
        Post "/reporting/delete_all", IN_HANDLER => reporting::{delete_all, DELETE_ALL_DOC};
        Post "/reporting/delete_before", IN_HANDLER => reporting::{delete_before, DELETE_BEFORE_DOC};
        Post "/maintenance/setLogLevel", needs(&cluster::MAINTENANCE)
            => maintenance::{set_log_level, SET_LOG_LEVEL};
        Any "/maintenance/check_status", AdminLocal(Right::Session)
            => maintenance::{check_status, CHECK_STATUS};
    }
}
