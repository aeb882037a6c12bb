//! `tessera token`: enrolling, listing and changing tokens.

mod ask;
mod assign;
mod change;
mod export;
mod import;
mod init;
mod invite;
mod list;
mod many;
mod mass;
mod otp;
mod program;
mod qr;
pub(super) mod search;

use clap::{Args, Subcommand};
use serde_json::json;
use tessera_client::{CheckRequest, Client, TokenSelector, UserRef, Verdict};
use tessera_core::record::TokenType;

use self::mass::{Change, Which};
use super::connection::Connection;
use super::known::Known;
use super::moment;
use crate::exit::Usage;
use crate::output::{self, Format};

#[derive(Debug, Subcommand)]
pub(crate) enum Token {
    /// Enrols a token.
    #[command(after_help = init::EXAMPLES)]
    Init(Box<init::Init>),
    /// Sends somebody a link by which they set up a token themselves.
    #[command(after_help = invite::EXAMPLES)]
    Invite(invite::Invite),
    /// Imports a token file of a vendor.
    #[command(after_help = import::EXAMPLES)]
    Import(Box<import::Import>),
    /// Writes the inventory as CSV: everything that a list shows, no seeds.
    #[command(after_help = "Example:\n  tessera token export --realm demo --output tokens.csv")]
    Export(export::Export),
    /// Lists tokens.
    #[command(after_help = "Examples:\n  tessera token list\n  tessera token list --owner alice --json")]
    List(list::List),
    /// Shows everything about a token.
    Show(Serial),
    /// Programs Yubikeys, one after the other, and enrols them.
    #[command(name = "program-yubikeys", after_help = program::YUBIKEY_EXAMPLES)]
    ProgramYubikeys(program::ProgramYubikeys),
    /// Initialises eToken NG-OTP devices, one after the other, and enrols them.
    #[command(name = "program-etokens", after_help = program::ETOKEN_EXAMPLES)]
    ProgramETokens(program::ProgramETokens),
    /// Enables tokens.
    #[command(after_help = mass::examples("enable"))]
    Enable(Which),
    /// Disables tokens; their owners cannot log in with them.
    #[command(after_help = mass::examples("disable"))]
    Disable(Which),
    /// Removes tokens for ever.
    #[command(after_help = mass::examples("remove"))]
    Remove(Which),
    /// Sets fail counters to 0, so that locked tokens can be used again.
    #[command(after_help = mass::examples("reset"))]
    Reset(Which),
    /// Gives a token to a user, or each token of a list to its owner.
    #[command(after_help = assign::EXAMPLES)]
    Assign(assign::Assign),
    /// Takes tokens from their owners.
    #[command(after_help = mass::examples("unassign"))]
    Unassign(Which),
    /// Shows the next OTPs of a token, which are not used up. Off unless the servers and a policy allow it.
    #[command(after_help = "Example:\n  tessera token otp DOTP0001 --count 31")]
    Otp(otp::Otp),
    /// Replaces a lost token by a temporary password, or by OTPs that are sent, and disables it.
    #[command(
        after_help = "Examples:\n  tessera token lost OATH0001\n  tessera token lost OATH0001 --by sms"
    )]
    Lost {
        #[command(flatten)]
        token: Serial,
        /// What replaces it. Without an address or a number of the owner it is a password.
        #[arg(long, value_name = "KIND", value_parser = ["password", "email", "sms"], default_value = "password")]
        by: String,
    },
    /// Sets the PIN that is typed into the device (motp) or goes into its answers (ocra2).
    #[command(name = "set-device-pin", after_help = "Example:\n  tessera token set-device-pin LSMO0001 6666")]
    SetDevicePin(change::SetPin),
    /// Sets the PIN that goes before the OTP.
    #[command(name = "set-pin", after_help = "Example:\n  tessera token set-pin OATH0001 1234")]
    SetPin(change::SetPin),
    /// Changes windows, the fail limit, the description and other properties.
    #[command(after_help = change::SET_EXAMPLES)]
    Set(Box<change::Set>),
    /// Limits when and how often tokens can be used.
    #[command(after_help = change::LIMIT_EXAMPLES)]
    Limit(change::Limit),
    /// Puts a token into other realms.
    #[command(name = "set-realms", after_help = "Example:\n  tessera token set-realms OATH0001 demo staff")]
    SetRealms(change::SetRealms),
    /// Gives a token the PIN of another one.
    #[command(name = "copy-pin", after_help = "Example:\n  tessera token copy-pin OATH0001 OATH0002")]
    CopyPin(change::FromTo),
    /// Gives a token the owner and the realms of another one.
    #[command(name = "copy-owner", after_help = "Example:\n  tessera token copy-owner OATH0001 OATH0002")]
    CopyOwner(change::FromTo),
    /// Says which token shows an OTP, for example one that was found.
    #[command(after_help = "Example:\n  tessera token find 755224 --realm demo")]
    Find(ask::Find),
    /// Says when a time-based token showed an OTP.
    #[command(after_help = "Example:\n  tessera token when TOTP0001 94287082 --window 7d")]
    When(ask::When),
    /// Shows everything about the owner of a token.
    Owner(Serial),
    /// Lists the open challenges of a token.
    Challenges(ask::Challenges),
    /// Finds a token's counter again by two consecutive OTPs.
    #[command(after_help = "Example:\n  tessera token resync OATH0001 755224 287082")]
    Resync(Resync),
    /// Checks the first OTP of a token made with `init --verify`, which counts from then on.
    #[command(after_help = "Example:\n  tessera token verify TOTP0001 755224")]
    Verify(Verify),
    /// Tries a login: PIN and OTP of a user or token. The OTP is used up.
    #[command(after_help = "Examples:\n  tessera token check --owner alice --realm demo 1234755224\n  \
        tessera token check --serial OATH0001 1234755224")]
    Check(Check),
}

/// The names of all types.
const TYPES: Known = Known(|| TokenType::ALL.iter().map(|known| known.name()).collect());

/// Whose token.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct OwnerOptions {
    /// The owner's login
    #[arg(long, value_name = "LOGIN")]
    owner: Option<String>,
    /// The owner's realm; the default realm unless given
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
}

impl OwnerOptions {
    /// The user; without a login, only the realm, which a new token is put into.
    fn user(&self) -> Option<UserRef> {
        if self.owner.is_none() && self.realm.is_none() {
            return None;
        }
        let login = self.owner.as_deref().unwrap_or_default();
        Some(UserRef { realm: self.realm.clone(), ..UserRef::new(login) })
    }
}

#[derive(Args, Debug)]
pub(crate) struct Serial {
    /// Serial number
    serial: String,
}

#[derive(Args, Debug)]
pub(crate) struct Resync {
    /// Serial number
    serial: String,
    /// An OTP of the token
    otp1: String,
    /// The next OTP
    otp2: String,
}

#[derive(Args, Debug)]
pub(crate) struct Verify {
    /// Serial number
    serial: String,
    /// What the device shows, without PIN
    otp: String,
}

#[derive(Args, Debug)]
pub(crate) struct Check {
    /// Serial number instead of a user
    #[arg(long, conflicts_with = "owner", required_unless_present = "owner")]
    serial: Option<String>,
    #[command(flatten)]
    owner: OwnerOptions,
    /// PIN and OTP as the user would type them
    pass: String,
}

impl Token {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let format = connection.format();
        if let Self::Check(check) = self {
            return check.run(&connection.anonymous()?, format).await;
        }
        let connected = connection.connect().await?;
        self.run_as_administrator(&connected.client, format).await?;
        connected.finish()
    }

    async fn run_as_administrator(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Init(init) => init.run(client, format).await,
            Self::Invite(invite) => invite.run(client, format).await,
            Self::Import(import) => import.run(client, format).await,
            Self::Export(export) => export.run(client).await,
            Self::List(list) => list.run(client, format).await,
            Self::Show(Serial { serial }) => list::show(client, format, &serial).await,
            Self::ProgramYubikeys(program) => program.run(client, format).await,
            Self::ProgramETokens(program) => program.run(client, format).await,
            Self::Enable(which) => which.run(client, format, Change::Enable).await,
            Self::Disable(which) => which.run(client, format, Change::Disable).await,
            Self::Remove(which) => which.run(client, format, Change::Remove).await,
            Self::Reset(which) => which.run(client, format, Change::Reset).await,
            Self::Unassign(which) => which.run(client, format, Change::Unassign).await,
            Self::Otp(otp) => otp.run(client, format).await,
            Self::Assign(assign) => assign.run(client, format).await,
            Self::Lost { token: Serial { serial }, by } => {
                let lost = client.replace_lost_token(&serial, &by).await?;
                let (password, end) = (lost.password, lost.end_date);
                let until = format!("good until {} UTC", moment::told(&end, moment::shown));
                let value = json!({ "serial": lost.serial, "password": password, "end_date": end });
                output::results(format, [lost.serial.as_str(), &password, &until], &value)
            }
            Self::SetDevicePin(set) => set.device_pin(client, format).await,
            Self::SetPin(set) => set.otp_pin(client, format).await,
            Self::Set(set) => set.run(client, format).await,
            Self::Limit(limit) => limit.run(client, format).await,
            Self::SetRealms(set) => set.run(client, format).await,
            Self::CopyPin(copy) => copy.copy_pin(client, format).await,
            Self::CopyOwner(copy) => copy.copy_owner(client, format).await,
            Self::Find(find) => find.run(client, format).await,
            Self::When(when) => when.run(client, format).await,
            Self::Owner(Serial { serial }) => ask::owner(client, format, &serial).await,
            Self::Challenges(challenges) => challenges.run(client, format).await,
            Self::Resync(Resync { serial, otp1, otp2 }) => {
                let found = client.resync_token(&TokenSelector::serial(&serial), &otp1, &otp2).await?;
                anyhow::ensure!(found, "the two OTPs were not found in the window of {serial}");
                output::result(format, &format!("{serial} resynchronised"), &json!({ "serial": serial }))
            }
            Self::Verify(Verify { serial, otp }) => {
                anyhow::ensure!(
                    client.verify_token(&serial, &otp).await?,
                    "{otp} is not an OTP of {serial} now"
                );
                output::result(format, &format!("{serial} counts from now on"), &json!({ "serial": serial }))
            }
            Self::Check(_) => Err(Usage("check needs no administrator".to_owned()).into()),
        }
    }
}

impl Check {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let verdict = match (&self.serial, &self.owner.owner) {
            (Some(serial), _) => client.check_s(&CheckRequest::serial(serial.as_str(), self.pass)).await?,
            (None, Some(login)) => {
                let request =
                    CheckRequest { realm: self.owner.realm, ..CheckRequest::user(login.as_str(), self.pass) };
                client.check(&request).await?
            }
            (None, None) => return Err(Usage("check needs --owner or --serial".to_owned()).into()),
        };
        match verdict {
            Verdict::Accepted { .. } => output::result(format, "accepted", &json!({ "accepted": true })),
            Verdict::Challenge(challenge) => {
                let text = format!("challenge {}: {}", challenge.transaction_id, challenge.message);
                let value = json!({ "accepted": false, "transaction_id": challenge.transaction_id });
                output::result(format, &text, &value)
            }
            Verdict::Rejected { reason: Some(reason) } => anyhow::bail!("rejected: {reason}"),
            Verdict::Failed => anyhow::bail!("the server could not process the login"),
            // The client may learn verdicts that this program does not know; none of them is a success.
            Verdict::Rejected { reason: None } | _ => anyhow::bail!("rejected"),
        }
    }
}
