//! Reads serials from the in-memory encoding of keys, and encodes index keys in the same order-preserving way.

use super::{IndexKey, RawStr};

/// Extracts the serial from an encoded [`super::Key::Token`]. Returns `None` for other keys.
#[must_use]
pub fn token_serial(encoded: &[u8]) -> Option<&str> {
    str::from_utf8(encoded.strip_prefix(&[0])?).ok()
}

/// Extracts the serial from an encoded [`super::Key::Usage`]. Returns `None` for other keys.
#[must_use]
pub fn usage_serial(encoded: &[u8]) -> Option<RawStr<'_>> {
    encoded.strip_prefix(&[1]).map(RawStr::new)
}

impl IndexKey {
    /// Appends the encoded index key. No encoding is a prefix of another, so a record key can safely be appended.
    pub fn write_ordered(&self, out: &mut Vec<u8>) {
        let (kind, texts): (u8, &[&str]) = match self {
            Self::Configuration => (0, &[]),
            Self::TokensOfOwner(owner) => (1, &[owner.resolver.as_str(), owner.user_id.as_str()]),
            Self::TokensInRealm(realm) => (2, &[realm.as_str()]),
            Self::TokensOfType(token_type) => return out.extend([3, *token_type as u8]),
            Self::ChallengesOfToken(serial) => (4, &[serial.as_str()]),
            Self::ChallengesOfTransaction(id) => (5, &[id.as_str()]),
            Self::Admins => (6, &[]),
            Self::Outbox => (7, &[]),
            Self::ApiKeys => (8, &[]),
            Self::TokensWithCredential(id) => (9, &[&**id]),
            Self::SessionsOfOwner(owner) => (10, &[owner.resolver.as_str(), owner.user_id.as_str()]),
            Self::SourceBlocks => (11, &[]),
            Self::Notices => (12, &[]),
            Self::Undo => (13, &[]),
            Self::UndoOfOwner(owner) => (14, &[owner.resolver.as_str(), owner.user_id.as_str()]),
            Self::FactorsOfLogin(login) => (15, &[&**login]),
        };
        out.push(kind);
        for text in texts {
            // Each byte is incremented so that the terminator sorts first, which is safe because UTF-8 never uses 0xff.
            out.extend(text.bytes().map(|byte| byte.saturating_add(1)));
            out.push(0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{Channel, Key, TokenType};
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
