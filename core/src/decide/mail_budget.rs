//! The share of an email provider that invitations and notices may use. The rest of the mailbox's quota is left to OTPs.
//!
//! Sent emails are counted in one record per provider and minute, which keeps writes small and expires by itself.

use serde_json::Value;

use crate::configuration::fields::provider::{BACKGROUND_PER_DAY, BACKGROUND_PER_MINUTE};
use crate::decide::prelude::*;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::message::{ProviderRef, Urgency};
use crate::secret::Keyring;
use crate::user::ProviderName;

const DAY_SECONDS: u64 = 86_400;
const EXCHANGE_ONLINE_HOSTS: [&str; 4] =
    ["smtp.office365.com", "smtp-legacy.office365.com", "outlook.office365.com", "smtp.office365.us"];
/// Exchange Online allows a mailbox 30 messages a minute and 10,000 recipients a day.
const EXCHANGE_ONLINE: Budget = Budget { per_minute: 15, per_day: 6000 };

/// Zero means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Budget {
    pub per_minute: u16,
    pub per_day: u16,
}

impl Budget {
    /// A provider with unreadable settings has no limit, because it cannot send either.
    #[must_use]
    pub fn of(provider: &ProviderRef, keyring: &Keyring) -> Self {
        let context = provider_encryption_context(Channel::Email, &provider.name);
        let opened = keyring.open(Purpose::Provider, &context, &provider.definition.config).ok();
        let config: Option<Value> = opened.and_then(|json| serde_json::from_slice(&json).ok());
        Self::from_config(&config.unwrap_or_default())
    }

    /// Saving a provider rejects a budget that is not a `u16`, so only an empty one gets the default.
    fn from_config(config: &Value) -> Self {
        let server = config.get("SMTP_SERVER").and_then(Value::as_str).unwrap_or_default();
        let host = server.split(':').next().unwrap_or_default().trim().trim_end_matches('.');
        let is_exchange = EXCHANGE_ONLINE_HOSTS.iter().any(|known| known.eq_ignore_ascii_case(host));
        let default = if is_exchange { EXCHANGE_ONLINE } else { Self::default() };
        let number = |key: &str| -> Option<u16> {
            let value = config.get(key)?;
            value.as_u64().or_else(|| value.as_str()?.trim().parse().ok())?.try_into().ok()
        };
        Self {
            per_minute: number(BACKGROUND_PER_MINUTE.key).unwrap_or(default.per_minute),
            per_day: number(BACKGROUND_PER_DAY.key).unwrap_or(default.per_day),
        }
    }

    /// Returns when the daily budget has room again, or `None` if it has room now.
    #[must_use]
    pub fn exhausted_until(
        self,
        state: &dyn StateRead,
        provider: &ProviderName,
        urgency: Urgency,
        now: UnixMillis,
    ) -> Option<UnixMillis> {
        if self.per_day == 0 {
            return None;
        }
        let reserve = if urgency == Urgency::Bulk { self.per_day / 10 } else { 0 };
        let limit = usize::from(self.per_day - reserve);
        // There is room once the oldest of the last `limit` emails is a day old.
        let until = send_times(state, provider).iter().nth_back(limit - 1)?.plus_seconds(DAY_SECONDS);
        (now < until).then_some(until)
    }
}

/// Returns when each counted email was sent, oldest first.
fn send_times(state: &dyn StateRead, provider: &ProviderName) -> Vec<UnixMillis> {
    let last = key(provider, UnixMillis(u64::MAX));
    let minutes = state.records(key(provider, UnixMillis(0))).take_while(|(key, _)| *key <= last);
    minutes.flat_map(|(_, minute)| Arc::unwrap_or_clone(minute).messages).collect()
}

fn key(provider: &ProviderName, at: UnixMillis) -> key::Quota {
    key::Quota(format!("provider {provider} {:016x}", at.seconds() / 60).into())
}

/// Counts an email that the provider has accepted against its daily budget.
#[derive(Clone, Debug)]
pub struct CountEmail(pub ProviderName);

impl Request for CountEmail {
    type Reply = ();

    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (key, now) = (key(&self.0, cx.facts.now), cx.facts.now);
        let mut minute = Arc::unwrap_or_clone(cx.view.get(&key).unwrap_or_default());
        minute.messages.push(now);
        minute.expires_at = now.plus_seconds(DAY_SECONDS);
        cx.view.put(key, minute);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::decide::test_state::TestState;

    #[test]
    fn only_exchange_online_has_a_budget_by_default() {
        for (config, per_minute, per_day) in [
            (json!({"SMTP_SERVER": "mail.example"}), 0, 0),
            (json!({"SMTP_SERVER": "SMTP.Office365.com:587", "BACKGROUND_PER_DAY": ""}), 15, 6000),
            (json!({"SMTP_SERVER": "smtp.office365.com", "BACKGROUND_PER_MINUTE": 0}), 0, 6000),
            (json!({"BACKGROUND_PER_MINUTE": "7", "BACKGROUND_PER_DAY": 90}), 7, 90),
        ] {
            assert_eq!(Budget::from_config(&config), Budget { per_minute, per_day }, "{config}");
        }
    }

    #[test]
    fn the_daily_budget_covers_the_last_24_hours_and_keeps_a_reserve() {
        let mut state = TestState::new();
        let start = state.now;
        let waits = |state: &TestState, name: &str| {
            [Urgency::Bulk, Urgency::Urgent].map(|urgency| {
                let until = Budget { per_minute: 0, per_day: 10 }.exhausted_until(
                    state,
                    &name.into(),
                    urgency,
                    state.now,
                );
                until.map(|until| until.seconds() - start.seconds())
            })
        };
        for sent in 0..10 {
            assert_eq!(waits(&state, "mail2"), [(sent == 9).then_some(86_400), None]);
            state.now = start.plus_seconds(sent * 25);
            state.run(&CountEmail("mail2".into())).unwrap();
        }
        assert_eq!(waits(&state, "mail2"), [Some(86_425), Some(86_400)]);
        assert_eq!(waits(&state, "mail"), [None, None]);
        state.now = start.plus_seconds(86_400);
        assert_eq!(waits(&state, "mail2"), [Some(86_425), None]);
    }
}
