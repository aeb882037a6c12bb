//! Migrations that involve real PostgreSQL, MariaDB, LDAP and mail servers.

#[expect(dead_code, reason = "the connectors' tests use the rest")]
#[path = "../../../../connectors/tests/it/sql_server.rs"]
mod sql_server;

/// The helpers that `sql_server` expects in a sibling `support` module.
mod support {
    pub(super) use crate::support::WAIT_TIMEOUT as TEST_TIMEOUT;

    pub(super) fn require_program(program: &str, argument: &str) {
        crate::tools::require_program(program, &[argument]);
    }
}

use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;

use serde_json::json;
use tessera_client::Method;
use tessera_migrate::Location;
use tessera_migrate::plan::ResolverDefinition;
use tessera_test_ports::free_ports;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::process::{Child, Command};

use self::sql_server::{ACCOUNT, DATABASE, DatabaseKind, SqlServer};
use super::fixture::{Migration, Sample, sample_file, text};
use super::reading::assert_matches;
use crate::dev_cluster::wait_until;
use crate::mail_server::MailServer;
use crate::support::WAIT_TIMEOUT;

#[tokio::test]
#[ignore = "servers: needs PostgreSQL and MariaDB"]
async fn dumps_are_read_by_an_account_with_only_select() {
    let postgres = ["linotp/linotp.postgresql.sql", "privacyidea/privacyidea.postgresql.sql"];
    let mariadb = [
        "linotp/linotp.mariadb.sql",
        "linotp/2.12/linotp.mariadb-latin1.sql",
        "privacyidea/privacyidea.mariadb.sql",
    ];
    for (kind, scheme, dumps, reset) in [
        (
            DatabaseKind::Postgres,
            "postgresql+psycopg2",
            &postgres[..],
            "DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;",
        ),
        (
            DatabaseKind::MariaDb,
            "mysql+pymysql",
            &mariadb[..],
            "SET foreign_key_checks = 0; CREATE OR REPLACE DATABASE staff;",
        ),
    ] {
        let server = SqlServer::start(kind);
        let mut location =
            Location::find(&format!("{scheme}://{}@127.0.0.1:{}/{DATABASE}", ACCOUNT.0, server.port))
                .unwrap();
        location.password = Some(ACCOUNT.1.into());
        for dump in dumps {
            server.run(reset);
            server.run(&fs::read_to_string(sample_file(dump)).unwrap());
            let sample = Sample::copy(dump.rsplit_once('/').unwrap().0);
            let plan = sample.read_from(&location).await;
            assert_matches(&plan, &sample.expected);
            for resolver in &plan.resolvers {
                if let ResolverDefinition::Managed(users) = &resolver.definition {
                    assert_eq!(users.ignores_case, dump.contains("mariadb"), "{dump}");
                }
            }
            assert_eq!(plan.tokens.len(), sample.read().await.tokens.len(), "{dump}");

            let index = plan.tokens.iter().position(|token| token.serial == "OATH0001").unwrap();
            server.run(&plan.counters.advance_sql(&plan.tokens[index], 77).unwrap());
            assert_eq!(sample.read_from(&location).await.tokens[index].usage.next_counter, 77, "{dump}");
        }
    }
}

async fn start_directory(sample: &Sample, port: u16) -> Child {
    let (config, data) = (sample.path("slapd.conf"), sample.path("ldap"));
    fs::create_dir(&data).unwrap();
    let schemas =
        ["core", "cosine", "inetorgperson"].map(|name| format!("include /etc/ldap/schema/{name}.schema\n"));
    let database = format!(
        "modulepath /usr/lib/ldap\nmoduleload back_mdb\ndatabase mdb\nsuffix dc=werk,dc=example\ndirectory {data}\n"
    );
    fs::write(&config, schemas.concat() + &database).unwrap();
    let loaded = Command::new("slapadd")
        .args(["-f", &config, "-l"])
        .arg(sample_file("stores/werk.ldif"))
        .status()
        .await;
    assert!(loaded.unwrap().success());
    let arguments = ["-d", "0", "-f", &config, "-h", &format!("ldap://127.0.0.1:{port}")];
    let server =
        Command::new("slapd").args(arguments).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    wait_until("slapd listens", || std::net::TcpStream::connect(("127.0.0.1", port)).is_ok());
    server
}

#[tokio::test]
#[ignore = "servers: needs slapd and PostgreSQL"]
async fn users_and_administrators_log_in_through_the_migrated_resolvers() {
    let portal = SqlServer::start(DatabaseKind::Postgres);
    let users = fs::read_to_string(sample_file("stores/portal.sql")).unwrap();
    portal.run(&format!(
        "CREATE ROLE leser LOGIN PASSWORD 'sql-geheim'; CREATE DATABASE portal;\n\\connect portal\n{users}\n\
         GRANT SELECT ON people TO leser;"
    ));
    for name in ["linotp", "privacyidea"] {
        let (migration, port) = (Migration::start(name).await, free_ports(1));
        migration.old.replace("29530", &portal.port.to_string()).await;
        migration.old.replace(":29510", &format!(":{port}")).await;
        let error = migration.migrate(&["run", "--accept=all"]).1.unwrap();
        assert!(error.contains("resolver werkldap"), "{error}");
        let _directory = start_directory(&migration.old, port).await;
        let output = migration.run();
        assert_eq!(output["counts"]["resolver"]["left out"], 0, "{output:#}");
        assert!(migration.assert_expected_logins().await >= 20);

        let token = [("serial", "OATH0001")];
        for (login, password, may_disable) in [
            ("helpdesk", "Ldap-4", true),
            ("zoltan", "Zweiter-Admin-2", name == "linotp"),
            ("pavel", "Ldap-2", name == "privacyidea"),
        ] {
            let admin = migration.admin(login, password).await;
            assert_eq!(
                admin.call(Method::Post, "/admin/disable", &token).await.is_ok(),
                may_disable,
                "{name} {login}"
            );
            assert!(admin.call(Method::Post, "/admin/remove", &token).await.is_err(), "{name} {login}");
            assert!(admin.set_config("PassOnUserNoToken", "True", None).await.is_err(), "{name} {login}");
        }
    }
}

/// Acts as the sample's SMS gateway for one request, and returns the request body.
async fn receive_sms(gateway: &TcpListener) -> String {
    let mut stream = BufReader::new(gateway.accept().await.unwrap().0);
    let mut head = String::new();
    while stream.read_line(&mut head).await.unwrap() > 2 {}
    let length =
        head.to_lowercase().lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut body = vec![0; length.unwrap()];
    stream.read_exact(&mut body).await.unwrap();
    stream
        .write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 9\r\n\r\nSTATUS=OK")
        .await
        .unwrap();
    String::from_utf8(body).unwrap()
}

#[tokio::test]
#[ignore = "servers: needs aiosmtpd"]
async fn messages_use_the_old_providers_and_texts() {
    let linotp = [("LSSM0001", "0000102")];
    let privacyidea = [("PISM0001", "0000102"), ("PISM0002", "0000106")];
    for (name, phones, email) in
        [("linotp", &linotp[..], "LSEM0001"), ("privacyidea", &privacyidea[..], "PIEM0001")]
    {
        let migration = Migration::start_without_servers(name).await;
        let (old, mail) = (&migration.old, MailServer::start(&json!({})));
        let gateway_address = format!("127.0.0.1:{}", free_ports(1));
        // LinOTP encrypts a provider's whole configuration, so changing the port means replacing the entire value.
        for (key, provider) in old.expected["providers"].as_object().into_iter().flatten() {
            let config = provider["config"].to_string().replace("29521", &mail.port.to_string());
            old.execute(&format!(
                "UPDATE Config SET Type = 'text', Value = '{config}' WHERE Key = 'linotp.{key}.Config'"
            ))
            .await;
        }
        if !old.is_linotp {
            old.execute(&format!(
                "UPDATE smtpserver SET server = '127.0.0.1', port = {}, timeout = 60",
                mail.port
            ))
            .await;
        }
        old.replace("127.0.0.1:29520", &gateway_address).await;
        let output = migration.run();
        let findings = output["findings"].as_array().unwrap().iter();
        let failing = findings.filter(|item| item["notes"].to_string().contains("fails its test"));
        let failing: BTreeSet<_> = failing.map(|item| text(&item["name"])).collect();
        assert!(failing.contains("sms/gateway") && !failing.contains("email/postamt"), "{failing:?}");
        let gateway = TcpListener::bind(gateway_address).await.unwrap();
        let trigger = async |serial: &str| {
            let token = &old.expected["tokens"][serial];
            assert!(
                !migration.can_log_in(text(&token["owner"]["login"]), "hauptsitz", text(&token["pin"])).await
            );
        };
        for (serial, number) in phones {
            let ((), sms) =
                tokio::join!(trigger(serial), tokio::time::timeout(WAIT_TIMEOUT, receive_sms(&gateway)));
            let sms = sms.unwrap();
            assert!(
                ["password=sms-geheim", "Zugangscode", number].iter().all(|part| sms.contains(part)),
                "{sms}"
            );
        }
        trigger(email).await;
        let mails = mail.finish();
        assert_eq!(mails[0]["to"], "marta.kowalczyk@hauptsitz.example");
        assert!(text(&mails[0]["source"]).contains("Zugangscode"), "{mails:?}");
    }
}
