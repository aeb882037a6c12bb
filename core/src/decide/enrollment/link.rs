//! One-time links that let users set up a pending token.

use crate::decide::directory::user::KnownUser;
use crate::decide::person::block;
use crate::decide::prelude::*;
use crate::decide::stored::sessions::{self, IssuedSession, SessionKind};
use crate::record::{SessionStage, SessionV1};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    /// The pending token. Deleting it revokes the link.
    pub serial: Serial,
    pub link: SecretText,
    pub expires_at: UnixMillis,
    /// The recipient, if a provider accepted the message.
    pub sent_to: Option<String>,
}

/// Returns the base URL for links. It comes from a setting, because the request's host is untrusted.
pub(crate) fn link_base_url(configuration: &Configuration) -> Result<&str, Refusal> {
    let text = text!(error_use_links_set_selfservice);
    configuration.settings.selfservice_base_url().ok_or(Refusal::Conflict(text))
}

pub(crate) fn link_url(configuration: &Configuration, secret: &SecretText) -> Result<SecretText, Refusal> {
    Ok(link_at(link_base_url(configuration)?, secret))
}

fn link_at(base_url: &str, secret: &SecretText) -> SecretText {
    SecretText::new(format!("{base_url}/selfservice/link?key={}", secret.expose()))
}

/// Creates a link to a pending token. Administrators are added before the public URL is set, and then get only a path.
pub(crate) fn create_link(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serial: Serial,
    hours: u64,
) -> Result<Invitation, Stop> {
    let configuration = cx.view.configuration();
    let base_url =
        link_base_url(&configuration).or_else(|unset| user.is_administrator().then_some("").ok_or(unset))?;
    if block::find(cx, user)?.is_some() {
        return Err(Refusal::Conflict(text!(error_user_login_blocked_unblock, login = user.login)).into());
    }
    let session = SessionV1 {
        enrolling_token: Some(serial.clone()),
        ..sessions::new(cx, user, SessionStage::Invited, hours * 3600)
    };
    let IssuedSession { secret, expires_at } = sessions::issue(cx, SessionKind::Link, session, None);
    Ok(Invitation { serial, link: link_at(base_url, &secret), expires_at, sent_to: None })
}
