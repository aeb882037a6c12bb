#!/bin/sh
# Prints the verdicts of release 0.3.0 for the worlds FIRST to LAST. Run it after changing world.rs:
#
#     core/tests/it/people/record.sh 0 199 > core/tests/it/people/verdicts.txt
#
# Each line has the seed, the resolver history at the upgrade, and one bit per step and probe.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(git -C "$here" rev-parse --show-toplevel)
old=$root/target/release-0.3.0
[ -d "$old" ] || { mkdir -p "$old" && git -C "$root" archive f4a971aa | tar -x -C "$old"; }
cp -p "$here/world.rs" "$old/core/tests/it/world.rs"
cat > "$old/core/tests/record.rs" <<'RUST'
#![allow(warnings, clippy::all)]
#[path = "../src/decide/test_state.rs"]
mod state;
#[path = "it/tokens.rs"]
mod tokens;
#[path = "it/world.rs"]
mod world;

use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead;

#[test]
fn record() {
    let number = |name| std::env::var(name).unwrap().parse().unwrap();
    for seed in number("FIRST")..=number("LAST") {
        let (mut world, mut history, mut bits) = (world::World::new(seed), "-".to_owned(), Vec::new());
        for step in 0..world::STEPS {
            if let Some(slot) = world.state.record(&Key::ResolverHistory).filter(|_| step == world.upgrade_after) {
                let Record::ResolverHistory(stored) = slot.record else { unreachable!() };
                history = serde_json::to_string(&stored).unwrap().replace(state::TestState::spec("").as_str(), "@");
            }
            world.step();
            bits.extend(world::probes().map(|probe| world.admits(probe)));
        }
        let bytes: Vec<u8> = bits.chunks(8).map(|bits| bits.iter().fold(0, |all, bit| all << 1 | *bit as u8)).collect();
        println!("\nworld {seed} {history} {}", data_encoding::BASE64.encode(&bytes));
    }
}
RUST
cd "$old"
FIRST=$1 LAST=$2 cargo test --locked -p tessera-core --test record -- --nocapture > output
sed -n 's/^world //p' output
