//! Shows whose logins a change would affect.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use maud::{Html, html};
use tessera_api_http::params::Params;
use tessera_api_ops::impact::wording;
use tessera_core::decide::impact::Impact;
use tessera_texts::{Language, msg, say};

use super::{Tone, hidden_input};

/// Longer lists of names start collapsed.
const OPEN_NAMES_MAX: usize = 15;
const NAMES_MAX: usize = 500;
const REVIEWED_FIELD: &str = "reviewed_impact";

pub(crate) fn render(language: Language, impact: &Impact) -> Html {
    with_buttons(language, impact, &Html::default())
}

/// Renders the impact with buttons that submit the enclosing form as [reviewed](is_unreviewed).
pub(crate) fn confirmation(language: Language, impact: &Impact, buttons: &Html) -> Html {
    with_buttons(language, impact, &html! { (hidden_input(REVIEWED_FIELD, &fingerprint(impact))) (buttons) })
}

/// Returns true if the impact must be shown before saving, because the submitted form showed none or another.
pub(crate) fn is_unreviewed(impact: &Impact, params: &Params) -> bool {
    impact.needs_review() && params.text(REVIEWED_FIELD) != Some(&fingerprint(impact))
}

/// Covers only the magnitude of each group, so that new logins do not keep asking for another review.
fn fingerprint(impact: &Impact) -> String {
    let mut hasher = DefaultHasher::new();
    for ((effect, service), people) in &impact.affected {
        wording::group(Language::En, *effect, service, people.len().next_power_of_two()).hash(&mut hasher);
    }
    hasher.finish().to_string()
}

fn with_buttons(language: Language, impact: &Impact, buttons: &Html) -> Html {
    let tone = if impact.needs_review() { Tone::Warn } else { Tone::Info };
    let names_max = if impact.hides_names { 0 } else { NAMES_MAX };
    html! {
        div.note.impact.(tone.class()) role="status" {
            (tone.icon())
            h2 { (language.say(msg::impact_how_would_affect_logins)) }
            p { (wording::summary(language, impact)) }
            @for ((effect, service), people) in &impact.affected {
                details open[people.len() <= OPEN_NAMES_MAX] {
                    summary { b { (wording::group(language, *effect, service, people.len())) } }
                    p {
                        (people.iter().take(names_max).map(ToString::to_string).collect::<Vec<_>>().join(", "))
                        @if people.len() > names_max {
                            (say!(language, impact_and_count_more, count = people.len() - names_max))
                        }
                    }
                }
            }
            @for omission in &impact.omissions { p { (wording::omission(language, omission)) } }
            div.buttons { (buttons) }
        }
    }
}
