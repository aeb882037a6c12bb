//! The command-line definition and dispatch. Each command has its own module.
//!
//! # Adding a command
//!
//! 1. Write `command/<name>.rs` and add its variant below. Its help becomes part of the generated reference.
//! 2. A command that talks to a cluster also goes into the Windows client, so it uses only `tessera_client` and
//!    `tessera_core`. Code that depends on the system is in `terminal/` and `private_file/`.
//! 3. Put any other command behind `#[cfg(feature = "server")]`, and list it in `command/server_only.rs`.
//! 4. Give a top-level or `token` command its heading in `command/groups.rs`.
//! 5. Run a change to an existing object through `what_changed`, and a lookup that the command can do without through
//!    `side_request`.
//! 6. Scripts read standard output: append new table columns, and print new messages to standard error.

mod admin;
mod app;
mod audit;
#[cfg(feature = "server")]
mod backup;
mod backup_reminder;
#[cfg(feature = "server")]
mod cert;
mod cluster;
mod completion;
mod config;
mod connection;
#[cfg(feature = "server")]
mod dev;
mod doctor;
#[cfg(feature = "server")]
mod doctor_file;
mod groups;
mod help;
mod key;
#[cfg(feature = "server")]
mod key_wrap;
mod leavers;
mod login;
#[cfg(feature = "server")]
mod migrate;
mod monitor;
mod policy;
mod prelude;
mod prompt;
mod protection;
mod provider;
mod radius;
mod realm;
#[cfg(test)]
#[cfg(feature = "server")]
mod reference;
mod report;
mod resolver;
mod self_enrollment;
#[cfg(feature = "server")]
mod server;
#[cfg(not(feature = "server"))]
mod server_only;
mod session_file;
#[cfg(feature = "server")]
mod setup;
mod side_request;
mod sink;
mod subscription;
mod suggested_values;
mod table_args;
mod test_first;
mod timestamp;
mod token;
mod token_search;
mod undo;
mod user;
mod what_changed;
mod why;

use std::sync::LazyLock;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use tessera_core::record::FORMAT_LEVEL;

use crate::exit;

/// The output of `--version`. It starts with the version number, which scripts read as the second word of the output.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let (number, commit) = (env!("CARGO_PKG_VERSION"), env!("TESSERA_BUILD_COMMIT"));
    let edition = if cfg!(feature = "server") { "" } else { " (client only)" };
    format!("{number} (commit {commit}, format level {FORMAT_LEVEL}){edition}")
});

/// Tessera, a one-time-password authentication cluster.
#[derive(Debug, Parser)]
#[command(name = "tessera", version = VERSION.as_str(), after_help = exit::HELP, max_term_width = groups::HELP_WIDTH_MAX)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    connection: connection::Connection,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set up this machine as a node: keys, certificates, configuration and service.
    #[cfg(feature = "server")]
    Setup(Box<setup::Setup>),
    /// Run a cluster node.
    #[cfg(feature = "server")]
    Server(server::Server),
    /// Run a local development cluster with demo users.
    #[cfg(feature = "server")]
    Dev(dev::Dev),
    /// Generate certificates for mutual TLS between nodes.
    #[command(subcommand)]
    #[cfg(feature = "server")]
    Cert(cert::Cert),
    /// Generate and rotate the cluster's encryption key.
    #[command(subcommand)]
    Key(key::Key),
    /// Create, verify and restore backups.
    #[command(subcommand)]
    #[cfg(feature = "server")]
    Backup(backup::Backup),
    /// Log in and save the session for later commands.
    Login(login::Login),
    /// End the saved session.
    ///
    /// No other saved session becomes the default: the next command needs `--url`, `tessera login --use` or a new
    /// login.
    Logout,
    /// Bootstrap a cluster, manage its nodes and show its status.
    #[command(subcommand)]
    Cluster(cluster::Cluster),
    /// Manage local administrators and API keys.
    #[command(subcommand)]
    Admin(admin::Admin),
    /// Search, export and verify the audit log.
    #[command(subcommand)]
    Audit(audit::Audit),
    /// Show token, user and configuration counts.
    #[command(subcommand)]
    Monitor(monitor::Monitor),
    /// Show token counts over time.
    #[command(subcommand)]
    Report(report::Report),
    /// Check the configuration and cluster for problems, and suggest fixes.
    Doctor(doctor::Doctor),
    /// Explain why a user cannot log in.
    ///
    /// With `--json`, `last_login.reason` holds the reason code of the last login, or `null`. If Active Directory
    /// rejects even the correct password, `password_problem` says why.
    #[command(after_help = why::EXAMPLES)]
    Why(tessera_client::DiagnoseUser),
    /// Enroll and manage tokens.
    #[command(subcommand)]
    Token(token::Token),
    /// Restore deleted tokens and undo token changes.
    ///
    /// Tessera keeps the last 8 changes of each token, and 3 MiB of copies per transaction (about 6,000 deleted OATH
    /// tokens). Users' own deletions are listed as made by `selfservice`. They cannot be undone if 10 changes to that
    /// user's tokens are already kept.
    ///
    /// The copies are held in memory, encrypted like tokens. Key rotations, backups and `--advance-counters` include
    /// them.
    #[command(subcommand)]
    Undo(undo::Undo),
    /// Migrate from LinOTP, privacyIDEA or eduMFA.
    #[command(subcommand)]
    #[cfg(feature = "server")]
    Migrate(migrate::Migrate),
    /// Manage applications: who may log in to a VPN, SSH or a portal, and how.
    #[command(subcommand)]
    App(app::App),
    /// Manage realms.
    #[command(subcommand)]
    Realm(realm::Realm),
    /// Manage and test policies.
    #[command(subcommand)]
    Policy(policy::Policy),
    /// Manage resolvers, which look up users in LDAP, SQL or files.
    #[command(subcommand)]
    Resolver(resolver::Resolver),
    /// Manage and test SMS, email, voice and push providers.
    #[command(subcommand)]
    Provider(provider::Provider),
    /// Manage RADIUS clients, such as VPN gateways and firewalls.
    #[command(subcommand)]
    Radius(radius::Radius),
    /// Send events to syslog servers and webhooks.
    #[command(subcommand)]
    Sink(sink::Sink),
    /// List and import users, and end their sessions.
    #[command(subcommand)]
    User(user::User),
    /// Disable and remove orphaned and unused tokens.
    #[command(subcommand)]
    Leavers(leavers::Leavers),
    /// Let users enroll their first token in the portal.
    #[command(subcommand)]
    SelfEnrollment(self_enrollment::SelfEnrollment),
    /// List and unblock the sources of password spraying.
    #[command(subcommand)]
    Protection(protection::Protection),
    /// Read and change the system configuration.
    #[command(subcommand)]
    Config(config::Config),
    /// Show or install a LinOTP subscription file.
    ///
    /// The file is for information only: Tessera needs no subscription, and an exceeded one blocks nothing. Its
    /// signature is verified if the setting `license.public_key` holds the vendor's public key in PEM format.
    #[command(subcommand)]
    Support(subscription::Support),
    /// Print a shell completion script.
    Completion(completion::Completion),
    /// Generate man pages for all commands.
    Manual(help::ManPagesArgs),
}

/// Parses the command line. Exits the process on `--help` and on usage errors.
pub(crate) fn parse_args() -> Cli {
    let command = groups::apply(help::hide_global_options(Cli::command()));
    #[cfg(feature = "server")]
    let matches = command.get_matches();
    #[cfg(not(feature = "server"))]
    let matches = server_only::get_matches(command);
    Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
}

pub(crate) fn run(cli: Cli) -> anyhow::Result<()> {
    let Cli { command, connection } = cli;
    match command {
        #[cfg(feature = "server")]
        Command::Setup(setup) => setup.run(&connection),
        #[cfg(feature = "server")]
        Command::Server(server) => server.run(),
        #[cfg(feature = "server")]
        Command::Dev(dev) => dev.run(),
        #[cfg(feature = "server")]
        Command::Cert(cert) => cert.run(connection.format(), connection.ca),
        Command::Key(key) => key.run(&connection),
        #[cfg(feature = "server")]
        Command::Backup(backup) => backup.run(connection),
        Command::Completion(completion) => connection::block_on(completion.run(Cli::command(), connection)),
        Command::Manual(manual) => manual.run(Cli::command()),
        Command::Login(login) => connection::block_on(login.run(connection)),
        Command::Logout => connection::block_on(login::logout(connection)),
        Command::Cluster(cluster) => cluster.run(&connection),
        #[cfg(feature = "server")]
        Command::Admin(admin::Admin::Recover(recover)) => recover.run(connection.format()),
        Command::Admin(admin) => connection.run(admin, admin::Admin::run),
        Command::Audit(audit) => connection::block_on(audit.run(connection)),
        Command::Monitor(monitor) => connection.run(monitor, monitor::Monitor::run),
        Command::Report(report) => connection::block_on(report.run(connection)),
        Command::Doctor(doctor) => connection::block_on(doctor.run(connection)),
        Command::Why(request) => connection.run(request, why::run),
        Command::Undo(undo) => connection.run(undo, undo::Undo::run),
        Command::Token(token) => connection::block_on(token.run(connection)),
        #[cfg(feature = "server")]
        Command::Migrate(migrate) => migrate.run(&connection),
        Command::App(app) => connection.run(app, app::App::run),
        Command::Realm(realm) => connection.run(realm, realm::Realm::run),
        Command::Policy(policy) => connection.run(policy, policy::Policy::run),
        Command::Resolver(resolver) => connection.run(resolver, resolver::Resolver::run),
        Command::Radius(radius) => connection.run(radius, radius::Radius::run),
        Command::Sink(sink) => connection.run(sink, sink::Sink::run),
        Command::Provider(provider) => connection.run(provider, provider::Provider::run),
        Command::User(user) => connection.run(user, user::User::run),
        Command::Leavers(command) => connection.run(command, leavers::Leavers::run),
        Command::SelfEnrollment(command) => connection.run(command, self_enrollment::SelfEnrollment::run),
        Command::Protection(command) => connection.run(command, protection::Protection::run),
        Command::Config(config) => connection.run(config, config::Config::run),
        Command::Support(support) => connection.run(support, subscription::Support::run),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definition_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_command_has_help() {
        fn check(command: &clap::Command) {
            let name = command.get_name();
            assert!(command.get_about().is_some(), "{name} has no description");
            for argument in command.get_arguments().filter(|argument| !argument.is_hide_set()) {
                assert!(argument.get_help().is_some(), "{name}: {} has no help", argument.get_id());
            }
            for inner in command.get_subcommands() {
                check(inner);
            }
        }
        check(&Cli::command());
    }

    /// Help footers must fit without wrapping, which would break copied examples and garble preformatted paragraphs.
    #[test]
    fn help_footers_fit_80_columns() {
        fn check(command: &clap::Command) {
            let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            for line in text.lines().filter(|line| line.starts_with("  ")) {
                assert!(line.chars().count() <= 80, "{line}");
            }
            let lines: Vec<&str> = text.lines().collect();
            let is_text = |line: &str| !line.is_empty() && !line.starts_with(' ');
            for pair in lines.windows(2) {
                assert!(!pair.iter().all(|line| is_text(line)), "{}: {pair:?}", command.get_name());
            }
            command.get_subcommands().for_each(check);
        }
        check(&Cli::command());
    }

    #[track_caller]
    fn assert_parses(line: &str) {
        if let Err(error) = Cli::try_parse_from(line.split(' ')) {
            panic!("{line}: {error}");
        }
    }

    /// Typical uses of the commands in the manual.
    const DOCUMENTED_COMMANDS: &[&str] = &[
        "tessera setup --host otp1 --radius --alias otp --admin-password-file - --json",
        "tessera setup join otp1:7480 --token-file token --no-radius",
        "tessera setup restore a.backup --backup-key b.key --cluster-key c.key --host otp1",
        "tessera setup token --replace 2 --lifetime 600 --url https://otp1:7480",
        "tessera server --config node.toml --check-config",
        "tessera dev --nodes 3 --data-dir /tmp/x --http-port 7480 --cluster-port 7580 --admin-password p --no-demo",
        "tessera cluster status --url http://a --url http://b --json",
        "tessera --url http://a,http://b cluster status",
        "tessera cluster init --config node.toml",
        "tessera cluster token --lifetime 600",
        "tessera cluster join --config node.toml --token 4-abc --peer otp1:7580 --peer otp2:7580 --wait 0",
        "tessera cluster remove 3 --wait 10",
        "tessera cluster provision --config node.toml --ca-key ca-key.pem --host otp,otp.example.com --wait 60",
        "tessera cluster provision --config node.toml --ca-key ca-key.pem --mark otp-founded",
        "tessera cluster shrink --keep otp1:7580,otp2:7580 --keep otp3:7580",
        "tessera cluster shrink --keep otp1:7580 --until-now node.toml",
        "tessera cluster replace 3 --no-wait",
        "tessera cluster transfer-leadership",
        "tessera cluster transfer-leadership 2",
        "tessera cluster snapshot 2",
        "tessera cluster leave --url http://a",
        "tessera cluster compare --json",
        "tessera admin add eve --new-password -",
        "tessera admin set-password eve --new-password geheimes-wort",
        "tessera admin remove eve",
        "tessera admin api-key create inventory --scope admin:read --scope audit:read --expires 90d",
        "tessera admin api-key revoke inventory",
        "tessera --api-key tsk.a.b token list",
        "tessera audit verify --url http://a --json",
        "tessera audit verify --file trail.jsonl --key audit-key.pem",
        "tessera audit search --owner alice --failed --at 2026-11-21* -n 100 --where info=x",
        "tessera audit export trail.jsonl --from 100",
        "tessera audit export trail.csv --csv",
        "tessera audit key",
        "tessera monitor tokens --realm * --status active --status assigned&inactive",
        "tessera monitor active-users",
        "tessera monitor logins --hours 168",
        "tessera self-enrollment enable --public-url https://otp.example.com",
        "tessera protection list",
        "tessera protection unblock 203.0.113.66",
        "tessera report list --since 2026-11-01",
        "tessera report period --from 2026-11-01 --to 2026-12-01 --status total",
        "tessera report maximum --realm demo",
        "tessera report delete --before 2026-01-01 --status *",
        "tessera why alice --realm demo --client 192.0.2.1",
        "tessera token init --type hmac --owner alice --realm demo --genkey --pin 1234",
        "tessera token list --owner alice --json --user admin --password geheim",
        "tessera token disable OATH1",
        "tessera token remove --owner alice",
        "tessera token assign OATH1 alice",
        "tessera token assign --file owners.csv --realm demo",
        "tessera token resync OATH1 123456 654321",
        "tessera token set-pin OATH1 1234",
        "tessera token check --owner alice --realm demo 1234755224",
        "tessera realm set demo --resolver files",
        "tessera realm default --clear",
        "tessera radius client add vpn --address 192.0.2.10 --realm office --allow-unsigned",
        "tessera radius client set vpn --secret-file - --allow-unsigned=false",
        "tessera radius client list",
        "tessera radius client test vpn alice",
        "tessera radius client remove vpn",
        "tessera sink add siem --to tls://siem --format cef --sink-ca-file ca.pem --types login.*",
        "tessera sink set siem --enabled=false --clear authorization",
        "tessera sink list",
        "tessera sink test siem",
        "tessera sink remove siem",
        "tessera provider list --type sms",
        "tessera provider show gateway --json",
        "tessera provider add gateway --type sms --server https://a --number-key to --success ID --set MSISDN=true",
        "tessera provider set-default gateway",
        "tessera provider remove gateway --type sms",
        "tessera provider test gateway --to +49170111",
        "tessera resolver add-passwd files /etc/tessera/users",
        "tessera resolver add corp --type ad --server ldaps://dc1.example --base dc=example --account otp --secret-file -",
        "tessera resolver add --type sql --set Driver=sqlite --set Database=/x --map userid=id --no-test",
        "tessera resolver add",
        "tessera resolver test corp",
        "tessera policy list --scope authentication --all",
        "tessera policy set pin_vpn --scope authentication --action otppin=1 --realm demo --client 10.0.0.0/8",
        "tessera policy set backups --scope cluster --action backup --admin nightly",
        "tessera policy set next --scope one-of-a-later-version --action x",
        "tessera policy show pin_vpn",
        "tessera policy delete pin_vpn other --enforce",
        "tessera policy export --all policy.cfg",
        "tessera policy import policy.cfg",
        "tessera policy explain otppin --scope authentication --owner alice",
        "tessera policy check otppin --scope authentication --owner alice --realm demo --client 10.0.0.1",
        "tessera user list --realm demo",
        "tessera user import staff.csv --resolver staff --dry-run --column userid=1 --column username=0",
        "tessera resolver add files --type passwd --file users --in-cluster",
        "tessera config set DefaultMaxFailCount 5",
        "tessera login --user admin --password geheim",
        "tessera login --ca ",
        "tessera cert ca --cluster-id 7c9e6679-7425-40de-944b-e07fc1f90ae7 --out ca.pem --key-out ca-key.pem",
        "tessera key new cluster.key",
        "tessera key remove cluster.key 1",
        "tessera key wrap cluster.key --config node.toml --from old.toml",
        "tessera key unwrap cluster.key plain.key",
        "tessera key rotate --to 2 --url http://a --json",
        "tessera key status",
        "tessera backup new-key backup.key",
        "tessera backup create x.backup --backup-key backup.key --include-cluster-key cluster.key",
        "tessera backup verify x.backup --passphrase-file - --cluster-key cluster.key --json",
        "tessera backup restore x.backup --backup-key backup.key --config node.toml --advance-counters 5",
        "tessera backup create /var/backups/tessera --keep 14 --backup-key backup.key",
        "tessera completion bash",
        "tessera manual /usr/local/share/man/man1",
    ];

    #[test]
    fn documented_commands_parse() {
        for line in DOCUMENTED_COMMANDS {
            assert_parses(line);
        }
    }

    #[test]
    fn documented_token_commands_parse() {
        for line in [
            "tessera token set OATH1 --description spare --fail-limit 5 --window 20",
            "tessera token set --owner alice --time-shift -30",
            "tessera token limit OATH1 OATH2 --until 2026-12-31T23:59 --successes unlimited",
            "tessera token set-realms OATH1 demo staff",
            "tessera token set-realms OATH1",
            "tessera token copy-pin OATH1 OATH2",
            "tessera token copy-owner OATH1 OATH2",
            "tessera token find 755224 --type hmac --realm demo",
            "tessera token when TOTP1 94287082 --window 7d",
            "tessera token owner OATH1",
            "tessera token challenges OATH1 --all",
            "tessera token list --sort FailCount --descending --filter spare",
            "tessera token export --user-fields email,phone",
            "tessera user list --match email=*@example.com",
            "tessera support show",
            "tessera support install subscription.pem",
            "tessera config security-module",
        ] {
            assert_parses(line);
        }
    }

    #[test]
    fn invalid_command_lines_are_rejected() {
        for line in [
            "tessera",
            "tessera serve",
            "tessera server",
            "tessera token disable",
            "tessera token assign OATH1",
            "tessera token assign OATH1 alice --file owners.csv",
            "tessera token resync OATH1 123456",
            "tessera token limit",
            "tessera token copy-pin OATH1",
            "tessera user list --match email",
            "tessera dev --nodes 0",
            "tessera audit verify --file trail.jsonl",
            "tessera audit search --where info",
            "tessera report delete",
            "tessera cluster remove",
            "tessera admin add",
            "tessera admin api-key create inventory",
            "tessera --api-key tsk.a.b --user admin token list",
            "tessera cluster shrink",
            "tessera cluster provision --config node.toml",
            "tessera cluster replace three",
            "tessera cluster join --config node.toml",
            "tessera dev --nodes many",
            "tessera realm set demo",
            "tessera resolver add corp --type nis",
            "tessera user import staff.csv --resolver staff --column userid",
            "tessera resolver add corp --set Driver",
            "tessera policy set --scope authentication",
            "tessera policy delete",
            "tessera backup create x.backup",
            "tessera backup verify x.backup --backup-key a --passphrase-file b",
            "tessera backup create x.backup --passphrase-file a --include-cluster-key cluster.key",
            "tessera backup restore x.backup --backup-key a",
        ] {
            assert!(Cli::try_parse_from(line.split(' ')).is_err(), "{line}");
        }
    }
}
