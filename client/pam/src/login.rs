//! The login conversation, from the first prompt to the result.

use tessera_client::{Secret, Verdict};
use zeroize::Zeroizing;

use crate::Failure;
use crate::cluster::Cluster;
use crate::options::Options;
use crate::prompt::Prompt;

/// Maximum number of consecutive challenges. Some applications answer every prompt with the same password.
const CHALLENGES_MAX: usize = 3;
/// PAM's size limit for a response. Not every application enforces it.
const INPUT_BYTES_MAX: usize = 512;

/// User input, in the encoding of the user's terminal.
pub(crate) type Input = Zeroizing<Vec<u8>>;

/// The PAM application that the user is logging in to.
pub(crate) trait Application {
    fn ask(&self, prompt: &str, echo: bool) -> Result<Input, Failure>;
    /// Returns the password obtained by an earlier module.
    fn password(&self) -> Option<Input>;
    /// Returns `PAM_RHOST`, if the application has set it.
    fn remote_host(&self) -> Option<String>;
    /// Stores a password for later modules.
    fn set_password(&mut self, password: &[u8]) -> Result<(), Failure>;
}

pub(crate) fn run(app: &mut impl Application, options: &Options, user: &str) -> Result<(), Failure> {
    if user.is_empty() {
        return Err(Failure::rejected("the user name is empty"));
    }
    let cluster = Cluster::new(options, user, app.remote_host().as_deref())?;
    let input = match app.password().filter(|_| options.use_first_pass) {
        Some(input) => input,
        None => app.ask(&options.prompt, false)?,
    };
    if !options.use_first_pass {
        return check(app, options, &cluster, &input);
    }
    // Store the whole input, so that an emergency access rule can check it as a password if this module fails.
    app.set_password(&input)?;
    let mut outcome = Err(Failure::rejected("the password is shorter than an OTP"));
    for &length in &options.otp_lengths {
        let parts = match length {
            0 => Some((input.as_slice(), input.as_slice())),
            _ => input.len().checked_sub(length).map(|at| input.split_at(at)),
        };
        let Some((password, otp)) = parts else { continue };
        outcome = check(app, options, &cluster, otp).and_then(|()| app.set_password(password));
        if !matches!(outcome, Err(Failure::Rejected(_))) {
            break;
        }
    }
    outcome
}

fn check(
    app: &impl Application,
    options: &Options,
    cluster: &Cluster<'_>,
    input: &[u8],
) -> Result<(), Failure> {
    let pin = decode(input)?;
    let mut verdict = cluster.check(&pin, None)?;
    for _ in 0..CHALLENGES_MAX {
        let Verdict::Challenge(challenge) = verdict else { break };
        let prompt = Prompt::for_challenge(&challenge)
            .ok_or_else(|| Failure::rejected("none of the user's tokens can be used in a terminal"))?;
        let answer = decode(&app.ask(&prompt.text, !options.hide_otp_input)?)?;
        let transaction = match prompt.awaits_push && answer.is_empty() {
            true => cluster.wait_for_push(&pin, &challenge.transaction_id)?,
            false => challenge.transaction_id,
        };
        // Submit push approvals too. This consumes the approval, so it authorises only one login.
        verdict = cluster.check(&answer, Some(&transaction))?;
    }
    if verdict.is_accepted() {
        Ok(())
    } else {
        Err(Failure::rejected("login rejected; see the Tessera audit log for the reason"))
    }
}

/// Decodes input as UTF-8, falling back to Latin-1.
fn decode(input: &[u8]) -> Result<Secret, Failure> {
    if input.len() > INPUT_BYTES_MAX {
        return Err(Failure::Rejected(format!("the input is longer than {INPUT_BYTES_MAX} bytes")));
    }
    Ok(Secret::new(
        str::from_utf8(input).map_or_else(|_| input.iter().copied().map(char::from).collect(), str::to_owned),
    ))
}
