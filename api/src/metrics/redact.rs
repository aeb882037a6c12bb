//! Redacts metrics for callers without an API key, so that they reveal nothing about individual logins.
//!
//! On a quiet cluster, reading a counter before and after a login reveals its outcome: bytes written, secrets
//! decrypted, external queries and timings all depend on whether the PIN was correct and the user has tokens. Such
//! metrics are omitted, aggregated or rounded.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::fmt::Write as _;
use std::hash::BuildHasher as _;

/// Metrics that are omitted because they count operations performed during each login.
const OMITTED_METRICS: [&str; 4] = [
    "tessera_connector_question_seconds",
    "tessera_notices_queued",
    "tessera_key_uses_total",
    "tessera_raft_records",
];
/// The counter for external queries. Only its failure counts are exposed.
const CONNECTOR_QUESTIONS_METRIC: &str = "tessera_connector_questions_total";
/// The counter for notices. Only its failure counts are exposed, because a notice about a lock shows that a user exists.
const NOTICES_METRIC: &str = "tessera_notices_total";
/// The login counter, which is summed over token types.
const LOGINS_METRIC: &str = "tessera_otp_results_total";
/// The request counter. Rejected and committed requests are counted together, because a client cannot tell them apart
/// either.
const REQUESTS_METRIC: &str = "tessera_node_requests_total";
const MILLION: u128 = 1_000_000;
/// Byte counts are rounded to a multiple of this value, which is roughly the byte count of a few hundred logins.
const BYTE_ROUNDING_STEP: u128 = 65_536;

/// Rounds values at unpredictable thresholds.
#[derive(Debug, Default)]
pub(crate) struct RandomRounding(RandomState);

impl RandomRounding {
    /// Rounds to a multiple of `step`. Each step has its own random threshold.
    ///
    /// With fixed thresholds, an attacker could push a counter to just below a threshold and see whether a login
    /// crosses it.
    fn round(&self, name: &str, value: u128, step: u128) -> u128 {
        let number = value.checked_div(step).unwrap_or_default();
        let (floor, random) = (number.saturating_mul(step), self.0.hash_one((name, number)));
        let limit = u128::from(random).checked_rem(step).unwrap_or_default();
        if value.saturating_sub(floor) > limit { floor.saturating_add(step) } else { floor }
    }
}

/// Parses a decimal number as millionths.
fn parse_as_millionths(text: &str) -> Option<u128> {
    let (integer_part, fraction) = text.split_once('.').unwrap_or((text, ""));
    let fraction: String = fraction.chars().chain("000000".chars()).take(6).collect();
    Some(integer_part.parse::<u128>().ok()?.saturating_mul(MILLION).saturating_add(fraction.parse().ok()?))
}

/// Redacts metrics in the Prometheus text format.
pub(crate) fn redact(text: &str, rounding: &RandomRounding) -> String {
    let mut out = String::with_capacity(text.len());
    let mut sums: BTreeMap<String, u64> = BTreeMap::new();
    for line in text.lines() {
        let unprefixed =
            line.strip_prefix("# HELP ").or_else(|| line.strip_prefix("# TYPE ")).unwrap_or(line);
        let name = unprefixed.split(['{', ' ']).next().unwrap_or_default();
        if OMITTED_METRICS.iter().any(|family| in_family(name, family)) {
            continue;
        }
        let sample = line.rsplit_once(' ').filter(|_| !line.starts_with('#'));
        let (series, value) = sample.unwrap_or_default();
        if let Some(series) = aggregate_series(name, series) {
            let sum = sums.entry(series).or_default();
            *sum = sum.saturating_add(value.parse().unwrap_or_default());
            continue;
        }
        write_sums(&mut out, &mut sums);
        // Writing to a String cannot fail.
        let _ = match rounding_step(name).zip(parse_as_millionths(value)) {
            Some((step, value)) => {
                let rounded = rounding.round(series, value, step.saturating_mul(MILLION));
                writeln!(out, "{series} {}", rounded.checked_div(MILLION).unwrap_or_default())
            }
            None if name == CONNECTOR_QUESTIONS_METRIC && label(series, "result") == "answered" => Ok(()),
            None if name == NOTICES_METRIC && matches!(label(series, "result"), "sent" | "skipped") => Ok(()),
            None => writeln!(out, "{line}"),
        };
    }
    write_sums(&mut out, &mut sums);
    out
}

/// Returns the series that a sample is aggregated into, or `None` for comments and unchanged samples.
fn aggregate_series(name: &str, series: &str) -> Option<String> {
    let result = label(series, "result");
    match (name, result) {
        (_, "") => None,
        (LOGINS_METRIC, _) => Some(format!("{LOGINS_METRIC}{{result=\"{result}\",type=\"any\"}}")),
        (REQUESTS_METRIC, "refused") => Some(format!("{REQUESTS_METRIC}{{result=\"committed\"}}")),
        (REQUESTS_METRIC, _) => Some(series.to_owned()),
        _ => None,
    }
}

/// Writes and clears the pending sums.
fn write_sums(out: &mut String, sums: &mut BTreeMap<String, u64>) {
    for (series, value) in std::mem::take(sums) {
        let _ = writeln!(out, "{series} {value}");
    }
}

/// Returns true if `name` is the family itself or one of its histogram series.
fn in_family(name: &str, family: &str) -> bool {
    name.strip_prefix(family).is_some_and(|rest| matches!(rest, "" | "_bucket" | "_sum" | "_count"))
}

/// Returns the rounding step for metrics that would reveal the byte count or exact duration of an individual login.
fn rounding_step(name: &str) -> Option<u128> {
    if name.ends_with("_bytes_total") || name.ends_with("_bytes") {
        Some(BYTE_ROUNDING_STEP)
    } else {
        name.ends_with("_seconds_sum").then_some(1)
    }
}

/// Returns the value of a label; empty if absent.
fn label<'a>(series: &'a str, name: &str) -> &'a str {
    let found = series.split(['{', ',']).find_map(|pair| pair.strip_prefix(name)?.strip_prefix("=\""));
    found.and_then(|rest| rest.split('"').next()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE_METRICS: &str = "# HELP tessera_otp_results_total Answers.\n# TYPE tessera_otp_results_total counter\n\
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
    fn login_dependent_metrics_are_summed_or_omitted() {
        assert_eq!(
            redact(SAMPLE_METRICS, &RandomRounding::default()),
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
    fn rounding_thresholds_are_unpredictable() {
        let thresholds = [RandomRounding::default(), RandomRounding::default()].map(|rounding| {
            let (mut before, mut thresholds) = (0, Vec::new());
            for value in 0..100_000 {
                let rounded = rounding.round("bytes", value, 1000);
                assert!(rounded >= before && rounded % 1000 == 0 && rounded.abs_diff(value) <= 1000);
                if rounded > before {
                    thresholds.push(value);
                }
                before = rounded;
            }
            assert!((99..=101).contains(&thresholds.len()), "{} steps", thresholds.len());
            thresholds
        });
        assert_ne!(thresholds[0], thresholds[1]);
    }

    #[test]
    fn decimals_parse_as_millionths() {
        for (text, value) in
            [("1", Some(1_000_000)), ("0.25", Some(250_000)), ("12.3456789", Some(12_345_678))]
        {
            assert_eq!(parse_as_millionths(text), value);
        }
        assert_eq!(parse_as_millionths("NaN"), None);
    }

    #[test]
    fn sizes_and_durations_are_rounded() {
        for (name, coarse) in [
            ("tessera_raft_batch_bytes_total", true),
            ("tessera_raft_log_written_bytes_total", true),
            ("tessera_raft_log_bytes", true),
            ("tessera_node_request_seconds_sum", true),
            ("tessera_node_request_seconds_count", false),
            ("tessera_raft_applied_index", false),
        ] {
            assert_eq!(rounding_step(name).is_some(), coarse, "{name}");
        }
    }
}
