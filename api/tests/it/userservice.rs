//! Tests LinOTP's self-service API.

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

use futures::future::LocalBoxFuture;

use self::browser::Browser;
use crate::cases::{Run, cases, failure_of};
use crate::test_cluster::TestCluster;

type Case = for<'a> fn(&'a Browser<'a>) -> LocalBoxFuture<'a, ()>;

async fn run_cases(run: Run, cases: &[(&str, Case)]) {
    let (cluster, mut failed) = (TestCluster::start().await, Vec::new());
    let mut placements = vec![("all nodes", Vec::from_iter(&cluster.servers))];
    if run == Run::Alone {
        placements.push(("the leader", vec![cluster.leader().await]));
        placements.push(("a follower", vec![cluster.follower().await]));
    }
    for (name, case) in cases {
        for (placement, nodes) in &placements {
            let browser = Browser::open(nodes.clone()).await;
            failed.extend(failure_of(&format!("{name} on {placement}"), case(&browser)).await);
            cluster.restore().await;
        }
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

cases! {
    self_service_cases_pass_across_all_nodes: run_cases();
    login::login_starts_a_session_and_logout_ends_it,
    login::mfa_login_works_in_one_or_three_requests,
    login::polling_or_an_empty_otp_keeps_the_challenge,
    login::legacy_auth_takes_all_credentials_in_one_request,
    login::context_reflects_policies,
    change::each_change_needs_permission_and_ownership,
    change::a_change_needs_a_second_factor_unless_a_policy_waives_it,
    change::pin_rule_without_character_classes_rejects_every_pin,
    change::users_can_claim_unassigned_tokens,
    change::tokens_are_listed_verified_and_audited,
    enroll::reply_depends_on_the_token_type,
    enroll::pin_and_limit_errors_have_linotp_codes,
    devices::paired_phone_signs_in_by_polling,
    devices::passkey_is_registered_and_used,
    devices::passkey_options_follow_the_current_policy,
    devices::an_ocra_app_is_rolled_out,
}
