//! `tessera why`: what keeps somebody from logging in.

use clap::Args;
use serde_json::json;
use tessera_client::{DiagnosedToken, Diagnosis, LastLogin};

use super::connection::Connection;
use super::moment::shown_to_the_second as shown;
use crate::output::{self, Format};

#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  tessera why alice\n  tessera why alice --realm office --client 192.0.2.1"
)]
pub(crate) struct Why {
    /// Login of the user
    #[arg(value_name = "LOGIN")]
    owner: String,
    /// The user's realm; the default realm if not given
    #[arg(long)]
    realm: Option<String>,
    /// The address the user logs in from; without it, policies for certain addresses count, too
    #[arg(long, value_name = "ADDRESS")]
    client: Option<String>,
}

impl Why {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let format = connection.format();
        let connected = connection.connect().await?;
        let found = connected.client.why(&self.owner, self.realm.as_deref(), self.client.as_deref()).await?;
        if format == Format::Json {
            output::json(&value(&found))?;
        } else {
            tell(&found);
        }
        connected.finish()
    }
}

fn value(found: &Diagnosis) -> serde_json::Value {
    let token = |token: &DiagnosedToken| {
        json!({
            "serial": token.serial, "type": token.token_type, "description": token.description,
            "reason": token.reason, "locked_until": token.locked_until,
        })
    };
    let login = |login: &LastLogin| {
        json!({
            "time": login.time, "result": login.result, "detail": login.detail, "serial": login.serial,
            "client": login.client,
        })
    };
    json!({
        "reason": found.reason, "user": found.user, "realm": found.realm, "rules": found.rules,
        "tokens": found.tokens.iter().map(token).collect::<Vec<_>>(),
        "last_login": found.last_login.as_ref().map(login),
    })
}

fn tell(found: &Diagnosis) {
    output::line(&answer(found));
    if !found.rules.is_empty() {
        output::line(&format!("these rules may let the user in all the same: {}", found.rules.join(", ")));
    }
    if let Some(login) = &found.last_login {
        output::line(&last(login));
    }
    if found.tokens.is_empty() {
        return;
    }
    let rows = found.tokens.iter().map(|token| {
        let mut state = token_state(&token.reason).to_owned();
        if token.reason == "locked" && !token.locked_until.is_empty() {
            state = format!("{state} until {} UTC", shown(&token.locked_until));
        }
        vec![token.serial.clone(), token.token_type.clone(), token.description.clone(), state]
    });
    output::table(&["SERIAL", "TYPE", "DESCRIPTION", "STATE"], rows);
}

/// The answer in a sentence, with what to do.
fn answer(found: &Diagnosis) -> String {
    let who = match found.realm.as_str() {
        "" => found.user.clone(),
        realm => format!("{} in realm {realm}", found.user),
    };
    let why = match found.reason.as_str() {
        "ready" => return ready(&who, found.last_login.as_ref()),
        "locked" => "the token is locked after too many wrong PINs or OTPs; `tessera token reset` unlocks it",
        "used_up" => "the token was used as often as allowed; `tessera token limit` changes that",
        "expired" => "the token's time is over; `tessera token limit` changes that",
        "not_yet_valid" => "the token's time has not begun; `tessera token limit` changes that",
        "unconfirmed" => "the new token waits for its first right OTP; `tessera token verify` checks it",
        "unconnected" => "the phone or the key of the new token was never connected: enrol it again",
        "disabled" => "the token is disabled; `tessera token enable` enables it",
        "token_forbidden" => "a policy of scope authorization forbids the token",
        "out_of_scope" => "the token is not for logins here",
        "damaged" => "the token's limits cannot be read; `tessera token limit` sets them anew",
        "no_token" => "the user has no token in this realm; `tessera token init --owner` makes one",
        "user_forbidden" => "no policy with the action 'authorize' lets the user in from there",
        "forwarded" => return format!("another server decides about the logins of {who}"),
        "unknown_user" => "no user store of the realm knows the login",
        "ambiguous_user" => "several users of the realm have this login",
        "silent_store" => "a user store does not answer; `tessera resolver test` says why",
        "account_disabled" => "the account is disabled in Active Directory",
        "account_expired" => "the account has expired in Active Directory",
        other => other,
    };
    format!("{who} cannot log in: {why}")
}

/// Nothing keeps the user out: what the last login tells.
fn ready(who: &str, last: Option<&LastLogin>) -> String {
    let Some(login) = last else { return format!("nothing keeps {who} from logging in") };
    match login.result.as_str() {
        "accepted" => {
            format!(
                "{who} can log in, and the last time it worked; if it fails now, look at the VPN or portal"
            )
        }
        "challenged" => format!("{who} can log in; the last login was answered with a challenge"),
        _ => format!("{who} can log in, but the last login was refused{}", mistake(&login.detail)),
    }
}

/// What the user did wrong, and what helps, if the words of the audit trail say so.
fn mistake(detail: &str) -> &'static str {
    // The words may follow what the server noted about the user.
    let ends = |words: &str| detail.ends_with(words);
    if ends("wrong otp pin -1") {
        ": the PIN was wrong; `tessera token set-pin` sets another one"
    } else if ends("wrong user password -1") {
        ": the password was wrong"
    } else if ends("wrong otp value") {
        ": the PIN was right, but the OTP was mistyped, used before, or the device is out of step, which \
         `tessera token resync` puts right"
    } else {
        ""
    }
}

fn last(login: &LastLogin) -> String {
    let LastLogin { time, result, detail, client, .. } = login;
    let end = if result == "rejected" { format!("{result}: {detail}") } else { result.clone() };
    format!("last login at {} UTC from {client}: {end}", shown(time))
}

/// What the table says about a token.
fn token_state(reason: &str) -> &str {
    match reason {
        "used_up" => "used up",
        "not_yet_valid" => "not yet valid",
        "token_forbidden" => "forbidden by a policy",
        "out_of_scope" => "not for logins here",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_says_what_helps() {
        for (reason, result, detail, expected) in [
            ("ready", "", "", "nothing keeps alice in realm office from logging in"),
            ("ready", "accepted", "", "look at the VPN or portal"),
            ("ready", "rejected", "wrong otp pin -1", "token set-pin"),
            ("ready", "rejected", "wrong otp value", "token resync"),
            ("ready", "rejected", "no token found!", "the last login was refused"),
            ("locked", "rejected", "Failcounter exceeded", "token reset"),
            ("one_of_a_later_version", "", "", "cannot log in: one_of_a_later_version"),
        ] {
            let login = LastLogin { result: result.into(), detail: detail.into(), ..LastLogin::default() };
            let told = answer(&Diagnosis {
                reason: reason.into(),
                user: "alice".into(),
                realm: "office".into(),
                last_login: (!result.is_empty()).then_some(login),
                ..Diagnosis::default()
            });
            assert!(told.contains(expected), "{told}");
        }
    }
}
