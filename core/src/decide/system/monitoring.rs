//! `/monitoring`: token, user and configuration statistics.

use super::settings::flat_config;
use super::subscription::{ShowSubscription, Subscription};
use crate::decide::directory::user_listing::list_users;
use crate::decide::person::factor::stored_awaits_setup;
use crate::decide::prelude::*;
use crate::decide::reports::token_counts::{
    Counts, TokenCounter, TokenStatus, for_each_token_in_realm, is_in_realm,
};
use crate::decide::rights::{require, visible_realms};
use crate::policy::catalogue::access::{ACTIVE_USERS, CONFIG, LICENSE, STORAGE_ENCRYPTION, TOKENS, USERINFO};
use crate::record::OwnerHead;

/// `monitoring/tokens`: counts tokens by status.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CountTokens {
    /// The raw `realms` parameter.
    pub realms: String,
    /// The `status` parameter: a comma-separated list of states. Token and user totals are always included.
    pub status: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TokenStats {
    /// Totals across all realms. A token in several realms is counted once.
    pub summary: Counts,
    pub realms: Vec<(RealmName, Counts)>,
    /// How many of the inactive tokens await their setup, by realm and in total.
    pub pending: BTreeMap<RealmName, u64>,
    pub pending_total: u64,
}

/// Parses a comma-separated list of statuses, skipping contradictory ones.
pub fn parse_statuses(text: &str) -> Result<BTreeSet<TokenStatus>, Refusal> {
    let words = text.split(',').map(str::trim).filter(|word| !word.is_empty());
    words
        .filter(|word| !TokenStatus::is_contradictory(word))
        .map(|word| {
            TokenStatus::parse(word).ok_or_else(|| {
                let problem = format!(
                    "unknown status '{word}'; expected total, total users, active, inactive, assigned, \
                     unassigned, or two of the last four joined by &"
                );
                Refusal::invalid("status", problem)
            })
        })
        .collect()
}

impl Request for CountTokens {
    type Reply = TokenStats;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<TokenStats, Stop> {
        let realms = visible_realms(cx, &TOKENS, &self.realms)?;
        let mut requested = parse_statuses(&self.status)?;
        requested.extend([TokenStatus::TOTAL, TokenStatus::USERS]);
        let mut summary = TokenCounter::default();
        let mut tallies: Vec<(RealmName, TokenCounter)> =
            realms.into_iter().map(|realm| (realm, TokenCounter::default())).collect();
        let (state, mut pending, mut pending_total) = (cx.view.untracked_state(), BTreeMap::new(), 0);
        state.for_each_token(|serial, token| {
            let awaits_setup = stored_awaits_setup(state, serial, token);
            let is_pending = awaits_setup && !token.active;
            let mut counted = false;
            for (realm, tally) in &mut tallies {
                if is_in_realm(token, realm) {
                    tally.add(&requested, token, awaits_setup);
                    if is_pending {
                        *pending.entry(realm.clone()).or_default() += 1;
                    }
                    counted = true;
                }
            }
            if counted {
                summary.add(&requested, token, awaits_setup);
                pending_total += u64::from(is_pending);
            }
        });
        cx.audit.success = true;
        let realms = tallies.into_iter().map(|(realm, tally)| (realm, tally.counts(&requested))).collect();
        Ok(TokenStats { summary: summary.counts(&requested), realms, pending, pending_total })
    }
}

/// `monitoring/config`: counts configuration entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CountConfig;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfigStats {
    pub now: UnixMillis,
    /// Number of entries that `system/getConfig` returns.
    pub total: usize,
    pub ldap: usize,
    /// SQL resolvers, including those for local administrators and imported users.
    pub sql_resolvers: usize,
    pub passwd_resolvers: usize,
    pub policies: usize,
    pub realms: usize,
    /// Entries that are not part of a resolver, policy or realm. LinOTP calls this `netto`.
    pub settings: usize,
}

impl Request for CountConfig {
    type Reply = ConfigStats;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ConfigStats, Stop> {
        require(cx, &CONFIG)?;
        let configuration = cx.view.configuration();
        let count_of =
            |kind| configuration.resolvers.values().filter(|resolver| resolver.kind == kind).count();
        cx.audit.success = true;
        Ok(ConfigStats {
            now: cx.facts.now,
            total: flat_config(&configuration).len(),
            ldap: count_of(ResolverKind::Ldap),
            sql_resolvers: count_of(ResolverKind::Sql),
            passwd_resolvers: count_of(ResolverKind::Passwd),
            policies: configuration.policies.iter().count(),
            realms: configuration.realms.len(),
            settings: configuration.settings.iter().count(),
        })
    }
}

/// `monitoring/storageEncryption`: checks that secrets are encrypted at rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckEncryption;

impl Request for CheckEncryption {
    type Reply = bool;
    const NEEDS_READ_BARRIER: bool = true;

    /// Encrypts a test value twice in memory, and checks that the ciphertexts differ and that decryption works.
    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        const PLAINTEXT: &[u8] = b"testkey";
        require(cx, &STORAGE_ENCRYPTION)?;
        let keyring = cx.facts.keyring;
        let [first, second] = [cx.random.bytes(), cx.random.bytes()]
            .map(|nonce| keyring.seal(Purpose::Setting, "testkey", PLAINTEXT, nonce));
        let (first, second) = (first?, second?);
        let decrypted = keyring.open(Purpose::Setting, "testkey", &first)?;
        let passed = first.ciphertext != second.ciphertext
            && *first.ciphertext != *PLAINTEXT
            && *decrypted == *PLAINTEXT;
        cx.audit.success = passed;
        Ok(passed)
    }
}

/// `monitoring/license`: reports subscription usage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckLicense;

impl Request for CheckLicense {
    type Reply = Option<Subscription>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        require(cx, &LICENSE)?;
        ShowSubscription.decide(cx)
    }
}

/// User counts by realm and resolver.
pub type UserCounts = Vec<(RealmName, BTreeMap<String, u64>)>;

/// `monitoring/userinfo`: counts the users of each realm's resolvers. Fails if one of them is unavailable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CountUsers {
    /// The raw `realms` parameter.
    pub realms: String,
}

impl Request for CountUsers {
    type Reply = UserCounts;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<UserCounts, Stop> {
        let visible = visible_realms(cx, &USERINFO, &self.realms)?;
        let configuration = cx.view.configuration();
        let mut counts = UserCounts::new();
        for name in visible {
            let Some(realm) = configuration.realms.get(&name) else { continue };
            let mut resolvers = BTreeMap::new();
            for spec in &realm.resolvers {
                let users = list_users(cx, spec, &[])?.needed_to("count users")?;
                resolvers.insert(name_of(spec).to_owned(), u64::try_from(users.len()).unwrap_or(u64::MAX));
            }
            counts.push((name, resolvers));
        }
        cx.audit.success = true;
        Ok(counts)
    }
}

/// `monitoring/activeUsers`: counts the users who have an active token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CountActiveUsers {
    /// The raw `realms` parameter.
    pub realms: String,
}

impl Request for CountActiveUsers {
    /// Counts by realm and resolver, and the total number of distinct users.
    type Reply = (UserCounts, u64);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let visible = visible_realms(cx, &ACTIVE_USERS, &self.realms)?;
        let state = cx.view.untracked_state();
        let mut all_owners: BTreeSet<Owner> = BTreeSet::new();
        let mut counts = UserCounts::new();
        for realm in visible {
            let mut owners: BTreeSet<Owner> = BTreeSet::new();
            for_each_token_in_realm(state, &realm, &mut |_, token| {
                owners.extend(token.owner.filter(|_| token.active).map(OwnerHead::to_owner));
            });
            let mut resolvers: BTreeMap<String, u64> = BTreeMap::new();
            for owner in &owners {
                *resolvers.entry(name_of(&owner.resolver).to_owned()).or_default() += 1;
            }
            counts.push((realm, resolvers));
            all_owners.append(&mut owners);
        }
        cx.audit.success = true;
        Ok((counts, u64::try_from(all_owners.len()).unwrap_or(u64::MAX)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_token;
    use crate::decide::test_state::TestState;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "H1", Some(("staff", "u1")), &["corp", "lab"]);
        add_token(&mut state, "H2", Some(("staff", "u1")), &["corp"]);
        add_token(&mut state, "H3", None, &["lab"]);
        add_token(&mut state, "H4", None, &[]);
        state.change_token("H2", |token| token.active = false);
        state
    }

    fn named_counts(counts: &Counts) -> Vec<(&'static str, u64)> {
        counts.iter().map(|(status, count)| (status.name(), *count)).collect()
    }

    #[test]
    fn a_token_in_two_realms_counts_once_in_the_summary() {
        let mut state = state();
        let request =
            CountTokens { realms: "corp,lab,nowhere".to_owned(), status: "unassigned&active".to_owned() };
        let found = state.run(&request).unwrap();
        assert_eq!(
            named_counts(&found.summary),
            [("total", 3), ("active&unassigned", 1), ("total users", 1)]
        );
        let realms: Vec<_> =
            found.realms.iter().map(|(realm, counts)| (realm.as_str(), named_counts(counts))).collect();
        assert_eq!(
            realms,
            [
                ("corp", vec![("total", 2), ("active&unassigned", 0), ("total users", 1)]),
                ("lab", vec![("total", 2), ("active&unassigned", 1), ("total users", 1)]),
            ]
        );
        let all = state.run(&CountTokens { realms: "*".to_owned(), ..CountTokens::default() }).unwrap();
        assert_eq!(named_counts(&all.summary), [("total", 4), ("total users", 1)]);
        assert_eq!(all.realms.last().map(|(realm, _)| realm.as_str()), Some("/:no realm:/"));
        assert!(state.run(&CountTokens { status: "lost".to_owned(), ..CountTokens::default() }).is_err());
        let unknown = CountTokens { realms: "nowhere".to_owned(), ..CountTokens::default() };
        assert!(matches!(state.run(&unknown), Err(Refusal::NotAllowed(_))));
    }

    /// LinOTP combines the statuses with AND, so no token matches a contradictory pair.
    #[test]
    fn contradictory_statuses_are_ignored() {
        for status in ["assigned&unassigned", "active & inactive&assigned"] {
            assert!(TokenStatus::is_contradictory(status), "{status}");
            let request = CountTokens { realms: "corp".to_owned(), status: status.to_owned() };
            let summary = state().run(&request).unwrap().summary;
            assert_eq!(named_counts(&summary), [("total", 2), ("total users", 1)], "{status}");
        }
        for status in ["active&assigned", "active&active", "lost&active&inactive", "total", ""] {
            assert!(!TokenStatus::is_contradictory(status), "{status}");
        }
    }

    #[test]
    fn users_with_an_active_token_are_counted_once() {
        let (realms, total) = state().run(&CountActiveUsers::default()).unwrap();
        let staff = || BTreeMap::from([("staff".to_owned(), 1)]);
        assert_eq!(realms, [(RealmName::from("corp"), staff()), (RealmName::from("lab"), staff())]);
        assert_eq!(total, 1);
    }

    #[test]
    fn users_are_counted_by_resolver() {
        let realms = state().run(&CountUsers { realms: "corp".to_owned() }).unwrap();
        assert_eq!(realms, [(RealmName::from("corp"), BTreeMap::from([("staff".to_owned(), 2)]))]);
    }

    #[test]
    fn encryption_self_test_passes() {
        assert_eq!(state().run(&CheckEncryption), Ok(true));
    }
}
