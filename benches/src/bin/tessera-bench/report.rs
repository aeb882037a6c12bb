//! Formats the results as a table or as JSON.

use std::io::{self, Write as _};
use std::time::Duration;

use serde::Serialize;

use crate::args::Args;
use crate::stats::{Stats, microseconds};

/// The results of a run. The field names are part of the JSON output.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    mode: &'static str,
    connections: usize,
    users: usize,
    seconds: u64,
    /// Requests per second that returned the expected verdict.
    throughput: f64,
    good: u64,
    unexpected: u64,
    errors: u64,
    settled: u64,
    late: u64,
    latency_us: Latency,
    longest_gap_us: u64,
    enrolments_per_second: f64,
    urls: Vec<NodeReport>,
    unexpected_samples: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Latency {
    p50: u64,
    p99: u64,
    p999: u64,
    max: u64,
}

#[derive(Debug, Serialize)]
struct NodeReport {
    url: String,
    good: u64,
    errors: u64,
}

impl Report {
    pub(crate) fn new(
        args: &Args,
        users: usize,
        stats: &Stats,
        longest_gap: Duration,
        enrollment: Duration,
    ) -> Self {
        let latency = &stats.latency;
        let nodes = args.urls.iter().zip(&stats.nodes);
        Self {
            mode: args.mode.name(),
            connections: args.connections,
            users,
            seconds: args.seconds,
            throughput: per_second(stats.good, Duration::from_secs(args.seconds)),
            good: stats.good,
            unexpected: stats.unexpected,
            errors: stats.errors,
            settled: stats.settled,
            late: stats.late_requests,
            latency_us: Latency {
                p50: latency.value_at_quantile(0.5),
                p99: latency.value_at_quantile(0.99),
                p999: latency.value_at_quantile(0.999),
                max: latency.max(),
            },
            longest_gap_us: microseconds(longest_gap),
            enrolments_per_second: per_second(u64::try_from(users).unwrap_or(u64::MAX), enrollment),
            urls: nodes
                .map(|(url, counts)| NodeReport {
                    url: url.clone(),
                    good: counts.good,
                    errors: counts.errors,
                })
                .collect(),
            unexpected_samples: stats.unexpected_verdict_samples.clone(),
        }
    }

    pub(crate) fn print(&self, json: bool) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if json {
            serde_json::to_writer(&mut out, self)?;
            return writeln!(out);
        }
        out.write_all(self.table().as_bytes())
    }

    fn table(&self) -> String {
        let latency = &self.latency_us;
        let mut lines = vec![
            format!(
                "mode            {} ({} clients, {} users, {} s)",
                self.mode, self.connections, self.users, self.seconds
            ),
            format!("throughput      {:.1} good replies/s", self.throughput),
            format!(
                "latency         p50 {}   p99 {}",
                format_millis(latency.p50),
                format_millis(latency.p99)
            ),
            format!(
                "                p99.9 {}   max {}",
                format_millis(latency.p999),
                format_millis(latency.max)
            ),
            format!("longest gap     {}", format_millis(self.longest_gap_us)),
            format!("good            {}", self.good),
            format!("unexpected      {}", self.unexpected),
            format!("errors          {} ({} settled afterwards)", self.errors, self.settled),
            format!("late            {}", self.late),
            format!("enrollments     {:.1} /s", self.enrolments_per_second),
        ];
        let node = |node: &NodeReport| format!("{}  good {}  errors {}", node.url, node.good, node.errors);
        lines.extend(self.urls.iter().map(node));
        lines.extend(self.unexpected_samples.iter().map(|sample| format!("unexpected: {sample}")));
        lines.push(String::new());
        lines.join("\n")
    }
}

/// Prints a message to standard error, ignoring write errors.
pub(crate) fn print_error(message: &str) {
    let _ = writeln!(io::stderr().lock(), "{message}");
}

fn format_millis(microseconds: u64) -> String {
    format!("{}.{:03} ms", microseconds / 1000, microseconds % 1000)
}

#[expect(clippy::float_arithmetic, reason = "used only for display, not for replicated state")]
fn per_second(count: u64, time: Duration) -> f64 {
    let seconds = time.as_secs_f64();
    if seconds > 0.0 { count as f64 / seconds } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_rates_and_durations() {
        assert_eq!(format_millis(1_234_567), "1234.567 ms");
        assert_eq!(format_millis(42), "0.042 ms");
        assert_eq!(format!("{:.1}", per_second(25, Duration::from_secs(10))), "2.5");
        assert_eq!(format!("{:.1}", per_second(25, Duration::ZERO)), "0.0");
    }
}
