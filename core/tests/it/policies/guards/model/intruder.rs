//! Administrative calls by the thief, who has an account without permissions, and by a second user, who administers
//! only the tokens of the realm `partners`.

use tessera_core::context::Request;
use tessera_core::decide::config::{
    ApplyConfig, ChangeOptions, DiffConfig, ExportConfig, ListConfigHistory, RollbackConfig, RollbackTarget,
};
use tessera_core::decide::leavers::schedule::{AuthorizePlan, RequestRun, ShowStatus};
use tessera_core::decide::system::blocked_sources::{ListBlockedSources, UnblockSource};
use tessera_core::decide::system::sinks::{ListSinks, RemoveSink, SetSink, TestSink};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::ListOperations;
use tessera_core::decide::undo::purge::Purge;
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::decision::Decision;

use super::world::World;
use crate::policies::guards::*;
use crate::policies::undo::remove;
use crate::tokens::some_string;

pub(super) fn try_admin_call(world: &mut World) {
    match world.random_below(17) {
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
        11 => deny(world, &ShowStatus),
        12 => deny(world, &AuthorizePlan),
        13 => deny(world, &RequestRun { approved: None }),
        _ => try_undo(world),
    }
}

/// The policies exist only during the call, because the model's other steps run without an administrator.
fn decide_as_intruder<R: Request>(world: &mut World, request: &R) -> Decision<R::Reply> {
    let login = world.pick(&["thief", "partner"]);
    world.log(format!("{login} tries {}", std::any::type_name::<R>()));
    let site = &mut world.site;
    site.policy(policy_with_action("*").name("partner").scope("admin").user("partner").realm("partners"));
    site.policy(policy_with_action("read, write").name("owner").scope("system").user("superadmin"));
    let decision = site.as_admin(login).state.decide(request);
    site.state.caller.administrator = None;
    site.state.delete(Key::Policy("owner".into()));
    site.state.delete(Key::Policy("partner".into()));
    decision
}

fn deny<R: Request>(world: &mut World, request: &R) {
    let decision = decide_as_intruder(world, request);
    let is_denied = matches!(decision.reply, Err(Refusal::NotAllowed(_))) && decision.txn.writes.is_empty();
    world.require(is_denied, "the call is not denied");
    world.success_kinds.insert("an administrative call is denied".to_owned());
}

/// Tries to see, restore and purge a token of the owner that has just been removed.
fn try_undo(world: &mut World) {
    if !world.site.state.unavailable_resolvers.is_empty() {
        return;
    }
    let serial = world.pick(&world.tokens.clone());
    world.site.run_in("stolen", &remove(serial));
    let filter = UndoFilter { operation: some_string("stolen"), ..UndoFilter::default() };
    let listed = decide_as_intruder(world, &ListOperations { filter: filter.clone(), limit: 10 })
        .reply
        .unwrap_or_default();
    let restored =
        decide_as_intruder(world, &RestoreTokens { filter, ..RestoreTokens::default() }).txn.writes;
    let purged = decide_as_intruder(world, &Purge { serial: some_string(serial) }).txn.writes;
    world.require(listed.operations.is_empty(), "the intruder sees a removed token");
    world.require(restored.is_empty() && purged.is_empty(), "the intruder restores or purges a token");
    let outcome = world.site.undo("stolen");
    world.require(outcome == ["restored"], "the token was not restorable");
}
