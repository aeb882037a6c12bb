//! `tessera token`: enroll and manage tokens.

mod assign;
pub(super) mod batch_runner;
mod changes;
mod export;
mod import;
mod init;
mod invite;
mod lifecycle;
mod list;
mod lookup;
mod lost;
mod program;
mod properties;

use tessera_client::{
    CheckRequest, ListUndoOperations, TokenAction, TokenSelector, UndoFilter, UserRef, Verdict,
};
use tessera_core::record::TokenType;

use self::batch_runner::format_count;
use self::lifecycle::Selection;
use super::connection::Connection;
use super::side_request;
use super::suggested_values::SuggestedValues;
use super::timestamp::format_to_the_minute;
use crate::command::prelude::*;
use crate::exit::UsageError;

#[derive(Debug, Subcommand)]
pub(crate) enum Token {
    /// Enroll a token.
    #[command(after_help = init::EXAMPLES)]
    Init(Box<init::Init>),
    /// Send a user a link to enroll a token themselves.
    #[command(after_help = invite::EXAMPLES)]
    Invite(tessera_client::InviteRequest),
    /// Import tokens from a vendor's file.
    ///
    /// A file may contain a million tokens and be up to 256 MiB, or a sixteenth of the node's memory if that is less.
    /// Lines are limited to 16 KiB, serials to 40 characters and seeds to 1,024 digits. Descriptions are truncated to
    /// 80 characters. XML with a document type is rejected.
    ///
    /// Logins continue during an import, and the import survives the failure of a node. A node runs two imports at a
    /// time, or one if it has less than 2 GiB of memory. The exit code is 1 if any row fails.
    ///
    /// Tokens are saved in transactions of 200. Each token gets a row in the audit log, which never shows the seed.
    #[command(after_help = import::EXAMPLES)]
    Import(Box<import::Import>),
    /// Export the token inventory as CSV, without seeds.
    ///
    /// The file follows RFC 4180 and contains no PINs. As in every CSV file that Tessera writes, text that a
    /// spreadsheet would treat as a formula is prefixed with an apostrophe.
    #[command(after_help = "Example:\n  tessera token export --realm demo --output tokens.csv")]
    Export(export::Export),
    /// List tokens.
    #[command(after_help = "Examples:\n  tessera token list\n  tessera token list --owner alice --json")]
    List(list::List),
    /// Show a token's details.
    Show(Serial),
    /// Program and enroll YubiKey devices, one at a time.
    ///
    /// Secrets never appear on the command line of `ykman`, except with `--print`, which is for keys that are plugged
    /// into another machine.
    #[command(name = "program-yubikeys", after_help = program::YUBIKEY_EXAMPLES)]
    ProgramYubikeys(program::ProgramYubikeys),
    /// Initialise and enroll eToken NG-OTP devices, one at a time.
    ///
    /// The card's PINs are random. They are shown once and stored encrypted with the token, where `/admin/setPin` can
    /// change them.
    #[command(name = "program-etokens", after_help = program::ETOKEN_EXAMPLES)]
    ProgramETokens(program::ProgramETokens),
    /// Enable tokens.
    #[command(after_help = lifecycle::examples("enable"))]
    Enable(Selection),
    /// Disable tokens so that they cannot be used to log in.
    ///
    /// Disabling an unfinished token suspends its enrollment. With `--owner`, this also ends the user's sessions and
    /// deletes tokens that are waiting for an enrollment link. It blocks the forwarded logins of a user without a token
    /// until `token enable --owner`, but does not end exemptions such as `passthru`.
    #[command(after_help = lifecycle::examples("disable"))]
    Disable(Selection),
    /// Delete tokens; `tessera undo` can restore them for a limited time.
    ///
    /// A user with no token left can log in or enroll with only a password, where policies allow that. `--owner` also
    /// allows this for a user whose last token was removed automatically. It works only while the resolver still knows
    /// the user.
    #[command(after_help = lifecycle::examples("remove"))]
    Remove(Selection),
    /// Delete tokens and their kept copies, so that they cannot be restored.
    #[command(after_help = lifecycle::PURGE_EXAMPLES)]
    Purge(lifecycle::Purge),
    /// Reset fail counters, unlocking locked tokens.
    #[command(after_help = lifecycle::examples("reset"))]
    Reset(Selection),
    /// Assign a token to a user, or assign many tokens from a CSV file.
    #[command(after_help = assign::EXAMPLES)]
    Assign(assign::Assign),
    /// Unassign tokens from their owners.
    #[command(after_help = lifecycle::examples("unassign"))]
    Unassign(Selection),
    /// Show a token's next OTPs without consuming them; must be enabled on the servers and by a policy.
    #[command(after_help = "Example:\n  tessera token otp DOTP0001 --count 31")]
    Otp(lookup::NextOtpsArgs),
    /// Disable a lost token and replace it with a temporary password, email or SMS token.
    ///
    /// The replacement is named `lost<serial>` and has the lost token's owner, realms and PIN. By default, its
    /// password has ten letters and digits and is valid for one day and ten logins. The policy actions
    /// `lostTokenPWLen` and `lostTokenPWContents` change its form. Running the command again generates a new password.
    #[command(
        after_help = "Examples:\n  tessera token lost OATH0001\n  tessera token lost OATH0001 --by sms"
    )]
    Lost(lost::Lost),
    /// Set the PIN that is entered on the device (motp) or included in its responses (ocra2).
    #[command(name = "set-device-pin", after_help = "Example:\n  tessera token set-device-pin LSMO0001 6666")]
    SetDevicePin(properties::SetPin),
    /// Set the PIN that is entered before the OTP.
    #[command(name = "set-pin", after_help = "Example:\n  tessera token set-pin OATH0001 1234")]
    SetPin(properties::SetPin),
    /// Change token properties, such as windows, fail limit and description.
    #[command(after_help = properties::SET_EXAMPLES)]
    Set(Box<properties::Set>),
    /// Limit when and how often tokens can be used.
    #[command(after_help = properties::LIMIT_EXAMPLES)]
    Limit(properties::Limit),
    /// Set a token's realms.
    #[command(name = "set-realms", after_help = "Example:\n  tessera token set-realms OATH0001 demo staff")]
    SetRealms(properties::SetRealms),
    /// Copy the PIN from one token to another.
    #[command(name = "copy-pin", after_help = "Example:\n  tessera token copy-pin OATH0001 OATH0002")]
    CopyPin(properties::CopyArgs),
    /// Copy the owner and realms from one token to another.
    #[command(name = "copy-owner", after_help = "Example:\n  tessera token copy-owner OATH0001 OATH0002")]
    CopyOwner(properties::CopyArgs),
    /// Identify a token by one of its OTPs.
    ///
    /// This searches the next ten OTPs of every hmac, totp, motp, dpw and yubikey token. With many tokens, use the
    /// filters to speed it up.
    #[command(after_help = "Example:\n  tessera token find 755224 --realm demo")]
    Find(lookup::Find),
    /// Show when a time-based token generated an OTP.
    ///
    /// You can search up to 31 days back. The OTP is not consumed.
    #[command(after_help = "Example:\n  tessera token when TOTP0001 94287082 --window 7d")]
    When(lookup::OtpTimeArgs),
    /// Show the details of a token's owner.
    Owner(Serial),
    /// List a token's open challenges.
    Challenges(lookup::Challenges),
    /// Resynchronise a token using two consecutive OTPs.
    #[command(after_help = "Example:\n  tessera token resync OATH0001 755224 287082")]
    Resync {
        /// Serial number
        serial: String,
        /// First OTP
        otp1: String,
        /// Second, consecutive OTP
        otp2: String,
    },
    /// Activate a token enrolled with `init --verify` by checking its first OTP.
    #[command(after_help = "Example:\n  tessera token verify TOTP0001 755224")]
    Verify {
        /// Serial number
        serial: String,
        /// OTP shown by the device, without the PIN
        otp: String,
    },
    /// Test a login with a PIN and OTP; this consumes the OTP.
    ///
    /// This needs no administrator login. The exit code is 1 if the login is rejected.
    #[command(after_help = "Examples:\n  tessera token check --owner alice --realm demo 1234755224\n  \
        tessera token check --serial OATH0001 1234755224")]
    Check(Check),
}

/// The value parser for `--type`.
const TYPES: SuggestedValues = SuggestedValues(|| TokenType::ALL.iter().map(|known| known.name()).collect());

/// The options that identify a token's owner.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct OwnerOptions {
    /// Owner's login
    #[arg(long, value_name = "LOGIN")]
    owner: Option<String>,
    /// Owner's realm [default: the default realm]
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
}

impl OwnerOptions {
    /// Returns the selected user. With only `--realm`, the login is empty and a new token is just placed in
    /// that realm.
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
pub(crate) struct Check {
    /// Check this token instead of a user's tokens
    #[arg(long, conflicts_with = "owner", required_unless_present = "owner")]
    serial: Option<String>,
    #[command(flatten)]
    owner: OwnerOptions,
    /// PIN and OTP, as the user would enter them
    pass: String,
}

impl Token {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let format = connection.format();
        if let Self::Check(check) = self {
            return check.run(&connection.anonymous()?, format).await;
        }
        let admin = connection.connect().await?;
        let is_undoable = matches!(
            self,
            Self::Remove(_) | Self::Disable(_) | Self::Unassign(_) | Self::Assign(_) | Self::SetRealms(_)
        ) || matches!(&self, Self::Import(import) if import.update);
        let removes_tokens = matches!(self, Self::Remove(_) | Self::Unassign(_) | Self::Purge(_));
        let operation = new_operation_id()?;
        let result = self.run_as_administrator(&admin.client.in_operation(&operation), format).await;
        // A bulk command that reports failures may still have changed other tokens.
        let may_have_changed =
            !result.as_ref().is_err_and(|error| error.is::<ClientError>() || error.is::<UsageError>());
        if removes_tokens && result.is_ok() && format == Format::Text {
            output::note(lifecycle::LAST_TOKEN_NOTICE);
        }
        if is_undoable && may_have_changed && format == Format::Text {
            print_undo_hint(&admin.client, &operation).await;
        }
        result?;
        admin.finish()
    }

    async fn run_as_administrator(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Init(init) => init.run(client, format).await,
            Self::Invite(request) => invite::run(client, format, &request).await,
            Self::Import(import) => import.run(client, format).await,
            Self::Export(export) => export.run(client).await,
            Self::List(list) => list.run(client, format).await,
            Self::Show(Serial { serial }) => list::show(client, format, &serial).await,
            Self::ProgramYubikeys(program) => program.run(client, format).await,
            Self::ProgramETokens(program) => program.run(client, format).await,
            Self::Enable(selection) => selection.run(client, format, TokenAction::Enable).await,
            Self::Disable(selection) => selection.run(client, format, TokenAction::Disable).await,
            Self::Remove(selection) => selection.run(client, format, TokenAction::Remove).await,
            Self::Purge(purge) => purge.run(client, format).await,
            Self::Reset(selection) => selection.run(client, format, TokenAction::Reset).await,
            Self::Unassign(selection) => selection.run(client, format, TokenAction::Unassign).await,
            Self::Otp(otp) => otp.run(client, format).await,
            Self::Assign(assign) => assign.run(client, format).await,
            Self::Lost(lost) => lost.run(client, format).await,
            Self::SetDevicePin(set) => set.set_device_pin(client, format).await,
            Self::SetPin(set) => set.run_set_otp_pin(client, format).await,
            Self::Set(set) => set.run(client, format).await,
            Self::Limit(limit) => limit.run(client, format).await,
            Self::SetRealms(set) => set.run(client, format).await,
            Self::CopyPin(copy) => copy.copy_pin(client, format).await,
            Self::CopyOwner(copy) => copy.copy_owner(client, format).await,
            Self::Find(find) => find.run(client, format).await,
            Self::When(when) => when.run(client, format).await,
            Self::Owner(Serial { serial }) => lookup::owner(client, format, &serial).await,
            Self::Challenges(challenges) => challenges.run(client, format).await,
            Self::Resync { serial, otp1, otp2 } => {
                let found = client.resync_token(&TokenSelector::serial(&serial), &otp1, &otp2).await?;
                anyhow::ensure!(
                    found,
                    "failed to resynchronise {serial}: the two OTPs must be consecutive, unused and within its sync window"
                );
                output::result(format, &format!("{serial} resynchronised"), &json!({ "serial": serial }))
            }
            Self::Verify { serial, otp } => {
                anyhow::ensure!(
                    client.verify_token(&serial, &otp).await?,
                    "{otp} is not a valid OTP for {serial}"
                );
                output::result(format, &format!("{serial} verified"), &json!({ "serial": serial }))
            }
            Self::Check(_) => Err(usage("`check` does not use an administrator session")),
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
            (None, None) => return Err(usage("`check` requires --owner or --serial")),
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
            // `Verdict` is non-exhaustive; treat unknown variants as a rejection.
            Verdict::Rejected { reason: None } | _ => anyhow::bail!("rejected"),
        }
    }
}

fn new_operation_id() -> Result<String, ClientError> {
    Ok(format!("{:016x}", getrandom::u64().map_err(|_| ClientError::NoRandomness)?))
}

/// Asks the server what it has kept, so that nothing is promised if undo is turned off or the server is LinOTP.
async fn print_undo_hint(client: &Client, id: &str) {
    let filter = UndoFilter { operation: Some(id.to_owned()), ..UndoFilter::default() };
    let Some(list) = side_request::or_warn(
        "check whether this can be undone",
        client.run(&ListUndoOperations { filter, limit: Some(1) }).await,
    ) else {
        return;
    };
    if list.full && list.retention_days > 0 {
        let kept = format_count(usize::try_from(list.changes).unwrap_or(usize::MAX));
        output::note(&format!("undo.max_changes has been reached: {kept} can be restored"));
    }
    if let Some(operation) = list.operations.first() {
        let until = format_to_the_minute(&operation.expires);
        output::note(&format!("to undo this before {until} UTC, run: tessera undo restore {id}"));
    }
}
