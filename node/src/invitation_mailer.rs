//! On the leader, sends the emails for invitation jobs. All progress is replicated, so a new leader can resume each
//! job.

use std::time::Duration;

use futures::future::join_all;
use tessera_connectors::DeliveryError;
use tessera_core::decide::rollout::sending::{Delivery, PrepareBatch, RecordDeliveries, due_jobs};
use tessera_core::facts::{Answer, ProviderTest, Question};
use tessera_core::message::OutgoingMessage;
use tokio::time::sleep;

use crate::node::Node;

const AUDIT_ACTION: &str = "admin/invite";
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Limit on attempts to commit a batch's results. If all attempts fail, the batch is sent again.
const COMMIT_ATTEMPTS_MAX: usize = 10;
/// One less than a provider's default connection limit, which leaves a connection free for login codes.
const MAX_CONCURRENT_DELIVERIES: usize = 2;

/// Processes invitation jobs until the node stops.
pub(crate) async fn send(node: Node) {
    loop {
        let jobs =
            if node.is_leader() { due_jobs(&*node.store().view(), node.store().now()) } else { Vec::new() };
        if jobs.is_empty() {
            sleep(POLL_INTERVAL).await;
        }
        for job in jobs {
            if let Err(error) = advance(&node, job).await {
                tracing::warn!(job, %error, "failed to advance an invitation job, will retry");
                sleep(RETRY_DELAY).await;
            }
        }
    }
}

async fn advance(node: &Node, job: u32) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let Some(batch) = node.run_internal(AUDIT_ACTION, PrepareBatch { job }).await?? else { return Ok(()) };
    let mut request = RecordDeliveries { batch: batch.id, results: Vec::new() };
    for emails in batch.emails.chunks(MAX_CONCURRENT_DELIVERIES) {
        let results = join_all(emails.iter().map(|(_, email)| deliver(node, email))).await;
        let must_pause = results
            .iter()
            .any(|result| matches!(result, Delivery::Deferred(_) | Delivery::ServerUnavailable(_)));
        request.results.extend(emails.iter().map(|(position, _)| *position).zip(results));
        if must_pause || !node.is_leader() {
            break;
        }
    }
    for _ in 1..COMMIT_ATTEMPTS_MAX {
        if let Ok(reply) = node.run_internal(AUDIT_ACTION, request.clone()).await {
            return Ok(reply?);
        }
        sleep(RETRY_DELAY).await;
    }
    Ok(node.run_internal(AUDIT_ACTION, request).await??)
}

async fn deliver(node: &Node, email: &OutgoingMessage) -> Delivery {
    let keyring = node.keyring();
    let Err(error) = node.connectors().deliver(email, &keyring).await else { return Delivery::Sent };
    let problem = error.to_string();
    tracing::warn!(error = problem, serial = email.content.serial, "failed to send an invitation");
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
