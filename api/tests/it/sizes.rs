//! Every stored string has a size limit.

use crate::server::Server;

/// `@` is replaced with a 300,000-byte string.
const FORMS: &[(&str, &str)] = &[
    ("/admin/init", "type=sms&user=alice&phone=@"),
    ("/admin/init", "type=voice&user=alice&phone=@"),
    ("/admin/init", "type=email&user=alice&email_address=a%40@.org"),
    ("/admin/init", "type=remote&remote.server=https://otp.example.org&remote.user=@"),
    ("/admin/init", "type=radius&radius.server=radius.example.org&radius.user=a&radius.secret=@"),
    ("/admin/init", "type=motp&otpkey=0123456789abcdef&otppin=@"),
    ("/admin/init", "type=spass&pin=@&encryptpin=true"),
    ("/admin/init", "type=spass&scope={\"path\":[\"@\"]}"),
    ("/admin/set", "serial=H1&phone=@"),
    ("/system/setConfig", "note=@"),
    ("/system/setConfig", "key=note&value=1&description=@"),
    ("/system/setConfig", "key=note&value=1&type=@"),
    ("/system/setRealm", "realm=@&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres"),
    ("/system/setPolicy", "name=p&scope=authentication&realm=*&action=passthru&user=@"),
    (
        "/system/setProvider",
        "name=p&type=sms&class=smsprovider.HttpSMSProvider.HttpSMSProvider&config={}&timeout=@",
    ),
    ("/system/setRadiusClient", "name=vpn&address=192.0.2.1&secret=@"),
];

#[tokio::test(flavor = "multi_thread")]
async fn oversized_strings_are_rejected() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    for (path, form) in FORMS {
        let answer = admin.post(path, &form.replace('@', &"1".repeat(300_000))).await.json();
        assert_ne!(answer["result"]["value"], true, "{path} {form}");
        assert!(answer["result"]["status"] == false || answer["result"]["value"] == false, "{path} {form}");
    }
    let phone =
        async |digits| admin.post("/admin/init", &format!("type=sms&phone={}", "1".repeat(digits))).await;
    assert_eq!(phone(64).await.value(), true);
    let (_, message, _) = phone(65).await.error();
    assert!(message.contains("'phone': the value is 65 bytes long, but the limit is 64"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn csv_replaces_control_characters() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin.enroll("H1", "description=a%1B%5B2Jb").await;
    let csv = admin.get("/admin/show?outform=csv").await.text();
    assert!(csv.contains("a [2Jb") && !csv.contains('\u{1b}'), "{csv}");
}
