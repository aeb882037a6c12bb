//! A stand-in for both SCIM and Microsoft Graph. Every name that starts with `u` is a user.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

#[derive(Clone, Copy)]
pub(super) enum Passwords {
    Checked,
    Down,
    /// The correct password gets this AADSTS code.
    Refused(u32),
}

pub(super) struct Directory {
    pub(super) port: u16,
    pub(super) passwords: Arc<Mutex<Passwords>>,
}

/// Returns the parameters of a SCIM or Entra ID resolver.
pub(super) fn parameters(port: u16) -> Value {
    let url = format!("http://127.0.0.1:{port}");
    json!({
        "URL": url, "GRAPH_URL": url, "LOGIN_URL": url, "TENANT": "example.com", "CLIENT_ID": "app",
        "CLIENT_SECRET": "secret", "CHECK_PASSWORDS": "True", "GROUP_LOOKUP": "attribute",
    })
}

impl Directory {
    pub(super) async fn start(latency: Duration) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let passwords = Arc::new(Mutex::new(Passwords::Checked));
        let directory =
            Self { port: listener.local_addr().unwrap().port(), passwords: Arc::clone(&passwords) };
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(BufReader::new(stream), latency, *passwords.lock().unwrap()));
            }
        });
        directory
    }
}

async fn serve(
    mut stream: BufReader<TcpStream>,
    latency: Duration,
    passwords: Passwords,
) -> std::io::Result<()> {
    let mut head = String::new();
    while stream.read_line(&mut head).await? > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut form = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut form).await?;
    tokio::time::sleep(latency).await;
    let target = head.split(' ').nth(1).unwrap_or_default();
    let (status, body) = respond(target, &String::from_utf8_lossy(&form), passwords);
    stream.write_all(format!("HTTP/1.1 {status} Status\r\nconnection: close\r\n\r\n{body}").as_bytes()).await
}

fn respond(target: &str, form: &str, passwords: Passwords) -> (u16, Value) {
    let user =
        |id: &str| json!({ "id": id, "userName": id, "userPrincipalName": id, "accountEnabled": true });
    let error = |code: u32| (400, json!({ "error": "invalid_grant", "error_codes": [code] }));
    let grant = (200, json!({ "token_type": "Bearer", "expires_in": 3599, "access_token": "token" }));
    match (target.split('?').next().unwrap().rsplit('/').next().unwrap(), passwords) {
        ("token", _) if form.contains("client_credentials") => grant,
        ("token", Passwords::Down) => (500, json!({})),
        ("token", _) if !form.contains("&password=correct&") => error(50126),
        ("token", Passwords::Refused(code)) => error(code),
        ("token", Passwords::Checked) => grant,
        ("users" | "Users", _) => {
            let login = target.split("%27").nth(1).unwrap_or("u0");
            let users = Vec::from_iter(login.starts_with('u').then(|| user(login)));
            (200, json!({ "value": users, "Resources": users, "totalResults": users.len() }))
        }
        ("transitiveMemberOf", _) => (200, json!({ "value": [] })),
        // These twenty users have left.
        (id, _) if id.len() == 3 && ("u10".."u30").contains(&id) => {
            (404, json!({ "error": { "code": "Request_ResourceNotFound" } }))
        }
        (id, _) => (200, user(id)),
    }
}
