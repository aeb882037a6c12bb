//! A form field that edits one setting.

use tessera_core::decide::system::settings::{ChangeSettings, SettingChange};

use crate::prelude::*;

#[derive(Clone, Debug)]
pub(super) struct SettingField {
    /// The setting's key, which is also the field's name.
    pub(super) key: String,
    /// The stored value when the form was opened, for detecting concurrent changes.
    original: String,
    pub(super) value: String,
    pub(super) problem: Option<String>,
}

impl SettingField {
    /// Reads the submitted value, falling back to the stored one. Values are accepted only from a POST, not from a
    /// link.
    pub(super) fn read(call: &Call, key: &str) -> Self {
        let stored = stored_value(call, key);
        let submitted = |name: &str| {
            let text = call.params.text(name).filter(|_| call.page_request.is_post);
            text.unwrap_or(&stored).replace("\r\n", "\n")
        };
        let (original, value) = (submitted(&format!("was:{key}")), submitted(key).trim().to_owned());
        Self { key: key.to_owned(), original, value, problem: None }
    }

    /// Returns the change to save, if any. A value that equals the default is not stored.
    pub(super) fn change(&self, default: &str) -> Option<SettingChange> {
        let value = Some(self.value.clone()).filter(|value| !value.is_empty() && value != default);
        (value.as_deref().unwrap_or_default() != self.original).then(|| SettingChange {
            key: self.key.clone(),
            expected: self.original.clone(),
            value,
        })
    }

    pub(super) fn original_input(&self) -> Html {
        hidden_input(&format!("was:{}", self.key), &self.original)
    }

    pub(super) fn text_input(&self) -> Html {
        html! {
            input.input id=(self.key) name=(self.key) value=(self.value) autocomplete="off"
                aria-invalid=[self.problem.as_ref().map(|_| "true")];
            (self.original_input())
        }
    }
}

pub(super) fn stored_value(call: &Call, key: &str) -> String {
    call.shared.node.configuration().settings.text(key).unwrap_or_default().to_owned()
}

/// Saves the changes in one transaction. If a value is rejected, records the problem in that field and returns false.
pub(super) async fn save(
    call: &Call,
    changes: Vec<SettingChange>,
    fields: &mut [SettingField],
) -> Result<bool, Failure> {
    if fields.iter().any(|field| field.problem.is_some()) {
        return Ok(false);
    }
    let Err(failure) = call.run_as_action("system/setConfig", ChangeSettings { changes }).await else {
        return Ok(true);
    };
    if let Failure::Refused { refusal: Refusal::InvalidParameter { name, problem }, .. } = &failure
        && let Some(field) = fields.iter_mut().find(|field| field.key == *name)
    {
        field.problem = Some(call.page_request.language.localize(problem));
        // The administrator has now been warned about any concurrent change, so saving again may overwrite it.
        field.original = stored_value(call, name);
        return Ok(false);
    }
    Err(failure)
}
