//! Measures operations on a large state: applying accepted logins, a checkpoint, and the encryption of seeds.

use std::hint::black_box;

use tessera_core::secret::{Keyring, Purpose};

use crate::fixture::{Fixture, Token};
use crate::reference::SHA1;
use crate::timing::{is_full_run, measure, median, microseconds, print_header, print_row, rounds};

pub(crate) fn run() {
    let count = if is_full_run() { 100_000 } else { 100 };
    let mut fixture = Fixture::new();
    let tokens: Vec<Token> =
        (0..count).map(|n| fixture.enroll(&format!("user{n}"), "hmac", SHA1, "")).collect();
    // A prime stride visits each token once, and keeps the logins of a batch in different parts of the tree.
    let mut unused = (0..count).map(|n| &tokens[n * 7919 % count]);
    print_header(&[&format!("With {count} tokens"), "Time"]);
    for (name, size) in [("Apply an accepted login", 1_u8), ("The same, per login in a batch of 64", 64)] {
        let times = (0..rounds()).map(|_| {
            let batch: Vec<&Token> = (0..size).map(|_| unused.next().unwrap()).collect();
            apply_logins(&mut fixture, &batch) / f64::from(size)
        });
        print_row(name, &[median(times.collect())]);
    }
    let state = &fixture.state;
    print_row("Pin the state", &measure([|| assert!(black_box(state.clone()).len() > count)]));
    let digest = state.digest();
    let times = (0..3).map(|_| microseconds(|| assert_eq!(black_box(state).digest(), digest)));
    print_row("Compute the digest of a checkpoint", &[median(times.collect())]);
    measure_seeds(&fixture.keyring);
}

/// Logs in once with each token, and returns the microseconds that applying the transactions took.
fn apply_logins(fixture: &mut Fixture, tokens: &[&Token]) -> f64 {
    let mut transactions = Vec::new();
    for token in tokens {
        let decision = fixture.decide(&token.login("", 0));
        assert!(decision.reply.unwrap().accepted());
        assert_eq!(decision.txn.audit_rows.len(), 1);
        transactions.push(decision.txn);
    }
    // On a node, readers share the previous state, so a write has to copy its path through the tree.
    let previous = fixture.state.clone();
    let time = microseconds(|| {
        transactions.into_iter().for_each(|txn| fixture.commit(txn));
        drop(previous);
    });
    assert!(tokens.iter().all(|token| fixture.usage(token).next_counter == 1));
    time
}

fn measure_seeds(keyring: &Keyring) {
    let seed: &[u8] = b"3132333435363738393031323334353637383930";
    let seal = || keyring.seal(Purpose::Seed, "B1", black_box(seed), [1; 12]).unwrap();
    let sealed = seal();
    let open = || keyring.open(Purpose::Seed, "B1", black_box(&sealed)).unwrap();
    print_row("Encrypt a seed", &measure([|| assert_eq!(seal(), sealed)]));
    print_row("Decrypt a seed", &measure([|| assert_eq!(&open()[..], seed)]));
}
