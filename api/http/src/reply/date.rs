//! Dates in HTTP format.

use tessera_core::time::UnixMillis;

/// Formats an RFC 1123 date: `Sat, 21 Nov 2026 20:30:16 GMT`.
pub fn http_date(at: UnixMillis) -> String {
    at.format("%a, %d %b %Y %T GMT")
}
