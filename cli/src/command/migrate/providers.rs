//! Has the cluster test each provider and render its template. No message is sent.

use tessera_client::{Client, ClientError, NewProvider};
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;
use tessera_migrate::Plan;
use tessera_migrate::report::{Direction, Kind, Logins};

use super::configuration::split_rejection;

pub(super) async fn test_all(client: &Client, plan: &mut Plan) -> Result<(), ClientError> {
    for provider in &plan.providers {
        let channel = provider.sends.name();
        let entry = plan.report.entry(Kind::Provider, &provider.full_name());
        if matches!(
            ProviderClass::find(Channel::Sms, &provider.class),
            Some(ProviderClass::DeviceSms | ProviderClass::FileSms)
        ) {
            entry.note("not tested; try it with `tessera provider test` after the run");
        } else if let Err(problem) = test(client, provider).await? {
            entry
                .mark_partial(format!("fails its test: {problem}"))
                .affect(Direction::MayReject, Logins::with_token_types(&[channel]));
        }
    }
    Ok(())
}

/// Tests the cluster's provider of that name if there is one, because a run keeps it.
async fn test(client: &Client, provider: &NewProvider) -> Result<Result<(), String>, ClientError> {
    let result =
        if client.list_providers(provider.sends).await?.iter().any(|stored| stored.name == provider.name) {
            client.test_provider(provider.sends, &provider.name, None).await
        } else {
            client.test_provider_draft(provider).await
        };
    Ok(split_rejection(result)?.and_then(|outcome| outcome))
}
