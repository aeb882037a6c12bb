//! `system/getSupportInfo`, `isSupportValid`, `setSupport`: the subscription file.
//!
//! The file is stored, displayed and compared with actual usage. Its signature is verified only if the operator has
//! configured the vendor's public key, as none is built in.

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};

use crate::configuration::subscription_file::{License, Volume, count_usage};
use crate::decide::prelude::*;
use crate::decide::stored::settings::{mark_modified, set_plaintext_setting, set_secret};
use crate::settings::Settings;

/// Setting that holds the hex-encoded file.
const LICENSE_KEY: &str = "license";
/// For licenses that expire N days after installation, this setting holds the signature prefix and installation date.
const INSTALL_DATE_KEY: &str = "license_duration";
/// `DDMMYY`.
const DATE_FORMAT: &str = "%d%m%y";

/// Length of the signature prefix that identifies a file.
const SIGNATURE_PREFIX_LEN: usize = 500;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetSupport {
    /// The contents of the subscription file.
    pub license: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GetSupportInfo;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IsSupportValid;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShowSubscription;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    pub license: License,
    /// The licensed volume and its usage, or `None` if there is no limit.
    pub volume_usage: Option<(Volume, u64)>,
    /// The start of the last valid day, or `None` if the subscription never expires.
    pub last_day: Option<UnixMillis>,
    /// The reason the subscription is invalid, if any.
    pub problem: Option<String>,
}

/// Returns the installed license, or `None` if it is missing or cannot be parsed.
#[must_use]
pub fn installed_license(settings: &Settings) -> Option<License> {
    let bytes = HEXLOWER_PERMISSIVE.decode(settings.text(LICENSE_KEY)?.trim().as_bytes()).ok()?;
    License::parse(&String::from_utf8_lossy(&bytes)).ok()
}

impl Request for GetSupportInfo {
    /// The entries of the subscription file, or empty if none is installed.
    type Reply = Vec<(String, String)>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<(String, String)>, Stop> {
        cx.audit.success = true;
        let configuration = cx.view.configuration();
        Ok(installed_license(&configuration.settings).map(|license| license.entries).unwrap_or_default())
    }
}

impl Request for IsSupportValid {
    /// The reason the subscription is invalid. `None` if it is valid or not installed.
    type Reply = Option<String>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<String>, Stop> {
        let configuration = cx.view.configuration();
        let Some(license) = installed_license(&configuration.settings) else {
            cx.audit.success = true;
            return Ok(None);
        };
        let problem = license_problem(cx, &license)?;
        cx.audit.success = problem.is_none();
        if let Some(problem) = &problem {
            cx.note(problem);
        }
        Ok(problem)
    }
}

impl Request for ShowSubscription {
    /// `None` if no subscription is installed.
    type Reply = Option<Subscription>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<Subscription>, Stop> {
        let configuration = cx.view.configuration();
        cx.audit.success = true;
        let Some(license) = installed_license(&configuration.settings) else { return Ok(None) };
        let problem = license_problem(cx, &license)?;
        let last_day = license.last_day(installation_date(cx, &license)?);
        let used = license.volume().map(|volume| (volume, count_usage(cx.view.untracked_state(), volume)));
        Ok(Some(Subscription { license, volume_usage: used, last_day, problem }))
    }
}

impl Request for SetSupport {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    /// A read barrier is needed because validation scans the tokens.
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let text = self.license.as_deref().filter(|text| !text.trim().is_empty());
        let text =
            text.ok_or_else(|| Refusal::Invalid(text!(error_subscription_file_missing)).about("license"))?;
        let refuse = |problem: &str| {
            Refusal::Invalid(text!(error_subscription_file_cannot_used, problem)).about("license")
        };
        let license = License::parse(text).map_err(|error| refuse(&error.to_string()))?;
        let day = installation_date(cx, &license)?;
        if let Some(problem) = license_problem(cx, &license)? {
            return Err(refuse(&problem).into());
        }
        set_plaintext_setting(cx, LICENSE_KEY, &HEXLOWER_PERMISSIVE.encode(text.as_bytes()));
        let installed = format!("{}:{}", signature_prefix(&license), day.format(DATE_FORMAT));
        set_secret(cx, INSTALL_DATE_KEY, &installed)?;
        mark_modified(cx);
        cx.audit.success = true;
        Ok(())
    }
}

/// Returns the reason why a license is invalid, or `None` if it is valid.
fn license_problem(cx: &mut Context<'_>, license: &License) -> Result<Option<String>, Stop> {
    let configuration = cx.view.configuration();
    if let Some(public_key) = configuration.settings.license_public_key() {
        let question = Question::VerifySignature {
            public_key: public_key.to_owned(),
            message: license.signed_text.clone(),
            signature: license.signature.clone(),
        };
        match cx.ask(question)?.verdict()? {
            Availability::Available(true) => {}
            Availability::Available(false) => return Ok(Some("its signature is not valid".to_owned())),
            Availability::Unavailable(outage) => {
                return Ok(Some(format!("its signature could not be checked: {outage}")));
            }
        }
    }
    let day = installation_date(cx, license)?;
    Ok(license.problem(cx.view.untracked_state(), cx.facts.now, day))
}

fn signature_prefix(license: &License) -> String {
    let mut signature = BASE64.encode(&license.signature);
    signature.truncate(SIGNATURE_PREFIX_LEN);
    signature
}

/// Returns the installation date of a subscription file. This is today's date, unless the same file was installed
/// before.
fn installation_date(cx: &mut Context<'_>, license: &License) -> Result<UnixMillis, Stop> {
    let configuration = cx.view.configuration();
    let known = configuration.settings.decrypted_value(INSTALL_DATE_KEY, cx.facts.keyring)?;
    let day = known.as_ref().and_then(|text| {
        let (signature, day) = text.expose().rsplit_once(':')?;
        (signature == signature_prefix(license)).then(|| UnixMillis::parse(DATE_FORMAT, day)).flatten()
    });
    Ok(day.unwrap_or(cx.facts.now))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::subscription_file::tests::file;
    use crate::decide::fixtures::add_token;
    use crate::decide::test_state::TestState;
    use crate::decision::facts::Answer;

    fn set(state: &mut TestState, entries: &str) -> Result<(), Refusal> {
        state.run(&SetSupport { license: Some(file(entries)) })
    }

    #[test]
    fn having_no_subscription_is_valid() {
        let mut state = TestState::with_users();
        assert_eq!(state.run(&GetSupportInfo), Ok(Vec::new()));
        assert_eq!(state.run(&IsSupportValid), Ok(None));
        assert_eq!(state.run(&ShowSubscription), Ok(None));
        assert!(state.run(&SetSupport { license: None }).is_err());
        assert!(state.run(&SetSupport { license: Some("x".to_owned()) }).is_err());
    }

    #[test]
    fn checks_licensed_volume_and_expiry() {
        let mut state = TestState::with_users();
        set(&mut state, "token-num=1\nexpire=10 days").unwrap();
        let entries = state.run(&GetSupportInfo).unwrap();
        assert!(entries.contains(&("token-num".to_owned(), "1".to_owned())));
        for serial in ["A1", "A2", "A3"] {
            add_token(&mut state, serial, None, &[]);
        }
        assert_eq!(state.run(&IsSupportValid), Ok(None), "two extra tokens are tolerated");
        add_token(&mut state, "A4", None, &[]);
        let problem = "there are 4 active tokens, but the subscription covers 1".to_owned();
        assert_eq!(state.run(&IsSupportValid), Ok(Some(problem.clone())));
        let subscription = state.run(&ShowSubscription).unwrap().unwrap();
        assert_eq!(
            (subscription.volume_usage, subscription.problem),
            (Some((Volume::Tokens(1), 4)), Some(problem))
        );
        // The expected value was computed with `date -u -d '2026-11-21 + 10 days' +%s`.
        assert_eq!(subscription.last_day, Some(UnixMillis::from_seconds(1_796_083_200)));
        state.change_token("A4", |token| token.active = false);
        state.now = state.now.plus_seconds(11 * 86_400);
        assert_eq!(state.run(&IsSupportValid), Ok(Some("the subscription has expired".to_owned())));
        assert!(
            set(&mut state, "token-num=1\nexpire=10 days").is_err(),
            "reinstalling the same file does not extend it"
        );
        set(&mut state, "user-num=1\nexpire=never").unwrap();
    }

    #[test]
    fn signature_is_verified_if_a_public_key_is_configured() {
        let mut state = TestState::with_users();
        state.set("license.public_key", "key");
        let license = License::parse(&file("expire=never")).unwrap();
        let question = Question::VerifySignature {
            public_key: "key".to_owned(),
            message: license.signed_text,
            signature: license.signature,
        };
        state.answers = vec![(question.clone(), Answer::Verdict(false))];
        let refused = set(&mut state, "expire=never").unwrap_err().to_string();
        assert!(refused.ends_with("its signature is not valid"), "{refused}");
        state.answers = vec![(question, Answer::Verdict(true))];
        set(&mut state, "expire=never").unwrap();
    }
}
