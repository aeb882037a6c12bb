//! Failures as pages.

use http::StatusCode;
use tessera_core::decision::Refusal;
use tessera_web::frame::Calm;
use tessera_web::manage::fault::{Fault, Kind};

use super::Visit;
use crate::error::{self, UNNUMBERED};
use crate::reply::{Ending, Reply, desk_page};

/// The page for a request that was refused.
pub(crate) fn refused(visit: &Visit, refusal: &Refusal) -> Reply {
    let (kind, status) = match refusal {
        Refusal::NoSession => return visit.to_login().ending(Ending::Refused),
        Refusal::StaleFactor => return visit.by_way_of("confirm").ending(Ending::Refused),
        Refusal::NotAllowed(_) if visit.is_in_portal => (Kind::NotOffered, StatusCode::FORBIDDEN),
        Refusal::NotAllowed(_) => (Kind::Forbidden, StatusCode::FORBIDDEN),
        Refusal::UnknownSerial(_) | Refusal::UnknownUser(_) => (Kind::Missing, StatusCode::NOT_FOUND),
        Refusal::MissingParameter(_)
        | Refusal::InvalidParameter { .. }
        | Refusal::Usage(_)
        | Refusal::SeedGivenAndGenerated
        | Refusal::AmbiguousSerial(_)
        | Refusal::SeveralTokens
        | Refusal::UnknownTokenType(_)
        | Refusal::TokenTypeMismatch { .. }
        | Refusal::UnknownOwner { .. }
        | Refusal::AmbiguousUser(_)
        | Refusal::UnknownResolver(_)
        | Refusal::NoSelection
        | Refusal::NoRelyingParty
        | Refusal::Unsupported { .. }
        | Refusal::KeyReused(_)
        | Refusal::Other(_)
        | Refusal::TooManyTokens(_)
        | Refusal::TooManyTokensOfType(_)
        | Refusal::RealmFull(_)
        | Refusal::SentTooOften(_)
        | Refusal::UnfitPin(_)
        | Refusal::PolicyName(_) => (Kind::Refused, StatusCode::BAD_REQUEST),
    };
    let number = Some(error::code(refusal)).filter(|number| *number != UNNUMBERED).unwrap_or_default();
    page(visit, kind, &refusal.to_string(), number).status(status).ending(Ending::Refused)
}

/// Gives a page to failures that have only a status.
pub(crate) fn explained(visit: &Visit, reply: Reply) -> Reply {
    let kind = match reply.status {
        StatusCode::SERVICE_UNAVAILABLE => Kind::Unknown,
        StatusCode::INTERNAL_SERVER_ERROR => Kind::Defect,
        _ => return reply,
    };
    page(visit, kind, "", 0).status(reply.status).ending(reply.ending)
}

fn page(visit: &Visit, kind: Kind, detail: &str, number: i32) -> Reply {
    // A page that is refused would be refused again.
    let back =
        if visit.posts || kind == Kind::Unknown { visit.own_or_home(&visit.address) } else { visit.home() };
    let fault = Fault { kind, detail, number, request: &visit.request, back };
    let frame = Calm { language: visit.language, site: "Tessera", home: visit.home() };
    let (title, _) = fault.words(visit.language);
    desk_page(frame.page(title, &fault.show(visit.language)))
}
