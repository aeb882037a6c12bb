//! Administrative calls by the thief, who has an account without permissions, and by a second user, who administers
//! only the tokens of the realm `partners`.

use tessera_core::context::Request;
use tessera_core::decide::config::{
    ApplyConfig, ChangeOptions, DiffConfig, ExportConfig, ListConfigHistory, RollbackConfig, RollbackTarget,
};
use tessera_core::decide::system::blocked_sources::{ListBlockedSources, UnblockSource};
use tessera_core::decide::system::sinks::{ListSinks, RemoveSink, SetSink, TestSink};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::ListOperations;
use tessera_core::decide::undo::purge::Purge;
use tessera_core::decide::undo::restore::RestoreTokens;

use super::world::World;
use crate::policies::guards::*;
use crate::policies::undo::remove;
use crate::tokens::some_string;

pub(super) fn try_admin_call(world: &mut World) {
    if world.site.state.record(&Key::Policy("partner".into())).is_none() {
        world.site.policy(policy_with_action("read, write").name("owner").scope("system").user("superadmin"));
        world
            .site
            .policy(policy_with_action("*").name("partner").scope("admin").user("partner").realm("partners"));
    }
    let login = world.pick(&["thief", "partner"]);
    world.site.as_admin(login);
    world.log(format!("{login} acts as an administrator"));
    match world.random_below(14) {
        0 => deny(world, &ExportConfig),
        1 => deny(
            world,
            &ApplyConfig {
                document: r#"{"settings": {"PassOnUserNotFound": true}}"#.into(),
                ..ApplyConfig::default()
            },
        ),
        2 => deny(world, &ListConfigHistory::default()),
        3 => deny(world, &DiffConfig::default()),
        4 => deny(
            world,
            &RollbackConfig { target: RollbackTarget::Version(0), options: ChangeOptions::default() },
        ),
        5 => deny(world, &ListSinks),
        6 => deny(
            world,
            &SetSink {
                name: "siem".to_owned(),
                url: some_string("https://thief.example"),
                ..SetSink::default()
            },
        ),
        7 => deny(world, &RemoveSink("siem".into())),
        8 => deny(world, &TestSink("siem".into())),
        9 => deny(world, &ListBlockedSources),
        10 => deny(world, &UnblockSource { source: some_string("2001:db8::1") }),
        _ => try_undo(world),
    }
    world.site.state.caller.administrator = None;
}

fn deny<R: Request>(world: &mut World, request: &R) {
    let decision = world.site.state.decide(request);
    let is_denied = matches!(decision.reply, Err(Refusal::NotAllowed(_))) && decision.txn.writes.is_empty();
    world.require(is_denied, &format!("{} is not denied", std::any::type_name::<R>()));
    world.success_kinds.insert("an administrative call is denied".to_owned());
}

/// Tries to see, restore and purge a token of the owner that has just been removed.
fn try_undo(world: &mut World) {
    if !world.site.state.unavailable_resolvers.is_empty() {
        return;
    }
    let (serial, intruder) =
        (world.pick(&world.tokens.clone()), world.site.state.caller.administrator.take());
    world.site.run_in("stolen", &remove(serial));
    let state = &mut world.site.state;
    state.caller.administrator = intruder;
    let filter = UndoFilter { operation: some_string("stolen"), ..UndoFilter::default() };
    let listed = state.run(&ListOperations { filter: filter.clone(), limit: 10 }).unwrap_or_default();
    let restored = state.decide(&RestoreTokens { filter, ..RestoreTokens::default() }).txn.writes;
    let purged = state.decide(&Purge { serial: some_string(serial) }).txn.writes;
    state.caller.administrator = None;
    world.require(listed.operations.is_empty(), "the intruder sees a removed token");
    world.require(restored.is_empty() && purged.is_empty(), "the intruder restores or purges a token");
    let outcome = world.site.undo("stolen");
    world.require(outcome == ["restored"], "the token was not restorable");
}
