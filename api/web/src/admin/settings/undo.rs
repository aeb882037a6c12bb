//! Passes the saved changes to the next page, which shows a confirmation and an undo button.
//!
//! The data travels in the URL and is signed with the session's CSRF token, so an attacker cannot craft a link whose
//! "Undo" button changes settings.

use data_encoding::BASE64URL_NOPAD;
use percent_encoding::percent_decode_str;
use tessera_core::configuration::Configuration;
use tessera_core::secret::{constant_time_eq, hmac_sha256};
use tessera_core::settings::organizations::organization_resolver;
use tessera_core::settings::{check, form, stored_key};

use super::view::Tab;
use crate::admin::context::AdminContext;
use crate::prelude::*;

const UNDO_WINDOW_SECONDS: u64 = 60;
/// If the encoded changes are longer than this, the URL carries only their keys.
const MAX_ENCODED_LEN: usize = 1500;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SavedChange {
    pub(crate) key: String,
    /// The old and new values, empty if unset; `None` for secrets.
    pub(crate) values: Option<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UndoRecord {
    /// Unix time in seconds.
    pub(crate) at: u64,
    pub(crate) changes: Vec<SavedChange>,
}

fn signature(secret: &str, text: &str) -> String {
    BASE64URL_NOPAD.encode(&hmac_sha256(secret.as_bytes(), &[b"saved settings", text.as_bytes()]))
}

impl SavedChange {
    /// Points out what may be a typo in a resolver's organization.
    pub(super) fn warning(&self, language: Language, configuration: &Configuration) -> Option<String> {
        let resolver = organization_resolver(stored_key(&self.key))?;
        let (before, _) = self.values.as_ref().filter(|(_, after)| !after.is_empty())?;
        let others = configuration.settings.separated_organizations(resolver, before)?;
        Some(say!(language, settings_exemptions_for_users_resolver, resolver, others))
    }
}

impl UndoRecord {
    pub(crate) fn to_signed_string(&self, secret: &str) -> String {
        let encode_changes = |with_values: bool| {
            let step = |step: &SavedChange| match &step.values {
                Some((before, after)) if with_values => {
                    format!(",{}:{}:{}", url_encode(&step.key), url_encode(before), url_encode(after))
                }
                Some(_) | None => format!(",{}", url_encode(&step.key)),
            };
            self.changes.iter().map(step).collect::<String>()
        };
        let full_text = Some(encode_changes(true)).filter(|text| text.len() <= MAX_ENCODED_LEN);
        let text = format!("{}{}", self.at, full_text.unwrap_or_else(|| encode_changes(false)));
        format!("{}!{text}", signature(secret, &text))
    }

    /// Parses a signed string. Returns `None` unless this session signed it.
    pub(crate) fn read(secret: &str, signed: &str) -> Option<Self> {
        let (mac, text) = signed.split_once('!')?;
        if !constant_time_eq(mac.as_bytes(), signature(secret, text).as_bytes()) {
            return None;
        }
        let mut parts = text.split(',');
        let at = parts.next()?.parse().ok()?;
        let decoded = |part: &str| percent_decode_str(part).decode_utf8_lossy().into_owned();
        let step = |part: &str| {
            let mut texts = part.split(':').map(decoded);
            Some(SavedChange { key: texts.next()?, values: texts.next().zip(texts.next()) })
        };
        Some(Self { at, changes: parts.filter_map(step).collect() })
    }

    pub(crate) fn describe_change(&self, language: Language) -> String {
        let name_of = |change: &SavedChange| match form::field(&change.key) {
            Some(spec) => language.say(spec.name).to_owned(),
            None => change.key.clone(),
        };
        let [only] = self.changes.as_slice() else {
            let names: Vec<_> = self.changes.iter().map(name_of).collect();
            return say!(language, settings_saved_names, names = names.join(" · "));
        };
        let name = name_of(only);
        let Some((before, after)) = &only.values else { return say!(language, settings_name_saved, name) };
        let [before, after] = [before, after].map(|text| match form::field(&only.key) {
            Some(spec) => spec.display_value(language, &spec.field_value(text)),
            None => text.clone(),
        });
        say!(language, settings_name_changed_from_before, name, before, after)
    }

    /// Renders the undo button while the change can still be undone.
    pub(crate) fn render_undo(&self, ctx: &AdminContext, call: &Call) -> Option<Html> {
        let can_restore = |change: &SavedChange| {
            change.values.as_ref().is_some_and(|(before, _)| check(&change.key, before).is_ok())
        };
        if !self.changes.iter().all(can_restore)
            || ctx.now.seconds().saturating_sub(self.at) > UNDO_WINDOW_SECONDS
        {
            return None;
        }
        let content = html! {
            (hidden_input("saved", call.params.text("saved").unwrap_or_default()))
            button.button.bare name="action" value="undo" { (ctx.say(msg::common_undo_label)) }
        };
        Some(ctx.form(Tab::Settings.url()).wrap("", &content))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved_change(key: &str, values: Option<(&str, &str)>) -> SavedChange {
        let values = values.map(|(before, after)| (before.to_owned(), after.to_owned()));
        SavedChange { key: key.to_owned(), values }
    }

    #[test]
    fn rejects_other_sessions_and_tampering() {
        let steps = vec![saved_change("a:b,c!", Some(("", "x,y:ü%"))), saved_change("yubico.secret", None)];
        let saved = UndoRecord { at: 7, changes: steps };
        let signed = saved.to_signed_string("secret");
        assert_eq!(UndoRecord::read("secret", &signed), Some(saved));
        assert_eq!(UndoRecord::read("other", &signed), None);
        assert_eq!(UndoRecord::read("secret", &signed.replace("yubico", "radius")), None);
        assert_eq!(UndoRecord::read("secret", ""), None);
    }

    #[test]
    fn omits_long_values_from_url() {
        let saved = UndoRecord {
            at: 7,
            changes: vec![saved_change("license.public_key", Some(("", &"k".repeat(2000))))],
        };
        let read = UndoRecord::read("s", &saved.to_signed_string("s")).unwrap();
        assert_eq!(read.changes, [saved_change("license.public_key", None)]);
    }

    #[test]
    fn confirmation_uses_display_values() {
        let description = |steps: &[SavedChange]| {
            UndoRecord { at: 0, changes: steps.to_vec() }.describe_change(Language::En)
        };
        assert_eq!(
            description(&[saved_change("PrependPin", Some(("True", "False")))]),
            "PIN before code: changed from on to off"
        );
        assert_eq!(description(&[saved_change("my.own", None)]), "my.own: saved");
        let two_changes = [saved_change("my.own", None), saved_change("DefaultOtpLen", Some(("6", "8")))];
        assert_eq!(description(&two_changes), "Saved: my.own · Code length");
    }
}
