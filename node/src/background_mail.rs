//! Sends invitations and notices, and classifies failures so that the caller knows whether to retry.

use tessera_connectors::DeliveryError;
use tessera_core::decide::rollout::sending::Delivery;
use tessera_core::facts::{Answer, ProviderTest, Question};
use tessera_core::message::OutgoingMessage;

use crate::node::Node;

pub(crate) async fn deliver(node: &Node, email: &OutgoingMessage) -> Delivery {
    let _permit = node.background_mail_permits().acquire().await;
    let keyring = node.keyring();
    let Err(error) = node.connectors().deliver(email, &keyring).await else { return Delivery::Sent };
    let problem = error.to_string();
    tracing::warn!(error = problem, serial = email.content.serial, "failed to send an invitation or notice");
    // Test the connection and credentials, to distinguish a problem with this recipient from one that affects all
    // recipients.
    for provider in &email.providers {
        if matches!(&error, DeliveryError::Refused { name, .. } if name != provider.name.as_str()) {
            continue;
        }
        let test =
            Question::TestProvider { channel: email.channel, provider: provider.clone(), content: None };
        if let Answer::ProviderTested(ProviderTest { problem: None, .. }) =
            node.connectors().answer(&test, &keyring).await
        {
            return match error {
                DeliveryError::Refused { .. } => Delivery::Rejected(problem),
                DeliveryError::NoneReachable { .. } => Delivery::Deferred(problem),
            };
        }
    }
    Delivery::ServerUnavailable(problem)
}
