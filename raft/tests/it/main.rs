//! Integration tests for the replicated store.

#[cfg(test)]
mod admission;
#[cfg(test)]
mod at_most_once;
#[cfg(test)]
mod audit_hash_chain;
#[cfg(test)]
mod catch_up;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod deposed_leader;
#[cfg(test)]
mod divergence;
#[cfg(test)]
mod durability;
#[cfg(test)]
mod failover;
#[cfg(test)]
mod file_handles;
#[cfg(test)]
mod format_levels;
#[cfg(test)]
mod golden_format;
#[cfg(test)]
mod membership_change;
#[cfg(test)]
mod restore;
#[cfg(test)]
mod snapshot_rebuild;
#[cfg(test)]
mod stale_read;
#[cfg(test)]
mod storage_conformance;
#[cfg(test)]
mod streams;
#[cfg(test)]
mod support;
#[cfg(test)]
mod time_rewind;
