//! Applies the organization's logo, accent colour and banner to the pages.

mod palette;

use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, HeaderValue};
use tessera_api_http::reply::ReplyOutcome;
use tessera_core::configuration::Configuration;
use tessera_core::settings::branding::accent::Colour;
use tessera_core::settings::branding::logo::Logo;
use tessera_core::settings::branding::{ACCENT_KEY, BANNER_KEY, LOGO_KEY};
use tessera_core::text::percent::url_encode;

use crate::assets::{STYLES, cache_control};
use crate::prelude::*;

/// An SVG file can contain scripts, which must not run if the logo is opened as a page.
const LOGO_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox";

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
            logo_version: setting(LOGO_KEY).map(logo_version),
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

fn logo_version(data_url: &str) -> String {
    format!("{:08x}", crc32fast::hash(data_url.as_bytes()))
}

/// `GET /static/logo`.
pub(crate) async fn logo(call: Call) -> Result<Reply, Failure> {
    let configuration = call.shared.node.configuration();
    let data_url = configuration.settings.text(LOGO_KEY).unwrap_or_default();
    let Ok(logo) = Logo::from_data_url(data_url) else {
        return Ok(Reply::empty(StatusCode::NO_CONTENT, ReplyOutcome::Ok));
    };
    Ok(Reply::new(HeaderValue::from_static(logo.media_type), logo.bytes)
        .header(CONTENT_SECURITY_POLICY, HeaderValue::from_static(LOGO_POLICY))
        .header(CONTENT_DISPOSITION, HeaderValue::from_static("attachment"))
        .header(CACHE_CONTROL, cache_control(&call, &logo_version(data_url))))
}

/// `GET /static/accent.css`. The colour is taken from the URL, so that even a lagging node returns the same styles.
pub(crate) async fn accent(call: Call) -> Result<Reply, Failure> {
    let styles = call.params.text("colour").and_then(Colour::parse).map(palette::stylesheet);
    Ok(Reply::new(HeaderValue::from_static(STYLES.media_type), styles.unwrap_or_default())
        .header(CACHE_CONTROL, cache_control(&call, &STYLES.version)))
}
