//! An administrator who takes a token away from the owner by mistake, and undoes that.

use super::world::World;
use crate::policies::site::HOTP_CODES;
use crate::policies::undo::{disable, remove, unassign};

/// Afterwards the thief replays the last code that the owner used.
pub(super) fn make_and_undo(world: &mut World) {
    // During an outage the token might not come back, and the model assumes that the owner has it.
    if !world.site.state.unavailable_resolvers.is_empty() {
        return;
    }
    let serial = world.pick(&world.tokens.clone());
    let last_counter = world.site.state.usage("H1").next_counter.checked_sub(1);
    match world.random_below(3) {
        0 => world.site.run_in("mistake", &remove(serial)),
        1 => world.site.run_in("mistake", &disable(serial)),
        _ => world.site.run_in("mistake", &unassign(serial)),
    }
    let outcome = world.site.undo("mistake");
    world.log(format!("a change to {serial} is undone: {outcome:?}"));
    world.require(outcome == ["restored"], "the token was not restored");
    if let Some(counter) = last_counter {
        let pass = [world.secret, HOTP_CODES[usize::try_from(counter).unwrap()]].concat();
        let replay = world.site.check_s("H1", &pass);
        world.require(replay == Ok(false), "a used OTP was not rejected after a restore");
        world.success_kinds.insert("a used token is restored".to_owned());
    }
}
