//! Compares who may log in with release 0.3.0, on sites with short and long IDs, renames, organizations, replaced resolvers
//! and outages. `people/verdicts.txt` has that release's verdicts, which `people/record.sh` records.

mod world;

use std::collections::BTreeSet;

use tessera_core::record::{FORMAT_LEVEL, Key, Record};
use tessera_core::state::StateRead as _;

use self::world::{Probe, STEPS, WAYS, Way, World, probes};
use crate::state::TestState;

const VERDICTS: &str = include_str!("people/verdicts.txt");

/// Returns true if the new rules may reject a login that 0.3.0 admitted.
fn may_be_stricter(world: &World, probe: Probe) -> bool {
    match probe.way {
        // A resolver that is down may have the name, unless it has said otherwise before.
        Way::Token => matches!(
            world.state.record(&Key::Realm(probe.realm.into())).map(|slot| slot.record),
            Some(Record::Realm(realm))
                if realm.resolvers.iter().any(|spec| world.state.unavailable_resolvers.contains(spec))
        ),
        // An ID in a resolver that is down no longer proves who owns a token.
        Way::PortalToken if !world.state.unavailable_resolvers.is_empty() => true,
        // Links between resolvers last until an operator ends them.
        Way::Exemption | Way::NamedExemption | Way::Grace | Way::PortalPassword | Way::PortalToken => {
            !world.replaced.is_empty()
        }
    }
}

fn compare(lines: impl Iterator<Item = &'static str>) {
    let mut seen = BTreeSet::new();
    for line in lines {
        let [seed, history, verdicts] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let bytes = data_encoding::BASE64.decode(verdicts.as_bytes()).unwrap();
        let mut released =
            bytes.into_iter().flat_map(|byte| (0..8).rev().map(move |bit| (byte >> bit) & 1 == 1));
        let mut world = World::new(seed.parse().unwrap());
        for step in 0..STEPS {
            if step == world.upgrade_after {
                upgrade(&mut world, history);
            }
            world.step();
            for probe in probes() {
                let (was_admitted, is_admitted) = (released.next().unwrap(), world.admits(probe));
                seen.insert((probe.way, is_admitted));
                assert!(
                    was_admitted == is_admitted || (was_admitted && may_be_stricter(&world, probe)),
                    "world {seed}: {probe:?} is admitted: {is_admitted}, after\n{}",
                    world.log.join("\n")
                );
            }
        }
    }
    assert_eq!(seen.len(), 2 * WAYS.len(), "some way of logging in always has the same verdict: {seen:?}");
}

/// Continues from the history that 0.3.0 has written.
fn upgrade(world: &mut World, history: &str) {
    if history != "-" {
        let history = serde_json::from_str(&history.replace('@', TestState::spec("").as_str())).unwrap();
        world.state.put(Key::ResolverHistory, Record::ResolverHistory(history));
    }
    world.state.set_format_level(FORMAT_LEVEL);
    world.log.push("upgrade".to_owned());
}

#[test]
fn nobody_new_is_admitted() {
    compare(VERDICTS.lines().take(12));
}

mod long {
    #[test]
    #[ignore = "long: more worlds"]
    fn nobody_new_is_admitted() {
        super::compare(super::VERDICTS.lines());
    }
}
