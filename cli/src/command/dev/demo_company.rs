//! A fictional company halfway through its roll-out, so that the admin UI has something to show.
//!
//! All data is created through the API, and the logins really happen. The company has its own realm, which leaves the
//! realm `demo` small enough for examples and scripts.

use std::time::SystemTime;

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use tessera_client::{
    AddAdmin, CheckRequest, GetPolicy, ListAdmins, ListApplications, Method, OidcChange, Policy,
    RemoveApplication, RoleName, SetAdminPassword, SetApplication, SetSelfEnrollment,
};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_core::record::{ApplicationKind, FirstFactor};
use tessera_core::settings::branding::BANNER_KEY;
use tokio::task::JoinSet;

use super::data_dir::DevDir;
use super::demo_directory::{self, Employee};
use super::demo_intranet::{CLIENT_ID as INTRANET, REDIRECT_URI};
use crate::command::prelude::*;

const VPN: &str = "demo-vpn";
const SSH: &str = "demo-ssh";
const WIKI: &str = "demo-wiki";
/// An address reserved for documentation, which leaves 127.0.0.1 free for the user's own RADIUS client.
const VPN_ADDRESS: &str = "198.51.100.213";

// The prefix keeps these names clear of those that scripts and the manual's examples create.
pub(super) const REALM: &str = "demo-corp";
pub(super) const HELPDESK: &str = "demo-helpdesk";
/// A user without a token, for trying self-enrollment.
pub(super) const NEW_USER: &str = "zoe";
pub(super) const PIN: &str = "1234";
/// The text "Tessera demo seed 01". It is fixed so that the README can print its codes.
const README_SEED: &str = "546573736572612064656d6f2073656564203031";
const BANNER: &str = "Demo data: these users, tokens and initial logins were created by tessera dev. To make it easy to \
    try, the demo's accounts sign in here with a password alone.";
/// Number of concurrent requests. They share commits, which speeds up the first startup.
const CONCURRENCY: usize = 8;
const WEEK_SECONDS: u64 = 7 * 86_400;

/// The state and history to simulate for a demo user.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scenario {
    UsesApp,
    UsesAppAndRecoveryCodes,
    UsesHardwareToken,
    /// Has an unused token of this type.
    HasUnused(&'static str),
    MistypedPin,
    ClockIsAhead,
    Locked,
    Disabled,
    ExpiresSoon,
    Invited,
    NotEnrolled,
    /// Has an unused HOTP token with [`README_SEED`].
    InReadme,
}

/// The lowercase first name is the username.
const USERS: &[(Scenario, &[&str])] = &[
    (
        Scenario::UsesApp,
        &[
            "Carla Rossi",
            "Elif Yılmaz",
            "Greta Lindqvist",
            "Ines Duarte",
            "Kofi Mensah",
            "Lena Müller",
            "Nadia Haddad",
            "Oskar Nowak",
            "Priya Nair",
            "Sam Taylor",
        ],
    ),
    (Scenario::UsesAppAndRecoveryCodes, &["Hana Kim", "Mateo García", "Ruth Cohen"]),
    (Scenario::UsesHardwareToken, &["David Okafor", "Jonas Weber", "Mei Chen", "Tomas Novák"]),
    (Scenario::HasUnused("sms"), &["Hiro Tanaka", "Uma Patel"]),
    (Scenario::HasUnused("email"), &["Farid Karimi"]),
    (Scenario::HasUnused("yubikey"), &["Viktor Petrov"]),
    (Scenario::MistypedPin, &["Liam Murphy"]),
    (Scenario::ClockIsAhead, &["Emma Dubois"]),
    (Scenario::Locked, &["Noah Fischer", "Sofia Costa"]),
    (Scenario::Disabled, &["Petra Horvat"]),
    (Scenario::ExpiresSoon, &["Quinn Baker"]),
    (Scenario::Invited, &["Chloe Martin", "Ivan Kovac", "Wanda Zielinska", "Yusuf Demir"]),
    (Scenario::NotEnrolled, &["Diego Silva", "Freya Hansen", "Omar Saleh", "Xenia Pappas", "Zoe Clarke"]),
    (Scenario::InReadme, &["Alex Rivera"]),
];

fn users() -> impl Iterator<Item = (Employee, Scenario)> {
    let all = USERS.iter().flat_map(|(scenario, names)| names.iter().map(|name| (*name, *scenario)));
    (2001..).zip(all).map(|(id, (name, scenario))| {
        let groups = if scenario == Scenario::UsesHardwareToken {
            "staff,vpn,admins"
        } else if matches!(scenario, Scenario::HasUnused(_)) {
            "contractors"
        } else {
            "staff,vpn"
        };
        (Employee { id, name, groups }, scenario)
    })
}

/// Returns the portal's base URL. It uses `localhost`, because browsers do not support passkeys on an IP address.
pub(super) fn public_url(directory: &DevDir) -> String {
    directory.node(*directory.node_ids().start()).url.replace("127.0.0.1", "localhost")
}

/// Creates the company. Apart from the README's, its HOTP and TOTP tokens all use the hex-encoded `seed`.
pub(super) async fn create(client: &Client, directory: &DevDir, seed: &str) -> anyhow::Result<()> {
    let file = directory.path().join(format!("{REALM}.sqlite"));
    demo_directory::create(client, &file, REALM, users().map(|(employee, _)| employee)).await?;
    client.call(Method::Post, "/system/setConfig", &[(BANNER_KEY, BANNER)]).await?;
    client.run(&SetSelfEnrollment { enabled: true, portal: false, url: Some(public_url(directory)) }).await?;
    // People trying the demo have no device for its tokens, but must still be able to sign in.
    for policy in client.list_policies(&GetPolicy::default()).await? {
        if policy.name.starts_with("self_enrollment") {
            let action = policy.action.replace("mfa_login", "mfa_login=false");
            client.set_policy(&Policy { action, realm: REALM.to_owned(), ..policy }, false).await?;
        }
    }
    let callers = create_applications(client, directory).await?;
    let mut tasks = JoinSet::new();
    for first in 0..CONCURRENCY {
        let (client, callers, seed) = (client.clone(), callers.clone(), seed.to_owned());
        let share: Vec<_> = users().skip(first).step_by(CONCURRENCY).collect();
        tasks.spawn(async move {
            for (employee, scenario) in share {
                let seed = if scenario == Scenario::InReadme { README_SEED } else { &seed };
                DemoUser { client: &client, callers: &callers, seed, employee }.simulate(scenario).await?;
            }
            anyhow::Ok(())
        });
    }
    tasks.join_all().await.into_iter().collect()
}

pub(super) async fn add_helpdesk(client: &Client, password: &str, realms: &[&str]) -> anyhow::Result<()> {
    let (username, password) = (HELPDESK.to_owned(), Secret::new(password));
    // The account already exists if an earlier start was interrupted.
    if client.run(&ListAdmins).await?.iter().any(|admin| admin.username == username) {
        client.run(&SetAdminPassword { username, password }).await?;
    } else {
        let (role, realms) =
            (Some(RoleName::HelpDesk), Some(realms.iter().map(ToString::to_string).collect()));
        client.run(&AddAdmin { username, password, role, realms, password_only: true }).await?;
    }
    Ok(())
}

struct DemoUser<'a> {
    client: &'a Client,
    callers: &'a Callers,
    seed: &'a str,
    employee: Employee,
}

impl DemoUser<'_> {
    async fn simulate(&self, scenario: Scenario) -> anyhow::Result<()> {
        let now = SystemTime::UNIX_EPOCH.elapsed()?.as_secs();
        let step = now / 30;
        match scenario {
            Scenario::NotEnrolled => Ok(()),
            Scenario::Invited => self.post_for_user("/admin/invite", &[("description", "Demo token")]).await,
            Scenario::HasUnused(token_type) => self.enroll(token_type).await.map(drop),
            Scenario::InReadme => self.enroll("hmac").await.map(drop),
            Scenario::UsesApp => self.enroll_and_log_in("totp", &[(PIN, step)]).await,
            Scenario::UsesHardwareToken => self.enroll_and_log_in("hmac", &[(PIN, 0), ("", 1)]).await,
            Scenario::MistypedPin => self.enroll_and_log_in("totp", &[(PIN, step), ("1243", step + 1)]).await,
            Scenario::ClockIsAhead => self.enroll_and_log_in("totp", &[(PIN, step), (PIN, step + 30)]).await,
            Scenario::UsesAppAndRecoveryCodes => {
                self.enroll_and_log_in("totp", &[(PIN, step)]).await?;
                self.enroll("tan").await.map(drop)
            }
            Scenario::Locked => {
                self.enroll_and_log_in("totp", &[(PIN, step), (PIN, 0), (PIN, 1)]).await?;
                self.post_for_user("/admin/set", &[("MaxFailCount", "3")]).await?;
                self.log_in(PIN, 2).await
            }
            Scenario::Disabled => {
                self.enroll_and_log_in("totp", &[(PIN, step)]).await?;
                self.post_for_user("/admin/disable", &[]).await
            }
            Scenario::ExpiresSoon => {
                let (serial, end) = (self.enroll("hmac").await?, (now + WEEK_SECONDS).to_string());
                Ok(self.client.limit_tokens(&[&serial], &[("validityPeriodEnd", &end)]).await?)
            }
        }
    }

    async fn enroll_and_log_in(&self, token_type: &str, attempts: &[(&str, u64)]) -> anyhow::Result<()> {
        self.enroll(token_type).await?;
        for (pin, counter) in attempts {
            self.log_in(pin, *counter).await?;
        }
        Ok(())
    }

    async fn post_for_user(&self, path: &str, parameters: &[(&str, &str)]) -> anyhow::Result<()> {
        let login = self.employee.login();
        let parameters = [&[("user", login.as_str()), ("realm", REALM)], parameters].concat();
        self.client.call(Method::Post, path, &parameters).await?;
        Ok(())
    }

    /// Enrolls a token and returns its serial.
    async fn enroll(&self, token_type: &str) -> anyhow::Result<String> {
        let (phone, email) = (self.employee.phone(), self.employee.email());
        let (prefix, detail) = match token_type {
            "totp" => ("TOTP", ("otpkey", self.seed)),
            "hmac" => ("FOB", ("otpkey", self.seed)),
            "yubikey" => ("UBAM", ("otpkey", self.seed.get(..32).unwrap_or_default())),
            "sms" => ("SMS", ("phone", phone.as_str())),
            "email" => ("MAIL", ("email_address", email.as_str())),
            _ => ("TAN", ("genkey", "1")),
        };
        let serial = format!("{prefix}-DEMO-{}", self.employee.id);
        let parameters =
            [("type", token_type), ("serial", &serial), ("pin", PIN), ("description", "Demo token"), detail];
        self.post_for_user("/admin/init", &parameters).await?;
        Ok(serial)
    }

    /// Attempts a login with the OTP of this counter or time step: at the wiki, or at SSH if `pin` is empty. A
    /// rejection is not an error.
    async fn log_in(&self, pin: &str, counter: u64) -> anyhow::Result<()> {
        let otp = Hotp::new(&HEX.decode(self.seed.as_bytes())?, HashAlgorithm::Sha1, 6)?.code(counter);
        let request = CheckRequest::user(
            format!("{}@{REALM}", self.employee.login()),
            format!("{pin}{}", otp.as_str()),
        );
        let caller = if pin.is_empty() { &self.callers.ssh } else { &self.callers.wiki };
        caller.check(&request).await?;
        Ok(())
    }
}

/// Clients that log in with the applications' keys.
#[derive(Clone)]
struct Callers {
    /// Takes the OTP alone.
    ssh: Client,
    /// Takes the PIN and the OTP.
    wiki: Client,
}

/// Creates one application of each type.
async fn create_applications(client: &Client, directory: &DevDir) -> anyhow::Result<Callers> {
    // An interrupted start may have left applications whose keys are lost.
    for status in client.run(&ListApplications::default()).await?.applications {
        if [VPN, SSH, WIKI, INTRANET].contains(&status.application.name.as_str()) {
            client.run(&RemoveApplication { name: status.application.name, dry_run: false }).await?;
        }
    }
    let add =
        async |name: &str, kind: ApplicationKind, first_factor: FirstFactor| -> anyhow::Result<Secret> {
            let change = SetApplication {
                name: name.to_owned(),
                kind: Some(kind),
                realm: Some(REALM.to_owned()),
                first_factor: Some(first_factor),
                address: (kind == ApplicationKind::Radius).then(|| vec![VPN_ADDRESS.to_owned()]),
                ..SetApplication::default()
            };
            client.run(&change).await?.secret.context("the server generated no secret")
        };
    let caller = |key| Client::builder().urls(directory.urls()).application_key(key).build();
    add(VPN, ApplicationKind::Radius, FirstFactor::Password).await?;
    client.run(&intranet()).await?;
    Ok(Callers {
        ssh: caller(add(SSH, ApplicationKind::Pam, FirstFactor::Application).await?)?,
        wiki: caller(add(WIKI, ApplicationKind::Api, FirstFactor::Pin).await?)?,
    })
}

fn intranet() -> SetApplication {
    let staff = Some(vec!["staff".into()]);
    let oidc = OidcChange {
        redirect_uris: Some(vec![REDIRECT_URI.to_owned()]),
        public: Some(true),
        claim_groups: staff.clone(),
        claim_email: Some(true),
        ..OidcChange::default()
    };
    SetApplication {
        name: INTRANET.to_owned(),
        kind: Some(ApplicationKind::Oidc),
        realm: Some(REALM.to_owned()),
        groups: staff,
        oidc,
        ..SetApplication::default()
    }
}
