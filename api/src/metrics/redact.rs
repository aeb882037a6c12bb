//! The metrics for callers admitted only by their address: nothing in them tells one login from another.
//!
//! On a quiet cluster, a counter read before and after a single login reveals its outcome. What a login leaves behind depends
//! on whether the PIN was right and whether the user has tokens: so many bytes, secrets opened, questions asked, microseconds.
//! Such numbers are left out here, added up, or made coarse.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::fmt::Write as _;
use std::hash::BuildHasher as _;

/// Left out: how often something was done for a login.
const LEFT_OUT: [&str; 3] =
    ["tessera_connector_question_seconds", "tessera_key_uses_total", "tessera_raft_records"];
/// Of these only failures are shown.
const QUESTIONS: &str = "tessera_connector_questions_total";
/// Shown without the types of the tokens.
const LOGINS: &str = "tessera_otp_results_total";
/// What the rules refuse counts as committed here: the client hears the same "no".
const REQUESTS: &str = "tessera_node_requests_total";
const MILLION: u128 = 1_000_000;
/// The bytes of a few hundred logins.
const BYTES: u128 = 65_536;

/// Makes numbers coarse in an unpredictable way.
#[derive(Debug, Default)]
pub(crate) struct Blur(RandomState);

impl Blur {
    /// The value in steps. Where in a step the next one appears is drawn at random, once per step.
    ///
    /// With fixed limits, one could fill a step to its last byte and see whether a single login exceeds it.
    fn coarse(&self, name: &str, value: u128, step: u128) -> u128 {
        let number = value.checked_div(step).unwrap_or_default();
        let (reached, drawn) = (number.saturating_mul(step), self.0.hash_one((name, number)));
        let limit = u128::from(drawn).checked_rem(step).unwrap_or_default();
        if value.saturating_sub(reached) > limit { reached.saturating_add(step) } else { reached }
    }
}

/// A decimal number in millionths; `None` if it is not one.
fn millionths(text: &str) -> Option<u128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let fraction: String = fraction.chars().chain("000000".chars()).take(6).collect();
    Some(whole.parse::<u128>().ok()?.saturating_mul(MILLION).saturating_add(fraction.parse().ok()?))
}

/// Rewrites metrics in the text format of Prometheus.
pub(crate) fn redact(text: &str, blur: &Blur) -> String {
    let mut out = String::with_capacity(text.len());
    let mut sums: BTreeMap<String, u64> = BTreeMap::new();
    for line in text.lines() {
        let named = line.strip_prefix("# HELP ").or_else(|| line.strip_prefix("# TYPE ")).unwrap_or(line);
        let name = named.split(['{', ' ']).next().unwrap_or_default();
        if LEFT_OUT.iter().any(|family| belongs(name, family)) {
            continue;
        }
        let sample = line.rsplit_once(' ').filter(|_| !line.starts_with('#'));
        let (series, value) = sample.unwrap_or_default();
        if let Some(series) = summed(name, series) {
            let sum = sums.entry(series).or_default();
            *sum = sum.saturating_add(value.parse().unwrap_or_default());
            continue;
        }
        write_sums(&mut out, &mut sums);
        // Writing to a String cannot fail.
        let _ = match step(name).zip(millionths(value)) {
            Some((step, value)) => {
                let shown = blur.coarse(series, value, step.saturating_mul(MILLION));
                writeln!(out, "{series} {}", shown.checked_div(MILLION).unwrap_or_default())
            }
            None if name == QUESTIONS && label(series, "result") == "answered" => Ok(()),
            None => writeln!(out, "{line}"),
        };
    }
    write_sums(&mut out, &mut sums);
    out
}

/// The series that a sample is added to; `None` for comments, and for samples that stay as they are.
fn summed(name: &str, series: &str) -> Option<String> {
    let result = label(series, "result");
    match (name, result) {
        (_, "") => None,
        (LOGINS, _) => Some(format!("{LOGINS}{{result=\"{result}\",type=\"any\"}}")),
        (REQUESTS, "refused") => Some(format!("{REQUESTS}{{result=\"committed\"}}")),
        (REQUESTS, _) => Some(series.to_owned()),
        _ => None,
    }
}

/// Writes the sums in place of their parts.
fn write_sums(out: &mut String, sums: &mut BTreeMap<String, u64>) {
    for (series, value) in std::mem::take(sums) {
        let _ = writeln!(out, "{series} {value}");
    }
}

/// Whether a name is that of a family or of a part of its histogram.
fn belongs(name: &str, family: &str) -> bool {
    name.strip_prefix(family).is_some_and(|rest| matches!(rest, "" | "_bucket" | "_sum" | "_count"))
}

/// The step of a metric that would reveal the size of a login, or its duration to the microsecond.
fn step(name: &str) -> Option<u128> {
    if name.ends_with("_bytes_total") || name.ends_with("_bytes") {
        Some(BYTES)
    } else {
        name.ends_with("_seconds_sum").then_some(1)
    }
}

/// The value of a label; empty if absent.
fn label<'a>(series: &'a str, name: &str) -> &'a str {
    let found = series.split(['{', ',']).find_map(|pair| pair.strip_prefix(name)?.strip_prefix("=\""));
    found.and_then(|rest| rest.split('"').next()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# HELP tessera_otp_results_total Answers.\n# TYPE tessera_otp_results_total counter\n\
        tessera_otp_results_total{result=\"rejected\",type=\"none\"} 3\n\
        tessera_otp_results_total{result=\"rejected\",type=\"totp\"} 4\n\
        # TYPE tessera_node_requests_total counter\n\
        tessera_node_requests_total{result=\"committed\"} 5\n\
        tessera_node_requests_total{result=\"refused\"} 2\n\
        tessera_node_requests_total{result=\"unavailable\"} 1\n\
        # HELP tessera_key_uses_total Uses.\n# TYPE tessera_key_uses_total counter\n\
        tessera_key_uses_total{key=\"1\",operation=\"open\"} 9\n\
        # HELP tessera_connector_question_seconds Time.\n# TYPE tessera_connector_question_seconds histogram\n\
        tessera_connector_question_seconds_bucket{question=\"user_by_login\",le=\"+Inf\"} 9\n\
        tessera_connector_questions_total{question=\"user_by_login\",result=\"answered\"} 9\n\
        tessera_connector_questions_total{question=\"user_by_login\",result=\"unavailable\"} 2\n\
        tessera_raft_quorum 1\ntessera_node_clock_offset_seconds -0.25\n";

    #[test]
    fn what_depends_on_a_login_is_added_up_or_left_out() {
        assert_eq!(
            redact(TEXT, &Blur::default()),
            "# HELP tessera_otp_results_total Answers.\n# TYPE tessera_otp_results_total counter\n\
             tessera_otp_results_total{result=\"rejected\",type=\"any\"} 7\n\
             # TYPE tessera_node_requests_total counter\n\
             tessera_node_requests_total{result=\"committed\"} 7\n\
             tessera_node_requests_total{result=\"unavailable\"} 1\n\
             tessera_connector_questions_total{question=\"user_by_login\",result=\"unavailable\"} 2\n\
             tessera_raft_quorum 1\ntessera_node_clock_offset_seconds -0.25\n"
        );
    }

    #[test]
    fn coarse_counters_grow_in_steps_whose_places_cannot_be_foreseen() {
        let places = [Blur::default(), Blur::default()].map(|blur| {
            let (mut before, mut places) = (0, Vec::new());
            for value in 0..100_000 {
                let shown = blur.coarse("bytes", value, 1000);
                assert!(shown >= before && shown % 1000 == 0 && shown.abs_diff(value) <= 1000);
                if shown > before {
                    places.push(value);
                }
                before = shown;
            }
            assert!((99..=101).contains(&places.len()), "{} steps", places.len());
            places
        });
        assert_ne!(places[0], places[1]);
    }

    #[test]
    fn decimal_numbers_are_read_to_the_millionth() {
        for (text, value) in
            [("1", Some(1_000_000)), ("0.25", Some(250_000)), ("12.3456789", Some(12_345_678))]
        {
            assert_eq!(millionths(text), value);
        }
        assert_eq!(millionths("NaN"), None);
    }

    #[test]
    fn sizes_and_times_are_coarse() {
        for (name, coarse) in [
            ("tessera_raft_batch_bytes_total", true),
            ("tessera_raft_log_written_bytes_total", true),
            ("tessera_raft_log_bytes", true),
            ("tessera_node_request_seconds_sum", true),
            ("tessera_node_request_seconds_count", false),
            ("tessera_raft_applied_index", false),
        ] {
            assert_eq!(step(name).is_some(), coarse, "{name}");
        }
    }
}
