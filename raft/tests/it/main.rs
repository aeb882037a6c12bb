//! Integration tests for the replicated store.

#[cfg(test)]
mod admission;
#[cfg(test)]
mod at_most_once;
#[cfg(test)]
mod audit;
#[cfg(test)]
mod catch_up;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod conformance;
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
mod golden_format;
#[cfg(test)]
mod levels;
#[cfg(test)]
mod membership_change;
#[cfg(test)]
mod restore;
#[cfg(test)]
mod support;
#[cfg(test)]
mod time;
