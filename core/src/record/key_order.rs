//! An order-preserving byte encoding of keys, used for the in-memory state.
//!
//! The encoding is never stored or sent, so it may change between versions. It consists of the variant index followed
//! by the key's string.

use std::str;

use super::{IndexKey, Key, RawStr};
use crate::record::Channel;

impl Key {
    /// Appends the key's order-preserving encoding to `out`.
    #[expect(clippy::too_many_lines, reason = "one line per kind of key")]
    pub fn write_ordered(&self, out: &mut Vec<u8>) {
        let (kind, text) = match self {
            Self::Token(serial) => (0, serial.as_str()),
            Self::Usage(serial) => (1, serial.as_str()),
            Self::Challenge(id) => (2, id.as_str()),
            Self::Realm(name) => (3, name.as_str()),
            Self::Resolver(name) => (4, name.as_str()),
            Self::Setting(key) => (5, key.as_str()),
            Self::Admin(login) => (6, login.as_str()),
            Self::Revocation(id) => (7, &**id),
            Self::ClusterSecret(name) => (8, &**name),
            Self::Reply(hash) => (9, &**hash),
            Self::AuditAnchor => (10, ""),
            Self::FormatLevel => (11, ""),
            Self::Nodes => (12, ""),
            Self::Policy(name) => (13, name.as_str()),
            Self::Provider(channel, name) => {
                out.extend([14, *channel as u8]);
                out.extend_from_slice(name.as_str().as_bytes());
                return;
            }
            Self::Message(id) => (15, id.as_str()),
            Self::ReportFloors => (16, ""),
            Self::ApiKey(name) => (17, name.as_str()),
            Self::Upgrades => (18, ""),
            Self::Session(hash) => (19, &**hash),
            Self::RadiusClient(name) => (20, name.as_str()),
            Self::CachedLogin(hash) => (21, &**hash),
            Self::ChallengeOrigin(id) => (22, id.as_str()),
            Self::Quota(owner) => (23, &**owner),
            Self::SignedOut(admin) => (24, &**admin),
            Self::PasswordHint(owner) => (25, &**owner),
            Self::LastBackup => (26, ""),
            Self::MigratedToken(serial) => (27, serial.as_str()),
            Self::MigratedAdmin(login) => (28, login.as_str()),
            Self::MigratedPolicy(name) => (29, name.as_str()),
            Self::LearnedLogins(owner) => (30, &**owner),
            Self::InvitationJob(id) => (31, &**id),
            Self::InvitationRecipients(chunk) => (32, &**chunk),
            Self::ConfigHistory => (33, ""),
            Self::ConfigChange(version) => (34, &**version),
            Self::FamiliarNetworks(owner) => (35, &**owner),
            Self::UnfamiliarFailures(serial) => (36, serial.as_str()),
            Self::LockedAttempts(serial) => (37, serial.as_str()),
            Self::SourceFailures(bucket) => (38, &**bucket),
            Self::SourceBlock(source) => (39, &**source),
            Self::Sink(name) => (40, name.as_str()),
            Self::SinkCursor(name) => (41, name.as_str()),
            Self::Notice(id) => (42, &**id),
            Self::Leavers => (43, ""),
            Self::LeaverMark(serial) => (44, serial.as_str()),
            Self::Undo(entry) => (45, &**entry),
            Self::RoleBindings => (46, ""),
            Self::SetupTokens => (47, ""),
            Self::UsedOtps(hash) => (48, &**hash),
            Self::TokenTrust(serial) => (49, serial.as_str()),
            Self::RequiredFactor(owner) => (50, &**owner),
            Self::AdminRecovery(login) => (51, login.as_str()),
            Self::AuditGaps => (52, ""),
            Self::Application(name) => (53, name.as_str()),
            Self::SinkFraming(name) => (54, name.as_str()),
            Self::OidcSubject(owner) => (55, &**owner),
            Self::SigningKeys => (56, ""),
            Self::ResolverHistory => (57, ""),
            Self::MovedAccounts(id) => (58, &**id),
            Self::ResolverLinks => (59, ""),
            Self::Blocks(owner) => (60, &**owner),
            Self::Departure(serial) => (61, serial.as_str()),
            Self::Suspensions => (62, ""),
            Self::Absence(login) => (63, &**login),
        };
        out.push(kind);
        out.extend_from_slice(text.as_bytes());
    }

    /// Decodes the output of [`Self::write_ordered`].
    #[must_use]
    #[expect(clippy::too_many_lines, reason = "one line per kind of key")]
    pub fn from_ordered_bytes(bytes: &[u8]) -> Option<Self> {
        let (kind, text) = bytes.split_first()?;
        if *kind == 14 {
            let (channel, name) = text.split_first()?;
            let channel = Channel::ALL.into_iter().find(|known| *known as u8 == *channel)?;
            return Some(Self::Provider(channel, str::from_utf8(name).ok()?.into()));
        }
        let text = str::from_utf8(text).ok()?;
        Some(match kind {
            0 => Self::Token(text.into()),
            1 => Self::Usage(text.into()),
            2 => Self::Challenge(text.into()),
            3 => Self::Realm(text.into()),
            4 => Self::Resolver(text.into()),
            5 => Self::Setting(text.into()),
            6 => Self::Admin(text.into()),
            7 => Self::Revocation(text.into()),
            8 => Self::ClusterSecret(text.into()),
            9 => Self::Reply(text.into()),
            10 => Self::AuditAnchor,
            11 => Self::FormatLevel,
            12 => Self::Nodes,
            13 => Self::Policy(text.into()),
            15 => Self::Message(text.into()),
            16 => Self::ReportFloors,
            17 => Self::ApiKey(text.into()),
            18 => Self::Upgrades,
            19 => Self::Session(text.into()),
            20 => Self::RadiusClient(text.into()),
            21 => Self::CachedLogin(text.into()),
            22 => Self::ChallengeOrigin(text.into()),
            23 => Self::Quota(text.into()),
            24 => Self::SignedOut(text.into()),
            25 => Self::PasswordHint(text.into()),
            26 => Self::LastBackup,
            27 => Self::MigratedToken(text.into()),
            28 => Self::MigratedAdmin(text.into()),
            29 => Self::MigratedPolicy(text.into()),
            30 => Self::LearnedLogins(text.into()),
            31 => Self::InvitationJob(text.into()),
            32 => Self::InvitationRecipients(text.into()),
            33 => Self::ConfigHistory,
            34 => Self::ConfigChange(text.into()),
            35 => Self::FamiliarNetworks(text.into()),
            36 => Self::UnfamiliarFailures(text.into()),
            37 => Self::LockedAttempts(text.into()),
            38 => Self::SourceFailures(text.into()),
            39 => Self::SourceBlock(text.into()),
            40 => Self::Sink(text.into()),
            41 => Self::SinkCursor(text.into()),
            42 => Self::Notice(text.into()),
            43 => Self::Leavers,
            44 => Self::LeaverMark(text.into()),
            45 => Self::Undo(text.into()),
            46 => Self::RoleBindings,
            47 => Self::SetupTokens,
            48 => Self::UsedOtps(text.into()),
            49 => Self::TokenTrust(text.into()),
            50 => Self::RequiredFactor(text.into()),
            51 => Self::AdminRecovery(text.into()),
            52 => Self::AuditGaps,
            53 => Self::Application(text.into()),
            54 => Self::SinkFraming(text.into()),
            55 => Self::OidcSubject(text.into()),
            56 => Self::SigningKeys,
            57 => Self::ResolverHistory,
            58 => Self::MovedAccounts(text.into()),
            59 => Self::ResolverLinks,
            60 => Self::Blocks(text.into()),
            61 => Self::Departure(text.into()),
            62 => Self::Suspensions,
            63 => Self::Absence(text.into()),
            _ => return None,
        })
    }
}

/// Extracts the serial from an encoded [`Key::Token`]. Returns `None` for other keys.
#[must_use]
pub fn token_serial(encoded: &[u8]) -> Option<&str> {
    str::from_utf8(encoded.strip_prefix(&[0])?).ok()
}

/// Extracts the serial from an encoded [`Key::Usage`]. Returns `None` for other keys.
#[must_use]
pub fn usage_serial(encoded: &[u8]) -> Option<RawStr<'_>> {
    encoded.strip_prefix(&[1]).map(RawStr::new)
}

impl IndexKey {
    /// Appends the encoded index key. No encoding is a prefix of another, so a record key can safely be appended.
    pub fn write_ordered(&self, out: &mut Vec<u8>) {
        match self {
            Self::Configuration => out.push(0),
            Self::TokensOfOwner(owner) => {
                out.push(1);
                write_zero_terminated(owner.resolver.as_str(), out);
                write_zero_terminated(owner.user_id.as_str(), out);
            }
            Self::TokensInRealm(realm) => {
                out.push(2);
                write_zero_terminated(realm.as_str(), out);
            }
            Self::TokensOfType(token_type) => out.extend([3, *token_type as u8]),
            Self::ChallengesOfToken(serial) => {
                out.push(4);
                write_zero_terminated(serial.as_str(), out);
            }
            Self::ChallengesOfTransaction(id) => {
                out.push(5);
                write_zero_terminated(id.as_str(), out);
            }
            Self::Admins => out.push(6),
            Self::Outbox => out.push(7),
            Self::ApiKeys => out.push(8),
            Self::TokensWithCredential(id) => {
                out.push(9);
                write_zero_terminated(id, out);
            }
            Self::SessionsOfOwner(owner) => {
                out.push(10);
                write_zero_terminated(owner.resolver.as_str(), out);
                write_zero_terminated(owner.user_id.as_str(), out);
            }
            Self::SourceBlocks => out.push(11),
            Self::Notices => out.push(12),
            Self::Undo => out.push(13),
            Self::FactorsOfLogin(login) => {
                out.push(15);
                write_zero_terminated(login, out);
            }
            Self::UndoOfOwner(owner) => {
                out.push(14);
                write_zero_terminated(owner.resolver.as_str(), out);
                write_zero_terminated(owner.user_id.as_str(), out);
            }
        }
    }
}

/// Appends a string and a zero terminator. Each byte is incremented so that the terminator sorts first, which is safe
/// because UTF-8 never uses 0xff.
fn write_zero_terminated(text: &str, out: &mut Vec<u8>) {
    out.extend(text.bytes().map(|byte| byte.saturating_add(1)));
    out.push(0);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::TokenType;
    use crate::user::Owner;

    /// Sample strings in ascending order, covering common prefixes and the lowest and highest code points.
    const SAMPLES: [&str; 8] = ["", "\0", "\0a", "a", "a\0", "ab", "b", "\u{10ffff}"];

    #[expect(clippy::too_many_lines, reason = "one line per kind of key")]
    fn keys() -> Vec<Key> {
        let text: [fn(&str) -> Key; 21] = [
            |text| Key::Token(text.into()),
            |text| Key::Usage(text.into()),
            |text| Key::Challenge(text.into()),
            |text| Key::Realm(text.into()),
            |text| Key::Resolver(text.into()),
            |text| Key::Setting(text.into()),
            |text| Key::Admin(text.into()),
            |text| Key::Revocation(text.into()),
            |text| Key::ClusterSecret(text.into()),
            |text| Key::Reply(text.into()),
            |text| Key::Policy(text.into()),
            |text| Key::Message(text.into()),
            |text| Key::ApiKey(text.into()),
            |text| Key::Session(text.into()),
            |text| Key::RadiusClient(text.into()),
            |text| Key::CachedLogin(text.into()),
            |text| Key::ChallengeOrigin(text.into()),
            |text| Key::Quota(text.into()),
            |text| Key::SignedOut(text.into()),
            |text| Key::PasswordHint(text.into()),
            |text| Key::Provider(Channel::Email, text.into()),
        ];
        let mut all: Vec<Key> = text.iter().flat_map(|key| SAMPLES.map(key)).collect();
        all.extend(Channel::ALL.map(|channel| Key::Provider(channel, "x".into())));
        all.extend([
            Key::AuditAnchor,
            Key::AuditGaps,
            Key::FormatLevel,
            Key::Nodes,
            Key::RoleBindings,
            Key::SetupTokens,
            Key::ReportFloors,
            Key::Application("a".into()),
            Key::Sink("a".into()),
            Key::SinkCursor("a".into()),
            Key::SinkFraming("a".into()),
            Key::OidcSubject("a".into()),
            Key::SigningKeys,
            Key::ResolverHistory,
            Key::MovedAccounts("a".into()),
            Key::ResolverLinks,
            Key::Blocks("a".into()),
            Key::Departure("a".into()),
            Key::Suspensions,
            Key::Absence("a".into()),
            Key::ConfigHistory,
            Key::ConfigChange("1".into()),
            Key::Upgrades,
            Key::Notice("a".into()),
            Key::Leavers,
            Key::LeaverMark("a".into()),
            Key::TokenTrust("a".into()),
            Key::RequiredFactor("a".into()),
            Key::AdminRecovery("a".into()),
            Key::Undo("a".into()),
            Key::UsedOtps("a".into()),
            Key::LastBackup,
            Key::InvitationJob("1".into()),
            Key::InvitationRecipients("1/0".into()),
            Key::MigratedToken("a".into()),
            Key::MigratedAdmin("a".into()),
            Key::MigratedPolicy("a".into()),
            Key::LearnedLogins("a".into()),
            Key::FamiliarNetworks("a".into()),
            Key::UnfamiliarFailures("a".into()),
            Key::LockedAttempts("a".into()),
            Key::SourceFailures("a".into()),
            Key::SourceBlock("a".into()),
        ]);
        all
    }

    #[test]
    fn encoding_preserves_order_and_round_trips() {
        let ordered = |key: &Key| {
            let mut bytes = Vec::new();
            key.write_ordered(&mut bytes);
            bytes
        };
        let keys = keys();
        for a in &keys {
            assert_eq!(Key::from_ordered_bytes(&ordered(a)).as_ref(), Some(a));
            let token = token_serial(&ordered(a)).map(|serial| Key::Token(serial.into()));
            assert_eq!(token.as_ref(), Some(a).filter(|key| matches!(key, Key::Token(_))));
            let usage = usage_serial(&ordered(a)).map(|serial| Key::Usage(serial.as_str().into()));
            assert_eq!(usage.as_ref(), Some(a).filter(|key| matches!(key, Key::Usage(_))));
            for b in &keys {
                assert_eq!(ordered(a).cmp(&ordered(b)), a.cmp(b), "{a:?} {b:?}");
            }
        }
        for bad in [&[][..], &[200], &[0, 0xff], &[14], &[14, 9, b'x']] {
            assert_eq!(Key::from_ordered_bytes(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn index_entry_encoding_preserves_order() {
        let mut indexes =
            vec![IndexKey::Configuration, IndexKey::Admins, IndexKey::Outbox, IndexKey::ApiKeys];
        indexes.extend(TokenType::ALL.iter().copied().map(IndexKey::TokensOfType));
        for text in SAMPLES {
            indexes.push(IndexKey::TokensInRealm(text.into()));
            indexes.push(IndexKey::ChallengesOfToken(text.into()));
            indexes.push(IndexKey::ChallengesOfTransaction(text.into()));
            indexes.push(IndexKey::TokensWithCredential(text.into()));
            for user in SAMPLES {
                indexes.push(IndexKey::TokensOfOwner(Owner { resolver: text.into(), user_id: user.into() }));
            }
        }
        let members: Vec<(IndexKey, Key)> = indexes
            .iter()
            .flat_map(|index| ["", "\0", "z"].map(|serial| (index.clone(), Key::Token(serial.into()))))
            .collect();
        let ordered = |(index, key): &(IndexKey, Key)| {
            let mut bytes = Vec::new();
            index.write_ordered(&mut bytes);
            key.write_ordered(&mut bytes);
            bytes
        };
        for a in &members {
            for b in &members {
                assert_eq!(ordered(a).cmp(&ordered(b)), a.cmp(b), "{a:?} {b:?}");
            }
        }
    }
}
