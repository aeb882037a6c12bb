//! Operating system processes: signals, and reserved ports.

use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::process::Command;

use anyhow::{Context as _, Result, bail};

/// Below the range that the operating system uses for outgoing connections: a killed node must find its port free when
/// it is restarted.
const PORTS: std::ops::Range<u16> = 12_000..31_000;

/// Ports are reserved by binding them on this address, which no node uses.
const RESERVATIONS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 10);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    Terminate,
    Stop,
    Continue,
}

impl Signal {
    fn name(self) -> &'static str {
        match self {
            Self::Terminate => "-TERM",
            Self::Stop => "-STOP",
            Self::Continue => "-CONT",
        }
    }
}

/// Sends a signal to processes in one call, so that they get it at the same instant.
pub fn signal(signal: Signal, pids: &[u32]) -> Result<()> {
    // The shell has `kill` built in; the program of that name is not installed everywhere.
    let output = Command::new("bash")
        .args(["-c", r#"kill "$@""#, "bash"])
        .arg(signal.name())
        .args(pids.iter().map(ToString::to_string))
        .output()
        .context("cannot run bash")?;
    if !output.status.success() {
        bail!("kill {} {pids:?}: {}", signal.name(), String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

/// Returns false once a process has ended, even if its parent has not collected its exit status yet.
pub fn is_alive(pid: u32) -> bool {
    let Ok(stat) = fs::read_to_string(format!("/proc/{pid}/stat")) else { return false };
    // The name in parentheses may hold anything; the state follows the last one (proc_pid_stat(5)).
    let state = stat.rsplit_once(')').and_then(|(_, rest)| rest.trim_start().chars().next());
    !matches!(state, None | Some('Z' | 'X'))
}

/// A port that no other cluster on this machine gets until this is dropped, even while its nodes are down.
#[derive(Debug)]
pub struct ReservedPort {
    pub number: u16,
    _listener: TcpListener,
}

/// Reserves a port that is free on all of the given addresses.
pub fn reserve_port(addresses: &[Ipv4Addr]) -> Result<ReservedPort> {
    for number in PORTS {
        if let Ok(listener) = TcpListener::bind((RESERVATIONS, number))
            && addresses.iter().all(|address| TcpListener::bind((*address, number)).is_ok())
        {
            return Ok(ReservedPort { number, _listener: listener });
        }
    }
    bail!("found no port that is free at {addresses:?}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_killed_process_is_not_alive_before_it_is_waited_for() {
        let mut child = Command::new("cat").stdin(std::process::Stdio::piped()).spawn().unwrap();
        assert!(is_alive(child.id()));
        signal(Signal::Terminate, &[child.id()]).unwrap();
        let deadline = std::time::Instant::now() + crate::wait::TIMEOUT;
        while is_alive(child.id()) {
            assert!(std::time::Instant::now() < deadline);
            std::thread::yield_now();
        }
        child.wait().unwrap();
        assert!(signal(Signal::Terminate, &[child.id()]).is_err());
    }

    #[test]
    fn ports_that_are_reserved_or_in_use_are_skipped() {
        let addresses = [Ipv4Addr::new(127, 0, 0, 11), Ipv4Addr::new(127, 0, 0, 12)];
        let first = reserve_port(&addresses).unwrap();
        assert_ne!(reserve_port(&addresses).unwrap().number, first.number);
        let number = first.number;
        let _taken = TcpListener::bind((addresses[1], number)).unwrap();
        drop(first);
        assert_ne!(reserve_port(&addresses).unwrap().number, number);
    }
}
