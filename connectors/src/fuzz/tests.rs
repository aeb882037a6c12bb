use std::panic::catch_unwind;

use super::{Target, targets};

const RUNS: usize = 3000;
/// Separators, values at a limit, and characters that have several bytes or change their length with their case.
const WORDS: &str = "|\0|\r|\n|\r\n| |\"|'|\\|,|:|=|$|*|(|)|+|-|.|@|%|0|1|-1|1e99|4294967296|9223372036854775807|\
    18446744073709551615|null|true|false|[]|{}|\"\"|é|İ|e\u{301}|😀";

/// Marsaglia's xorshift, so that every run tries the same inputs.
struct Mutator(u64);

impl Mutator {
    fn below(&mut self, end: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        usize::try_from(self.0 >> 32).unwrap() % end
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    fn mutate(&mut self, input: &mut Vec<u8>, donor: &[u8], words: &[&str]) {
        let start = self.below(input.len() + 1);
        let rest = &input[start..];
        let (length, replacement) = match self.below(7) {
            0 => (1, vec![u8::try_from(self.below(256)).unwrap()]),
            1 => (1, vec![rest.first().unwrap_or(&0) ^ (1_u8 << self.below(8))]),
            2 => (self.pick(&[1, 2, 4, 16, rest.len()]), Vec::new()),
            3 => (0, donor.iter().skip(self.below(donor.len())).take(self.below(40)).copied().collect()),
            4 => (0, self.pick(words).into()),
            // Keeps the length, which many formats check first.
            5 => {
                let word = self.pick(words);
                (word.len(), word.into())
            }
            // Replaces the rest of a field.
            _ => (rest.iter().take_while(|byte| !b",:$]}\n".contains(byte)).count(), self.pick(words).into()),
        };
        let end = input.len().min(start + length);
        input.splice(start..end, replacement);
    }
}

fn find_failure(target: &Target, runs: usize) -> Option<String> {
    let Target { name, seeds, check } = *target;
    if let Some(seed) = seeds.iter().find(|seed| !matches!(catch_unwind(|| check(seed)), Ok(Some(())))) {
        return Some(format!("{name} does not accept its seed {}", seed.escape_ascii()));
    }
    let (mut mutator, words) = (Mutator(0x9e37_79b9_7f4a_7c15), Vec::from_iter(WORDS.split('|')));
    (0..runs).find_map(|_| {
        let (mut input, donor) = (mutator.pick(seeds).to_vec(), mutator.pick(seeds));
        for _ in 0..mutator.pick(&[1, 1, 2, 3, 6]) {
            mutator.mutate(&mut input, donor, &words);
        }
        catch_unwind(|| check(&input)).is_err().then(|| format!("{name} fails on {}", input.escape_ascii()))
    })
}

#[test]
fn parsers_keep_their_invariants_on_mutated_input() {
    let runs = std::env::var("TESSERA_FUZZ_RUNS").map_or(RUNS, |runs| runs.parse().unwrap());
    let failures: Vec<String> = targets().filter_map(|target| find_failure(target, runs)).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_slice_inside_a_character_is_found() {
    let check =
        |input: &[u8]| super::utf8(input).filter(|text| text.len() == 8 && !text[..4].is_empty()).map(drop);
    let failure = find_failure(&Target { name: "faulty", seeds: &[b"20260101"], check }, RUNS);
    assert!(failure.unwrap().starts_with("faulty fails on"));
}
