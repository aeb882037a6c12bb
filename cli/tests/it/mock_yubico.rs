//! A mock self-hosted YubiKey validation server (Yubico validation protocol 2.0). It knows one key's OTPs,
//! accepts each once, and signs its responses.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;

/// The client ID and shared API key that the cluster uses with this server.
pub(crate) const CLIENT_ID: &str = "87";
pub(crate) const SECRET: &[u8] = b"of the validation server";
/// The YubiKey's public ID.
pub(crate) const PUBLIC_ID: &str = "vvincredible";

const MODHEX: &str = "cbdefghijklnrtuv";

/// Returns the YubiKey's nth OTP.
pub(crate) fn otp(number: usize) -> String {
    PUBLIC_ID.chars().chain(MODHEX.chars().cycle().skip(number).take(32)).collect()
}

/// Starts a server that lives as long as the process; returns its URL.
pub(crate) fn start() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/wsapi/2.0/verify", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let mut seen = BTreeSet::new();
        for stream in listener.incoming() {
            // Ignore clients that disconnect.
            let _ = answer(stream.unwrap(), &mut seen);
        }
    });
    url
}

fn answer(mut stream: TcpStream, seen: &mut BTreeSet<String>) -> std::io::Result<()> {
    let mut lines = BufReader::new(stream.try_clone()?).lines();
    let request = lines.next().transpose()?.unwrap_or_default();
    for line in lines {
        if line?.is_empty() {
            break;
        }
    }
    let query = request.split([' ', '?']).nth(2).unwrap_or_default().to_owned();
    let value = |name: &str| {
        let pair = query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        pair.unwrap_or_default().to_owned()
    };
    let otp = value("otp");
    let status = match value("id").as_str() {
        CLIENT_ID if !(0..16).any(|number| self::otp(number) == otp) => "BAD_OTP",
        CLIENT_ID if !seen.insert(otp.clone()) => "REPLAYED_OTP",
        CLIENT_ID => "OK",
        _ => "NO_SUCH_CLIENT",
    };
    let mut lines =
        vec![format!("nonce={}", value("nonce")), format!("otp={otp}"), format!("status={status}")];
    if status == "BAD_OTP" {
        // Yubico's server omits the nonce and OTP for this status.
        lines.drain(..2);
    }
    let mac = Hmac::<Sha1>::new_from_slice(SECRET).unwrap().chain_update(lines.join("&")).finalize();
    let body = format!("h={}\r\n{}\r\n", BASE64.encode(&mac.into_bytes()), lines.join("\r\n"));
    write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}", body.len())
}
