//! Audit rows of a realistic size and variety.

use tessera_core::audit::{AuditLogRow, AuditRowV1};

const USERS: u64 = 50_000;

/// Generates a row: a login by one of many users or, every 50th row, an administrator's request.
pub(crate) fn row(number: u64, at: tessera_core::time::UnixMillis) -> AuditLogRow {
    let user = number.wrapping_mul(7919) % USERS;
    let (action, administrator) = match number % 50 {
        0 => ("admin/init", format!("admin{}@linotp_admins (LinOTP_local_admins)", number / 50 % 5)),
        _ => ("validate/check", String::new()),
    };
    AuditLogRow::Audit(AuditRowV1 {
        at,
        action: action.into(),
        success: !number.is_multiple_of(11),
        serial: format!("HOTP{user:08X}").into(),
        token_type: "HMAC".into(),
        user: format!("user{user}").into(),
        realm: format!("realm{}", user % 20).into(),
        administrator: administrator.into(),
        action_detail: format!("user 'user{user}'@'realm{}' successfully authenticated.", user % 20).into(),
        server: "node-1".into(),
        client: format!("192.0.2.{}", number % 200).into(),
        request_id: format!("{number:016x}").into(),
        ..AuditRowV1::default()
    })
}
