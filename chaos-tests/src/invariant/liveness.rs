//! Checks that the cluster recovers once the injected faults have ended.
//!
//! On every node, a new login must succeed within a deadline, and all nodes must list the same tokens and counters.
//! Listing uses a read barrier, so the results must be identical once the load has stopped.

use anyhow::{Result, bail};

use crate::environment::SeededRng;
use crate::oracle::{Token, TokenKind};
use crate::test_client::{Listing, TestClient};
use crate::timeline::Outcome;
use crate::wait;

/// Enrolls a token and logs in with it on every node, then checks that all nodes list the same tokens. Returns the
/// list.
pub async fn check(node_clients: &[TestClient], name: &str, rng: &mut SeededRng) -> Result<Listing> {
    let mut listings = Vec::new();
    for (position, client) in node_clients.iter().enumerate() {
        let token = Token::new(format!("ALIVE-{name}-{position}"), TokenKind::Hotp, rng);
        wait::until("an enrollment after the faults", || async { client.enroll(&token).await.then_some(()) })
            .await?;
        log_in(client, &token).await?;
    }
    for client in node_clients {
        listings.push(client.tokens().await?);
    }
    let violations = differences(&listings);
    super::ensure_no_violations("liveness", &violations)?;
    listings.into_iter().next().map_or_else(|| bail!("there are no nodes"), Ok)
}

async fn log_in(client: &TestClient, token: &Token) -> Result<()> {
    let counter = std::cell::Cell::new(0);
    wait::until("a fresh login after the faults", || async {
        let outcome = client.login(token, counter.get()).await;
        counter.set(counter.get().saturating_add(1));
        (outcome == Outcome::Accepted).then_some(())
    })
    .await
}

/// Reports tokens that differ between nodes.
fn differences(listings: &[Listing]) -> Vec<String> {
    let Some(first) = listings.first() else { return Vec::new() };
    let mut found = Vec::new();
    for (position, other) in listings.iter().enumerate().skip(1) {
        for serial in first.keys().chain(other.keys().filter(|serial| !first.contains_key(*serial))) {
            let (expected, actual) = (first.get(serial), other.get(serial));
            if expected != actual {
                found.push(format!(
                    "{serial}: the first node shows {expected:?}, node {position} shows {actual:?}"
                ));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::TokenCounters;

    fn listing(rows: &[(&str, i64, i64)]) -> Listing {
        rows.iter()
            .map(|(serial, next_counter, fail_count)| {
                ((*serial).to_owned(), TokenCounters { next_counter: *next_counter, fail_count: *fail_count })
            })
            .collect()
    }

    #[test]
    fn detects_differing_token_lists() {
        let one = listing(&[("A", 1, 0), ("B", 2, 1)]);
        assert_eq!(differences(&[one.clone(), one.clone(), one.clone()]), Vec::<String>::new());
        for (other, expected) in [
            (listing(&[("A", 1, 0)]), 1),
            (listing(&[("A", 1, 0), ("B", 2, 1), ("C", 0, 0)]), 1),
            (listing(&[("A", 1, 0), ("B", 3, 1)]), 1),
            (listing(&[("A", 1, 2), ("B", 2, 0)]), 2),
        ] {
            assert_eq!(differences(&[one.clone(), one.clone(), other]).len(), expected);
        }
    }
}
