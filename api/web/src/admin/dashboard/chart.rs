//! Draws logins as stacked bars. Coordinates are percentages, so the chart stretches while its text keeps its size.

use tessera_api_ops::login_stats::LoginCounts;

use super::card::svg_percent;
use crate::prelude::*;

/// The number of steps on the vertical axis.
const STEPS: u64 = 4;
/// Maximum number of labels on the horizontal axis.
const LABELS_MAX: u64 = 8;
/// The height of the plot, in the units that bars are measured in.
const HEIGHT: u64 = 1000;
/// Minimum bar height, so that a bar for a few logins stays visible next to one for thousands.
const BAR_HEIGHT_MIN: u64 = 8;

/// Returns the smallest round step size that makes the axis reach `highest`.
fn axis_step(highest: u64) -> u64 {
    let needed = highest.div_ceil(STEPS).max(1);
    let magnitude = 10_u64.pow(needed.ilog10());
    needed.div_ceil(magnitude) * magnitude
}

pub(super) fn render(language: Language, bars: &[(&str, LoginCounts)]) -> Html {
    let step = axis_step(bars.iter().map(|(_, counts)| counts.accepted + counts.rejected).max().unwrap_or(0));
    let height =
        |count: u64| if count == 0 { 0 } else { (count * HEIGHT / (step * STEPS)).max(BAR_HEIGHT_MIN) };
    let slots = u64::try_from(bars.len()).unwrap_or(1);
    let label_every = slots.div_ceil(LABELS_MAX);
    let description = language.say(msg::dashboard_bar_chart_accepted_and);
    // A slot is six units wide: the bar takes four, with a margin of one on each side.
    let x = |slot: u64, units: u64| svg_percent(6 * slot + units, 6 * slots);
    let bar = |class: &str, slot: u64, base: u64, size: u64| {
        html! {
            @if size > 0 {
                rect class=(class) x=(x(slot, 1)) width=(x(0, 4)) rx="2"
                    y=(svg_percent(HEIGHT.saturating_sub(base + size), HEIGHT)) height=(svg_percent(size, HEIGHT)) {}
            }
        }
    };
    html! {
        div.plot role="img" aria-label=(description) {
            div.scale { @for line in (0..=STEPS).rev() { span { (language.number(line * step)) } } }
            svg {
                @for line in 0..=STEPS { line x2="100%" y1=(svg_percent(line, STEPS)) y2=(svg_percent(line, STEPS)) {} }
                @for (slot, (label, counts)) in (0..).zip(bars) {
                    @let (accepted, rejected) = (language.number(counts.accepted), language.number(counts.rejected));
                    g {
                        title { (say!(language, dashboard_label_accepted_accepted_rejected, label, accepted, rejected)) }
                        rect.slot x=(x(slot, 0)) width=(x(1, 0)) height="100%" {}
                        (bar("accepted", slot, 0, height(counts.accepted)))
                        (bar("rejected", slot, height(counts.accepted), height(counts.rejected)))
                    }
                    @let age = slots - 1 - slot;
                    @if age % label_every == 0 {
                        text.minor[age % (2 * label_every) != 0] x=(x(slot, 3)) y="100%" dy="1.5em" { (label) }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_axis_has_round_steps_and_fits_the_highest_bar() {
        assert_eq!([0, 4, 5, 41, 400, 401, 987_654].map(axis_step), [1, 1, 2, 20, 100, 200, 300_000]);
    }

    #[test]
    fn rejected_logins_are_stacked_on_accepted_ones() {
        let svg =
            render(Language::En, &[("09:00", LoginCounts { accepted: 30, rejected: 10 })]).into_string();
        assert!(
            svg.contains(r#"y="25.00%" height="75.00%""#) && svg.contains(r#"y="0.00%" height="25.00%""#)
        );
    }
}
