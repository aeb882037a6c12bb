//! The complete route table.

mod gateways;
mod selfservice;
mod table;

use std::sync::Arc;

use http::StatusCode;
use http::header::{HeaderValue, LOCATION};
use tessera_core::decide::rights::Right;
use tessera_core::policy::catalogue::{Action, access, cluster};

use self::table::Table;
use crate::admin::{
    self, copy, endsessions, find, init, lifecycle, loadtokens, login, logout, losttoken, owner, resync, set,
    set_validity, show, testresolver, unpair, userlist, why,
};
use crate::admins;
use crate::api_v2;
use crate::audit::{auditlog, key, search, trail};
use crate::call::{Call, Shared};
use crate::cluster::{backup, keys, remove, snapshot, status, token, transfer};
use crate::consistency;
use crate::describe::{Content, Doc};
use crate::desk;
use crate::dispatch::Routes;
use crate::endpoint::{Access, Methods};
use crate::error::Failure;
use crate::gettoken::{getmultiotp, getotp};
use crate::health;
use crate::maintenance;
use crate::manage;
use crate::metrics;
use crate::monitoring;
use crate::openapi;
use crate::reply::{Ending, Reply, plain_page};
use crate::reporting;
use crate::system::{config, policy, provider, realm, resolver, security_module, support};
use crate::tools::{import_users, migrate_resolver, set_password};
use crate::ttype;
use crate::validate::{
    check, check_s, check_status, check_t, check_yubikey, facets, ok_and_fail, passkey, phone, samlcheck,
    simplecheck, smspin,
};

/// Administrators, whatever their rights.
const SESSION: Access = Access::Admin(Right::Session);
/// Administrators whose rights the handler's request checks: because they depend on the realms concerned, or because refusals
/// have a form of their own.
const DECIDED: Access = Access::Admin(Right::Decided);

/// Administrators with a right that does not depend on realms.
const fn to(action: &'static Action<bool>) -> Access {
    Access::Admin(Right::To(action))
}

/// The same for calls that are also answered without the cluster.
const fn local(action: &'static Action<bool>) -> Access {
    Access::AdminLocal(Right::To(action))
}

/// Every endpoint: path, methods, who may call it, handler, description.
pub(crate) fn routes(shared: &Arc<Shared>) -> Routes {
    use Access::{Open, Watcher};
    use Methods::{Any, Get, Post};

    let calls = admins(watching(cluster(manage(api_v2(system(policies(about_tokens(Table::new(shared)))))))));
    let table =
        selfservice::pages(selfservice::calls(gateways::plugins(gateways::radius(logins(pages(calls))))));
    table
        .add("/admin/login", Post, Open, login::login, &login::LOGIN)
        .add("/admin/logout", Any, SESSION, logout::logout, &logout::LOGOUT)
        .add("/admin/init", Post, DECIDED, init::init, &init::INIT)
        .add_upload("/admin/loadtokens", Post, DECIDED, loadtokens::loadtokens, &loadtokens::LOADTOKENS)
        .add_listing("/admin/show", Any, DECIDED, show::show, &show::SHOW)
        .add("/admin/remove", Post, DECIDED, lifecycle::remove, &lifecycle::REMOVE)
        .add_listing("/admin/enable", Post, DECIDED, lifecycle::enable, &lifecycle::ENABLE)
        .add_listing("/admin/disable", Post, DECIDED, lifecycle::disable, &lifecycle::DISABLE)
        .add("/admin/assign", Post, DECIDED, lifecycle::assign, &lifecycle::ASSIGN)
        .add("/admin/unassign", Post, DECIDED, lifecycle::unassign, &lifecycle::UNASSIGN)
        .add_listing("/admin/reset", Post, DECIDED, lifecycle::reset, &lifecycle::RESET)
        .add("/admin/losttoken", Post, DECIDED, losttoken::losttoken, &losttoken::LOSTTOKEN)
        .add_listing("/admin/set", Post, DECIDED, set::set, &set::SET)
        .add("/admin/setPin", Post, DECIDED, set::set_pin, &set::SET_PIN)
        .add("/admin/resync", Post, DECIDED, resync::resync, &resync::RESYNC)
        .add_listing("/admin/userlist", Any, DECIDED, userlist::userlist, &userlist::USERLIST)
        .add_listing(
            "/admin/testresolver",
            Post,
            to(&access::READ),
            testresolver::testresolver,
            &testresolver::TESTRESOLVER,
        )
        .add_upload(
            "/tools/import_users",
            Post,
            to(&access::IMPORT_USERS),
            import_users::import_users,
            &import_users::IMPORT_USERS,
        )
        .add_listing(
            "/tools/migrate_resolver",
            Post,
            to(&access::MIGRATE_RESOLVER),
            migrate_resolver::migrate_resolver,
            &migrate_resolver::MIGRATE_RESOLVER,
        )
        .add("/gettoken/getotp", Any, DECIDED, getotp::getotp, &getotp::GETOTP)
        .add("/gettoken/getmultiotp", Any, DECIDED, getmultiotp::getmultiotp, &getmultiotp::GETMULTIOTP)
        .add("/healthcheck/status", Get, Open, health::status, &health::STATUS)
        .add("/healthz", Get, Open, health::alive, &health::ALIVE)
        .add("/readyz", Get, Open, health::ready, &health::READY)
        .add("/metrics", Get, Watcher, metrics::metrics, &metrics::METRICS)
        .add("/openapi.json", Get, Open, openapi::openapi, &openapi::OPENAPI)
        .add("/", Get, Open, root, &ROOT)
        .finish()
}

/// Logins, and what phones send.
fn logins(table: Table) -> Table {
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

/// Look-ups of tokens, copies from one token to another, and what limits tokens.
fn about_tokens(table: Table) -> Table {
    use Methods::{Any, Post};

    table
        .add("/tools/setPassword", Post, SESSION, set_password::set_password, &set_password::SET_PASSWORD)
        .add("/admin/setValidity", Post, DECIDED, set_validity::set_validity, &set_validity::SET_VALIDITY)
        .add("/admin/tokenrealm", Post, DECIDED, owner::token_realm, &owner::TOKEN_REALM)
        .add("/admin/unpair", Post, DECIDED, unpair::unpair, &unpair::UNPAIR)
        .add("/admin/endsessions", Post, DECIDED, endsessions::end_sessions, &endsessions::END_SESSIONS)
        .add("/admin/getTokenOwner", Any, DECIDED, owner::get_token_owner, &owner::GET_TOKEN_OWNER)
        .add(
            "/admin/checkstatus",
            Any,
            DECIDED,
            admin::check_status::check_status,
            &admin::check_status::CHECK_STATUS,
        )
        .add("/admin/verify", Post, DECIDED, init::verify, &init::VERIFY)
        .add("/admin/invite", Post, DECIDED, admin::invite::invite, &admin::invite::INVITE)
        .add("/admin/why", Any, DECIDED, why::why, &why::WHY)
        .add("/admin/copyTokenPin", Post, DECIDED, copy::copy_token_pin, &copy::COPY_TOKEN_PIN)
        .add("/admin/copyTokenUser", Post, DECIDED, copy::copy_token_user, &copy::COPY_TOKEN_USER)
        .add("/admin/check_serial", Any, SESSION, find::check_serial, &find::CHECK_SERIAL)
        .add("/admin/getSerialByOtp", Any, DECIDED, find::get_serial_by_otp, &find::GET_SERIAL_BY_OTP)
        .add("/admin/totp_lookup", Any, DECIDED, find::totp_lookup, &find::TOTP_LOOKUP)
}

/// The configuration.
fn system(table: Table) -> Table {
    use Methods::{Any, Post};

    table
        .add_listing(
            "/system/setResolver",
            Post,
            to(&access::WRITE),
            resolver::set_resolver,
            &resolver::SET_RESOLVER,
        )
        .add(
            "/system/getResolvers",
            Any,
            to(&access::READ),
            resolver::get_resolvers,
            &resolver::GET_RESOLVERS,
        )
        .add("/system/getResolver", Any, to(&access::READ), resolver::get_resolver, &resolver::GET_RESOLVER)
        .add("/system/delResolver", Post, to(&access::WRITE), resolver::del_resolver, &resolver::DEL_RESOLVER)
        .add("/system/setRealm", Post, to(&access::WRITE), realm::set_realm, &realm::SET_REALM)
        .add("/system/getRealms", Any, to(&access::READ), realm::get_realms, &realm::GET_REALMS)
        .add("/system/delRealm", Post, to(&access::WRITE), realm::del_realm, &realm::DEL_REALM)
        .add(
            "/system/setDefaultRealm",
            Post,
            to(&access::WRITE),
            realm::set_default_realm,
            &realm::SET_DEFAULT_REALM,
        )
        .add(
            "/system/getDefaultRealm",
            Any,
            to(&access::READ),
            realm::get_default_realm,
            &realm::GET_DEFAULT_REALM,
        )
        .add("/system/setConfig", Post, to(&access::WRITE), config::set_config, &config::SET_CONFIG)
        .add("/system/setDefault", Post, to(&access::WRITE), config::set_default, &config::SET_DEFAULT)
        .add("/system/getConfig", Any, to(&access::READ), config::get_config, &config::GET_CONFIG)
        .add("/system/delConfig", Post, to(&access::WRITE), config::del_config, &config::DEL_CONFIG)
        .add("/system/setProvider", Post, to(&access::WRITE), provider::set_provider, &provider::SET_PROVIDER)
        .add("/system/getProvider", Any, to(&access::READ), provider::get_provider, &provider::GET_PROVIDER)
        .add("/system/delProvider", Post, to(&access::WRITE), provider::del_provider, &provider::DEL_PROVIDER)
        .add(
            "/system/testProvider",
            Post,
            to(&access::READ),
            provider::test_provider,
            &provider::TEST_PROVIDER,
        )
        .add(
            "/system/setDefaultProvider",
            Post,
            to(&access::WRITE),
            provider::set_default_provider,
            &provider::SET_DEFAULT_PROVIDER,
        )
        .add_listing("/system/doctor", Any, to(&access::READ), crate::doctor::doctor, &crate::doctor::DOCTOR)
        .add("/system/setSupport", Post, DECIDED, support::set_support, &support::SET_SUPPORT)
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

/// Policies, which are a part of the configuration.
fn policies(table: Table) -> Table {
    use Methods::{Any, Post};

    table
        .add("/system/setPolicy", Post, to(&access::WRITE), policy::set_policy, &policy::SET_POLICY)
        .add("/system/getPolicy", Any, to(&access::READ), policy::get_policy, &policy::GET_POLICY)
        // Old clients ask for the export under a file name.
        .add("/system/getPolicy/{file}", Any, to(&access::READ), policy::get_policy, &policy::GET_POLICY_FILE)
        .add("/system/delPolicy", Post, to(&access::WRITE), policy::del_policy, &policy::DEL_POLICY)
        .add("/system/importPolicy", Post, DECIDED, policy::import_policy, &policy::IMPORT_POLICY)
        .add("/system/checkPolicy", Any, to(&access::READ), policy::check_policy, &policy::CHECK_POLICY)
        .add("/system/explainPolicy", Any, to(&access::READ), policy::explain_policy, &policy::EXPLAIN_POLICY)
        .add("/system/getPolicyDef", Any, to(&access::READ), policy::get_policy_def, &policy::GET_POLICY_DEF)
        .add(
            "/system/policies_flexi",
            Any,
            to(&access::READ),
            policy::policies_flexi,
            &policy::POLICIES_FLEXI,
        )
}

/// The read interface for tokens, realms and resolvers.
fn api_v2(table: Table) -> Table {
    use Methods::Get;
    use api_v2::{realms, resolvers, tokens};

    table
        .add_listing("/api/v2/tokens/", Get, DECIDED, tokens::list, &tokens::LIST)
        .add("/api/v2/tokens/{serial}", Get, DECIDED, tokens::one, &tokens::ONE)
        .add("/api/v2/realms/", Get, to(&access::READ), realms::list, &realms::LIST)
        .add_listing("/api/v2/realms/{realm}/users", Get, DECIDED, realms::users, &realms::USERS)
        .add("/api/v2/resolvers/", Get, to(&access::READ), resolvers::list, &resolvers::LIST)
        .add_listing("/api/v2/resolvers/{resolver}/users", Get, DECIDED, resolvers::users, &resolvers::USERS)
        .add("/api/v2/resolvers/{resolver}/users/{user}", Get, DECIDED, resolvers::user, &resolvers::USER)
}

/// What else the web interface for administrators needs.
fn manage(table: Table) -> Table {
    use Methods::{Any, Get};
    use manage::{context, tokens, users};

    table
        .add("/manage/context", Get, SESSION, context::context, &context::CONTEXT)
        .add_listing("/manage/tokenview_flexi", Any, DECIDED, tokens::token_view, &tokens::TOKEN_VIEW)
        .add("/manage/tokeninfo", Any, DECIDED, tokens::token_info, &tokens::TOKEN_INFO)
        .add_listing("/manage/userview_flexi", Any, DECIDED, users::user_view, &users::USER_VIEW)
}

/// Our own calls about administrators and API keys.
fn admins(table: Table) -> Table {
    use Methods::{Get, Post};

    table
        .add("/admins/list", Get, to(&access::READ), admins::list, &admins::LIST)
        .add("/admins/add", Post, to(&access::WRITE), admins::add, &admins::ADD)
        .add("/admins/password", Post, to(&access::WRITE), admins::set_password, &admins::SET_PASSWORD)
        .add("/admins/remove", Post, to(&access::WRITE), admins::remove, &admins::REMOVE)
        .add("/admins/keys", Get, to(&access::READ), admins::keys::list, &admins::keys::LIST)
        .add("/admins/keys/create", Post, to(&access::WRITE), admins::keys::create, &admins::keys::CREATE)
        .add("/admins/keys/revoke", Post, to(&access::WRITE), admins::keys::revoke, &admins::keys::REVOKE)
}

/// What has happened and how much there is.
fn watching(table: Table) -> Table {
    use Methods::{Any, Get, Post};

    table
        .add("/audit/search", Any, to(&access::VIEW), search::search, &search::SEARCH)
        .add("/audit/trail", Get, to(&access::VIEW), trail::trail, &trail::TRAIL)
        .add("/audit/key", Get, to(&access::VIEW), key::key, &key::KEY)
        .add("/api/v2/auditlog/", Get, to(&access::VIEW), auditlog::auditlog, &auditlog::AUDITLOG)
        .add("/monitoring/tokens", Any, DECIDED, monitoring::tokens, &monitoring::TOKENS)
        .add("/monitoring/config", Any, to(&access::CONFIG), monitoring::config, &monitoring::CONFIG)
        .add(
            "/monitoring/storageEncryption",
            Any,
            to(&access::STORAGE_ENCRYPTION),
            monitoring::storage_encryption,
            &monitoring::STORAGE_ENCRYPTION,
        )
        .add("/monitoring/license", Any, to(&access::LICENSE), monitoring::license, &monitoring::LICENSE)
        .add("/monitoring/userinfo", Any, DECIDED, monitoring::userinfo, &monitoring::USERINFO)
        .add("/monitoring/activeUsers", Any, DECIDED, monitoring::active_users, &monitoring::ACTIVE_USERS)
        .add(
            "/system/getReportedStatuses",
            Any,
            DECIDED,
            reporting::get_reported_statuses,
            &reporting::GET_REPORTED_STATUSES,
        )
        .add("/reporting/maximum", Any, DECIDED, reporting::maximum, &reporting::MAXIMUM_DOC)
        .add("/reporting/period", Any, DECIDED, reporting::period, &reporting::PERIOD_DOC)
        .add("/reporting/show", Any, DECIDED, reporting::show, &reporting::SHOW_DOC)
        .add("/reporting/delete_all", Post, DECIDED, reporting::delete_all, &reporting::DELETE_ALL_DOC)
        .add(
            "/reporting/delete_before",
            Post,
            DECIDED,
            reporting::delete_before,
            &reporting::DELETE_BEFORE_DOC,
        )
        .add(
            "/maintenance/setLogLevel",
            Post,
            to(&cluster::MAINTENANCE),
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

/// Our own calls about the cluster itself.
fn cluster(table: Table) -> Table {
    use Methods::{Get, Post};

    table
        .add("/cluster/status", Get, local(&cluster::READ), status::status, &status::STATUS)
        .add("/cluster/token", Post, to(&cluster::MEMBERS), token::token, &token::TOKEN)
        .add("/cluster/remove", Post, to(&cluster::MEMBERS), remove::remove, &remove::REMOVE)
        .add("/cluster/leave", Post, to(&cluster::MEMBERS), remove::leave, &remove::LEAVE)
        .add("/cluster/transfer", Post, to(&cluster::MEMBERS), transfer::transfer, &transfer::TRANSFER)
        .add("/cluster/snapshot", Post, to(&cluster::MAINTENANCE), snapshot::snapshot, &snapshot::SNAPSHOT)
        .add("/cluster/states", Get, local(&cluster::READ), consistency::states, &consistency::STATES)
        .add("/cluster/compare", Post, to(&cluster::MAINTENANCE), consistency::compare, &consistency::COMPARE)
        .add("/cluster/history", Get, local(&cluster::READ), consistency::history, &consistency::HISTORY)
        .add("/cluster/history/sign", Post, to(&cluster::READ), consistency::sign, &consistency::SIGN)
        .add("/cluster/backup", Post, to(&cluster::BACKUP), backup::backup, &backup::BACKUP)
        .add("/cluster/keys", Get, to(&cluster::READ), keys::status, &keys::STATUS)
        .add("/cluster/keys/rotate", Post, to(&cluster::KEYS), keys::rotate, &keys::ROTATE)
}

/// The web pages of administrators.
fn pages(table: Table) -> Table {
    use Access::Open;
    use Methods::{Any, Get, Post};

    table
        .add_page("/static/tessera.css", Get, Open, desk::assets::styles)
        .add_page("/static/tessera.js", Get, Open, desk::assets::scripts)
        .add_page("/manage/login", Any, Open, desk::login::login)
        .add_page("/manage/logout", Post, SESSION, desk::login::logout)
        .add_page("/manage/language", Post, Open, desk::login::language)
        .add_page("/manage/", Get, SESSION, desk::start)
        .add_page("/manage/tokens", Any, DECIDED, desk::tokens::list)
        .add_page("/manage/tokens/new", Any, DECIDED, desk::enrol::enrol)
        .add_page("/manage/tokens/{serial}", Any, DECIDED, desk::tokens::one)
        .add_page("/manage/users", Get, DECIDED, desk::users::list)
        .add_page("/manage/users/{realm}/{login}", Any, DECIDED, desk::users::one)
        .add_page("/manage/audit", Get, to(&access::VIEW), desk::audit::list)
        .add_upload_page("/manage/tokens/import", Any, DECIDED, desk::imports::page)
        .add_page("/manage/stores", Any, DECIDED, desk::stores::list)
        .add_page("/manage/stores/new", Any, DECIDED, desk::stores::edit::new)
        .add_page("/manage/stores/{name}", Any, DECIDED, desk::stores::edit::one)
        .add_page("/manage/realms/{name}", Any, DECIDED, desk::stores::realm::one)
        .add_page("/manage/messages", Get, to(&access::READ), desk::messages::list)
        .add_page("/manage/messages/{type}/new", Any, DECIDED, desk::messages::create)
        .add_page("/manage/messages/{type}/{name}", Any, DECIDED, desk::messages::one)
        .add_page("/manage/reports", Any, DECIDED, desk::reports::page)
        .add_page("/manage/settings", Any, DECIDED, desk::settings::settings)
        .add_page("/manage/administrators", Any, DECIDED, desk::administrators::administrators)
        .add_page("/manage/keys", Any, DECIDED, desk::keys::keys)
        .add_page("/manage/subscription", Any, DECIDED, desk::subscription::subscription)
        .add_page("/manage/doctor", Get, to(&access::READ), desk::doctor::page)
        .add_page("/manage/cluster", Get, local(&cluster::READ), desk::cluster::page)
        .add_page("/manage/cluster/add", Get, local(&cluster::MEMBERS), desk::cluster::add::page)
        .add_page("/manage/cluster/token", Post, to(&cluster::MEMBERS), desk::cluster::add::invite)
        .add_page("/manage/cluster/remove", Post, to(&cluster::MEMBERS), desk::cluster::change::remove)
        .add_page("/manage/cluster/transfer", Post, to(&cluster::MEMBERS), desk::cluster::change::transfer)
        .add_page(
            "/manage/cluster/snapshot",
            Post,
            to(&cluster::MAINTENANCE),
            desk::cluster::change::snapshot,
        )
        .add_page("/manage/cluster/compare", Post, to(&cluster::MAINTENANCE), desk::cluster::change::compare)
        .add_page("/manage/cluster/backup", Post, to(&cluster::BACKUP), desk::cluster::backup::download)
        .add_page("/manage/cluster/keys", Get, to(&cluster::KEYS), desk::cluster::keys::page)
        .add_page("/manage/cluster/keys/rotate", Post, to(&cluster::KEYS), desk::cluster::keys::rotate)
        .add_page("/manage/policies", Get, to(&access::READ), desk::policies::list)
        .add_page("/manage/policies/new", Any, DECIDED, desk::policies::new)
        .add_page("/manage/policies/import", Any, DECIDED, desk::policies::import)
        .add_page("/manage/policies/{name}", Any, DECIDED, desk::policies::one)
}

const ROOT: Doc = Doc::new("Leads to the web pages.", &[Content::Other("text/html")])
    .statuses(&[(302, "There they are."), (404, "There are none.")]);

/// `GET /`: redirects to the configured page, or to the pages of administrators.
async fn root(call: Call) -> Result<Reply, Failure> {
    let settings = &call.shared.settings;
    let pages = if settings.is_disabled("/manage/") { "" } else { "/manage/" };
    let target = if settings.root_redirect.is_empty() { pages } else { settings.root_redirect.as_str() };
    Ok(match HeaderValue::from_str(target).ok().filter(|location| !location.is_empty()) {
        Some(location) => Reply::empty(StatusCode::FOUND, Ending::Ok).header(LOCATION, location),
        None => plain_page(StatusCode::NOT_FOUND, "There is nothing under this URL."),
    })
}
