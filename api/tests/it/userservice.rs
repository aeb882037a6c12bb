//! Tests LinOTP's self-service API on the leader, on a follower, and with requests spread across all nodes.

#[expect(dead_code, reason = "the core tests use the rest")]
#[path = "../../../core/tests/it/phone.rs"]
pub(crate) mod app;
#[path = "../../../core/tests/it/authenticator.rs"]
pub(crate) mod authenticator;
pub(crate) mod browser;
mod change;
mod devices;
mod enroll;
mod login;
mod pages;

use self::browser::Browser;
use crate::test_cluster::TestCluster;

async fn run_case(cluster: &TestCluster, case: impl AsyncFn(&Browser<'_>)) {
    for nodes in
        [vec![cluster.leader().await], vec![cluster.follower().await], cluster.servers.iter().collect()]
    {
        case(&Browser::open(nodes).await).await;
        cluster.restore().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn users_can_sign_in() {
    let cluster = TestCluster::start().await;
    run_case(&cluster, login::login_starts_a_session_and_logout_ends_it).await;
    run_case(&cluster, login::mfa_login_works_in_one_or_three_requests).await;
    run_case(&cluster, login::polling_or_an_empty_otp_keeps_the_challenge).await;
    run_case(&cluster, login::legacy_auth_takes_all_credentials_in_one_request).await;
    run_case(&cluster, login::context_reflects_policies).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn users_can_change_their_tokens() {
    let cluster = TestCluster::start().await;
    run_case(&cluster, change::each_change_needs_permission_and_ownership).await;
    run_case(&cluster, change::a_change_needs_a_second_factor_unless_a_policy_waives_it).await;
    run_case(&cluster, change::pin_rule_without_character_classes_rejects_every_pin).await;
    run_case(&cluster, change::users_can_claim_unassigned_tokens).await;
    run_case(&cluster, change::tokens_are_listed_verified_and_audited).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn self_service_enrollment() {
    let cluster = TestCluster::start().await;
    run_case(&cluster, enroll::reply_depends_on_the_token_type).await;
    run_case(&cluster, enroll::pin_and_limit_errors_have_linotp_codes).await;
    run_case(&cluster, devices::paired_phone_signs_in_by_polling).await;
    run_case(&cluster, devices::passkey_is_registered_and_used).await;
    run_case(&cluster, devices::passkey_options_follow_the_current_policy).await;
    run_case(&cluster, devices::an_ocra_app_is_rolled_out).await;
}
