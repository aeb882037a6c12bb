//! `tessera why`: explain why a user cannot log in.

use tessera_client::{
    DiagnoseUser, DiagnosedToken, Diagnosis, ExpectedLogin, LastLogin, LinkedAccount, UnfamiliarFailures,
};
use tessera_core::audit::reason::FailureReason;
use tessera_core::context::assumption::TokenlessRule;
use tessera_core::decide::diagnosis::DiagnosisReason as Reason;
use tessera_core::decide::tokens::state::TokenState;

use super::timestamp::format_seconds;
use crate::command::prelude::*;

pub(super) const EXAMPLES: &str = "Examples:
  tessera why alice
  tessera why alice --app vpn
  tessera why alice --realm office --client 192.0.2.1";

pub(super) async fn run(request: DiagnoseUser, client: &Client, format: Format) -> anyhow::Result<()> {
    let mut diagnosis = client.run(&request).await.inspect_err(super::audit::note_if_unavailable)?;
    if format == Format::Text {
        print(&diagnosis);
        return Ok(());
    }
    // Scripts get text in these fields, where the endpoint has null.
    let locks = diagnosis.tokens.iter_mut().map(|token| &mut token.locked_until);
    for field in locks.chain([&mut diagnosis.realm]) {
        field.get_or_insert_default();
    }
    output::json(&json!(diagnosis))
}

fn print(diagnosis: &Diagnosis) {
    headlines(diagnosis).iter().for_each(|line| output::line(line));
    for (label, text) in status_lines(diagnosis) {
        output::line(&format!("{label}: {text}"));
    }
    if let Some(problem) = &diagnosis.hash_problem {
        output::line(&format!("password logins, including the portal, will fail: {problem}"));
    }
    for (serial, problem) in &diagnosis.recipient_problems {
        output::line(&format!("cannot send the OTP of {serial}: {problem}"));
    }
    let unreported = diagnosis.password_problem.as_deref().filter(|problem| *problem != diagnosis.reason);
    if let Some(problem) = unreported.and_then(FailureReason::from_code) {
        output::line(&format!("{}, so password logins, including the portal, will fail", problem.sentence()));
    }
    if !diagnosis.rules.is_empty() {
        output::line(&format!("rules for logins without a token: {}", diagnosis.rules.join(", ")));
    }
    if let Some(login) = &diagnosis.last_login {
        output::line(&describe_last_login(login));
    }
    if !diagnosis.familiar_networks.is_empty() {
        output::line(&format!("familiar networks: {}", diagnosis.familiar_networks.join(", ")));
    }
    for failures in &diagnosis.unfamiliar_failures {
        output::line(&describe_failures(failures));
    }
    if !diagnosis.tokens.is_empty() {
        print_tokens(diagnosis);
    }
    if let Some(unknown) = &diagnosis.last_login_unknown {
        output::line(&format!("the last login is unknown: {}", unknown.message));
    }
    if diagnosis.former_factor {
        print_former_factor(diagnosis.linked_resolver.as_deref());
    }
}

/// Returns the summary, followed by a line for each application.
fn headlines(diagnosis: &Diagnosis) -> Vec<String> {
    let is_forbidden =
        matches!(Reason::named(&diagnosis.reason), Some(Reason::UserForbidden | Reason::TokenForbidden));
    let is_ready = diagnosis.reason == Reason::Ready.name();
    let Diagnosis { user, applications, .. } = diagnosis;
    let failure = diagnosis.failure.as_deref().and_then(FailureReason::from_code).filter(|failure| {
        diagnosis.reason == Reason::UserForbidden.name() && *failure != FailureReason::ClientNotAuthorized
    });
    let exemption = describe_tokenless_login(diagnosis).filter(|_| diagnosis.failure.is_none());
    let is_admitted = is_ready || exemption.is_some();
    let overall = exemption.unwrap_or_else(|| summary(diagnosis));
    let is_contradicted = applications.iter().any(|login| (login.result == "accepted") != is_admitted);
    let mut remark = None;
    let first = match (&diagnosis.application, applications.first().map(|login| login.result.as_str())) {
        (Some(name), Some("unknown")) => format!("whether {user} can log in to {name} is unknown"),
        (Some(name), Some("accepted")) if !is_ready => format!("{user} can log in to {name}"),
        _ if diagnosis.failure.as_deref() == Some(FailureReason::TooManyPushes.code()) => {
            format!(
                "{user} cannot log in: too many unanswered pushes; wait 15 minutes or run `tessera token reset`"
            )
        }
        (Some(name), _) if is_forbidden => format!("{user} cannot log in to {name}"),
        (None, _) if failure.is_some() => {
            format!("{user} cannot log in: {}", failure.map_or("", FailureReason::code).replace('_', " "))
        }
        (None, Some(_)) if is_contradicted => {
            remark = Some(format!("apart from the rules of applications, {overall}"));
            access(diagnosis)
        }
        _ => overall,
    };
    let line = |login: &ExpectedLogin| {
        format!("application {}: {}", login.application.as_deref().unwrap_or_default(), login.message)
    };
    std::iter::once(first).chain(applications.iter().map(line)).chain(remark).collect()
}

fn access(Diagnosis { user, applications, .. }: &Diagnosis) -> String {
    let with_result = |result: &'static str| applications.iter().filter(move |login| login.result == result);
    let names: Vec<_> = with_result("accepted").filter_map(|login| login.application.as_deref()).collect();
    if !names.is_empty() {
        format!("{user} can log in to {}", names.join(", "))
    } else if with_result("rejected").count() == applications.len() {
        format!("{user} cannot log in to any application")
    } else {
        format!("whether {user} can log in to an application is unknown")
    }
}

fn describe_failures(failures: &UnfamiliarFailures) -> String {
    let count = format!("failed attempts on {} from other networks: {}", failures.serial, failures.attempts);
    if !failures.locked {
        return count;
    }
    let until = failures.locked_until.as_deref().map(|end| format!(" until {} UTC", format_seconds(end)));
    format!("{count}; it is locked there{}; `tessera token reset` unlocks it", until.unwrap_or_default())
}

fn print_former_factor(linked_resolver: Option<&str>) {
    match linked_resolver {
        Some(resolver) => output::line(&format!(
            "a linked account in resolver {resolver} has a token, which limits the user's exemptions; move or \
             reassign it if it is theirs, delete it if its owner has left, and otherwise enroll one or check \
             the settings resolver_organization.*"
        )),
        None => output::line(
            "the user has had a second factor and still needs one; `tessera token invite` gives them one here. To lift \
             the requirement instead, remove the tokens of any earlier account of theirs (not a namesake's), and run \
             `tessera token remove --owner` in the token's realm",
        ),
    }
}

fn print_tokens(diagnosis: &Diagnosis) {
    let rows = diagnosis.tokens.iter().map(|token| {
        let is_excluded = diagnosis.application.is_some() && token.reason == Reason::TokenForbidden.name();
        let mut state = if is_excluded { "not allowed here" } else { token_state(token) }.to_owned();
        if token.reason == Reason::Locked.name()
            && let Some(end) = &token.locked_until
        {
            state = format!("{state} until {} UTC", format_seconds(end));
        }
        vec![token.serial.clone(), token.token_type.clone(), token.description.clone(), state]
    });
    output::table(&["SERIAL", "TYPE", "DESCRIPTION", "STATE"], rows);
}

fn label_user(diagnosis: &Diagnosis) -> String {
    match &diagnosis.realm {
        None => diagnosis.user.clone(),
        Some(realm) => format!("{} in realm {realm}", diagnosis.user),
    }
}

/// Describes a login that a rule takes over for lack of a token. The last rule that the login tries decides.
#[expect(clippy::wildcard_enum_match_arm, reason = "other reasons have no rule to name")]
fn describe_tokenless_login(diagnosis: &Diagnosis) -> Option<String> {
    let (user, rule) = (label_user(diagnosis), diagnosis.rules.last()?);
    let waivers = [TokenlessRule::Passthru, TokenlessRule::NoTokenPolicy, TokenlessRule::NoTokenSetting];
    match Reason::named(&diagnosis.reason)? {
        Reason::UnknownUser => Some(format!("{user} was not found, but can log in because of {rule}")),
        Reason::NoToken | Reason::Unconfirmed | Reason::Unpaired => {
            Some(if waivers.iter().any(|waiver| waiver.name() == rule) {
                format!("{user} can log in without a token, because of {rule}")
            } else {
                format!("{user} has no usable token, so {rule} decides the login")
            })
        }
        _ => None,
    }
}

/// Summarises the diagnosis and the suggested fix in one sentence.
fn summary(diagnosis: &Diagnosis) -> String {
    let user_label = label_user(diagnosis);
    let Some(reason) = Reason::named(&diagnosis.reason) else {
        return format!("{user_label} cannot log in: {}", diagnosis.reason);
    };
    let why = match reason {
        Reason::Ready => return describe_unblocked_user(&user_label, diagnosis.last_login.as_ref()),
        Reason::Locked => {
            "the token is locked after too many failed logins; `tessera token reset` unlocks it"
        }
        Reason::NoRecipient => "no recipient; the phone number or address is missing or unusable",
        Reason::UsedUp => "the token has reached its usage limit; change it with `tessera token limit`",
        Reason::Expired => "the token has expired; extend it with `tessera token limit`",
        Reason::NotYetValid => {
            "the token is not valid yet; change its validity period with `tessera token limit`"
        }
        Reason::Unconfirmed => {
            "the new token is not set up yet; the user opens the invitation, or you run `tessera token verify`"
        }
        Reason::Unpaired => "the new token was never paired with a phone or security key; enroll it again",
        Reason::Disabled if diagnosis.tokens.iter().any(|token| token.state == TokenState::Lost.name()) => {
            "a token was reported lost; send a link for a new one with `tessera token invite`"
        }
        Reason::Disabled => "the token is disabled; enable it with `tessera token enable`",
        Reason::TokenForbidden => "a policy in the authorization scope denies this token",
        Reason::OutOfScope => "the token's scope does not allow this kind of login",
        Reason::Corrupt => "the token's limits are corrupt; set them again with `tessera token limit`",
        Reason::NoToken => {
            "the user has no token in this realm; enroll one with `tessera token init --owner`"
        }
        Reason::UserForbidden => {
            "the policies with the 'authorize' action do not allow the user to log in from this client"
        }
        Reason::SourceBlocked => {
            "the address is blocked for password spraying; `tessera protection unblock` lifts the block"
        }
        Reason::Forwarded => return format!("logins for {user_label} are forwarded to another server"),
        Reason::UnknownUser => "the user was not found in any of the realm's resolvers",
        Reason::AmbiguousUser => "several users in the realm have this username",
        Reason::ResolverUnavailable => "a resolver is not responding; check it with `tessera resolver test`",
        Reason::UserBlocked => "the user is blocked; lift that with `tessera user unblock`",
        Reason::Suspended => {
            "the token's owner has left or was renamed, or it forwards to a stopped token; enroll a new one, run \
             `tessera user unblock --same-as` if this is the same person, or check the target with `tessera token show`"
        }
        Reason::AccountDisabled => "the account is disabled in the directory",
        Reason::GuestAccount => "the account is a guest, and the resolver lacks --include-guests",
        Reason::AccountExpired => "the account has expired in the directory",
        Reason::AccountLocked => "the account is locked in the directory; unlock it there",
        Reason::PasswordExpired => "the password has expired in the directory",
        Reason::UnverifiablePassword => "the resolver has a password hash that cannot be verified",
        Reason::PasswordMustChange => "the password must be changed in the directory",
    };
    format!("{user_label} cannot log in: {why}")
}

/// Describes a user who is able to log in, taking the result of their last login into account.
fn describe_unblocked_user(user_label: &str, last: Option<&LastLogin>) -> String {
    let Some(login) = last else { return format!("nothing prevents {user_label} from logging in") };
    match login.result.as_str() {
        _ if login.uncertain => {
            format!("{user_label} can log in; whether recent logins failed is unknown")
        }
        "accepted" => {
            format!(
                "{user_label} can log in, and the last login succeeded; if logins fail now, check the VPN or \
                 portal"
            )
        }
        "challenged" => format!("{user_label} can log in; the last login triggered a challenge"),
        _ => format!(
            "{user_label} can log in, but the last login was rejected{}",
            failure_hint(login.reason.as_deref())
        ),
    }
}

/// Explains what went wrong and how to fix it, if the reason code indicates a user error.
fn failure_hint(code: Option<&str>) -> &'static str {
    match code.and_then(FailureReason::from_code) {
        Some(FailureReason::WrongPin) => ": the PIN was wrong; set a new one with `tessera token set-pin`",
        Some(FailureReason::WrongPassword) => {
            ": the password was wrong, or an OTP that was typed into the same field"
        }
        Some(FailureReason::PasskeyRejected) => ": the passkey failed a check, which the audit log names",
        Some(FailureReason::UnfamiliarNetwork) => ": the token was locked for unfamiliar networks",
        Some(FailureReason::SourceBlocked) => ": its address was blocked; see `tessera protection list`",
        Some(FailureReason::AccountLocked) => ": the account was locked in the directory",
        Some(FailureReason::PasswordExpired) => ": the password had expired",
        Some(FailureReason::PasswordMustChange) => ": the password had to be changed",
        Some(FailureReason::OutsideLogonHours) => {
            ": it was outside the account's logon hours in the directory"
        }
        Some(FailureReason::WorkstationNotAllowed) => {
            ": the account is restricted to certain workstations; add the domain controllers to that list"
        }
        Some(FailureReason::OtpOutsideWindow) => {
            ": the OTP was typed late or the device's clock has changed; the next OTP will work"
        }
        Some(FailureReason::WrongOtp) => {
            ": the OTP was mistyped or already used, or the device is out of sync \
             (fix that with `tessera token resync`)"
        }
        _ => "",
    }
}

fn describe_last_login(login: &LastLogin) -> String {
    let LastLogin { time, result, detail, client, .. } = login;
    let cause = if detail.is_empty() { "see `tessera audit search`" } else { detail.as_str() };
    let outcome = if result == "rejected" { format!("{result}: {cause}") } else { result.clone() };
    let doubt = if login.uncertain { " (not matched by user ID; may be someone else's)" } else { "" };
    format!("last login at {} UTC from {client}: {outcome}{doubt}", format_seconds(time))
}

/// Returns the state that `token list` shows, unless something stops the token only in this login.
fn token_state(token: &DiagnosedToken) -> &str {
    match Reason::named(&token.reason) {
        Some(Reason::NoRecipient) => "no recipient",
        Some(Reason::Locked) => "locked",
        Some(Reason::TokenForbidden) => "forbidden by a policy",
        Some(Reason::OutOfScope) => "out of scope",
        _ => &token.state,
    }
}

/// Returns the status and the linked accounts.
pub(super) fn status_lines(diagnosis: &Diagnosis) -> Vec<(&'static str, String)> {
    let Some(person) = &diagnosis.person else { return Vec::new() };
    // A user who has left, or whose directory is down, has no status in the user list.
    let status = diagnosis.status.as_ref().unwrap_or(&person.state);
    let accounts = person.accounts.iter().map(|LinkedAccount { user_id, resolver, explanation, .. }| {
        ("linked account", format!("ID {user_id} in resolver {resolver} ({explanation})"))
    });
    std::iter::once(("status", format!("{status}. {}", person.explanation))).chain(accounts).collect()
}

#[cfg(test)]
mod tests;
