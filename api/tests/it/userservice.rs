//! Tests LinOTP's self-service API on the leader, on a follower, and rotating through all nodes.

#[expect(dead_code, reason = "the core tests use the rest")]
#[path = "../../../core/tests/it/phone.rs"]
mod app;
#[path = "../../../core/tests/it/authenticator.rs"]
mod authenticator;
mod browser;
mod change;
mod devices;
mod enroll;
mod login;
mod pages;

use self::browser::Browser;
use crate::everywhere::Trio;

async fn everywhere(cluster: &Trio, case: impl AsyncFn(&Browser<'_>)) {
    for nodes in
        [vec![cluster.leader().await], vec![cluster.follower().await], cluster.servers.iter().collect()]
    {
        case(&Browser::open(nodes).await).await;
        cluster.restore().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn signing_in() {
    let cluster = Trio::start().await;
    everywhere(&cluster, login::the_password_begins_a_session_and_logout_ends_it).await;
    everywhere(&cluster, login::the_second_factor_takes_three_steps_or_one).await;
    everywhere(&cluster, login::older_portals_send_everything_at_once).await;
    everywhere(&cluster, login::the_context_tells_what_policies_say).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_tokens() {
    let cluster = Trio::start().await;
    everywhere(&cluster, change::each_change_needs_its_right_and_a_token_of_ones_own).await;
    everywhere(&cluster, change::a_change_needs_a_second_factor_unless_a_policy_waives_it).await;
    everywhere(&cluster, change::tokens_are_taken_from_stock).await;
    everywhere(&cluster, change::tokens_are_listed_and_tried_and_leave_a_history).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn enrolling() {
    let cluster = Trio::start().await;
    everywhere(&cluster, enroll::each_type_has_its_reply).await;
    everywhere(&cluster, enroll::pins_and_limits_have_their_numbers).await;
    everywhere(&cluster, devices::a_phone_is_paired_and_signs_in_by_a_poll).await;
    everywhere(&cluster, devices::a_passkey_is_made_and_used).await;
    everywhere(&cluster, devices::an_ocra_app_is_rolled_out).await;
}
