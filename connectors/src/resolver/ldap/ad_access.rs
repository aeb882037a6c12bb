//! Tells an empty `memberOf` from a hidden one, which Active Directory's replies do not.
//!
//! This is no full access check. A wrong "no" only costs a search, so every doubt is a "no".

use ldap3::controls::RawControl;

pub(super) const SECURITY_DESCRIPTOR: &str = "nTSecurityDescriptor";

/// The schema GUID bf967991-0de6-11d0-a285-00aa003049e2.
const MEMBER_OF_GUID: &[u8; 16] = b"\x91\x79\x96\xbf\xe6\x0d\xd0\x11\xa2\x85\x00\xaa\x00\x30\x49\xe2";
/// The start of S-1-5-21-x-y-z-RID.
pub(super) const DOMAIN_SID_PREFIX: &[u8] = &[1, 5, 0, 0, 0, 0, 0, 5, 21, 0, 0, 0];

const ALLOWED: u8 = 0;
const DENIED: u8 = 1;
const ALLOWED_OBJECT: u8 = 5;
const DENIED_OBJECT: u8 = 6;
const INHERIT_ONLY: u8 = 0x08;
const HAS_OBJECT_TYPE: u8 = 0x01;
const HAS_INHERITED_OBJECT_TYPE: u8 = 0x02;
const READ_PROPERTY: u32 = 0x10;
const GENERIC_READ_OR_ALL: u32 = 0x9000_0000;

/// Requests only the DACL of security descriptors, because the whole descriptor needs a privilege.
pub(super) fn dacl_control() -> RawControl {
    RawControl { ctype: "1.2.840.113556.1.4.801".to_owned(), crit: false, val: Some(vec![0x30, 3, 2, 1, 4]) }
}

/// Returns true if the descriptor certainly lets an account with these SIDs read `memberOf`.
pub(super) fn shows_member_of(descriptor: &[u8], account: &[Vec<u8>]) -> bool {
    let is_own = |ace: &Ace<'_>| account.iter().any(|sid| ace.trustee.starts_with(sid));
    let grants = |ace: &Ace<'_>| {
        !ace.is_denial
            && ace.mask & READ_PROPERTY != 0
            && ace.object_type.is_none_or(|guid| guid == MEMBER_OF_GUID)
            && is_own(ace)
    };
    // Any object type may be a class or property set that covers the attribute. Well-known SIDs such as SELF apply
    // without being among the account's.
    let may_deny = |ace: &Ace<'_>| {
        ace.is_denial
            && ace.mask & (READ_PROPERTY | GENERIC_READ_OR_ALL) != 0
            && (is_own(ace) || !ace.trustee.starts_with(DOMAIN_SID_PREFIX))
    };
    effective_aces(descriptor).is_some_and(|aces| aces.iter().any(grants) && !aces.iter().any(may_deny))
}

/// An access control entry (MS-DTYP 2.4.4).
struct Ace<'a> {
    is_denial: bool,
    mask: u32,
    object_type: Option<&'a [u8; 16]>,
    /// A SID, possibly followed by padding.
    trustee: &'a [u8],
}

impl<'a> Ace<'a> {
    fn parse(kind: u8, mut body: &'a [u8]) -> Option<Self> {
        let mask = u32::from_le_bytes(*take(&mut body)?);
        let [flags, ..] = match kind {
            ALLOWED | DENIED => [0; 4],
            ALLOWED_OBJECT | DENIED_OBJECT => *take::<4>(&mut body)?,
            _ => return None,
        };
        let object_type = if flags & HAS_OBJECT_TYPE == 0 { None } else { Some(take(&mut body)?) };
        if flags & HAS_INHERITED_OBJECT_TYPE != 0 {
            take::<16>(&mut body)?;
        }
        Some(Self { is_denial: matches!(kind, DENIED | DENIED_OBJECT), mask, object_type, trustee: body })
    }
}

/// Reads the DACL of a self-relative descriptor (MS-DTYP 2.4.5 and 2.4.6).
fn effective_aces(descriptor: &[u8]) -> Option<Vec<Ace<'_>>> {
    let offset = u32::from_le_bytes(*descriptor.first_chunk::<20>()?.last_chunk()?);
    let mut rest = descriptor.get(usize::try_from(offset).ok().filter(|offset| *offset != 0)?..)?;
    let [_, _, _, _, count @ .., _, _] = *take::<8>(&mut rest)?;
    let mut aces = Vec::new();
    for _ in 0..u16::from_le_bytes(count) {
        let [kind, flags, size @ ..] = *take::<4>(&mut rest)?;
        let (body, next) = rest.split_at_checked(usize::from(u16::from_le_bytes(size)).checked_sub(4)?)?;
        if flags & INHERIT_ONLY == 0 {
            aces.push(Ace::parse(kind, body)?);
        }
        rest = next;
    }
    Some(aces)
}

fn take<'a, const N: usize>(input: &mut &'a [u8]) -> Option<&'a [u8; N]> {
    let (first, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Samba's `ndr_pack` encoded the descriptors from the SDDL in the comments.
    #[test]
    fn only_an_uncontested_grant_shows_member_of() {
        let decode = |text: &str| data_encoding::BASE64.decode(text.as_bytes()).unwrap();
        // AU and DU.
        let account = ["AQEAAAAAAAULAAAA", "AQUAAAAAAAUVAAAAAQAAAAIAAAADAAAAAQIAAA=="].map(decode);
        for (text, expected) in [
            // (A;;RP;;;AU)
            ("AQAEgAAAAAAAAAAAAAAAABQAAAAEABwAAQAAAAAAFAAQAAAAAQEAAAAAAAULAAAA", true),
            // (OA;;RP;memberOf;;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEADAAAQAAAAUAKAAQAAAAAQAAAJF5lr/mDdARooUAqgAwSeIBAQAAAAAABQsAAAA=",
                true,
            ),
            // (OA;CIID;RP;;user;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEADAAAQAAAAUSKAAQAAAAAgAAALp6lr/mDdARooUAqgAwSeIBAQAAAAAABQsAAAA=",
                true,
            ),
            // (D;;WP;;;AU)(A;;RP;;;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEADAAAgAAAAEAFAAgAAAAAQEAAAAAAAULAAAAAAAUABAAAAABAQAAAAAABQsAAAA=",
                true,
            ),
            // (D;;RP;;;DG)(A;;RP;;;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEAEAAAgAAAAEAJAAQAAAAAQUAAAAAAAUVAAAAAQAAAAIAAAADAAAAAgIAAAAAFAAQAAAAAQEAAAAAAAULAAAA",
                true,
            ),
            // (A;;RC;;;AU)
            ("AQAEgAAAAAAAAAAAAAAAABQAAAAEABwAAQAAAAAAFAAAAAIAAQEAAAAAAAULAAAA", false),
            // (A;;RP;;;DA)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEACwAAQAAAAAAJAAQAAAAAQUAAAAAAAUVAAAAAQAAAAIAAAADAAAAAAIAAA==",
                false,
            ),
            // (A;CIIO;RP;;;AU)
            ("AQAEgAAAAAAAAAAAAAAAABQAAAAEABwAAQAAAAAKFAAQAAAAAQEAAAAAAAULAAAA", false),
            // (OA;;RP;tokenGroups;;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEADAAAQAAAAUAKAAQAAAAAQAAAG2exrfHLNIRhU4AoMmD9ggBAQAAAAAABQsAAAA=",
                false,
            ),
            // (OD;;RP;memberOf;;DU)(A;;RP;;;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEAFQAAgAAAAYAOAAQAAAAAQAAAJF5lr/mDdARooUAqgAwSeIBBQAAAAAABRUAAAABAAAAAgAAAAMAAAABAgAAAAAUABAAAAABAQAAAAAABQsAAAA=",
                false,
            ),
            // (D;;RP;;;PS)(A;;RP;;;AU)
            (
                "AQAEgAAAAAAAAAAAAAAAABQAAAAEADAAAgAAAAEAFAAQAAAAAQEAAAAAAAUKAAAAAAAUABAAAAABAQAAAAAABQsAAAA=",
                false,
            ),
        ] {
            let mut descriptor = decode(text);
            assert_eq!(shows_member_of(&descriptor, &account), expected, "{text}");
            while descriptor.pop().is_some() {
                assert!(!shows_member_of(&descriptor, &account), "{text}");
            }
        }
    }
}
