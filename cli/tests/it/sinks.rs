//! Tests event delivery to rsyslog and an independent webhook receiver, through leader kills and a sink outage.

use std::process::Command;

use tessera_test_ports::free_ports;

use crate::tools::python;

fn deliver(logins: u32) {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/sinks.py");
    let arguments = [script, env!("CARGO_BIN_EXE_tessera"), &free_ports(9).to_string(), &logins.to_string()];
    assert!(Command::new(python()).args(arguments).status().unwrap().success());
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
