//! Carries saved changes to the next page, which confirms them and offers to undo them.
//!
//! The data travels in the URL and is signed with the session's CSRF token, so an attacker cannot craft a link whose
//! "Undo" button changes settings.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use maud::Markup;
use percent_encoding::percent_decode_str;
use tessera_api_http::call::Call;
use tessera_api_http::language::Language;
use tessera_core::secret::{equal, hmac_sha256};

use super::view::{saved, undo};
use super::{catalogue, value};
use crate::admin::context::AdminContext;
use crate::components::form::encoded;

const UNDO_SECONDS: u64 = 60;
/// Values are left out of the URL above this length.
const LENGTH_MAX: usize = 1500;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) key: String,
    /// The old and new values, empty if unset; `None` for secrets.
    pub(crate) values: Option<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Saved {
    /// Unix time in seconds.
    pub(crate) at: u64,
    pub(crate) steps: Vec<Step>,
}

fn signature(secret: &str, text: &str) -> String {
    URL_SAFE_NO_PAD.encode(hmac_sha256(secret.as_bytes(), &[b"saved settings", text.as_bytes()]))
}

impl Saved {
    pub(crate) fn signed(&self, secret: &str) -> String {
        let steps = |has_values: bool| {
            let step = |step: &Step| match &step.values {
                Some((before, after)) if has_values => {
                    format!(",{}:{}:{}", encoded(&step.key), encoded(before), encoded(after))
                }
                Some(_) | None => format!(",{}", encoded(&step.key)),
            };
            self.steps.iter().map(step).collect::<String>()
        };
        let whole = Some(steps(true)).filter(|text| text.len() <= LENGTH_MAX);
        let text = format!("{}{}", self.at, whole.unwrap_or_else(|| steps(false)));
        format!("{}!{text}", signature(secret, &text))
    }

    /// Parses a signed string. Returns `None` unless this session signed it.
    pub(crate) fn read(secret: &str, signed: &str) -> Option<Self> {
        let (mark, text) = signed.split_once('!')?;
        if !equal(mark.as_bytes(), signature(secret, text).as_bytes()) {
            return None;
        }
        let mut parts = text.split(',');
        let at = parts.next()?.parse().ok()?;
        let decoded = |part: &str| percent_decode_str(part).decode_utf8_lossy().into_owned();
        let step = |part: &str| {
            let mut texts = part.split(':').map(decoded);
            Some(Step { key: texts.next()?, values: texts.next().zip(texts.next()) })
        };
        Some(Self { at, steps: parts.filter_map(step).collect() })
    }

    pub(crate) fn sentence(&self, language: Language) -> String {
        let change = |step: &'_ Step| {
            let Some(known) = catalogue::find(&step.key) else {
                return (step.key.clone(), step.values.clone());
            };
            let told = |text: &str| {
                let text = if text.is_empty() { known.without } else { text };
                known.told(language, &value::shown(known, text))
            };
            let values = step.values.as_ref().map(|(before, after)| (told(before), told(after)));
            (known.name(language).to_owned(), values)
        };
        let changes: Vec<_> = self.steps.iter().map(change).collect();
        let changes: Vec<_> = changes.iter().map(|(name, values)| (name.as_str(), values.clone())).collect();
        saved(language, &changes)
    }

    /// Renders the undo button while the change can still be undone.
    pub(crate) fn undo(&self, ctx: &AdminContext, call: &Call) -> Option<Markup> {
        let is_known = self.steps.iter().all(|step| step.values.is_some());
        if !is_known || ctx.now.seconds().saturating_sub(self.at) > UNDO_SECONDS {
            return None;
        }
        Some(undo(ctx.language, &ctx.csrf, call.params.text("saved").unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(key: &str, values: Option<(&str, &str)>) -> Step {
        let values = values.map(|(before, after)| (before.to_owned(), after.to_owned()));
        Step { key: key.to_owned(), values }
    }

    #[test]
    fn only_the_session_that_saved_is_told() {
        let steps = vec![step("a:b,c!", Some(("", "x,y:ü%"))), step("yubico.secret", None)];
        let saved = Saved { at: 7, steps };
        let signed = saved.signed("secret");
        assert_eq!(Saved::read("secret", &signed), Some(saved));
        assert_eq!(Saved::read("other", &signed), None);
        assert_eq!(Saved::read("secret", &signed.replace("yubico", "radius")), None);
        assert_eq!(Saved::read("secret", ""), None);
    }

    #[test]
    fn long_values_stay_out_of_the_address() {
        let saved = Saved { at: 7, steps: vec![step("license.public_key", Some(("", &"k".repeat(2000))))] };
        let read = Saved::read("s", &saved.signed("s")).unwrap();
        assert_eq!(read.steps, [step("license.public_key", None)]);
    }

    #[test]
    fn values_are_told_as_the_page_shows_them() {
        let told = |steps: &[Step]| Saved { at: 0, steps: steps.to_vec() }.sentence(Language::English);
        assert_eq!(
            told(&[step("PrependPin", Some(("True", "False")))]),
            "PIN before code: changed from on to off"
        );
        assert_eq!(told(&[step("my.own", None)]), "my.own: saved");
        let two = [step("my.own", None), step("DefaultOtpLen", Some(("6", "8")))];
        assert_eq!(told(&two), "Saved: my.own · Code length");
    }
}
