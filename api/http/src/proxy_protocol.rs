//! Parses versions 1 and 2 of the `HAProxy` PROXY protocol header, which carries the client's address.
//!
//! The header is mandatory for trusted proxies and is never read from other peers. Otherwise a client could pose as
//! the proxy by omitting the header, or as any other client by forging it.
//!
//! `ppp` would replace only the two short parsers, but not the exact reads, and needs an older `thiserror`.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use tokio::io::{AsyncRead, AsyncReadExt as _};

/// The 12-byte signature that starts a version 2 header (section 2.2).
const SIGNATURE: [u8; 12] = *b"\r\n\r\n\0\r\nQUIT\n";
/// Section 2.1: the maximum length of a version 1 line, including CRLF.
const LINE_BYTES_MAX: usize = 107;
/// Size limit for the extensions that version 2 may append to the addresses. The extensions are ignored.
const EXTENSIONS_BYTES_MAX: u16 = 4096;

/// Reads the header without consuming any bytes after it. Returns `None` if the connection is the proxy's own, such
/// as a health check.
///
/// # Errors
/// Fails on I/O errors or if the stream does not start with a valid header.
pub async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Option<SocketAddr>> {
    let mut header = vec![0_u8; SIGNATURE.len()];
    stream.read_exact(&mut header).await?;
    if header == SIGNATURE {
        let mut rest = [0_u8; 4];
        stream.read_exact(&mut rest).await?;
        let [command, family, high, low] = rest;
        let length = u16::from_be_bytes([high, low]);
        if length > EXTENSIONS_BYTES_MAX {
            return Err(invalid_header_error());
        }
        let mut addresses = vec![0_u8; length.into()];
        stream.read_exact(&mut addresses).await?;
        return parse_v2(command, family, &addresses).ok_or_else(invalid_header_error);
    }
    // Do not read past the end of the line: the following bytes belong to the client's request.
    while !header.ends_with(b"\n") {
        if header.len() == LINE_BYTES_MAX {
            return Err(invalid_header_error());
        }
        header.push(stream.read_u8().await?);
    }
    parse_v1(&header).ok_or_else(invalid_header_error)
}

fn invalid_header_error() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the connection does not begin with a PROXY protocol header")
}

/// Parses a version 1 header, such as `PROXY TCP4 192.0.2.1 192.0.2.9 56324 443`.
fn parse_v1(header: &[u8]) -> Option<Option<SocketAddr>> {
    let text = std::str::from_utf8(header).ok()?.strip_suffix("\r\n")?;
    let mut words = text.strip_prefix("PROXY ")?.split(' ');
    let address: IpAddr = match words.next()? {
        "UNKNOWN" => return Some(None),
        "TCP4" => words.next()?.parse::<Ipv4Addr>().ok()?.into(),
        "TCP6" => words.next()?.parse::<Ipv6Addr>().ok()?.into(),
        _ => return None,
    };
    let port = words.nth(1)?.parse().ok()?;
    Some(Some(SocketAddr::new(address, port)))
}

/// Parses a version 2 header: version and command, family and transport, then the addresses and ports of both ends.
fn parse_v2(command: u8, family: u8, addresses: &[u8]) -> Option<Option<SocketAddr>> {
    let client = |address, ports: &[u8]| {
        Some(Some(SocketAddr::new(address, u16::from_be_bytes(*ports.first_chunk()?))))
    };
    match (command, family) {
        (0x20, _) => Some(None),
        (0x21, 0x11) => client(IpAddr::from(*addresses.first_chunk::<4>()?), addresses.get(8..12)?),
        (0x21, 0x21) => client(IpAddr::from(*addresses.first_chunk::<16>()?), addresses.get(32..36)?),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn parse(bytes: &[u8]) -> Option<(Option<SocketAddr>, usize)> {
        let mut rest = bytes;
        let origin = read(&mut rest).await.ok()?;
        Some((origin, rest.len()))
    }

    fn client(text: &str) -> Option<SocketAddr> {
        text.parse().map(Some).unwrap()
    }

    /// Uses the examples from section 2.1. Data after the header must stay unread.
    #[tokio::test]
    async fn parses_v1_headers() {
        for (line, expected) in [
            (
                "PROXY TCP4 255.255.255.255 255.255.255.255 65535 65535\r\n",
                Some(client("255.255.255.255:65535")),
            ),
            ("PROXY TCP6 2001:db8::7 2001:db8::1 56324 443\r\n", Some(client("[2001:db8::7]:56324"))),
            ("PROXY UNKNOWN\r\n", Some(None)),
            ("PROXY UNKNOWN ffff::1 ffff::2 65535 65535\r\n", Some(None)),
            ("PROXY TCP4 192.0.2.1 192.0.2.9 56324 443\n", None),
            ("PROXY TCP4 2001:db8::7 2001:db8::1 56324 443\r\n", None),
            ("PROXY TCP4 192.0.2.1 192.0.2.9\r\n", None),
            ("POST /validate/check HTTP/1.1\r\n", None),
        ] {
            let found = parse(format!("{line}GET /").as_bytes()).await;
            assert_eq!(found, expected.map(|origin| (origin, 5)), "{line}");
        }
        assert_eq!(parse(&[b"PROXY TCP4 ".as_slice(), &[b'1'; 200], b"\r\n"].concat()).await, None);
    }

    /// Parses a version 2 header (section 2.2) with an extension after the addresses.
    #[tokio::test]
    async fn parses_v2_headers() {
        let v4 = [192_u8, 0, 2, 1, 192, 0, 2, 9, 0xdc, 0x04, 0x01, 0xbb];
        let mut v6 = [0_u8; 36];
        v6[..4].copy_from_slice(&[0x20, 0x01, 0x0d, 0xb8]);
        (v6[15], v6[32], v6[33]) = (7, 0xdc, 0x04);
        let with_extension = [v4.as_slice(), &[3, 0, 1, 9]].concat();
        for (command, family, addresses, expected) in [
            (0x21, 0x11, v4.as_slice(), Some(client("192.0.2.1:56324"))),
            (0x21, 0x11, with_extension.as_slice(), Some(client("192.0.2.1:56324"))),
            (0x21, 0x21, v6.as_slice(), Some(client("[2001:db8::7]:56324"))),
            (0x20, 0x00, [0_u8; 0].as_slice(), Some(None)),
            (0x21, 0x11, &v4[..11], None),
            (0x21, 0x31, v4.as_slice(), None),
            (0x11, 0x11, v4.as_slice(), None),
        ] {
            let length = u16::try_from(addresses.len()).unwrap().to_be_bytes();
            let bytes =
                [SIGNATURE.as_slice(), &[command, family], length.as_slice(), addresses, b"GET /"].concat();
            assert_eq!(parse(&bytes).await, expected.map(|origin| (origin, 5)));
        }
        assert_eq!(parse(&[SIGNATURE.as_slice(), &[0x21, 0x11, 0xff, 0xff]].concat()).await, None);
    }
}
