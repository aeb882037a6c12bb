//! Demo data for a development cluster: a realm with two users, each with a token, and a demo company.

use std::fs;

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use tessera_client::{InitRequest, Policy, ShowRequest, UserRef, passwd_resolver_spec};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_node::keys::entropy;

use super::data_dir::{ADMIN, DemoSeeds, DevDir, random_password};
use super::demo_company::{self, HELPDESK, NEW_USER, PIN};
use crate::command::prelude::*;

const REALM: &str = "demo";
const RESOLVER: &str = "demo";
const DIGITS: u32 = 6;
const HOTP_SERIAL: &str = "DEMO-HOTP";
const TOTP_SERIAL: &str = "DEMO-TOTP";

/// Users in passwd format. Their password is `demo`.
const USERS: &str = "\
alice:$5$tessera$7zEXYkOjTZ43cj7Gin3YmG6lcswLeZoO9xmqIbMIf/4:1001:1001:Alice Example,,+49 151 1,+49 30 1,alice@example.com:/home/alice:/usr/sbin/nologin
bob:$5$tessera$7zEXYkOjTZ43cj7Gin3YmG6lcswLeZoO9xmqIbMIf/4:1002:1002:Bob Example,,+49 151 2,+49 30 2,bob@example.com:/home/bob:/usr/sbin/nologin
";

/// The self-service actions that the demo users may perform.
const SELFSERVICE_ACTIONS: &str = "enrollTOTP, enrollTAN, setOTPPIN, setDescription, verify, resync, reset, disable, enable, delete, \
                           history, fresh_factor=5m, mfa_login=false";

pub(super) struct ExampleLogin {
    otp: String,
    /// A shell command that prints the OTP following `otp`.
    pub(super) next: String,
}

/// Creates the demo data if it is missing, and computes the next OTP of the HOTP token.
pub(super) async fn set_up(client: &Client, directory: &mut DevDir) -> anyhow::Result<ExampleLogin> {
    client.login(ADMIN, directory.admin_password()).await?;
    let demo = match directory.demo_seeds() {
        Some(demo) => demo.clone(),
        None => {
            let demo = enroll(client, directory).await?;
            directory.save_demo_seeds(demo.clone())?;
            demo
        }
    };
    let request = ShowRequest { serial: Some(HOTP_SERIAL.to_owned()), ..ShowRequest::default() };
    let page = client.show_tokens(&request).await?;
    // The demo token may have been removed, in which case the counter does not matter.
    let counter =
        page.rows.first().and_then(|token| u64::try_from(token.next_counter).ok()).unwrap_or_default();
    let seed = HEX.decode(demo.hotp_seed.as_bytes()).context("dev.json contains an invalid seed")?;
    let otp = Hotp::new(&seed, HashAlgorithm::Sha1, DIGITS)?.code(counter).as_str().to_owned();
    Ok(ExampleLogin { otp, next: format!("oathtool --hotp -c {} {}", counter + 1, demo.hotp_seed) })
}

async fn enroll(client: &Client, directory: &DevDir) -> anyhow::Result<DemoSeeds> {
    let users = directory.path().join("users");
    if !users.exists() {
        fs::write(&users, USERS)?;
    }
    client.set_passwd_resolver(RESOLVER, &users.display().to_string()).await?;
    client.set_realm(REALM, &[&passwd_resolver_spec(RESOLVER)]).await?;
    let policy = Policy {
        name: "demo_selfservice".to_owned(),
        scope: "selfservice".to_owned(),
        action: SELFSERVICE_ACTIONS.to_owned(),
        realm: REALM.to_owned(),
        active: true,
        ..Policy::default()
    };
    client.set_policy(&policy, false).await?;
    let demo = DemoSeeds {
        hotp_seed: random_seed()?,
        totp_seed: random_seed()?,
        helpdesk_password: random_password()?,
    };
    for (token_type, serial, login, seed) in
        [("hmac", HOTP_SERIAL, "alice", &demo.hotp_seed), ("totp", TOTP_SERIAL, "bob", &demo.totp_seed)]
    {
        let request = InitRequest {
            token_type: token_type.to_owned(),
            serial: Some(serial.to_owned()),
            otpkey: Some(Secret::new(seed.as_str())),
            otplen: Some(DIGITS),
            pin: Some(Secret::new(PIN)),
            user: Some(UserRef::in_realm(login, REALM)),
            description: Some(format!("demo token for {login}")),
            ..InitRequest::default()
        };
        client.init_token(&request).await?;
    }
    demo_company::create(client, directory, &demo.totp_seed).await?;
    demo_company::add_helpdesk(client, &demo.helpdesk_password, &[REALM, demo_company::REALM]).await?;
    Ok(demo)
}

/// Returns the startup message's lines about the demo company, if the cluster has one.
pub(super) fn company_lines(directory: &DevDir) -> Vec<String> {
    let Some(password) = directory.demo_seeds().map(|demo| &demo.helpdesk_password) else {
        return Vec::new();
    };
    let realm = demo_company::REALM;
    vec![
        format!("The realm {realm} has more demo users and groups, halfway through a rollout:"),
        "  open Applications to see who can log in where".to_owned(),
        format!("  sign in as the helpdesk administrator {HELPDESK} (password {password})"),
        format!("  enroll in the portal as {NEW_USER}@{realm} (password demo)"),
    ]
}

impl ExampleLogin {
    /// Returns two example commands: log in, and replay the OTP on another node.
    pub(super) fn curl_lines(&self, directory: &DevDir) -> [String; 2] {
        [*directory.node_ids().start(), *directory.node_ids().end()].map(|id| {
            let url = directory.node(id).url;
            format!("curl -s {url}/validate/check -d user=alice -d realm={REALM} -d pass={PIN}{}", self.otp)
        })
    }
}

fn random_seed() -> anyhow::Result<String> {
    Ok(HEX.encode(&entropy::bytes::<20>()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_twenty_bytes() {
        let seed = random_seed().unwrap();
        assert_eq!(HEX.decode(seed.as_bytes()).unwrap().len(), 20);
    }
}
