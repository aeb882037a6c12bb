//! `POST /admin/resync`.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, SERIAL, Secret, Text, USER, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decision::Refusal;
use tessera_core::record::Key;
use tessera_core::secret::SecretText;
use tessera_core::state::StateRead as _;

pub(crate) const RESYNC: Doc = Doc::new("Resyncs tokens using two consecutive OTPs.", &[value::<bool>()])
    .with_params(&[
        SERIAL,
        USER,
        &[
            required("otp1", Secret, "first OTP"),
            required("otp2", Secret, "the next OTP"),
            optional("challenge1", Text, "the challenge for `otp1`"),
            optional("challenge2", Text, "the challenge for `otp2`"),
        ],
    ])
    .notes(
        "An OCRA2 token also needs `challenge1` and `challenge2`, or two challenges that were issued \
         before.",
    );

pub(crate) async fn resync(mut call: Call) -> Result<Reply, Failure> {
    let otp1 = otp(&mut call.params, "otp1")?;
    let otp2 = otp(&mut call.params, "otp2")?;
    let challenges = call.params.get_owned("challenge1").zip(call.params.get_owned("challenge2"));
    let request = Resync { selection: call.selection(), otp1, otp2, challenges };
    let serial =
        call.params.text("serial").filter(|serial| !serial.is_empty() && !request.selection.has_wildcard());
    let is_synced = call.run(request).await?;
    let exists = |serial: &str| call.shared.node.store().view().record(&Key::Token(serial.into())).is_some();
    Ok(reply::value_or_not_found(is_synced, is_synced || serial.is_none_or(exists), "token", "serial"))
}

fn otp(params: &mut Params, name: &'static str) -> Result<SecretText, Refusal> {
    params.take_secret(name).ok_or(Refusal::MissingParameter(name))
}
