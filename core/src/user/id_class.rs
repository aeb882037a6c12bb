//! What a user ID says about its holder.

use super::UserId;

/// Shorter IDs, such as Unix UIDs and row numbers, collide across directories.
const UNIQUE_LENGTH: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdClass {
    /// It means the same entry in every resolver.
    pub is_unique: bool,
    /// A DN or an address: it changes when its holder moves, and passes to the next holder of the name.
    pub is_name: bool,
    /// It is never given to another person.
    pub is_permanent: bool,
}

impl IdClass {
    #[must_use]
    pub fn of(id: &str) -> Self {
        let groups = id.trim_matches(['{', '}']).split('-');
        let has_lengths = |lengths: &[usize]| groups.clone().map(str::len).eq(lengths.iter().copied());
        // The second form is the nsUniqueId of 389 Directory Server.
        let is_uuid = (has_lengths(&[8, 4, 4, 4, 12]) || has_lengths(&[8, 8, 8, 8]))
            && groups.clone().flat_map(str::bytes).all(|byte| byte.is_ascii_hexdigit());
        Self {
            is_unique: id.len() >= UNIQUE_LENGTH,
            is_name: id.contains(['=', ',', '@']),
            is_permanent: is_uuid,
        }
    }
}

impl UserId {
    #[must_use]
    pub fn class(&self) -> IdClass {
        IdClass::of(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::IdClass;

    #[test]
    fn ids_are_classified_by_their_form() {
        for (id, is_unique, is_name, is_permanent) in [
            ("1001", false, false, false),
            ("0123456789abcde", false, false, false),
            ("0123456789abcdef", true, false, false),
            ("a@b.example", false, true, false),
            ("uid=anna,dc=example", true, true, false),
            ("{597AE2F6-16A6-1027-98F4-D28B5365DC14}", true, false, true),
            ("66446001-1dd211b2-66225011-2ee211db", true, false, true),
            ("597ae2f6-16a6-1027-98f4-d28b5365dc1x", true, false, false),
        ] {
            assert_eq!(IdClass::of(id), IdClass { is_unique, is_name, is_permanent }, "{id}");
        }
    }
}
