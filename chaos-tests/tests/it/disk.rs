//! Busy and full disks, and kills and power cuts around snapshots.

use std::fs::{self, File};
use std::io::Write as _;
use std::process::Command;

use tessera_chaos_tests::process::run;
use tessera_chaos_tests::scenario::lagging_follower::{self, Bottleneck};
use tessera_chaos_tests::scenario::snapshot_crash::{self, Crash};
use tessera_chaos_tests::scenario::{full_disk, group_commit};
use tessera_chaos_tests::volatile_disk::VolatileDisk;

scenarios! {
    #[ignore = "chaos: needs root to mount disks"]
    full_disks_lose_nothing_on_three_nodes: full_disk::run(3);
    #[ignore = "chaos: needs root to mount disks"]
    power_cuts_around_snapshots_lose_nothing_on_three_nodes: snapshot_crash::run(3, Crash::PowerCut);
}

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: blocks the disk of a real node"]
        a_follower_syncs_once_for_everything_that_has_arrived: group_commit::run();
        #[ignore = "long: slows down the disk of a real node"]
        a_follower_that_its_disk_holds_back_is_not_ready: lagging_follower::run(Bottleneck::Disk);
        #[ignore = "long: slows down a link between real nodes"]
        a_follower_that_its_link_holds_back_is_not_ready: lagging_follower::run(Bottleneck::Link);
        #[ignore = "long: needs root to mount disks"]
        a_full_disk_loses_nothing_on_one_node: full_disk::run(1);
        #[ignore = "long: kills or stops real nodes"]
        kills_around_snapshots_lose_nothing_on_one_node: snapshot_crash::run(1, Crash::Kill);
        #[ignore = "long: kills or stops real nodes"]
        kills_around_snapshots_lose_nothing_on_three_nodes: snapshot_crash::run(3, Crash::Kill);
        #[ignore = "long: needs root to mount disks"]
        power_cuts_around_snapshots_lose_nothing_on_one_node: snapshot_crash::run(1, Crash::PowerCut);
    }
}

#[test]
#[ignore = "chaos: needs root to mount disks"]
fn a_power_cut_keeps_only_fsynced_writes() -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let data = directory.path().join("data");
    fs::create_dir(&data)?;
    let disk = VolatileDisk::mount(&data)?;
    let [cached, written_back, synced] = ["cached", "written-back", "synced"].map(|name| data.join(name));
    for path in [&cached, &written_back, &synced] {
        fs::write(path, "old")?;
        File::open(path)?.sync_all()?;
        File::options().write(true).open(path)?.write_all(b"new")?;
    }
    // A direct read first writes the file's dirty pages to the device, as `sync_file_range` does in sled's `flush`.
    run(Command::new("dd").args(["iflag=direct", "bs=4096"]).stdin(File::open(&written_back)?))?;
    File::open(&synced)?.sync_all()?;
    disk.cut_power()?;
    assert_eq!([fs::read(cached)?, fs::read(written_back)?, fs::read(synced)?], [b"old", b"old", b"new"]);
    Ok(())
}
