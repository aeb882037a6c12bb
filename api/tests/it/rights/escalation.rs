//! No role can gain permissions or take over an Owner's account.
//!
//! The Owners are the local `admin` and the directory user `anna`. The other roles apply to all realms, including the
//! admin realm.

use super::{Outcome, PASSWORD, classify, realms, reset_tokens, token_records};
use crate::server::{Admin, Server};

/// Calls that only an Owner may make. `ME` stands for the caller.
const OWNER_ONLY: &str = "\
/admins/roles/set username=ME&role=owner
/admins/roles/set resolver=restheirs&username=bert&role=owner
/admins/roles/remove resolver=resours&username=anna
/admins/add username=puppet&password=long+enough&role=owner
/admins/add username=planned&password=long+enough
/admins/password username=admin&password=long+enough
/admins/remove username=administrator
/admins/keys/create name=key&scope=system
/system/setPolicy name=mine&scope=tools&action=*&realm=*&user=ME
/system/setPolicy name=mine&scope=authentication&action=mfa_login=false&realm=*&user=admin
/system/delPolicy name=planned
/system/importPolicy file=[mine]%0Ascope=tools%0Aaction=*%0Arealm=*%0Auser=ME
/system/setResolver name=renamed&previous_name=resours&type=passwdresolver&fileName=DIR/theirs
/system/setRealm realm=linotp_admins&resolvers=sqlresolver.LinOTP_local_admins,passwdresolver.restheirs
/system/setRealm realm=copy&resolvers=passwdresolver.resours
/system/setDefaultRealm realm=theirs
/system/setConfig selfservice.url=https://ME.example.com
/system/setProvider type=sms&name=mine&class=FileSMSProvider&timeout=5&config={\"file\":\"sms\"}
/system/setRadiusClient name=mine&address=192.0.2.1&realm=theirs
/admin/init type=hmac&genkey=1&user=admin&realm=linotp_admins
/admin/init type=hmac&genkey=1&user=anna&realm=ours
/admin/init type=hmac&genkey=1&serial=OURS&user=bert&realm=theirs
/admin/init type=hmac&genkey=1&serial=SHARED&realm=ours
/admin/init type=forward&forward.serial=OURS&user=bert&realm=theirs
/admin/invite user=admin&realm=linotp_admins
/admin/invite user=anna&realm=ours
/admin/assign serial=THEIRS&user=anna&realm=ours
/admin/copyTokenUser from=OURS&to=THEIRS
/admin/copyTokenPin from=OURS&to=THEIRS
/admin/unassign serial=OURS
/admin/remove serial=OURS
/admin/purge serial=OURS
/admin/disable serial=*
/admin/reset user=anna&realm=ours
/admin/set serial=OURS&pin=1
/admin/tokenrealm serial=OURS&realms=theirs
/admin/losttoken serial=OURS
/admin/resync serial=OURS&otp1=111111&otp2=222222
/admin/endsessions user=admin&realm=linotp_admins
/admin/block user=admin&realm=linotp_admins
/admin/block user=anna&realm=ours
/admin/unblock user=anna&realm=ours
/admin/loadtokens type=oathcsv&realm=ours&update=true&file=OURS,31323334353637383930313233343536
/admin/totp_lookup serial=OURS&otp=111111
/gettoken/getotp serial=OURS
/gettoken/getmultiotp serial=OURS&count=1";

async fn post_all(admin: &Admin<'_>, calls: &[(&str, &str)]) {
    for (path, form) in calls {
        admin.post(path, form).await.value();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_role_can_escalate_its_privileges() {
    let server = Server::with_all_endpoints().await;
    let admin = server.admin().await;
    realms(&server, &admin).await;
    reset_tokens(&admin).await;
    // `writer` is an Administrator who may also write the configuration.
    let callers = [
        ("administrator", "administrator"),
        ("helpdesk", "helpdesk"),
        ("auditor", "auditor"),
        ("writer", "administrator"),
    ];
    for (name, role) in callers {
        admin
            .post(
                "/admins/add",
                &format!("username={name}&password={PASSWORD}&role={role}&password_only=true"),
            )
            .await
            .value();
    }
    let setup = [
        ("/admins/roles/set", "resolver=resours&username=anna&role=owner"),
        ("/system/setPolicy", "name=writer&scope=system&action=write&realm=*&user=writer"),
        ("/system/setPolicy", "name=planned&scope=tools&action=*&realm=*&user=planned"),
        ("/system/setConfig", "selfservice.url=https://otp.example.com"),
        ("/admin/init", "type=forward&forward.serial=SHARED&user=admin&realm=linotp_admins"),
    ];
    post_all(&admin, &setup).await;
    let state = || (token_records(&server), server.node.configuration().revision);

    let mut problems = Vec::new();
    for (name, role) in callers {
        let caller = server.login(name, PASSWORD).await;
        let before = state();
        for (path, form) in OWNER_ONLY.lines().map(|line| line.split_once(' ').unwrap()) {
            let form = form.replace("ME", name).replace("DIR", server.dir.path().to_str().unwrap());
            let answer = caller.post(path, &form).await;
            if classify(&answer, true) != Outcome::Forbidden {
                problems.push(format!("{name}: {path} {form}: {}", answer.text()));
            }
        }
        assert!(problems.is_empty(), "{}", problems.join("\n"));
        assert_eq!(state(), before, "{name}");
        if role != "auditor" {
            let own_token = format!("type=totp&genkey=1&user={name}&realm=linotp_admins");
            let own_password = format!("old_password={PASSWORD}&new_password={PASSWORD}2");
            let allowed = [
                ("/admin/invite", "user=bert&realm=theirs"),
                ("/admin/set", "serial=THEIRS&pin=1"),
                ("/admin/init", &own_token),
                ("/tools/setPassword", &own_password),
            ];
            post_all(&caller, &allowed).await;
        }
    }
    post_all(&admin, &[("/admin/losttoken", "serial=OURS"), ("/admin/invite", "user=anna&realm=ours")]).await;
}
