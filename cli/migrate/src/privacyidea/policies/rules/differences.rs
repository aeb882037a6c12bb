//! How actions that have an equivalent can still change a login.

use super::Translator;
use crate::names::split_list;
use crate::privacyidea::policies::actions::PUSH_WAIT_MAX;
use crate::privacyidea::policies::name_lists::is_unrestricted;
use crate::privacyidea::policies::old_server::Version;
use crate::privacyidea::token_types::{policy_type, tessera_type};
use crate::report::{Direction, Entry, Logins};

/// The old server applied these restrictions to the last token of a challenge, instead of the one that answers.
const SHARED_CHALLENGE: &str = "a challenge no longer fails because it includes a token that is not allowed";

impl Translator<'_> {
    /// Reports where a translated action still behaves differently.
    pub(super) fn announce_differences(&self, name: &str, value: &str, entry: &mut Entry) {
        let (policy, old) = (self.policy, self.old);
        self.announce_logins_by_serial(name, value, entry);
        let mut announce = |reason: &str, direction, types: &[&str]| {
            policy.announce(entry, reason, direction, policy.logins_with(types));
        };
        if policy.conditions.unsupported.is_some() {
            announce(
                &format!("{name} now applies regardless of the unsupported condition"),
                Direction::MayReject,
                &[],
            );
        }
        match name {
            "otppin" if value == "none" && old.has_tokens("yubikey") => {
                let reason = "text before a YubiKey's OTP may now be ignored";
                announce(reason, Direction::MayAccept, &["yubikey"]);
            }
            // The old server checks the token first. That shows if the user then logs in from another client or later.
            "authorized"
                if !is_unrestricted(&policy.conditions.record.client)
                    || !is_unrestricted(&policy.conditions.record.time) =>
            {
                self.announce_unused_codes(entry);
            }
            "auth_cache" => {
                let reason = "auth_cache now works only from the same client, for a day at most, and use does not extend it";
                announce(reason, Direction::MayReject, &[]);
            }
            "passthru" if !matches!(value, "" | "userstore") && self.uses(&[name, "passOnNoToken"]) > 1 => {
                let reason =
                    "passthru to a RADIUS server now excludes the other rules for users without a token";
                policy.announce(
                    entry,
                    reason,
                    Direction::Either,
                    Logins { clients: Vec::new(), ..policy.logins() },
                );
            }
            "push_wait" | "edupush_wait" => self.announce_push_wait(value, entry),
            "serial" if !old.token_types.is_empty() => announce(SHARED_CHALLENGE, Direction::MayAccept, &[]),
            "tokentype" => {
                let is_unlisted = |own: &&str| !value.split_whitespace().any(|listed| listed == *own);
                let unlisted: Vec<_> =
                    old.token_types.iter().map(String::as_str).filter(is_unlisted).collect();
                if !unlisted.is_empty() {
                    let reason = "tokentype now also applies to answers to challenges";
                    announce(reason, Direction::MayReject, &unlisted);
                    announce(
                        SHARED_CHALLENGE,
                        Direction::MayAccept,
                        &Vec::from_iter(value.split_whitespace()),
                    );
                }
                self.announce_merged_types(name, value, entry);
            }
            "challenge_response" | "disabled_token_types" => {
                if name == "challenge_response"
                    && old.has_tokens("yubico")
                    && value.to_lowercase().contains("yubico")
                {
                    let reason = "a PIN alone does not challenge a yubico token";
                    announce(reason, Direction::MayReject, &["yubico"]);
                }
                self.announce_merged_types(name, value, entry);
            }
            _ => {}
        }
    }

    /// The old database does not say how users type their names, or how the directory stores them.
    pub(super) fn announce_case(&self, entry: &mut Entry) {
        let policy = self.policy;
        let names = split_list(policy.row.text("user")).filter(|name| name.contains(char::is_alphabetic));
        let users: Vec<_> =
            names.map(|name| format!("(?i){}", name.trim_start_matches(['!', '-']))).collect();
        if policy.is_active
            && policy.decides_logins()
            && !policy.row.flag("user_case_insensitive")
            && !users.is_empty()
        {
            let reason =
                "user names are now compared as stored, not as typed; check their upper and lower case";
            policy.announce(
                entry,
                reason,
                Direction::Either,
                Logins { users, only_other_case: true, ..policy.logins() },
            );
        }
    }

    /// Reports the tokens that a list treats differently because several old types become one.
    fn announce_merged_types(&self, name: &str, value: &str, entry: &mut Entry) {
        for own in &self.old.token_types {
            let Some(new) = tessera_type(own).map(str::to_uppercase) else { continue };
            let was_listed = value.split_whitespace().any(|listed| listed.eq_ignore_ascii_case(own));
            let is_listed = value.split_whitespace().any(|listed| match name {
                "disabled_token_types" => tessera_type(listed) == tessera_type(own),
                _ => policy_type(listed).as_ref() == Some(&new),
            });
            if was_listed != is_listed {
                let direction = if is_listed && name != "disabled_token_types" {
                    Direction::MayAccept
                } else {
                    Direction::MayReject
                };
                self.policy.announce(
                    entry,
                    &format!("{name} cannot tell {own} tokens from other {new} tokens"),
                    direction,
                    self.policy.logins_with(&[own]),
                );
            }
        }
    }

    fn announce_push_wait(&self, value: &str, entry: &mut Entry) {
        let (policy, old) = (self.policy, self.old);
        let mut announce = |reason: &str, direction, types: &[&str]| {
            policy.announce(entry, reason, direction, policy.logins_with(types));
        };
        let types = ["push", "edupush"];
        if value.parse::<u32>().is_ok_and(|seconds| seconds > PUSH_WAIT_MAX) {
            announce(&format!("a login waits {PUSH_WAIT_MAX} seconds at most"), Direction::MayReject, &types);
        }
        if types.iter().all(|name| old.has_tokens(name))
            && policy.actions.get("push_wait") != policy.actions.get("edupush_wait")
        {
            announce("push and edupush tokens now wait equally long", Direction::Either, &types);
        }
        if old.version == Version::Before3_14 && self.uses(&["push_require_presence"]) > 0 {
            announce("a login that requires presence does not wait", Direction::MayReject, &types);
        }
    }

    fn announce_unused_codes(&self, entry: &mut Entry) {
        let (policy, old) = (self.policy, self.old);
        let mut types = vec!["hotp", "paper", "registration"];
        types.retain(|own| old.has_tokens(own));
        if !types.is_empty()
            && self.all.iter().any(|other| other.is_active && other.has("authorized", "deny_access"))
        {
            let logins = Logins { clients: Vec::new(), ..policy.logins_with(&types) };
            policy.announce(
                entry,
                "a denied login no longer uses up its code or advances the counter",
                Direction::Either,
                logins,
            );
        }
    }

    fn announce_logins_by_serial(&self, name: &str, value: &str, entry: &mut Entry) {
        let (policy, old) = (self.policy, self.old);
        let conditions = &policy.conditions.record;
        if name == "authorized"
            && old.version != Version::Since3_14
            && !(is_unrestricted(&conditions.realm) && is_unrestricted(&conditions.user))
        {
            let direction = if value == "deny_access" { Direction::MayReject } else { Direction::MayAccept };
            let logins = Logins { only_by_serial: true, ..policy.logins() };
            policy.announce(
                entry,
                "the policy now also applies if a login names only the token",
                direction,
                logins,
            );
        }
    }
}
