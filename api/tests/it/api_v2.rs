//! `/api/v2`.

pub(crate) mod realms;
pub(crate) mod resolvers;
pub(crate) mod tokens;

use crate::server::{Admin, Server};

/// An administrator whose only rights come from these policies.
async fn restrict(admin: &Admin<'_>, scope: &str, action: &str, realm: &str) {
    let form = format!(
        "name=limit_{scope}&scope={scope}&action={action}&realm={realm}&user=*&client=*&enforce=true"
    );
    admin.post("/system/setPolicy", &form).await.value();
}

/// Two tokens owned by alice, and one without an owner.
async fn tokens<'a>(server: &'a Server) -> Admin<'a> {
    let admin = server.admin().await;
    server.realm(&admin).await;
    admin.enroll("H1", "user=alice&description=spare").await;
    admin.enroll("H2", "user=alice").await;
    admin.enroll("H3", "").await;
    admin
}
