//! The routes of `/userservice`.

use tessera_api_http::endpoint::Access::{Open, User};
use tessera_api_http::endpoint::Methods::{Any, Post};
use tessera_api_http::router::RouteTable;

use super::{change, context, enroll, history, login, verify};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    table
        .add("/userservice/pre_context", Any, Open, context::pre_context, &context::PRE_CONTEXT)
        .add("/userservice/login", Any, Open, login::login, &login::LOGIN)
        .add("/userservice/auth", Any, Open, login::auth, &login::AUTH)
        .add("/userservice/logout", Any, Open, login::logout, &login::LOGOUT)
        .add("/userservice/context", Any, User, context::context, &context::CONTEXT)
        .add("/userservice/userinfo", Any, User, context::userinfo, &context::USERINFO)
        .add("/userservice/usertokenlist", Any, User, context::tokens, &context::TOKENS)
        .add("/userservice/history", Any, User, history::history, &history::HISTORY)
        .add("/userservice/getSerialByOtp", Any, User, change::find, &change::FIND)
        .add("/userservice/assign", Post, User, change::assign, &change::ASSIGN)
        .add("/userservice/unassign", Post, User, change::unassign, &change::UNASSIGN)
        .add("/userservice/enable", Post, User, change::enable, &change::ENABLE)
        .add("/userservice/disable", Post, User, change::disable, &change::DISABLE)
        .add("/userservice/delete", Post, User, change::delete, &change::DELETE)
        .add("/userservice/reset", Post, User, change::reset, &change::RESET)
        .add("/userservice/resync", Post, User, change::resync, &change::RESYNC)
        .add("/userservice/setpin", Post, User, change::set_pin, &change::SET_PIN)
        .add("/userservice/setmpin", Post, User, change::set_mpin, &change::SET_MPIN)
        .add("/userservice/setdescription", Post, User, change::describe, &change::DESCRIBE)
        .add("/userservice/verify", Any, User, verify::verify, &verify::VERIFY)
        .add("/userservice/enroll", Post, User, enroll::enroll, &enroll::ENROLL)
        .add("/userservice/activate_init", Post, User, verify::activate, &verify::ACTIVATE)
        .add("/userservice/activate_check_status", Post, User, verify::status, &verify::STATUS)
        .add("/userservice/activateocratoken", Post, User, enroll::ocra, &enroll::OCRA)
        .add("/userservice/finishocra2token", Post, User, verify::finish_ocra, &verify::FINISH_OCRA)
        .add("/userservice/fido2_activate_begin", Post, User, enroll::begin, &enroll::BEGIN)
        .add("/userservice/fido2_activate_finish", Post, User, enroll::finish, &enroll::FINISH)
}
