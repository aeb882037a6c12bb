//! Sends invitations and notices within each provider's budget, and tells the caller whether to retry.

use std::time::Duration;

use tessera_connectors::{Concern, FailureKind, ProviderFailure};
use tessera_core::configuration::fields::provider::BACKGROUND_PER_DAY;
use tessera_core::decide::mail_budget::{Budget, CountEmail};
use tessera_core::decide::messages::outbox::DELIVERY_TIMEOUT_SECONDS;
use tessera_core::decide::rollout::sending::Delivery;
use tessera_core::decision::facts::{Answer, ProviderTest, Question};
use tessera_core::message::{OutgoingMessage, ProviderRef, Urgency};
use tessera_core::record::Channel;

use crate::node::Node;

/// A batch ends after this time, so that a small budget delays neither a cancellation nor a more urgent notice.
pub(crate) const BATCH_TIME_MAX: Duration = Duration::from_secs(5);

pub(crate) async fn deliver(node: &Node, email: &OutgoingMessage, urgency: Urgency) -> Delivery {
    let keyring = node.keyring();
    let mut attempts = node.connectors().delivery_attempts(email);
    let (mut failures, mut untried) =
        (Vec::new(), Delivery::ServerUnavailable("no email provider is reachable".to_owned()));
    while let Some(provider) = attempts.provider() {
        let (name, budget) = (&provider.name, Budget::of(provider, &keyring));
        let mut lock =
            if budget == Budget::default() { None } else { Some(node.inner.mail_pacer.lock(name).await) };
        let exhausted_until =
            budget.exhausted_until(&*node.store().view(), name, urgency, node.store().now());
        if let Some(until) = exhausted_until {
            let (key, until) = (BACKGROUND_PER_DAY.key, until.format("%F %H:%M UTC"));
            untried = Delivery::OverBudget(format!(
                "the daily budget of provider {name} ({key}) is used up until {until}"
            ));
            attempts.skip();
            continue;
        }
        if let Some(lock) = &mut lock {
            lock.pace(budget.per_minute).await;
        }
        let _permit = node.inner.background_mail_permits.acquire().await;
        if let Err(failure) =
            attempts.send(provider, &keyring, Duration::from_secs(DELIVERY_TIMEOUT_SECONDS)).await
        {
            failures.push((provider, failure));
            continue;
        }
        if budget.per_day > 0
            && let Err(error) = node.run_internal("outbox", CountEmail(name.clone())).await
        {
            tracing::warn!(%error, provider = %name, "failed to count an email against the daily budget");
        }
        return Delivery::Sent;
    }
    for (provider, failure) in &mut failures {
        tracing::warn!(error = %failure, serial = email.content.serial, "failed to send an invitation or notice");
        // A working server can hang or disconnect because of one address, which must not block a job.
        if failure.kind == FailureKind::Unreachable && is_reachable(node, provider).await {
            (failure.concern, failure.is_repeated) = (Concern::Unclear, true);
        }
    }
    // The narrowest error decides, or a broken backup provider would make every bad address look like an outage.
    failures
        .iter()
        .map(|(_, failure)| failure)
        .max_by_key(|failure| failure.concern)
        .map_or(untried, classify)
}

fn classify(failure: &ProviderFailure) -> Delivery {
    let error = failure.to_string();
    match failure.concern {
        Concern::Account => Delivery::ServerUnavailable(error),
        Concern::Unclear => Delivery::Unclear { error, is_repeated: failure.is_repeated },
        Concern::Recipient => Delivery::Rejected(error),
    }
}

async fn is_reachable(node: &Node, provider: &ProviderRef) -> bool {
    let _permit = node.inner.background_mail_permits.acquire().await;
    let test = Question::TestProvider { channel: Channel::Email, provider: provider.clone(), content: None };
    let answer = node.connectors().answer(&test, &node.keyring()).await;
    matches!(answer, Answer::ProviderTested(ProviderTest { problem: None, .. }))
}
