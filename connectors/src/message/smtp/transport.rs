//! Opens SMTP connections. TLS is set up here, because lettre cannot send a client certificate with its chain.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use lettre::transport::smtp::client::{AsyncSmtpConnection, AsyncTokioStream};
use lettre::transport::smtp::commands::Starttls;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{timeout, timeout_at};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::reply::classify_error;
use super::server::{Encryption, Server};
use crate::message::{ProviderError, refused_error};
use crate::tls::describe_tls_error;

/// The `lettre` crate expects a greeting on every new stream, but a server sends none after STARTTLS.
const SYNTHETIC_GREETING: &[u8] = b"220 ready\r\n";

/// Returns a connection that is encrypted as configured and has completed EHLO.
pub(super) async fn connect(server: &Server) -> Result<AsyncSmtpConnection, ProviderError> {
    let socket = open_socket(server).await.map_err(|error| connect_error(&error))?;
    let (socket, config, greeting) = match &server.encryption {
        Encryption::None => return greet_in_plain_text(server, socket).await,
        Encryption::Implicit(config) => (socket, config, &[][..]),
        Encryption::StartTls(config) => (request_tls(server, socket).await?, config, SYNTHETIC_GREETING),
    };
    let name = ServerName::try_from(server.host.clone()).map_err(refused_error)?;
    let handshake = TlsConnector::from(Arc::clone(config)).connect(name, socket);
    let stream = handshake.await.map_err(|error| connect_error(&error))?;
    greet(server, Box::new(EncryptedStream { greeting, stream })).await
}

fn connect_error(error: &io::Error) -> ProviderError {
    ProviderError::Unavailable(
        describe_tls_error(error).unwrap_or_else(|| format!("failed to connect: {error}")),
    )
}

/// Tries each of the server's addresses in turn.
async fn open_socket(server: &Server) -> io::Result<TcpStream> {
    let mut last_error = io::Error::other("the host name has no address");
    for address in lookup_host((server.host.as_str(), server.port)).await? {
        match timeout(server.connect_timeout, TcpStream::connect(address)).await {
            // Set `TCP_NODELAY`: the `lettre` crate writes a message and its terminator separately, and the second
            // write would otherwise wait for a delayed ACK.
            Ok(Ok(socket)) => return socket.set_nodelay(true).map(|()| socket),
            Ok(Err(error)) => last_error = error,
            Err(elapsed) => last_error = elapsed.into(),
        }
    }
    Err(last_error)
}

async fn greet(
    server: &Server,
    stream: Box<dyn AsyncTokioStream>,
) -> Result<AsyncSmtpConnection, ProviderError> {
    AsyncSmtpConnection::connect_with_transport(stream, &server.helo_name).await.map_err(classify_error)
}

/// A server with implicit TLS waits for the handshake, while this side waits for a greeting.
async fn greet_in_plain_text(
    server: &Server,
    socket: TcpStream,
) -> Result<AsyncSmtpConnection, ProviderError> {
    let hint =
        "timed out waiting for a greeting; if the server uses implicit TLS, as on port 465, set USE_SSL";
    let greeting = timeout_at(server.deadline, greet(server, Box::new(socket))).await;
    greeting.unwrap_or_else(|_| Err(ProviderError::Unavailable(hint.to_owned())))
}

/// Runs the SMTP exchange up to STARTTLS, and discards everything received in plain text (RFC 3207, section 4.2).
async fn request_tls(server: &Server, socket: TcpStream) -> Result<TcpStream, ProviderError> {
    // `lettre` takes ownership of the stream and never returns it, so pass it a duplicate of the socket.
    let socket = socket.into_std().map_err(|error| connect_error(&error))?;
    let duplicate =
        socket.try_clone().and_then(TcpStream::from_std).map_err(|error| connect_error(&error))?;
    let mut connection = greet_in_plain_text(server, duplicate).await?;
    if !connection.can_starttls() {
        let switch = server.tls_switch;
        return Err(refused_error(format!(
            "the server does not offer STARTTLS; set {switch}=false to send in plaintext"
        )));
    }
    connection.command(Starttls).await.map_err(classify_error)?;
    drop(connection);
    TcpStream::from_std(socket).map_err(|error| connect_error(&error))
}

/// A TLS stream that yields `greeting` before the server's data.
#[derive(Debug)]
struct EncryptedStream {
    greeting: &'static [u8],
    stream: TlsStream<TcpStream>,
}

impl AsyncTokioStream for EncryptedStream {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.get_ref().0.peer_addr()
    }
}

impl AsyncRead for EncryptedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.greeting.is_empty() {
            Pin::new(&mut self.stream).poll_read(cx, buffer)
        } else {
            Pin::new(&mut self.greeting).poll_read(cx, buffer)
        }
    }
}

impl AsyncWrite for EncryptedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
