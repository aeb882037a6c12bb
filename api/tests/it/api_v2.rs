//! Tests for `/api/v2`.

pub(crate) mod realms;
pub(crate) mod resolvers;
pub(crate) mod tokens;

use crate::server::{Admin, Server};

/// Restricts all administrators to this action and realm within a scope.
async fn restrict(admin: &Admin<'_>, scope: &str, action: &str, realm: &str) {
    let form = format!(
        "name=limit_{scope}&scope={scope}&action={action}&realm={realm}&user=*&client=*&enforce=true"
    );
    admin.post("/system/setPolicy", &form).await.value();
}

/// Creates two tokens for alice and one unassigned token.
async fn tokens<'a>(server: &'a Server) -> Admin<'a> {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&description=spare").await;
    admin.enroll("H2", "user=alice").await;
    admin.enroll("H3", "").await;
    admin
}
