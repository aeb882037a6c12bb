//! `tessera why`: explain why a user cannot log in.

use clap::Args;
use serde_json::json;
use tessera_client::{DiagnosedToken, Diagnosis, LastLogin};

use super::connection::Connection;
use super::timestamp::format_seconds;
use crate::output::{self, Format};

#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  tessera why alice\n  tessera why alice --realm office --client 192.0.2.1"
)]
pub(crate) struct Why {
    /// User's login
    #[arg(value_name = "LOGIN")]
    owner: String,
    /// User's realm [default: the default realm]
    #[arg(long)]
    realm: Option<String>,
    /// Address the user logs in from; if omitted, policies limited to specific addresses also apply
    #[arg(long, value_name = "ADDRESS")]
    client: Option<String>,
}

impl Why {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let format = connection.format();
        let connected = connection.connect().await?;
        let diagnosis =
            connected.client.why(&self.owner, self.realm.as_deref(), self.client.as_deref()).await?;
        if format == Format::Json {
            output::json(&value(&diagnosis))?;
        } else {
            print(&diagnosis);
        }
        connected.finish()
    }
}

fn value(diagnosis: &Diagnosis) -> serde_json::Value {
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
        "reason": diagnosis.reason, "user": diagnosis.user, "realm": diagnosis.realm, "rules": diagnosis.rules,
        "tokens": diagnosis.tokens.iter().map(token).collect::<Vec<_>>(),
        "last_login": diagnosis.last_login.as_ref().map(login),
    })
}

fn print(diagnosis: &Diagnosis) {
    output::line(&summary(diagnosis));
    if !diagnosis.rules.is_empty() {
        output::line(&format!("these rules may still allow the login: {}", diagnosis.rules.join(", ")));
    }
    if let Some(login) = &diagnosis.last_login {
        output::line(&describe_last_login(login));
    }
    if diagnosis.tokens.is_empty() {
        return;
    }
    let rows = diagnosis.tokens.iter().map(|token| {
        let mut state = token_state(&token.reason).to_owned();
        if token.reason == "locked" && !token.locked_until.is_empty() {
            state = format!("{state} until {} UTC", format_seconds(&token.locked_until));
        }
        vec![token.serial.clone(), token.token_type.clone(), token.description.clone(), state]
    });
    output::table(&["SERIAL", "TYPE", "DESCRIPTION", "STATE"], rows);
}

/// Returns the diagnosis as one sentence, with the remedy.
fn summary(diagnosis: &Diagnosis) -> String {
    let who = match diagnosis.realm.as_str() {
        "" => diagnosis.user.clone(),
        realm => format!("{} in realm {realm}", diagnosis.user),
    };
    let why = match diagnosis.reason.as_str() {
        "ready" => return describe_ready(&who, diagnosis.last_login.as_ref()),
        "locked" => "the token is locked after too many wrong PINs or OTPs; `tessera token reset` unlocks it",
        "used_up" => "the token has reached its usage limit; change it with `tessera token limit`",
        "expired" => "the token has expired; extend it with `tessera token limit`",
        "not_yet_valid" => {
            "the token is not valid yet; change its validity period with `tessera token limit`"
        }
        "unconfirmed" => {
            "the new token has not been verified; check its first OTP with `tessera token verify`"
        }
        "unconnected" => "the new token was never paired with a phone or security key; enroll it again",
        "disabled" => "the token is disabled; enable it with `tessera token enable`",
        "token_forbidden" => "a policy in scope authorization denies this token",
        "out_of_scope" => "the token's scope does not allow this kind of login",
        "damaged" => "the token's limits are corrupt; set them again with `tessera token limit`",
        "no_token" => "the user has no token in this realm; enroll one with `tessera token init --owner`",
        "user_forbidden" => {
            "no policy with the action 'authorize' allows the user to log in from this client"
        }
        "forwarded" => return format!("logins of {who} are forwarded to another server"),
        "unknown_user" => "no resolver in the realm knows this login",
        "ambiguous_user" => "several users in the realm have this login",
        "silent_store" => "a resolver is not responding; check it with `tessera resolver test`",
        "account_disabled" => "the account is disabled in Active Directory",
        "account_expired" => "the account has expired in Active Directory",
        other => other,
    };
    format!("{who} cannot log in: {why}")
}

/// Describes a user who is able to log in, based on the result of the last login.
fn describe_ready(who: &str, last: Option<&LastLogin>) -> String {
    let Some(login) = last else { return format!("nothing prevents {who} from logging in") };
    match login.result.as_str() {
        "accepted" => {
            format!(
                "{who} can log in, and the last login succeeded; if logins fail now, check the VPN or \
                 portal"
            )
        }
        "challenged" => format!("{who} can log in; the last login triggered a challenge"),
        _ => format!("{who} can log in, but the last login was rejected{}", failure_hint(&login.detail)),
    }
}

/// Returns the user's mistake and its remedy, if the audit log's detail identifies one.
fn failure_hint(detail: &str) -> &'static str {
    // The reason may be preceded by other details about the user.
    let ends = |words: &str| detail.ends_with(words);
    if ends("wrong otp pin -1") {
        ": the PIN was wrong; set a new one with `tessera token set-pin`"
    } else if ends("wrong user password -1") {
        ": the password was wrong"
    } else if ends("wrong otp value") {
        ": the PIN was correct, but the OTP was mistyped or already used, or the device is out of sync \
         (fix that with `tessera token resync`)"
    } else {
        ""
    }
}

fn describe_last_login(login: &LastLogin) -> String {
    let LastLogin { time, result, detail, client, .. } = login;
    let end = if result == "rejected" { format!("{result}: {detail}") } else { result.clone() };
    format!("last login at {} UTC from {client}: {end}", format_seconds(time))
}

/// Returns the STATE cell for a token.
fn token_state(reason: &str) -> &str {
    match reason {
        "used_up" => "used up",
        "not_yet_valid" => "not yet valid",
        "token_forbidden" => "forbidden by a policy",
        "out_of_scope" => "out of scope",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_suggests_a_remedy() {
        for (reason, result, detail, expected) in [
            ("ready", "", "", "nothing prevents alice in realm office from logging in"),
            ("ready", "accepted", "", "check the VPN or portal"),
            ("ready", "rejected", "wrong otp pin -1", "token set-pin"),
            ("ready", "rejected", "wrong otp value", "token resync"),
            ("ready", "rejected", "no token found!", "the last login was rejected"),
            ("locked", "rejected", "Failcounter exceeded", "token reset"),
            ("one_of_a_later_version", "", "", "cannot log in: one_of_a_later_version"),
        ] {
            let login = LastLogin { result: result.into(), detail: detail.into(), ..LastLogin::default() };
            let text = summary(&Diagnosis {
                reason: reason.into(),
                user: "alice".into(),
                realm: "office".into(),
                last_login: (!result.is_empty()).then_some(login),
                ..Diagnosis::default()
            });
            assert!(text.contains(expected), "{text}");
        }
    }
}
