//! The routes of the LinOTP API.

use tessera_api_http::endpoint::{Access, IN_HANDLER, Methods, SESSION, needs};
use tessera_api_http::router::RouteTable;
use tessera_core::decide::rights::Right;
use tessera_core::policy::catalogue::{access, cluster};

use super::admin::{
    self, copy, endsessions, find, getsession, init, invite, lifecycle, loadtokens, login, logout, losttoken,
    owner, resync, set, set_validity, show, testresolver, unpair, userlist, why,
};
use super::api_v2::{realms, resolvers, tokens};
use super::audit::{auditlog, key, search, trail};
use super::gettoken::{getmultiotp, getotp};
use super::manage::{self, context, users};
use super::reporting::{self, list};
use super::system::{config, policy, provider, radius_clients, realm, resolver, security_module, support};
use super::tools::{import_users, migrate_resolver, set_password};
use super::userservice::routes;
use super::validate::{
    check, check_s, check_status, check_t, check_yubikey, facets, ok_and_fail, passkey, phone, samlcheck,
    simplecheck, smspin,
};
use super::{maintenance, monitoring, ttype};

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
        routes::routes,
    ]
    .into_iter()
    .fold(table, |table, add| add(table))
}

fn radius_clients(table: RouteTable) -> RouteTable {
    use Methods::{Any, Post};

    table
        .add(
            "/system/getRadiusClients",
            Any,
            needs(&access::READ),
            radius_clients::list,
            &radius_clients::LIST,
        )
        .add(
            "/system/setRadiusClient",
            Post,
            needs(&access::WRITE),
            radius_clients::set,
            &radius_clients::SET,
        )
        .add(
            "/system/delRadiusClient",
            Post,
            needs(&access::WRITE),
            radius_clients::remove,
            &radius_clients::REMOVE,
        )
        .add(
            "/system/testRadiusClient",
            Post,
            needs(&access::WRITE),
            radius_clients::test,
            &radius_clients::TEST,
        )
}

/// Adds administrator sessions and token and user management.
fn tokens(table: RouteTable) -> RouteTable {
    use Access::Open;
    use Methods::{Any, Post};

    table
        .add("/admin/getsession", Any, Open, getsession::getsession, &getsession::GETSESSION)
        .add("/admin/login", Post, Open, login::login, &login::LOGIN)
        .add("/admin/logout", Any, SESSION, logout::logout, &logout::LOGOUT)
        .add("/admin/init", Post, IN_HANDLER, init::init, &init::INIT)
        .add_upload("/admin/loadtokens", Post, IN_HANDLER, loadtokens::loadtokens, &loadtokens::LOADTOKENS)
        .add_listing("/admin/show", Any, IN_HANDLER, show::show, &show::SHOW)
        .add("/admin/remove", Post, IN_HANDLER, lifecycle::remove, &lifecycle::REMOVE)
        .add_listing("/admin/enable", Post, IN_HANDLER, lifecycle::enable, &lifecycle::ENABLE)
        .add_listing("/admin/disable", Post, IN_HANDLER, lifecycle::disable, &lifecycle::DISABLE)
        .add("/admin/assign", Post, IN_HANDLER, lifecycle::assign, &lifecycle::ASSIGN)
        .add("/admin/unassign", Post, IN_HANDLER, lifecycle::unassign, &lifecycle::UNASSIGN)
        .add_listing("/admin/reset", Post, IN_HANDLER, lifecycle::reset, &lifecycle::RESET)
        .add("/admin/losttoken", Post, IN_HANDLER, losttoken::losttoken, &losttoken::LOSTTOKEN)
        .add_listing("/admin/set", Post, IN_HANDLER, set::set, &set::SET)
        .add("/admin/setPin", Post, IN_HANDLER, set::set_pin, &set::SET_PIN)
        .add("/admin/resync", Post, IN_HANDLER, resync::resync, &resync::RESYNC)
        .add_listing("/admin/userlist", Any, IN_HANDLER, userlist::userlist, &userlist::USERLIST)
        .add_listing(
            "/admin/testresolver",
            Post,
            needs(&access::READ),
            testresolver::testresolver,
            &testresolver::TESTRESOLVER,
        )
        .add_upload(
            "/tools/import_users",
            Post,
            needs(&access::IMPORT_USERS),
            import_users::import_users,
            &import_users::IMPORT_USERS,
        )
        .add_listing(
            "/tools/migrate_resolver",
            Post,
            needs(&access::MIGRATE_RESOLVER),
            migrate_resolver::migrate_resolver,
            &migrate_resolver::MIGRATE_RESOLVER,
        )
        .add("/gettoken/getotp", Any, IN_HANDLER, getotp::getotp, &getotp::GETOTP)
        .add("/gettoken/getmultiotp", Any, IN_HANDLER, getmultiotp::getmultiotp, &getmultiotp::GETMULTIOTP)
}

/// Adds logins and phone callbacks.
fn logins(table: RouteTable) -> RouteTable {
    use Access::Open;
    use Methods::{Any, Get};

    table
        .add("/validate/check", Any, Open, check::check, &check::CHECK)
        .add("/validate/check_s", Any, Open, check_s::check_s, &check_s::CHECK_S)
        .add("/validate/check_t", Any, Open, check_t::check_t, &check_t::CHECK_T)
        .add("/validate/check_status", Any, Open, check_status::check_status, &check_status::CHECK_STATUS)
        .add(
            "/validate/check_yubikey",
            Any,
            Open,
            check_yubikey::check_yubikey,
            &check_yubikey::CHECK_YUBIKEY,
        )
        .add("/validate/simplecheck", Any, Open, simplecheck::simplecheck, &simplecheck::SIMPLECHECK)
        .add("/validate/samlcheck", Any, Open, samlcheck::samlcheck, &samlcheck::SAMLCHECK)
        .add("/validate/smspin", Any, Open, smspin::smspin, &smspin::SMSPIN)
        .add("/validate/pair", Any, Open, phone::pair, &phone::PAIR)
        .add("/validate/accept_transaction", Any, Open, phone::accept, &phone::ACCEPT)
        .add("/validate/reject_transaction", Any, Open, phone::reject, &phone::REJECT)
        .add("/ttype/push", Any, Open, ttype::push, &ttype::PUSH)
        .add("/validate/initialize", Any, Open, passkey::initialize, &passkey::INITIALIZE)
        .add("/.well-known/webauthn", Get, Open, passkey::related, &passkey::RELATED)
        .add("/u2f/valid_facets", Get, Open, facets::facets, &facets::FACETS)
        .add("/u2f/valid_facets/{realm}", Get, Open, facets::facets_of_realm, &facets::FACETS_OF_REALM)
        .add("/validate/ok", Any, Open, ok_and_fail::ok, &ok_and_fail::OK)
        .add("/validate/fail", Any, Open, ok_and_fail::fail, &ok_and_fail::FAIL)
}

/// Adds token lookups, copying between tokens, and validity limits.
fn token_utilities(table: RouteTable) -> RouteTable {
    use Methods::{Any, Post};

    table
        .add("/tools/setPassword", Post, SESSION, set_password::set_password, &set_password::SET_PASSWORD)
        .add("/admin/setValidity", Post, IN_HANDLER, set_validity::set_validity, &set_validity::SET_VALIDITY)
        .add("/admin/tokenrealm", Post, IN_HANDLER, owner::token_realm, &owner::TOKEN_REALM)
        .add("/admin/unpair", Post, IN_HANDLER, unpair::unpair, &unpair::UNPAIR)
        .add("/admin/endsessions", Post, IN_HANDLER, endsessions::end_sessions, &endsessions::END_SESSIONS)
        .add("/admin/getTokenOwner", Any, IN_HANDLER, owner::get_token_owner, &owner::GET_TOKEN_OWNER)
        .add(
            "/admin/checkstatus",
            Any,
            IN_HANDLER,
            admin::check_status::check_status,
            &admin::check_status::CHECK_STATUS,
        )
        .add("/admin/verify", Post, IN_HANDLER, init::verify, &init::VERIFY)
        .add("/admin/invite", Post, IN_HANDLER, invite::invite, &invite::INVITE)
        .add("/admin/why", Any, IN_HANDLER, why::why, &why::WHY)
        .add("/admin/copyTokenPin", Post, IN_HANDLER, copy::copy_token_pin, &copy::COPY_TOKEN_PIN)
        .add("/admin/copyTokenUser", Post, IN_HANDLER, copy::copy_token_user, &copy::COPY_TOKEN_USER)
        .add("/admin/check_serial", Any, SESSION, find::check_serial, &find::CHECK_SERIAL)
        .add("/admin/getSerialByOtp", Any, IN_HANDLER, find::get_serial_by_otp, &find::GET_SERIAL_BY_OTP)
        .add("/admin/totp_lookup", Any, IN_HANDLER, find::totp_lookup, &find::TOTP_LOOKUP)
}

fn system(table: RouteTable) -> RouteTable {
    use Methods::{Any, Post};

    table
        .add_listing(
            "/system/setResolver",
            Post,
            needs(&access::WRITE),
            resolver::set_resolver,
            &resolver::SET_RESOLVER,
        )
        .add(
            "/system/getResolvers",
            Any,
            needs(&access::READ),
            resolver::get_resolvers,
            &resolver::GET_RESOLVERS,
        )
        .add(
            "/system/getResolver",
            Any,
            needs(&access::READ),
            resolver::get_resolver,
            &resolver::GET_RESOLVER,
        )
        .add(
            "/system/delResolver",
            Post,
            needs(&access::WRITE),
            resolver::del_resolver,
            &resolver::DEL_RESOLVER,
        )
        .add("/system/setRealm", Post, needs(&access::WRITE), realm::set_realm, &realm::SET_REALM)
        .add("/system/getRealms", Any, needs(&access::READ), realm::get_realms, &realm::GET_REALMS)
        .add("/system/delRealm", Post, needs(&access::WRITE), realm::del_realm, &realm::DEL_REALM)
        .add(
            "/system/setDefaultRealm",
            Post,
            needs(&access::WRITE),
            realm::set_default_realm,
            &realm::SET_DEFAULT_REALM,
        )
        .add(
            "/system/getDefaultRealm",
            Any,
            needs(&access::READ),
            realm::get_default_realm,
            &realm::GET_DEFAULT_REALM,
        )
        .add("/system/setConfig", Post, needs(&access::WRITE), config::set_config, &config::SET_CONFIG)
        .add("/system/setDefault", Post, needs(&access::WRITE), config::set_default, &config::SET_DEFAULT)
        .add("/system/getConfig", Any, needs(&access::READ), config::get_config, &config::GET_CONFIG)
        .add("/system/delConfig", Post, needs(&access::WRITE), config::del_config, &config::DEL_CONFIG)
        .add(
            "/system/setProvider",
            Post,
            needs(&access::WRITE),
            provider::set_provider,
            &provider::SET_PROVIDER,
        )
        .add(
            "/system/getProvider",
            Any,
            needs(&access::READ),
            provider::get_provider,
            &provider::GET_PROVIDER,
        )
        .add(
            "/system/delProvider",
            Post,
            needs(&access::WRITE),
            provider::del_provider,
            &provider::DEL_PROVIDER,
        )
        .add(
            "/system/testProvider",
            Post,
            needs(&access::READ),
            provider::test_provider,
            &provider::TEST_PROVIDER,
        )
        .add(
            "/system/setDefaultProvider",
            Post,
            needs(&access::WRITE),
            provider::set_default_provider,
            &provider::SET_DEFAULT_PROVIDER,
        )
        .add("/system/setSupport", Post, IN_HANDLER, support::set_support, &support::SET_SUPPORT)
        .add("/system/getSupportInfo", Any, SESSION, support::get_support_info, &support::GET_SUPPORT_INFO)
        .add("/system/isSupportValid", Any, SESSION, support::is_support_valid, &support::IS_SUPPORT_VALID)
        .add(
            "/system/setupSecurityModule",
            Post,
            SESSION,
            security_module::setup_security_module,
            &security_module::SETUP_SECURITY_MODULE,
        )
}

fn policies(table: RouteTable) -> RouteTable {
    use Methods::{Any, Post};

    table
        .add("/system/setPolicy", Post, needs(&access::WRITE), policy::set_policy, &policy::SET_POLICY)
        .add("/system/getPolicy", Any, needs(&access::READ), policy::get_policy, &policy::GET_POLICY)
        // Old clients append a file name when exporting.
        .add(
            "/system/getPolicy/{file}",
            Any,
            needs(&access::READ),
            policy::get_policy,
            &policy::GET_POLICY_FILE,
        )
        .add("/system/delPolicy", Post, needs(&access::WRITE), policy::del_policy, &policy::DEL_POLICY)
        .add("/system/importPolicy", Post, IN_HANDLER, policy::import_policy, &policy::IMPORT_POLICY)
        .add("/system/checkPolicy", Any, needs(&access::READ), policy::check_policy, &policy::CHECK_POLICY)
        .add(
            "/system/explainPolicy",
            Any,
            needs(&access::READ),
            policy::explain_policy,
            &policy::EXPLAIN_POLICY,
        )
        .add(
            "/system/getPolicyDef",
            Any,
            needs(&access::READ),
            policy::get_policy_def,
            &policy::GET_POLICY_DEF,
        )
        .add(
            "/system/policies_flexi",
            Any,
            needs(&access::READ),
            policy::policies_flexi,
            &policy::POLICIES_FLEXI,
        )
}

fn api_v2(table: RouteTable) -> RouteTable {
    use Methods::Get;

    table
        .add_listing("/api/v2/tokens/", Get, IN_HANDLER, tokens::list, &tokens::LIST)
        .add("/api/v2/tokens/{serial}", Get, IN_HANDLER, tokens::get, &tokens::GET)
        .add("/api/v2/realms/", Get, needs(&access::READ), realms::list, &realms::LIST)
        .add_listing("/api/v2/realms/{realm}/users", Get, IN_HANDLER, realms::users, &realms::USERS)
        .add("/api/v2/resolvers/", Get, needs(&access::READ), resolvers::list, &resolvers::LIST)
        .add_listing(
            "/api/v2/resolvers/{resolver}/users",
            Get,
            IN_HANDLER,
            resolvers::users,
            &resolvers::USERS,
        )
        .add("/api/v2/resolvers/{resolver}/users/{user}", Get, IN_HANDLER, resolvers::user, &resolvers::USER)
}

fn manage(table: RouteTable) -> RouteTable {
    use Methods::{Any, Get};

    table
        .add("/manage/context", Get, SESSION, context::context, &context::CONTEXT)
        .add_listing(
            "/manage/tokenview_flexi",
            Any,
            IN_HANDLER,
            manage::tokens::token_view,
            &manage::tokens::TOKEN_VIEW,
        )
        .add("/manage/tokeninfo", Any, IN_HANDLER, manage::tokens::token_info, &manage::tokens::TOKEN_INFO)
        .add_listing("/manage/userview_flexi", Any, IN_HANDLER, users::user_view, &users::USER_VIEW)
}

/// Adds audit, monitoring, reporting and maintenance.
fn monitoring(table: RouteTable) -> RouteTable {
    use Methods::{Any, Get, Post};

    table
        .add("/audit/search", Any, needs(&access::VIEW), search::search, &search::SEARCH)
        .add("/audit/trail", Get, needs(&access::VIEW), trail::trail, &trail::TRAIL)
        .add("/audit/key", Get, needs(&access::VIEW), key::key, &key::KEY)
        .add("/api/v2/auditlog/", Get, needs(&access::VIEW), auditlog::auditlog, &auditlog::AUDITLOG)
        .add("/monitoring/tokens", Any, IN_HANDLER, monitoring::tokens, &monitoring::TOKENS)
        .add("/monitoring/config", Any, needs(&access::CONFIG), monitoring::config, &monitoring::CONFIG)
        .add(
            "/monitoring/storageEncryption",
            Any,
            needs(&access::STORAGE_ENCRYPTION),
            monitoring::storage_encryption,
            &monitoring::STORAGE_ENCRYPTION,
        )
        .add("/monitoring/license", Any, needs(&access::LICENSE), monitoring::license, &monitoring::LICENSE)
        .add("/monitoring/userinfo", Any, IN_HANDLER, monitoring::userinfo, &monitoring::USERINFO)
        .add("/monitoring/activeUsers", Any, IN_HANDLER, monitoring::active_users, &monitoring::ACTIVE_USERS)
        .add(
            "/system/getReportedStatuses",
            Any,
            IN_HANDLER,
            reporting::get_reported_statuses,
            &reporting::GET_REPORTED_STATUSES,
        )
        .add("/reporting/maximum", Any, IN_HANDLER, reporting::maximum, &reporting::MAXIMUM_DOC)
        .add("/reporting/period", Any, IN_HANDLER, reporting::period, &reporting::PERIOD_DOC)
        .add("/reporting/show", Any, IN_HANDLER, list::show, &list::SHOW_DOC)
        .add("/reporting/delete_all", Post, IN_HANDLER, reporting::delete_all, &reporting::DELETE_ALL_DOC)
        .add(
            "/reporting/delete_before",
            Post,
            IN_HANDLER,
            reporting::delete_before,
            &reporting::DELETE_BEFORE_DOC,
        )
        .add(
            "/maintenance/setLogLevel",
            Post,
            needs(&cluster::MAINTENANCE),
            maintenance::set_log_level,
            &maintenance::SET_LOG_LEVEL,
        )
        .add(
            "/maintenance/check_status",
            Any,
            Access::AdminLocal(Right::Session),
            maintenance::check_status,
            &maintenance::CHECK_STATUS,
        )
}
