//! Bounds the nesting of LDAP filters, because the library that parses them recurses once per level.

const DEPTH_MAX: usize = 32;

/// # Errors
/// Describes the problem if the filter is nested too deeply.
pub fn check_depth(filter: &str) -> Result<(), &'static str> {
    // Parentheses in values are escaped (RFC 4515, section 3).
    let depth = filter.bytes().try_fold(0_usize, |depth, byte| match byte {
        b'(' => (depth < DEPTH_MAX).then_some(depth + 1),
        b')' => Some(depth.saturating_sub(1)),
        _ => Some(depth),
    });
    depth.map(drop).ok_or("must not have more than 32 levels of parentheses")
}
