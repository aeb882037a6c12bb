//! `/system/…SigningKeys`: the keys that sign ID tokens. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::oidc::signing_keys::{KeyPhase, KeySchedule, ListSigningKeys, RotateSigningKeys};
use tessera_core::time::UnixMillis;
use tessera_node::id_tokens::generate_keys;
use tessera_proto as proto;

pub(crate) const LIST: Doc =
    Doc::new("Lists the keys that sign ID tokens.", &[value::<Vec<proto::SigningKey>>()])
        .notes("The first keys are created when a client needs them.");

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    call.run(ListSigningKeys).await.map(render)
}

pub(crate) const ROTATE: Doc = Doc::new("Replaces the keys that sign ID tokens.", &[value::<Vec<proto::SigningKey>>()])
    .notes(
        "Requires the Owner role. The new keys are published at once and sign a day later; until then, another call \
         without `now` changes nothing. The old keys stay published for 31 more days.",
    )
    .with_params(&[&[optional("now", Flag, "withdraw all other keys, and sign with the new ones at once")]]);

pub(crate) async fn rotate(call: Call) -> Result<Reply, Failure> {
    let is_immediate = call.params.flag("now")?.unwrap_or_default();
    let new_keys = generate_keys().await?;
    call.run(RotateSigningKeys { new_keys, is_immediate }).await.map(render)
}

fn render(keys: Vec<KeySchedule>) -> Reply {
    let view = |key: KeySchedule| proto::SigningKey {
        id: key.id.into(),
        algorithm: key.algorithm.name().to_owned(),
        state: match key.phase {
            KeyPhase::Pending => "pending",
            KeyPhase::Active => "active",
            KeyPhase::Retired => "retired",
        }
        .to_owned(),
        signs_from: key.signs_from.seconds(),
        published_until: key.published_until.map(UnixMillis::seconds),
    };
    reply::value(keys.into_iter().map(view).collect::<Vec<_>>())
}
