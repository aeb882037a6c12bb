//! What logins and lists cost a cloud directory, and what becomes of its guests.

use std::time::Duration;

use tessera_core::decide::tokens::ownership::owner_logins::tokens_without_login;
use tessera_core::record::ResolverKind::{Entra, Scim};

use super::directory::{self, Directory};
use super::{AddDirectory, set_policy};
use crate::server::{Server, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn a_login_costs_one_or_two_requests_and_a_page_of_tokens_a_few() {
    // A SCIM server also has to confirm that the ID belongs to the login.
    for (kind, per_page, per_login) in [(Entra, 7, 1), (Scim, 4, 2)] {
        let (server, directory) =
            (Server::start().await, Directory::with_users(0..450, Duration::ZERO).await);
        let parameters = directory::parameters(&directory.server.url);
        let admin = AddDirectory { kind, parameters, owners: 100 }.run(&server).await;
        // A background job looks up owners that were stored only by ID.
        let is_idle = async || tokens_without_login(&*server.node.store().view()).is_empty();
        wait_until(is_idle, "the owners' logins were not recorded").await;
        let before = directory.server.requests("").len();
        let requests = || directory.server.requests("").len() - before;
        assert_eq!(admin.get("/admin/show").await.value()["resultset"]["tokens"], 100);
        assert_eq!(requests(), per_page, "{kind:?}");
        assert_eq!(server.post("/validate/check", "user=u0@corp&pass=pin755224").await.value(), true);
        assert_eq!(requests(), per_page + per_login, "{kind:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_who_is_left_out_is_neither_admitted_nor_unknown() {
    for is_included in [true, false] {
        let (server, directory) = (Server::start().await, Directory::start(Duration::ZERO).await);
        let mut parameters = directory::parameters(&directory.server.url);
        parameters["INCLUDE_GUESTS"] = is_included.to_string().into();
        let admin = AddDirectory { kind: Entra, parameters, owners: 1 }.run(&server).await;
        admin.post("/admin/init", "type=spass&serial=GUEST&user=u3@corp&pin=pin").await.value();
        admin.post("/system/setConfig", "PassOnUserNotFound=True").await.value();
        set_policy(&admin, "authentication", "*", "passOnNoToken").await;
        assert_eq!(server.post("/validate/check", "user=nobody&realm=corp&pass=x").await.value(), true);
        for (path, form) in [
            ("/validate/check", "user=u3&realm=corp&pass=pin"),
            ("/validate/check", "user=u4&realm=corp&pass=x"),
            ("/validate/check_s", "serial=GUEST&pass=pin"),
        ] {
            assert_eq!(server.post(path, form).await.value(), is_included, "{form}");
        }
        let sign_in = "username=u4&realm=corp&password=correct";
        assert_eq!(server.post("/admin/login", sign_in).await.text().contains("token_required"), is_included);
        assert_eq!(server.post("/selfservice/login", sign_in).await.status == 303, is_included);
        for path in ["/admin/userlist?realm=corp", "/admin/userstatus?realm=corp&q=u3@"] {
            let text = admin.get(path).await.text();
            assert_eq!(text.contains("u3@example.com"), is_included, "{path}");
        }
        assert_eq!(admin.get("/admin/why?user=u3@corp").await.text().contains("guest_account"), !is_included);
        assert_eq!(admin.get("/admin/show?serial=GUEST").await.value()["data"][0]["User.username"], "u3");
        assert_eq!(admin.get("/admin/show?filter=/:orphaned:/").await.value()["resultset"]["tokens"], 0);
    }
}
