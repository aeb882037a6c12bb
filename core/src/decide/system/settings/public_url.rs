//! Counts what depends on the public URL that is being replaced.

use crate::context::Context;
use crate::decide::stored::sessions;
use crate::record::{IndexKey, SessionStage, SessionV1, TokenType};
use crate::text::url::Url;

/// A phone knows only the URL from its pairing, a passkey is bound to a domain, and a link has been sent.
pub(super) fn dependents(cx: &Context<'_>, old: &str, new: &str) -> Option<String> {
    let (old, new) = (Url::parse(old)?, Url::parse(new));
    if new.is_some_and(|new| new.scheme == old.scheme && new.authority.eq_ignore_ascii_case(old.authority)) {
        return None;
    }
    let state = cx.view.untracked_state();
    let count = |token_type| state.index_len(&IndexKey::TokensOfType(token_type));
    let is_same_host = new.is_some_and(|new| new.host.eq_ignore_ascii_case(old.host));
    let (phones, passkeys) = (
        count(TokenType::Push) + count(TokenType::Qr),
        if is_same_host { 0 } else { count(TokenType::Fido2) },
    );
    let is_open =
        |session: &SessionV1| session.stage == SessionStage::Invited && cx.facts.now < session.expires_at;
    let invitations = sessions::all(state).filter(|session| is_open(session.base())).count();
    (phones + passkeys + invitations > 0).then(|| {
        format!(
            "keep serving {}://{}, because these may depend on it: phones: {phones}, passkeys: {passkeys}, open invitations: {invitations}",
            old.scheme, old.host.to_owned() + &old.port.map(|port| format!(":{port}")).unwrap_or_default()
        )
    })
}
