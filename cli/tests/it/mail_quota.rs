//! Tests invitations, notices and email logins against a mail server with Microsoft 365's limits.

use tessera_test_ports::free_ports;

use crate::script::run_script;

fn run(scenario: &str, users: u32) {
    run_script("mail_quota.py", &[&free_ports(2).to_string(), scenario, &users.to_string()]);
}

#[test]
#[ignore = "servers: needs aiosmtpd"]
fn a_rollout_leaves_room_for_logins() {
    run("rollout", 45);
}

#[test]
#[ignore = "servers: needs aiosmtpd"]
fn an_exhausted_mailbox_pauses_the_job_and_selects_the_backup() {
    run("quota", 31);
}

#[test]
#[ignore = "servers: needs aiosmtpd"]
fn the_daily_budget_survives_a_restart_and_spares_logins() {
    run("budget", 12);
}

mod soak {
    #[test]
    #[ignore = "soak: needs aiosmtpd"]
    fn five_thousand_invitations_leave_room_for_logins() {
        super::run("rollout", 5000);
    }
}
