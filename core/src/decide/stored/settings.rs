//! Helpers for writing settings.

use crate::decide::prelude::*;
use crate::record::{SettingV1, SettingValue};
use crate::settings::MODIFIED_KEY;
use crate::user::SettingKey;

pub(crate) fn set_plaintext_setting(cx: &mut Context<'_>, key: &str, value: &str) {
    let setting = SettingV1 {
        value: SettingValue::Plain(value.into()),
        kind: Box::default(),
        description: Box::default(),
    };
    cx.view.put(key::Setting(SettingKey::from(key)), setting);
}

pub(crate) fn set_secret(cx: &mut Context<'_>, key: &str, value: &str) -> Result<(), Stop> {
    let sealed = cx.seal(Purpose::Setting, key, value.as_bytes())?;
    let setting = SettingV1 {
        value: SettingValue::Secret(sealed),
        kind: "encrypted_data".into(),
        description: Box::default(),
    };
    cx.view.put(key::Setting(SettingKey::from(key)), setting);
    Ok(())
}

pub(crate) fn remove_setting(cx: &mut Context<'_>, key: &str) {
    cx.view.delete_existing(Key::Setting(SettingKey::from(key)));
}

/// Updates the configuration's last-modified timestamp, which monitoring reports.
pub(crate) fn mark_modified(cx: &mut Context<'_>) {
    let text = cx.facts.now.format("%F %T%.6f");
    set_plaintext_setting(cx, MODIFIED_KEY, &text);
}
