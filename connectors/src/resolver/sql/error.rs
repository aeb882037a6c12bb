//! Database errors, worded for administrators.

use sqlx::mysql::MySqlDatabaseError;
use sqlx::sqlite::SqliteError;
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};

use crate::resolver::failure_cause::{io_failure, tls_cause};

/// A failed database operation. The messages are for administrators and never contain a password.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum DatabaseError {
    #[error("{0}")]
    Unreachable(ResolverFailure),
    /// The connection works, but the table or the SQL filter condition is invalid.
    #[error("{0}")]
    Unusable(ResolverFailure),
}

impl DatabaseError {
    pub(super) fn invalid(problem: String) -> Self {
        Self::Unusable(ResolverFailure::other(problem))
    }

    pub(super) fn failure_cause(&self) -> FailureCause {
        let (Self::Unreachable(failure) | Self::Unusable(failure)) = self;
        failure.cause.clone()
    }
}

/// Describes and classifies a driver's error.
pub(super) fn to_failure(error: &sqlx::Error) -> ResolverFailure {
    if let sqlx::Error::Io(source) = error {
        let is_tls = source.get_ref().is_some_and(|inner| inner.is::<rustls::Error>());
        return if is_tls { with_tls_advice(io_failure(source)) } else { io_failure(source) };
    }
    if let sqlx::Error::Database(db_error) = error {
        return ResolverFailure::new(database_cause(&**db_error), db_error.message());
    }
    let text = error.to_string();
    if text.contains("RSA auth") {
        return ResolverFailure::other(
            "the server accepts this account's password only over encrypted connections",
        );
    }
    if let sqlx::Error::Tls(source) = error {
        let cause = source.downcast_ref().map_or(FailureCause::TlsFailed, tls_cause);
        return with_tls_advice(ResolverFailure::new(cause, text));
    }
    ResolverFailure::other(text)
}

fn with_tls_advice(failure: ResolverFailure) -> ResolverFailure {
    let advice =
        "set CACERTIFICATE, or in conParams sslmode=require (unverified) or sslmode=disable (unencrypted)";
    ResolverFailure::new(failure.cause, format!("{}; {advice}", failure.message))
}

/// Like `to_failure`, but for the query that lists the table's columns. `SQLite` has no error code for a missing table,
/// but that is the only possible cause of a generic error from this query.
pub(super) fn schema_failure(error: &sqlx::Error) -> ResolverFailure {
    let failure = to_failure(error);
    let is_generic = error.as_database_error().is_some_and(|error| {
        error.try_downcast_ref::<SqliteError>().is_some() && error.code().as_deref() == Some("1")
    });
    if is_generic { ResolverFailure { cause: FailureCause::TableNotFound, ..failure } } else { failure }
}

fn database_cause(error: &dyn sqlx::error::DatabaseError) -> FailureCause {
    // MySQL reports both of the errors below with the generic SQLSTATE 42000.
    match error.try_downcast_ref::<MySqlDatabaseError>().map(MySqlDatabaseError::number) {
        // MySQL error `ER_DBACCESS_DENIED_ERROR`.
        Some(1044) => return FailureCause::CredentialsRefused,
        // MySQL error `ER_BAD_DB_ERROR`.
        Some(1049) => return FailureCause::DatabaseNotFound,
        _ => {}
    }
    match error.code().as_deref() {
        Some("28000" | "28P01") => FailureCause::CredentialsRefused,
        // 14 is SQLITE_CANTOPEN.
        Some("3D000" | "14") => FailureCause::DatabaseNotFound,
        Some("42P01" | "42S02") => FailureCause::TableNotFound,
        _ => FailureCause::Other,
    }
}
