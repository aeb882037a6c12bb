//! `tessera setup`: turns a machine into a node with one command.

mod create;
mod finish;
mod first_node;
mod installation;
mod interruption;
mod join;
mod machine;
mod own_name;
mod pinned_client;
mod restore;
pub(super) mod service;
pub(super) mod token;

use clap::{Args, Subcommand};

use super::connection::{self, Connection};

#[derive(Args, Debug)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Examples:\n  sudo tessera setup\n  \
    sudo tessera setup --host otp1 --admin olga --admin-password-file FILE\n\n\
    Creates a cluster on this machine, starts it, schedules backups as `tessera backup enable` does, and prints a \
    join command for each additional machine. On a terminal, \
    it prompts for any missing options. The findings of `tessera doctor` at the end do not affect the \
    exit code. --json prints `node`, `url`, `config`, `ready`, `backups`, `tokens` and `doctor`."
)]
pub(crate) struct Setup {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    create: create::Create,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set up this machine as a node of an existing cluster.
    ///
    /// Returns when the node is a voter. From the node that it contacts, it copies the RADIUS port, the aliases, the
    /// certificate lifetime, and `trusted_proxies`, `proxy_protocol`, `compatibility` and `disabled_controllers` in
    /// `[http]`. With --password, the command also logs you in.
    ///
    /// The token contains a 160-bit secret and the SHA-256 hash of the cluster CA. The secret is sent only over
    /// a connection verified with that CA, so a proxy that terminates TLS cannot be in between.
    ///
    /// If you interrupt setup before it starts the service, it removes its files, but may have used up the token.
    /// After a power failure or SIGKILL during setup, or to discard an existing node, stop the service and
    /// empty `/etc/tessera` and `/var/lib/tessera`.
    #[command(after_help = "Example:\n  sudo tessera setup join otp1.example.com:7480 --token TOKEN\n\n\
        Without --token or --token-file, asks for the token, which keeps it out of the process list.")]
    Join(join::Join),
    /// Set up this machine as the first node of a new cluster, with the data from a backup.
    ///
    /// Starts the node and prints join commands, as `tessera setup` does. Turn off all old nodes first. If one of
    /// them still has its data, `tessera cluster recover` loses less.
    ///
    /// Administrators keep the passwords and tokens that they had in the backup. A backup has nothing from
    /// `node.toml`, so pass --old-config, --radius, --alias and your HTTPS certificate. If the restore fails or you
    /// interrupt it, setup removes its files. After a power failure or SIGKILL, empty `/etc/tessera` and
    /// `/var/lib/tessera`, and repeat it.
    #[command(
        after_help = "Example:\n  sudo tessera setup restore tessera.backup --backup-key backup.key \\\n    \
        --cluster-key cluster.key --host otp1.example.com"
    )]
    Restore(Box<restore::Restore>),
    /// Create a single-use setup token and print the join command.
    ///
    /// Requires `read` and `write` in the scope `system`, and the rights for members, keys and backups in the
    /// scope `cluster`. API keys cannot create setup tokens. A token begins with its node's ID, and ends if its
    /// creator is removed or demoted. The audit log records it as `admins/setup-token`, and each attempt to use it
    /// as `cluster/setup/redeem`.
    ///
    /// The holder receives the cluster key file. With a copy of the data, that allows decrypting all secrets and
    /// forging sessions, unless an HSM wraps the key. The holder also receives the cluster CA's private key, and
    /// can then impersonate any node, or any server to clients that trust this CA. The backup key and your own
    /// HTTPS key are not included. The CA certificate, the cluster ID and the RADIUS port are public.
    #[command(after_help = "Examples:\n  tessera setup token\n  tessera setup token --replace 2\n\n\
        The token's holder can obtain the cluster's keys and all its data. Revoke an unused token with \
        `tessera cluster remove ID`.")]
    Token(token::Token),
}

impl Setup {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        super::server::restrict_umask();
        match self.command {
            None => self.create.run(connection),
            Some(Command::Join(join)) => connection::block_on(join.run(connection)),
            Some(Command::Restore(restore)) => restore.run(connection),
            Some(Command::Token(token)) => connection.run(token, token::Token::run),
        }
    }
}
