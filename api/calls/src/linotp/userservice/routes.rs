//! The routes of `/userservice`.

use tessera_api_http::endpoint::Access::{Open, User};
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;

use super::{change, context, enroll, login, verify};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/userservice/pre_context", Open => context::{pre_context, PRE_CONTEXT};
        Any "/userservice/login", Open => login::{login, LOGIN};
        Any "/userservice/auth", Open => login::{auth, AUTH};
        Any "/userservice/logout", Open => login::{logout, LOGOUT};
        Any "/userservice/context", User => context::{context, CONTEXT};
        Any "/userservice/userinfo", User => context::{userinfo, USERINFO};
        Any "/userservice/usertokenlist", User => context::{tokens, TOKENS};
        Any "/userservice/history", User => context::{activity, ACTIVITY};
        Any "/userservice/getSerialByOtp", User => change::{find, FIND_TOKEN_BY_OTP};
        Post "/userservice/assign", User => change::{assign, ASSIGN};
        Post "/userservice/unassign", User => change::{unassign, UNASSIGN};
        Post "/userservice/enable", User => change::{enable, ENABLE};
        Post "/userservice/disable", User => change::{disable, DISABLE};
        Post "/userservice/delete", User => change::{delete, DELETE};
        Post "/userservice/reset", User => change::{reset, RESET};
        Post "/userservice/resync", User => change::{resync, RESYNC};
        Post "/userservice/setpin", User => change::{set_pin, SET_PIN};
        Post "/userservice/setmpin", User => change::{set_mpin, SET_MPIN};
        Post "/userservice/setdescription", User => change::{set_token_description, SET_TOKEN_DESCRIPTION};
        Any "/userservice/verify", User => verify::{verify, VERIFY};
        Post "/userservice/enroll", User => enroll::{enroll, ENROLL};
        Post "/userservice/activate_init", User => verify::{activate, ACTIVATE};
        Post "/userservice/activate_check_status", User => verify::{status, STATUS};
        Post "/userservice/activateocratoken", User => enroll::{activate_ocra, OCRA};
        Post "/userservice/finishocra2token", User => verify::{finish_ocra, FINISH_OCRA};
        Post "/userservice/fido2_activate_begin", User => enroll::{begin_passkey, BEGIN_PASSKEY};
        Post "/userservice/fido2_activate_finish", User => enroll::{finish_passkey, FINISH_PASSKEY};
    }
}
