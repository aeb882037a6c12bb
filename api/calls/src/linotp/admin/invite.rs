//! `POST /admin/invite`: creates an enrollment link for a user.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, OneOf, USER, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::enroll_params;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::enrollment::link::Invitation;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_proto as proto;

pub(crate) fn token_link(Invitation { serial, link, expires_at, sent_to }: &Invitation) -> proto::TokenLink {
    proto::TokenLink {
        serial: serial.to_string(),
        link: link.expose().into(),
        expires: timestamp(*expires_at),
        sent_to: sent_to.as_deref().map(str::to_owned),
    }
}

pub(crate) const INVITE: Doc = Doc::new("Creates a token for a user and a one-time link to set it up.", &[value::<proto::TokenLink>()])
    .notes("Requires permission to enroll this token type and, except for administrators, the `selfservice.url` setting. Revokes the user's previous link. Tessera extension.")
    .with_params(&[
        USER,
        &[
            optional("type", OneOf(&["totp", "hmac", "fido2", "push", "qr"]), "token type (default: `totp`)"),
            optional("send", Flag, "whether to send the link by email (default: true)"),
        ],
    ])
    .extra_params("same parameters as `/admin/init`; serial and seed are always generated");

pub(crate) async fn invite(mut call: Call) -> Result<Reply, Failure> {
    let request = Invite {
        token: enroll_params::read(&mut call)?,
        send_email: call.params.flag("send")?.unwrap_or(true),
    };
    Ok(reply::value(token_link(&call.run(request).await?)))
}
