//! An organization's branding: logo, accent colour, banner and email templates.
//!
//! Each is stored as an ordinary setting, so it is replicated and backed up with the rest of the configuration.

pub mod accent;
pub mod logo;
pub mod mail;

use self::accent::Colour;
use self::logo::Logo;
use self::mail::{MailKind, MailPart};

pub const NAME_KEY: &str = "site_name";
pub const LOGO_KEY: &str = "branding.logo";
pub const ACCENT_KEY: &str = "branding.accent";
pub const BANNER_KEY: &str = "branding.banner";
/// The dashboard's setup checklist is hidden while this setting is `True`.
pub const HIDE_CHECKLIST_KEY: &str = "dashboard.hide_checklist";

pub const BANNER_CHARS_MAX: usize = 200;

/// Returns true if `key` is one of the `branding.*` settings.
#[must_use]
pub fn is_branding_key(key: &str) -> bool {
    [LOGO_KEY, ACCENT_KEY, BANNER_KEY].contains(&key) || template_of(key).is_some()
}

fn template_of(key: &str) -> Option<(MailKind, MailPart)> {
    let mut templates = MailKind::ALL.into_iter().flat_map(|kind| MailPart::ALL.map(|part| (kind, part)));
    templates.find(|(kind, part)| kind.key(*part) == key)
}

/// Validates a branding setting and returns the problem, if any. Other settings and empty values are always valid.
pub(crate) fn check(key: &str, value: &str) -> Result<(), String> {
    match key {
        _ if value.trim().is_empty() => Ok(()),
        LOGO_KEY => Logo::from_data_url(value).map(drop).map_err(|error| error.to_string()),
        ACCENT_KEY if Colour::parse(value).is_none() => Err("expected a colour such as #0b6e4f".to_owned()),
        BANNER_KEY if value.chars().count() > BANNER_CHARS_MAX => {
            Err(format!("the banner is longer than {BANNER_CHARS_MAX} characters"))
        }
        _ => template_of(key)
            .map_or(Ok(()), |(kind, part)| kind.check(part, value).map_err(|error| error.to_string())),
    }
}
