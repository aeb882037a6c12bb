//! Applies the organization's logo, accent colour and banner to the pages.

pub(crate) mod handler;
mod palette;

use maud::{Html, html};
use tessera_core::configuration::Configuration;
use tessera_core::settings::branding::accent::Colour;
use tessera_core::settings::branding::{ACCENT_KEY, BANNER_KEY, LOGO_KEY};
use tessera_core::text::percent::url_encode;

use crate::assets::STYLES;

#[derive(Clone, Debug, Default)]
pub(crate) struct Brand {
    logo_version: Option<String>,
    accent: Option<Colour>,
    banner: Option<String>,
}

impl Brand {
    pub(crate) fn load(configuration: &Configuration) -> Self {
        let setting = |key| configuration.settings.text(key).filter(|value| !value.trim().is_empty());
        Self {
            logo_version: setting(LOGO_KEY).map(handler::logo_version),
            accent: setting(ACCENT_KEY).and_then(Colour::parse),
            banner: setting(BANNER_KEY).map(str::to_owned),
        }
    }

    pub(crate) const fn has_logo(&self) -> bool {
        self.logo_version.is_some()
    }

    /// Renders the organization's logo, or else Tessera's. The logo is decorative, because a name always follows it.
    pub(crate) fn logo(&self) -> Html {
        html! {
            @if let Some(version) = &self.logo_version {
                img src={ "/static/logo?v=" (version) } alt="";
            } @else {
                svg viewBox="0 0 22 22" aria-hidden="true" {
                    @for (class, x, y) in [("t2", "1", "1"), ("t1", "12", "1"), ("t3", "1", "12"), ("t2", "12", "12")] {
                        rect.(class) x=(x) y=(y) width="9" height="9" rx="2" {}
                    }
                }
            }
        }
    }

    /// Links to the accent colour's stylesheet, because the Content Security Policy forbids inline styles.
    pub(crate) fn stylesheet(&self) -> Html {
        html! {
            @if let Some(accent) = self.accent {
                link rel="stylesheet" href={ "/static/accent.css?colour=" (url_encode(&accent.to_string())) "&v=" (STYLES.version) };
            }
        }
    }

    pub(crate) fn banner(&self) -> Html {
        html! { @if let Some(text) = &self.banner { p.site-banner { (text) } } }
    }
}
