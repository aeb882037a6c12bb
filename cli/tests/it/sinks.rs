//! Tests event delivery to rsyslog and an independent webhook receiver, through leader kills and a sink outage.

use tessera_test_ports::free_ports;

use crate::script::run_script;

fn deliver(logins: u32) {
    run_script("sinks.py", &[&free_ports(9).to_string(), &logins.to_string()]);
}

#[test]
#[ignore = "servers: needs rsyslog, openssl and Python with standardwebhooks"]
fn all_logins_arrive_in_order() {
    deliver(1200);
}

mod soak {
    #[test]
    #[ignore = "soak: needs rsyslog, openssl and Python with standardwebhooks"]
    fn ten_thousand_logins_arrive_in_order() {
        super::deliver(10_000);
    }
}
