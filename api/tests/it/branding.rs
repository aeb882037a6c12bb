//! Branding through the configuration API.

use tessera_core::text::percent::url_encode;

use crate::server::Server;

/// Returns a `data:` URL for a file that starts like a GIF and has `bytes` bytes, a multiple of three.
fn gif(bytes: usize) -> String {
    format!("data:image/gif;base64,R0lGODlh{}", "AAAA".repeat(bytes / 3 - 2))
}

#[tokio::test(flavor = "multi_thread")]
async fn branding_is_validated_and_shown_before_sign_in() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for (key, valid, invalid, problem) in [
        ("logo", &*gif(131_070), &*gif(131_073), "larger than 128 KiB"),
        ("accent", "#0B6E4F", "red;}", "expected a colour"),
        ("banner", "<b>Test</b>", &"x".repeat(201), "longer than 200"),
        ("reminder.body", "Open ${link}", "Hello", "must contain ${link}"),
    ] {
        let form = |value| format!("key=branding.{key}&value={}", url_encode(value));
        admin.post("/system/setConfig", &form(valid)).await.value();
        let (_, message, _) = admin.post("/system/setConfig", &form(invalid)).await.error();
        assert!(message.contains(problem), "{key}: {message}");
    }
    for path in ["/manage/login", "/selfservice/login"] {
        let page = server.get(path).await.text();
        assert!(page.contains("&lt;b&gt;Test") && page.contains("accent.css?colour=%230b6e4f"), "{page}");
        let logo = server.get(page.split('"').find(|part| part.starts_with("/static/logo")).unwrap()).await;
        assert_eq!(logo.headers["content-type"], "image/gif");
        assert!(logo.headers["content-security-policy"].to_str().unwrap().ends_with("sandbox"));
        assert!(logo.headers["cache-control"].to_str().unwrap().contains("immutable"));
    }
    assert_eq!(server.get("/static/logo?v=other").await.headers["cache-control"], "no-store");
    for path in ["/audit/search?action=system/setConfig", "/manage/settings"] {
        assert!(!admin.get(path).await.text().contains("R0lGODlh"), "{path} contains the image");
    }
}
