//! `/system/…SigningKeys`: the keys that sign ID tokens. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::oidc::signing_keys::{KeySchedule, ListSigningKeys, RotateSigningKeys};
use tessera_core::time::UnixMillis;
use tessera_node::id_tokens::generate_keys;
use tessera_proto as proto;

pub(crate) async fn list(call: Call, _: proto::ListSigningKeys) -> Result<Vec<proto::SigningKey>, Failure> {
    call.run(ListSigningKeys).await.map(render)
}

pub(crate) async fn rotate(
    call: Call,
    request: proto::RotateSigningKeys,
) -> Result<Vec<proto::SigningKey>, Failure> {
    let new_keys = generate_keys().await?;
    call.run(RotateSigningKeys { new_keys, is_immediate: request.now }).await.map(render)
}

fn render(keys: Vec<KeySchedule>) -> Vec<proto::SigningKey> {
    let view = |key: KeySchedule| proto::SigningKey {
        id: key.id.into(),
        algorithm: key.algorithm.name().to_owned(),
        state: key.phase.name().to_owned(),
        signs_from: key.signs_from.seconds(),
        published_until: key.published_until.map(UnixMillis::seconds),
    };
    keys.into_iter().map(view).collect()
}
