//! The part of the route table that is for users.

use super::Table;
use crate::desk;
use crate::endpoint::Access::{Open, User};
use crate::endpoint::Methods::{Any, Get, Post};
use crate::portal::{self, add, bundle, confirm, link, sign_in, test_login, trouble};
use crate::userservice::{change, context, enroll, history, login, verify};

/// LinOTP's calls.
pub(super) fn calls(table: Table) -> Table {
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

/// The portal, or LinOTP's application in its place, and the pages that test a login.
pub(super) fn pages(mut table: Table) -> Table {
    // They would be a way round it.
    if !table.shared.settings.is_disabled("/validate/check") {
        table = test_login::PATHS
            .iter()
            .fold(table, |table, path| table.add_page(path, Any, Open, test_login::page));
    }
    // What a link needs is there in any case.
    let table = table
        .add_page("/selfservice/link", Any, Open, link::link)
        .add_page("/selfservice/ready", Get, Open, link::ready)
        .add_page("/selfservice/help", Get, Open, sign_in::help)
        .add_page("/selfservice/language", Post, Open, desk::login::language)
        .add_page("/selfservice/logout", Post, User, sign_in::logout)
        .add_page("/selfservice/try/{serial}", Any, User, portal::trial::trial)
        .add_page("/selfservice/waiting", Get, User, confirm::waiting);
    if table.shared.settings.selfservice_dir.is_some() {
        let table = table.add_page("/selfservice/", Get, Open, bundle::start).add_page(
            "/selfservice/login",
            Get,
            Open,
            bundle::start,
        );
        return bundle::PATHS.iter().fold(table, |table, path| table.add_page(path, Get, Open, bundle::file));
    }
    table
        .add_page("/selfservice/login", Any, Open, sign_in::login)
        .add_page("/selfservice/confirm", Any, User, confirm::confirm)
        .add_page("/selfservice/", Get, User, portal::home::home)
        .add_page("/selfservice/new", Get, User, add::choice)
        .add_page("/selfservice/new/{type}", Any, User, add::one)
        .add_page("/selfservice/tokens/{serial}", Any, User, portal::way::one)
        .add_page("/selfservice/lost", Get, User, trouble::lost)
        .add_page("/selfservice/moved", Get, User, trouble::moved)
        .add_page("/selfservice/refused", Any, User, trouble::refused)
        .add_page("/selfservice/pin", Any, User, trouble::pin)
        .add_page("/selfservice/history", Get, User, portal::history::page)
}
