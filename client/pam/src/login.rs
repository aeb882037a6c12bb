//! One login, from the first prompt to the verdict.

use tessera_client::{Secret, Verdict};
use zeroize::Zeroizing;

use crate::Failure;
use crate::cluster::Cluster;
use crate::options::Options;
use crate::prompt::Prompt;

/// Challenges in a row. Some programs answer every prompt with the same password.
const CHALLENGES_MAX: usize = 3;
/// The most that PAM allows for an answer; not every program keeps to it.
const TYPED_BYTES_MAX: usize = 512;

/// What somebody has typed, in the encoding of their terminal.
pub(crate) type Typed = Zeroizing<Vec<u8>>;

/// The program that somebody logs in to.
pub(crate) trait Host {
    fn ask(&self, prompt: &str, echoes: bool) -> Result<Typed, Failure>;
    /// What an earlier module has asked for.
    fn password(&self) -> Option<Typed>;
    /// `PAM_RHOST`: where the login comes from, if the program has set it.
    fn remote_host(&self) -> Option<String>;
    /// Leaves a password for later modules.
    fn set_password(&mut self, password: &[u8]) -> Result<(), Failure>;
}

pub(crate) fn run(host: &mut impl Host, options: &Options, user: &str) -> Result<(), Failure> {
    if user.is_empty() {
        return Err(Failure::refused("there is no login name"));
    }
    let cluster = Cluster::new(options, user, host.remote_host().as_deref())?;
    let typed = match host.password().filter(|_| options.uses_first_pass) {
        Some(typed) => typed,
        None => host.ask(&options.prompt, false)?,
    };
    if !options.uses_first_pass {
        return check(host, options, &cluster, &typed);
    }
    // If this module fails, an emergency rule behind it can check the whole as a password.
    host.set_password(&typed)?;
    let mut outcome = Err(Failure::refused("the password is shorter than an OTP"));
    for &length in &options.otp_lengths {
        let parts = match length {
            0 => Some((typed.as_slice(), typed.as_slice())),
            _ => typed.len().checked_sub(length).map(|at| typed.split_at(at)),
        };
        let Some((password, otp)) = parts else { continue };
        outcome = check(host, options, &cluster, otp).and_then(|()| host.set_password(password));
        if !matches!(outcome, Err(Failure::Refused(_))) {
            break;
        }
    }
    outcome
}

fn check(host: &impl Host, options: &Options, cluster: &Cluster<'_>, typed: &[u8]) -> Result<(), Failure> {
    let pin = text(typed)?;
    let mut verdict = cluster.check(&pin, None)?;
    for _ in 0..CHALLENGES_MAX {
        let Verdict::Challenge(challenge) = verdict else { break };
        let prompt = Prompt::of(&challenge)
            .ok_or_else(|| Failure::refused("no token of the user works at a terminal"))?;
        let answer = text(&host.ask(&prompt.text, !options.hides_answers)?)?;
        let transaction = match prompt.awaits_phone && answer.is_empty() {
            true => cluster.wait_for_phone(&pin, &challenge.transaction_id)?,
            false => challenge.transaction_id,
        };
        // A confirmation is taken by a check as well, so that it lets only one login in.
        verdict = cluster.check(&answer, Some(&transaction))?;
    }
    if verdict.is_accepted() { Ok(()) } else { Err(Failure::refused("refused; the audit trail says why")) }
}

/// What is not UTF-8 comes from a terminal with Latin-1.
fn text(typed: &[u8]) -> Result<Secret, Failure> {
    if typed.len() > TYPED_BYTES_MAX {
        return Err(Failure::Refused(format!("the answer is longer than {TYPED_BYTES_MAX} bytes")));
    }
    Ok(Secret::new(
        str::from_utf8(typed).map_or_else(|_| typed.iter().copied().map(char::from).collect(), str::to_owned),
    ))
}
