//! `/admin/loadtokens`.

use axum::body::Body;
use http::header::{CONTENT_TYPE, COOKIE, RETRY_AFTER};
use http::{Request, StatusCode};
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};

use crate::server::{Admin, OTPS, SEED, Server, TestResponse};

const BOUNDARY: &str = "xyz";

/// Builds a multipart form with an optional file upload.
fn form(parameters: &[(&str, &str)], file: Option<&[u8]>) -> Vec<u8> {
    let mut body = Vec::new();
    for (name, value) in parameters {
        let part =
            format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n");
        body.extend_from_slice(part.as_bytes());
    }
    if let Some(content) = file {
        let head =
            format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a<schl");
        body.extend_from_slice(head.as_bytes());
        // Old programs on Windows send Windows-1252.
        body.extend_from_slice(b"\xfcssel.csv\"\r\nContent-Type: text/csv\r\n\r\n");
        body.extend_from_slice(content);
        body.extend_from_slice(b"\r\n");
    }
    body.extend_from_slice(format!("--{BOUNDARY}--\r\n").as_bytes());
    body
}

fn request(admin: Option<&Admin<'_>>, parameters: &[(&str, &str)], file: Option<&[u8]>) -> Request<Body> {
    let mut request = Request::post("/admin/loadtokens")
        .header(CONTENT_TYPE, format!("multipart/form-data; boundary={BOUNDARY}"));
    if let Some(admin) = admin {
        request = request.header(COOKIE, admin.cookie()).header("X-CSRF-TOKEN", &admin.csrf);
    }
    request.body(Body::from(form(parameters, file))).unwrap()
}

async fn upload(
    server: &Server,
    admin: Option<&Admin<'_>>,
    parameters: &[(&str, &str)],
    file: Option<&[u8]>,
) -> TestResponse {
    server.send(request(admin, parameters, file)).await
}

async fn serials(admin: &Admin<'_>) -> Vec<String> {
    let value = admin.get("/admin/show?sortby=TokenSerialnumber").await.value();
    let rows = value["data"].as_array().unwrap();
    rows.iter().map(|row| row["LinOtp.TokenSerialnumber"].as_str().unwrap().to_owned()).collect()
}

fn oath_csv() -> String {
    format!("A1,{SEED}\nA2, {SEED}, totp, 8\n")
}

pub(crate) async fn upload_imports_tokens_and_replies_in_xml(server: &Server) {
    let admin = server.admin_with_realm().await;
    let parameters = [("type", "oathcsv"), ("realm", "MyRealm")];
    let answer = upload(server, Some(&admin), &parameters, Some(oath_csv().as_bytes())).await;
    assert_eq!(answer.status, StatusCode::OK);
    assert!(answer.headers[CONTENT_TYPE].to_str().unwrap().starts_with("text/xml"));
    let text = answer.text();
    assert!(
        text.starts_with("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<jsonrpc version=\"2.0\">"),
        "{text}"
    );
    assert!(text.contains("<status>True</status>"), "{text}");
    assert!(text.contains("<options><imported>2</imported></options>"), "{text}");
    let is_escaped = text.contains("a&lt;schl\u{fc}ssel.csv") && !text.contains("a<schl");
    assert!(is_escaped, "file name not escaped: {text}");

    let rows = admin.get("/admin/show?serial=A1").await.value();
    let row = &rows["data"][0];
    assert_eq!(row["LinOtp.TokenDesc"], "imported");
    assert_eq!(row["LinOtp.RealmNames"], json!(["myrealm"]));
    let check = format!("/validate/check_s?serial=A1&pass={}", OTPS[0]);
    assert_eq!(server.get(&check).await.value(), true);

    // Re-importing preserves the counters of existing tokens.
    let again = upload(server, Some(&admin), &parameters, Some(oath_csv().as_bytes())).await;
    assert!(again.text().contains("<imported>2</imported>"), "{}", again.text());
    assert_eq!(serials(&admin).await, ["A1", "A2"]);
    assert_eq!(server.get(&check).await.value(), false, "reimport must not allow a replay");
}

pub(crate) async fn bad_row_aborts_only_a_strict_import(server: &Server) {
    let admin = server.admin().await;
    // Seven digits are not an error, as in LinOTP.
    let file = format!("A1,{SEED},hotp,7\nA2,{SEED},hotp,six\nA3,nothex\n");
    let answer = upload(server, Some(&admin), &[("type", "oathcsv")], Some(file.as_bytes())).await;
    let text = answer.text();
    assert!(
        text.contains("<jsonrpc version=\"2.0802\">") && text.contains("<status>False</status>"),
        "{text}"
    );
    assert!(text.contains("<code>-311</code>"), "{text}");
    assert!(text.contains("line 2: the OTP length is not a number"), "{text}");
    let bad_seed_file = format!("A1,{SEED}\nA3,nothex\n");
    let answer = upload(server, Some(&admin), &[("type", "oathcsv")], Some(bad_seed_file.as_bytes())).await;
    assert!(answer.text().contains("line 2:") && !answer.text().contains("nothex"), "{}", answer.text());
    assert_eq!(serials(&admin).await, Vec::<String>::new());

    let parameters = [("type", "oathcsv"), ("strict", "false")];
    let text = upload(server, Some(&admin), &parameters, Some(file.as_bytes())).await.text();
    assert!(text.contains("<imported>1</imported><failed>2</failed>"), "{text}");
    assert_eq!(serials(&admin).await, ["A1"]);
}

pub(crate) async fn dry_run_streams_batches_without_importing(server: &Server) {
    let admin = server.admin().await;
    let parameters = [("type", "oathcsv"), ("dryrun", "true"), ("report", "lines"), ("strict", "false")];
    let file = format!("{}A3,nothex\nA4\n", oath_csv());
    let answer = upload(server, Some(&admin), &parameters, Some(file.as_bytes())).await;
    assert_eq!(answer.headers[CONTENT_TYPE], "application/x-ndjson");
    let text = answer.text();
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines[0]["total"], 3);
    assert_eq!(lines[0]["skipped"], json!([{"line": 4, "reason": "no key"}]));
    let outcomes: Vec<&Value> =
        lines[1]["rows"].as_array().unwrap().iter().map(|row| &row["outcome"]).collect();
    assert_eq!(outcomes, ["created", "created", "failed"]);
    assert_eq!(lines.last().unwrap(), &json!({"done": true}));
    assert_eq!(serials(&admin).await, Vec::<String>::new());
}

pub(crate) async fn plain_form_field_upload_gets_a_json_reply(server: &Server) {
    let admin = server.admin().await;
    let file = format!("A1%2C{SEED}");
    let answer = admin.post("/admin/loadtokens", &format!("type=oathcsv&file={file}")).await;
    assert_eq!(answer.json()["detail"]["imported"], 1, "{}", answer.text());
    assert_eq!(serials(&admin).await, ["A1"]);
}

pub(crate) async fn refusals_are_json_or_xml(server: &Server) {
    let admin = server.admin().await;
    let file = oath_csv();
    // Missing parameters are reported as JSON, even for uploads.
    for (parameters, file) in [
        (&[("type", "oathcsv")][..], None),
        (&[][..], Some(file.as_bytes())),
        (&[("type", "pskc"), ("pskc_type", "plain"), ("pskc_password", "")][..], Some(file.as_bytes())),
    ] {
        let (code, message, _) = upload(server, Some(&admin), parameters, file).await.error();
        assert_eq!(code, -311, "{message}");
    }
    // Other errors are reported as XML.
    for (parameters, file, expected) in [
        (&[("type", "vasco")][..], file.as_bytes(), "Unknown file type: vasco"),
        (&[("type", "oathcsv")][..], b"", "Error loading tokens. File or Type empty!"),
        (&[("type", "oathcsv")][..], b"A1,\xff\xfe", "UTF-8"),
        (
            &[("type", "pskc"), ("pskc_type", "x"), ("pskc_password", ""), ("pskc_preshared", "")][..],
            b"<a/>",
            "plain, key",
        ),
        (&[("type", "aladdin-xml")][..], b"<a/>", "No toplevel element Tokens"),
        (
            &[("type", "oathcsv"), ("realm", "nowhere")][..],
            file.as_bytes(),
            "target realm could not be assigned",
        ),
    ] {
        let text = upload(server, Some(&admin), parameters, Some(file)).await.text();
        assert!(text.contains("<status>False</status>") && text.contains(expected), "{expected}: {text}");
    }
    assert_eq!(serials(&admin).await, Vec::<String>::new());
    // Policy denials are reported as JSON.
    let policy = "name=limit&scope=admin&action=show&realm=*&user=*&client=*&enforce=true";
    admin.post("/system/setPolicy", policy).await.value();
    let refused = upload(server, Some(&admin), &[("type", "oathcsv")], Some(file.as_bytes())).await;
    let (code, message, _) = refused.error();
    assert!(code == -311 && message.contains("'import'"), "{message}");
}

/// Only administrators may send a body that exceeds the normal size limit.
pub(crate) async fn uploading_a_large_file_requires_a_session(server: &Server) {
    let admin = server.admin().await;
    let file = "#\n".repeat(1_000_000);
    let parameters = [("type", "oathcsv")];
    let answer = upload(server, Some(&admin), &parameters, Some(file.as_bytes())).await;
    assert!(answer.text().contains("the file contains no tokens"), "{}", answer.text());
    let answer = upload(server, None, &parameters, Some(file.as_bytes())).await;
    assert_eq!(answer.status, StatusCode::PAYLOAD_TOO_LARGE);
    let answer = upload(server, None, &parameters, Some(b"A1,3132")).await;
    assert_eq!(answer.status, StatusCode::UNAUTHORIZED);
}

#[test]
fn import_without_a_permit_gets_retry_after() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Server::start());
    let admin = runtime.block_on(server.admin());
    let file: Vec<String> = (0..1000).map(|number| format!("T{number},{SEED}")).collect();
    let parameters = [("type", "oathcsv"), ("report", "lines"), ("strict", "false"), ("dryrun", "true")];
    // Stall imports by running them on runtimes that are no longer polled, so that they keep holding their permits.
    let mut stalled = Vec::new();
    let refused = loop {
        assert!(stalled.len() <= 2, "a node has at most two import permits");
        let idle_runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let request = request(Some(&admin), &parameters, Some(file.join("\n").as_bytes()));
        let reply = idle_runtime.block_on(server.router.handle(([127, 0, 0, 1], 4711).into(), request));
        if reply.status() != StatusCode::OK {
            break reply;
        }
        stalled.push(idle_runtime);
    };
    assert_eq!(refused.status(), StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(refused.headers()[RETRY_AFTER], "1");

    drop(stalled.pop().expect("the first import should hold a permit"));
    runtime.block_on(async {
        upload(&server, Some(&admin), &[("type", "oathcsv")], Some(oath_csv().as_bytes())).await;
        assert_eq!(serials(&admin).await, ["A1", "A2"]);
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_without_tokens_imports_zero_in_linotps_formats() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for (parameters, file, is_success) in [
        (&[("type", "oathcsv")][..], "# none", true),
        (&[("type", "aladdin-xml")], "<Tokens></Tokens>", true),
        (&[("type", "dat")], "<Tokens></Tokens>", true),
        (&[("type", "oathcsv"), ("realm", "nowhere")], "# none", false),
        (&[("type", "pam-oath")], "# none", false),
    ] {
        let text = upload(&server, Some(&admin), parameters, Some(file.as_bytes())).await.text();
        let expected = if is_success { "<imported>0</imported>" } else { "<status>False</status>" };
        assert!(text.contains(expected), "{parameters:?}: {text}");
    }
}
