//! `tessera user block`, `unblock` and `end-sessions`.

use serde_json::json;
use tessera_client::{BlockUser, Client, EndSessions, UnblockUser, UserBlock};

use crate::output::{self, Format};

fn realms(result: &UserBlock) -> String {
    [std::slice::from_ref(&result.realm), &result.also_realms].concat().join(", ")
}

pub(super) async fn block(request: &BlockUser, client: &Client, format: Format) -> anyhow::Result<()> {
    let result = client.run(request).await?;
    let UserBlock { user, changed, other_realms, .. } = &result;
    let realm = realms(&result);
    if !other_realms.is_empty() {
        output::note(&format!("{user} can still log in to these realms: {}", other_realms.join(", ")));
    }
    let text = format!("{user} {} blocked in realm {realm}", if *changed { "is now" } else { "was already" });
    output::result(format, &text, &serde_json::to_value(&result)?)
}

pub(super) async fn unblock(request: &UnblockUser, client: &Client, format: Format) -> anyhow::Result<()> {
    let result = client.run(request).await?;
    let UserBlock { user, changed, other_realms, resumed_tokens, suspended_tokens, .. } = &result;
    let realm = realms(&result);
    if !other_realms.is_empty() {
        output::note(&format!("{user} is still blocked in these realms: {}", other_realms.join(", ")));
    }
    if !suspended_tokens.is_empty() {
        output::note(&format!(
            "these tokens stay suspended, because they may be an earlier user's or also work outside your realms; \
             remove them, hand them over with `tessera token assign`, or confirm a rename with `--same-as`: {}",
            suspended_tokens.join(", ")
        ));
    }
    let text = match (changed, resumed_tokens.join(", ").as_str()) {
        (false, _) => format!("{user} was not blocked in realm {realm}"),
        (true, "") => format!("{user} is no longer blocked in realm {realm}"),
        (true, tokens) => format!(
            "{user} is not blocked in realm {realm}, and these tokens are no longer suspended: {tokens}"
        ),
    };
    output::result(format, &text, &serde_json::to_value(&result)?)
}

pub(super) async fn end_sessions(
    request: &EndSessions,
    client: &Client,
    format: Format,
) -> anyhow::Result<()> {
    let ended = client.run(request).await?;
    let suffix = if ended.administrator { ", including admin sessions" } else { "" };
    let text = format!(
        "signed out {}{suffix}; portal and OpenID Connect sessions ended: {}",
        request.user.login, ended.sessions
    );
    output::result(format, &text, &json!(ended))
}
