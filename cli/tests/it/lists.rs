//! A node's memory use while it serves long token lists.

use std::fmt::Write as _;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::dev::{Dev, PASSWORD, cluster_file, json};
use crate::support::WAIT_TIMEOUT;

/// Memory growth allowed while serving ten token lists. With 100,000 tokens, the responses total about 1 GB.
const MEMORY_GROWTH_KIB_MAX: u64 = 150 * 1024;

/// A response's status line and headers, and its body length (`None` if truncated).
struct Reply {
    head: String,
    length: Option<usize>,
    /// The last 200 bytes of the body.
    body_tail: String,
}

/// Sends a request and keeps only the headers and the end of the body. Truncation is detected from the content
/// length or a missing final chunk.
fn send_request(port: u16, target: &str, key: &str) -> Reply {
    let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let authorization =
        if key.is_empty() { String::new() } else { format!("Authorization: Bearer {key}\r\n") };
    let request = format!(
        "{target} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n{authorization}\r\n"
    );
    (&stream).write_all(request.as_bytes()).unwrap();
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert!(reader.read_line(&mut head).unwrap() > 0, "no reply to {target}");
    }
    let (mut length, mut end, mut part) = (0, Vec::new(), vec![0; 64 * 1024]);
    loop {
        let read = reader.read(&mut part).unwrap();
        if read == 0 {
            break;
        }
        length += read;
        end.extend_from_slice(&part[..read]);
        end.drain(..end.len().saturating_sub(200));
    }
    let end = String::from_utf8_lossy(&end).into_owned();
    let is_complete = !head.contains("transfer-encoding: chunked") || end.ends_with("\r\n0\r\n\r\n");
    Reply { head, length: is_complete.then_some(length), body_tail: end }
}

/// Returns a process's peak memory usage since startup or the last reset.
fn peak_memory_kib(pid: u64) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}

/// This data set is too small to test the memory limit; see `soak::lists` for that.
#[test]
fn concurrent_lists_are_complete_and_do_not_block_logins() {
    list_ten_times_during_logins(2000);
}

#[expect(clippy::print_stdout, reason = "the test prints its measurements")]
pub(crate) fn list_ten_times_during_logins(token_count: usize) {
    let temp = tempfile::tempdir().unwrap();
    let (directory, file) = (temp.path().join("dev"), temp.path().join("tokens.csv"));
    let (dev, http) = Dev::serve(&directory, &[], &[]);
    let url = format!("http://127.0.0.1:{http}");
    let login = ["--url", &url, "--user", "admin", "--password", PASSWORD, "--json"];
    let as_admin = |arguments: &[&str]| json(&[arguments, &login].concat(), temp.path());
    let key = as_admin(&["admin", "api-key", "create", "lists", "--scope", "admin"]);
    let key = key["key"].as_str().unwrap();
    let mut tokens = String::new();
    for number in 0..token_count {
        writeln!(tokens, "T{number:06},{number:040x}").unwrap();
    }
    std::fs::write(&file, tokens).unwrap();
    as_admin(&["token", "import", file.to_str().unwrap(), "--format", "oathcsv"]);
    let static_password = "POST /admin/init?type=pw&serial=PW&otpkey=geheim";
    assert!(send_request(http, static_password, key).head.starts_with("HTTP/1.1 200"));

    let pid = cluster_file(&directory)["nodes"][0]["pid"].as_u64().unwrap();
    // Resets the peak to the current memory use (proc(5)).
    std::fs::write(format!("/proc/{pid}/clear_refs"), "5").unwrap();
    let before = peak_memory_kib(pid);
    let lists_done = AtomicBool::new(false);
    let (replies, logins) = std::thread::scope(|scope| {
        let lists: Vec<_> =
            (0..10).map(|_| scope.spawn(|| send_request(http, "GET /admin/show", key))).collect();
        let logins = scope.spawn(|| {
            let mut count = 0;
            while count == 0 || !lists_done.load(Ordering::Relaxed) {
                let reply = send_request(http, "GET /validate/check_s?serial=PW&pass=geheim", "");
                assert!(reply.head.starts_with("HTTP/1.1 200"), "{}", reply.head);
                assert!(reply.body_tail.contains("\"value\": true"), "{}", reply.body_tail);
                count += 1;
            }
            count
        });
        let replies: Vec<Reply> = lists.into_iter().map(|list| list.join().unwrap()).collect();
        lists_done.store(true, Ordering::Relaxed);
        (replies, logins.join().unwrap())
    });
    let growth = peak_memory_kib(pid).saturating_sub(before);
    let mut complete_count = 0;
    for Reply { head, length, body_tail: end } in &replies {
        if head.starts_with("HTTP/1.1 503") {
            assert!(head.contains("retry-after: "), "{head}");
            continue;
        }
        assert!(head.starts_with("HTTP/1.1 200"), "{head}");
        // Each token record is about 900 bytes.
        assert!(length.is_some_and(|length| length > token_count * 500), "{length:?} {end}");
        assert!(end.contains("\"id\": 1\n}"), "{end}");
        complete_count += 1;
    }
    println!("{complete_count} complete lists, {logins} logins, {growth} KiB more than {before} KiB");
    assert!(complete_count > 0);
    assert!(growth < MEMORY_GROWTH_KIB_MAX, "{growth} KiB more than {before} KiB");
    dev.stop();
}
