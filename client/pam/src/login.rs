//! The login conversation, from the first prompt to the result.

use tessera_client::{Secret, Verdict};

use crate::Failure;
use crate::cluster::Cluster;
use crate::input::{Input, decode, reject_dummy};
use crate::options::Options;
use crate::prompt::Prompt;

/// Maximum number of consecutive challenges. The limit prevents an endless loop with applications that answer every
/// prompt with the same password.
const CHALLENGES_MAX: usize = 3;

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
    Login { app, options, cluster }.run()
}

struct Login<'a, A> {
    app: &'a mut A,
    options: &'a Options,
    cluster: Cluster<'a>,
}

/// The result of checking a password. A challenge that fails is a [`Failure`] instead, and ends the login.
#[derive(PartialEq, Eq)]
enum Outcome {
    Accepted,
    WrongCredentials,
}

impl<A: Application> Login<'_, A> {
    fn run(&mut self) -> Result<(), Failure> {
        let outcome = match self.app.password() {
            Some(password) if self.options.use_first_pass => self.check_first_pass(&password)?,
            None if self.options.use_first_pass => {
                self.check_first_pass(&self.app.ask(&self.options.prompt, false)?)?
            }
            Some(password) if self.options.try_first_pass && !password.is_empty() => {
                self.try_first_pass(&password)?
            }
            _ => self.ask_for_password().and_then(|input| self.check(&input))?,
        };
        if outcome == Outcome::Accepted { Ok(()) } else { Err(rejected_by_cluster()) }
    }

    fn ask_for_password(&mut self) -> Result<Input, Failure> {
        let input = self.app.ask(&self.options.prompt, false)?;
        if self.options.forward_pass {
            self.app.set_password(&input)?;
        }
        Ok(input)
    }

    fn try_first_pass(&mut self, password: &Input) -> Result<Outcome, Failure> {
        // Treat the dummy password that sshd passes for invalid users like any wrong password, and prompt as usual.
        // Otherwise the prompts would reveal which accounts exist.
        if reject_dummy(password).is_ok() && self.check_first_pass(password)? == Outcome::Accepted {
            return Ok(Outcome::Accepted);
        }
        let input = self.ask_for_password()?;
        reject_dummy(&input)?;
        // Some applications answer every prompt with the same password. The repeated password must not count as a
        // second attempt.
        if input == *password && self.options.otp_lengths.contains(&0) {
            return Ok(Outcome::WrongCredentials);
        }
        self.check(&input)
    }

    /// Checks the OTP at the end of `input`, and leaves the rest as the password for later modules.
    fn check_first_pass(&mut self, input: &[u8]) -> Result<Outcome, Failure> {
        // Store the whole input, so that an emergency access rule can check it as a password if this module fails.
        self.app.set_password(input)?;
        reject_dummy(input)?;
        if self.options.use_first_pass && self.options.otp_lengths.iter().all(|&length| input.len() < length)
        {
            return Err(Failure::rejected("the password is shorter than an OTP"));
        }
        for &length in &self.options.otp_lengths {
            let parts = match length {
                0 => Some((input, input)),
                _ => input.len().checked_sub(length).map(|at| input.split_at(at)),
            };
            if let Some((password, otp)) = parts
                && self.check(otp)? == Outcome::Accepted
            {
                self.app.set_password(password)?;
                return Ok(Outcome::Accepted);
            }
        }
        Ok(Outcome::WrongCredentials)
    }

    fn check(&self, input: &[u8]) -> Result<Outcome, Failure> {
        reject_dummy(input)?;
        let pin = decode(input)?;
        // Send the input even if it is empty and empty logins are not allowed, because it may trigger a challenge.
        let mut verdict = self.cluster.check(&pin, None)?;
        if !matches!(verdict, Verdict::Accepted { .. } | Verdict::Challenge(_)) {
            return Ok(Outcome::WrongCredentials);
        }
        let mut has_credential = !pin.is_empty();
        for _ in 0..CHALLENGES_MAX {
            let Verdict::Challenge(challenge) = verdict else { break };
            let prompt = Prompt::for_challenge(&challenge)
                .ok_or_else(|| Failure::rejected("none of the user's tokens can be used in a terminal"))?;
            let answer = self.ask_for_response(&prompt)?;
            has_credential |= prompt.awaits_push || !answer.is_empty();
            let transaction = match prompt.awaits_push && answer.is_empty() {
                true => self.cluster.wait_for_push(&pin, &challenge.transaction_id)?,
                false => challenge.transaction_id,
            };
            // Submit push approvals too. This consumes the approval, so that it authorises only one login.
            verdict = self.cluster.check(&answer, Some(&transaction))?;
        }
        if !verdict.is_accepted() {
            return Err(rejected_by_cluster());
        }
        if self.options.disallow_empty && !has_credential {
            return Err(Failure::rejected("the application does not allow empty passwords"));
        }
        Ok(Outcome::Accepted)
    }

    fn ask_for_response(&self, prompt: &Prompt) -> Result<Secret, Failure> {
        let input = self.app.ask(&prompt.text, !self.options.hide_otp_input)?;
        reject_dummy(&input)?;
        decode(&input)
    }
}

fn rejected_by_cluster() -> Failure {
    Failure::rejected("login rejected; see the Tessera audit log for the reason")
}
