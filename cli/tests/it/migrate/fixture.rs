//! An editable copy of a sample installation, and a cluster to migrate it to.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};
use tempfile::TempDir;
use tessera_client::{CheckRequest, Client, Verdict};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_migrate::{KeyFile, Location, Plan};

use crate::dev_cluster::DevCluster;
use crate::support::WAIT_TIMEOUT;

/// The losses of the unchanged LinOTP sample, whose directories and gateways do not run.
pub(super) const USUAL_LOSSES: &str =
    "--accept=resolver,provider,feature:logins-by-serial,feature:side-by-side";

pub(super) fn sample_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/migrate/samples").join(name)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) struct Sample {
    pub(super) expected: Value,
    pub(super) is_linotp: bool,
    directory: TempDir,
}

impl Sample {
    pub(crate) fn copy(name: &str) -> Self {
        let original = sample_file(name);
        let expected = serde_json::from_slice(&fs::read(original.join("expected.json")).unwrap()).unwrap();
        let sample =
            Self { expected, is_linotp: name != "privacyidea", directory: tempfile::tempdir().unwrap() };
        let (source, database) = (&sample.expected["source"], sample.path("old.sqlite"));
        fs::copy(original.join(text(&source["database"])), &database).unwrap();
        fs::copy(original.join(text(&source["key_file"])), sample.path("encKey")).unwrap();
        let config = if sample.is_linotp {
            format!("DATABASE_URI = 'sqlite:///{database}'\n")
        } else {
            format!(
                "SQLALCHEMY_DATABASE_URI = 'sqlite:///{database}'\nPI_ENCFILE = 'encKey'\nPI_PEPPER = {}\n\
                 SUPERUSER_REALM = {}\n",
                source["pepper"], source["superuser_realm"]
            )
        };
        fs::write(sample.path("old.cfg"), config).unwrap();
        sample
    }

    pub(super) fn path(&self, name: &str) -> String {
        self.directory.path().join(name).to_str().unwrap().to_owned()
    }

    pub(crate) async fn execute(&self, sql: &str) {
        let mut database = SqliteConnection::connect(&self.path("old.sqlite")).await.unwrap();
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut database).await.unwrap();
        database.close().await.unwrap();
    }

    pub(super) async fn update_token(&self, serial: &str, assignment: &str) {
        let column = if self.is_linotp { "LinOtpTokenSerialnumber" } else { "serial" };
        self.execute(&format!("UPDATE token SET {assignment} WHERE {column} = '{serial}'")).await;
    }

    /// Replaces `old` with `new` in all configuration values.
    pub(super) async fn replace(&self, old: &str, new: &str) {
        let tables: &[&str] =
            if self.is_linotp { &["Config"] } else { &["resolverconfig", "smsgatewayoption"] };
        for table in tables {
            self.execute(&format!("UPDATE {table} SET Value = replace(Value, '{old}', '{new}')")).await;
        }
    }

    pub(crate) async fn read(&self) -> Plan {
        let mut plan = self.read_from(&Location::find(&self.path("old.cfg")).unwrap()).await;
        tessera_migrate::try_logins(&mut plan, tessera_core::time::UnixMillis::from_seconds(1_800_000_000));
        plan
    }

    pub(super) async fn read_from(&self, location: &Location) -> Plan {
        let key_file = KeyFile::read(self.path("encKey").as_ref()).unwrap();
        Box::pin(tessera_migrate::read(location, &key_file)).await.unwrap()
    }

    /// Returns the PIN and the OTP of a six-digit SHA-1 token.
    pub(super) fn password(&self, serial: &str, counter: u64) -> String {
        let token = &self.expected["tokens"][serial];
        let seed = data_encoding::HEXLOWER.decode(text(&token["seed"]).as_bytes()).unwrap();
        format!(
            "{}{}",
            text(&token["pin"]),
            Hotp::new(&seed, HashAlgorithm::Sha1, 6).unwrap().code(counter).as_str()
        )
    }
}

pub(super) struct Migration {
    pub(super) cluster: DevCluster,
    pub(super) client: Client,
    pub(super) old: Sample,
}

impl Migration {
    /// Starts a cluster. The caller has to provide the sample's LDAP and SQL servers.
    pub(super) async fn start(name: &str) -> Self {
        let old = Sample::copy(name);
        old.replace("/srv/users.passwd", sample_file("stores/users.passwd").to_str().unwrap()).await;
        // Disable the tokens that would contact an external server, and remove any dependence on the current date or
        // time.
        old.execute(if old.is_linotp {
            "UPDATE Token SET LinOtpIsactive = 0 WHERE LinOtpTokenType IN ('remote', 'radius', 'yubico', 'DPW');
             UPDATE Config SET Value = '' WHERE Key LIKE '%Policy.%.time';
             UPDATE Token SET LinOtpTokenInfo = replace(replace(LinOtpTokenInfo, '/30 ', '/68 '), '/26 ', '/20 ')"
        } else {
            "UPDATE token SET active = 0 WHERE tokentype IN ('remote', 'radius', 'yubico');
             UPDATE tokeninfo SET Value = '2099-01-01T00:00+0100' WHERE Key = 'validity_period_end' AND Value > '2025';
             DELETE FROM tokeninfo WHERE Key = 'validity_period_start'; UPDATE policy SET time = ''"
        })
        .await;
        // privacyIDEA's PIN hashes take about a second each, and a login checks those of all the user's tokens.
        let environment = &[("TESSERA_CLUSTER_COMMIT_TIMEOUT_MS", "60000")];
        let cluster = DevCluster::start_with(old.directory.path(), "cluster", 1, environment);
        Self { client: cluster.client().await, cluster, old }
    }

    /// Starts a cluster that already has stand-ins for the sample's LDAP and SQL resolvers.
    pub(super) async fn start_without_servers(name: &str) -> Self {
        let migration = Self::start(name).await;
        let tokens = migration.old.expected["tokens"].as_object().unwrap();
        for resolver in ["werkldap", "portalsql"] {
            let owners = tokens.values().map(|token| &token["owner"]);
            let users: std::collections::BTreeSet<String> = owners
                .filter(|owner| owner["resolver"] == resolver && owner["user_id"] != "504")
                .map(|owner| format!("{},{},,,,,,\n", text(&owner["login"]), text(&owner["user_id"])))
                .collect();
            let file = String::from_iter(users);
            migration
                .client
                .import_users(&[("resolver", resolver)], "users.csv", file.as_bytes())
                .await
                .unwrap();
        }
        migration
    }

    /// Runs a subcommand, and returns its JSON output and its error message if it fails.
    pub(super) fn migrate(&self, arguments: &[&str]) -> (Value, Option<String>) {
        let output = self.command(arguments).output().unwrap();
        let error = (!output.status.success()).then(|| crate::support::stderr(&output));
        (serde_json::from_slice(&output.stdout).unwrap_or_default(), error)
    }

    pub(super) fn command(&self, arguments: &[&str]) -> std::process::Command {
        let mut command = crate::support::tessera(&["migrate"]);
        command.args(arguments).args(["--from=old.cfg", "--json", crate::support::TIMEOUT_ARG]);
        command.args(["--url", &self.cluster.urls[0], "--user=admin", "--password", crate::dev::PASSWORD]);
        command.current_dir(&self.old.directory).env("XDG_STATE_HOME", self.old.path("home"));
        command
    }

    #[track_caller]
    pub(super) fn migrate_ok(&self, arguments: &[&str]) -> Value {
        let (output, error) = self.migrate(arguments);
        assert_eq!(error, None, "{output:#}");
        output
    }

    #[track_caller]
    pub(super) fn run(&self) -> Value {
        self.migrate_ok(&["run", "--accept=all"])
    }

    pub(super) async fn accepts(&self, serial: &str, counter: u64) -> bool {
        let request = CheckRequest::serial(serial, self.old.password(serial, counter));
        matches!(self.client.check_s(&request).await.unwrap(), Verdict::Accepted { .. })
    }

    pub(super) async fn can_log_in(&self, user: &str, realm: &str, password: &str) -> bool {
        let mut request = CheckRequest::user(user, password);
        request.realm = Some(realm.to_owned());
        matches!(self.client.check(&request).await.unwrap(), Verdict::Accepted { .. })
    }

    /// Repeats the logins that the original server was tested with, and returns how many there were.
    pub(super) async fn assert_expected_logins(&self) -> usize {
        let mut count = 0;
        for (serial, token) in self.old.expected["tokens"].as_object().unwrap() {
            let Some(login) = token.get("login") else { continue };
            let (user, realm) = (text(&login["user"]), text(&login["realm"]));
            if let Some(used) = token["used_otp"].as_str() {
                assert!(
                    !self.can_log_in(user, realm, &format!("{}{used}", text(&token["pin"]))).await,
                    "{serial}"
                );
                count += 1;
            }
            assert!(self.can_log_in(user, realm, text(&login["pass"])).await, "{serial}");
            count += 1;
        }
        count
    }

    /// Gives a migrated administrator a token, and signs in.
    pub(super) async fn admin(&self, login: &str, password: &str) -> Client {
        let token = [("type", "pw"), ("otpkey", "admin-code"), ("user", login), ("realm", "linotp_admins")];
        self.client.call(tessera_client::Method::Post, "/admin/init", &token).await.unwrap();
        let client = Client::builder().urls(self.cluster.urls.clone()).timeout(WAIT_TIMEOUT).build().unwrap();
        client.login_with_otp(login, password, "admin-code").await.unwrap();
        client
    }
}

/// Returns the names of the items of one kind that the report lists as left out.
pub(super) fn left_out<'a>(output: &'a Value, kind: &str) -> Vec<&'a str> {
    let findings = output["findings"].as_array().unwrap().iter();
    findings
        .filter(|item| item["kind"] == kind && item["outcome"] == "left out")
        .map(|item| text(&item["name"]))
        .collect()
}
