//! Flash messages, shown on the page that follows a form submission. The URL carries a keyword that selects the
//! message, and the name of the affected object. Both are signed with the session's CSRF token, so that a crafted link
//! cannot show a message or an undo button.

use data_encoding::BASE64URL_NOPAD;
use tessera_core::secret::{constant_time_eq, hmac_sha256};

use crate::components::Form;
use crate::components::token::{last_token_notice, token_url};
use crate::prelude::*;

pub(crate) struct Flash<'a> {
    pub(crate) action: &'a str,
    /// The serial or name of the affected object.
    pub(crate) subject: &'a str,
    pub(crate) count: usize,
}

pub(crate) fn session_csrf(call: &Call) -> &str {
    call.session.as_ref().map_or("", |session| session.claims.csrf.as_str())
}

impl<'a> Flash<'a> {
    /// Creates a message about one object.
    pub(crate) const fn new(action: &'a str, subject: &'a str) -> Self {
        Self { action, subject, count: 1 }
    }

    /// Reads the message from the query string. Returns `None` unless this session signed it.
    pub(crate) fn read(call: &'a Call) -> Option<Self> {
        let (params, csrf) = (&call.params, session_csrf(call));
        let flash = Self {
            action: params.text("did")?,
            subject: params.text("about").unwrap_or_default(),
            count: params.text("count").unwrap_or("1").parse().ok()?,
        };
        let is_signed = constant_time_eq(params.text("sig")?.as_bytes(), flash.signature(csrf).as_bytes());
        (is_signed && !csrf.is_empty()).then_some(flash)
    }

    fn signature(&self, csrf: &str) -> String {
        let text = format!("flash {} {} {}", url_encode(self.action), url_encode(self.subject), self.count);
        BASE64URL_NOPAD.encode(&hmac_sha256(csrf.as_bytes(), &[text.as_bytes()]))
    }

    /// Redirects to `page` with this message in the query string.
    pub(crate) fn redirect_to(&self, call: &Call, page: &str) -> Reply {
        self.redirect_in_session(session_csrf(call), page)
    }

    /// Like [`Self::redirect_to`], after an action on tokens. The message links to undoing it, if that is possible.
    pub(crate) fn redirect_with_undo(&self, call: &Call, page: &str) -> Reply {
        let is_kept = matches!(self.action, "remove" | "disable" | "block" | "unassign")
            && call.shared.node.configuration().settings.undo_days() > 0;
        let undo = if is_kept {
            format!("&operation={}", url_encode(&call.caller.request_id))
        } else {
            String::new()
        };
        see_other(&(self.address(session_csrf(call), page) + &undo))
    }

    /// Like [`Self::redirect_to`], for the session with this CSRF token.
    pub(crate) fn redirect_in_session(&self, csrf: &str, page: &str) -> Reply {
        see_other(&self.address(csrf, page))
    }

    fn address(&self, csrf: &str, page: &str) -> String {
        let (page, old_query) = page.split_once('?').unwrap_or((page, ""));
        let retained_params = old_query.split('&').filter(|pair| {
            !pair.is_empty()
                && !["did=", "about=", "count=", "sig=", "ask=", "operation="]
                    .iter()
                    .any(|name| pair.starts_with(name))
        });
        let mut pairs: Vec<String> = retained_params.map(str::to_owned).collect();
        pairs.push(format!("did={}", url_encode(self.action)));
        if !self.subject.is_empty() {
            pairs.push(format!("about={}", url_encode(self.subject)));
        }
        if self.count != 1 {
            pairs.push(format!("count={}", self.count));
        }
        pairs.push(format!("sig={}", self.signature(csrf)));
        format!("{page}?{}", pairs.join("&"))
    }
}

/// Returns the link that [`Flash::redirect_with_undo`] asks for. It needs no signature, because it only opens a preview.
pub(crate) fn undo_link(language: Language, call: &Call) -> Option<Html> {
    let address =
        format!("/manage/undo/review?operation={}", url_encode(call.params.non_empty("operation")?));
    Some(button("bare", &address, None, language.say(msg::common_undo)))
}

/// Returns the message and, for reversible actions, an undo button.
pub(crate) fn message(language: Language, csrf: &str, flash: &Flash<'_>) -> Option<(String, Option<Html>)> {
    let Flash { action, subject, count } = *flash;
    let (text, opposite) = match action {
        "unlock" => (msg::flash_unlocked, ""),
        "enable" => (msg::flash_enabled, "disable"),
        "disable" => (msg::common_disabled_inline, "enable"),
        "unassign" => (msg::common_unassigned, ""),
        "assign" => (msg::flash_assigned, ""),
        // No opposite: these actions affect all of a user's tokens, whose previous states may have differed.
        "unblock" | "found" => (msg::flash_enabled, ""),
        "block" => (msg::flash_no_longer_usable_token, ""),
        "sign-out" => (msg::flash_signed_out_everywhere, ""),
        "block-user" => (msg::flash_blocked, ""),
        "unblock-source" | "unblock-user" => (msg::flash_no_longer_blocked, ""),
        "remove" => (msg::common_deleted, ""),
        "lost" => (msg::flash_reported_lost, ""),
        "purge" => (msg::flash_purged, ""),
        "pin" => (msg::flash_new_pin, ""),
        "no-pin" => (msg::flash_no_longer_pin, ""),
        "edit" => (msg::common_changed, ""),
        "resync" => (msg::flash_resynced, ""),
        "try" => (msg::flash_generated_valid_code, ""),
        "password" => (msg::flash_new_password, ""),
        "role" => (msg::flash_new_role, ""),
        "no-role" => (msg::flash_no_longer_role, ""),
        "revoke" => (msg::flash_revoked, ""),
        "create" => (msg::flash_created, ""),
        "save" => (msg::flash_saved, ""),
        "roll-back" => (msg::flash_rolled_back, ""),
        "default" => (msg::flash_now_default, ""),
        "no-default" => (msg::flash_no_longer_default, ""),
        "people" => (msg::flash_now_contains_imported_users, ""),
        "test" => (msg::flash_works, ""),
        "forget" => (msg::flash_now_earliest_report_date, ""),
        "leave" => (msg::flash_being_removed, ""),
        "lead" => (msg::flash_now_leader, ""),
        "snapshot" => (msg::flash_taking_snapshot, ""),
        "compare" => (msg::flash_same_data, ""),
        "switch" => (msg::flash_now_active, ""),
        _ => return None,
    };
    let label = language.say(text);
    let text = match count {
        1 if !subject.is_empty() => format!("{subject} {label}"),
        _ => say!(language, flash_count_tokens_label, count, label),
    };
    // Unassigning has no confirmation that could say this.
    let text = if action == "unassign" { format!("{text}. {}", last_token_notice(language)) } else { text };
    let undo = (!opposite.is_empty() && !subject.is_empty()).then(|| {
        let action = token_url(subject);
        Form { action: &action, csrf }.button(
            "bare",
            "action",
            opposite,
            language.say(msg::common_undo_label),
        )
    });
    Some((text, undo))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offers_undo_only_for_a_single_token() {
        for (action, expected) in [("enable", true), ("disable", true), ("block", false), ("unblock", false)]
        {
            let (_, undo) = message(Language::En, "c", &Flash { action, subject: "x", count: 1 }).unwrap();
            assert_eq!(undo.is_some(), expected, "{action}");
        }
    }
}
