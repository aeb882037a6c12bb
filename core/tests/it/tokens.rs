//! Test helpers for enrolling and using tokens.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::login::transaction::{CheckStatus, CheckTransaction, TransactionVerdict};
use tessera_core::decide::login::validate::{Check, CheckSerial, Verdict};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::provider::{ProviderParams, SetProvider};
use tessera_core::decide::tokens::import::Rows;
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decision::Refusal;
use tessera_core::import::format::{Format, Options, read};
use tessera_core::record::{InfoValue, Key, PolicyV1, Record};
use tessera_core::secret::SecretText;
use tessera_core::secret::random::Random;
use tessera_core::token::init::{EnrollmentDetail, Init, SeedSource};

use crate::state::TestState;

/// The audit detail for alice's successful login.
pub(crate) const ALICE_SUCCESS: &str = "user 'alice'@'corp' successfully authenticated.";
/// A seed and its first OTPs (`oathtool -w 11`).
pub(crate) const SEED: &str = "AD8EABE235FC57C815B26CEF3709075580B44738";
pub(crate) const OTPS: [&str; 12] = [
    "870581", "793334", "088491", "013126", "818771", "454594", "217219", "250710", "478893", "517407",
    "341582", "058477",
];
/// OTPs 35 to 40 of the same seed.
pub(crate) const OTPS_FROM_COUNTER_35: [&str; 6] =
    ["732866", "920079", "328973", "719818", "204809", "957690"];
/// The seed of RFC 4226 and its first OTPs.
pub(crate) const RFC_SEED: &str = "3132333435363738393031323334353637383930";
pub(crate) const RFC_OTPS: [&str; 4] = ["755224", "287082", "359152", "969429"];

/// Stores an active policy for all users.
pub(crate) fn add_policy(state: &mut TestState, name: &str, scope: &str, action: &str, realm: &str) {
    let (scope, action, realm) = (scope.into(), action.into(), realm.into());
    let policy = PolicyV1 { scope, action, realm, ..PolicyV1::default() };
    state.put(Key::Policy(name.into()), Record::Policy(policy.into()));
}

/// Builds an enrollment request for an event-based token.
pub(crate) fn init(serial: &str, seed: &str, pin: &str, user: &str) -> Init {
    Init {
        serial: Some(serial.to_owned()),
        seed: SeedSource { provided: Some(SecretText::from(seed)), generate: false },
        pin: Some(SecretText::from(pin)),
        user: UserParams::login(user),
        ..Init::default()
    }
}

#[track_caller]
pub(crate) fn enroll(state: &mut TestState, request: &Init) -> EnrolledToken {
    let action = std::mem::replace(&mut state.caller.action, "admin/init".to_owned());
    let enrolled = state.run(request).unwrap();
    state.caller.action = action;
    enrolled
}

/// Returns a state with the standard test users and token `A` assigned to alice.
pub(crate) fn alice_with_token() -> TestState {
    state_with_token(&init("A", SEED, "pin", "alice"))
}

pub(crate) fn check_request(user: &str, submitted: &str) -> Check {
    Check { user: UserParams::login(user), pass: Some(SecretText::from(submitted)), ..Check::default() }
}

pub(crate) fn serial_request(serial: &str, submitted: &str) -> CheckSerial {
    CheckSerial(Check { serial: Some(serial.to_owned()), ..check_request("", submitted) })
}

#[track_caller]
pub(crate) fn check(state: &mut TestState, user: &str, submitted: &str) -> bool {
    run(state, &check_request(user, submitted)).accepted()
}

#[track_caller]
pub(crate) fn run(state: &mut TestState, request: &Check) -> Verdict {
    state.run(&request.clone()).unwrap()
}

#[track_caller]
pub(crate) fn check_serial(state: &mut TestState, serial: &str, submitted: &str) -> Result<bool, Refusal> {
    let request = serial_request(serial, submitted);
    state.run(&request).map(|verdict| verdict.accepted())
}

/// Checks the verdict and the reason in the audit log.
#[track_caller]
pub(crate) fn assert_login_result(
    state: &mut TestState,
    user: &str,
    submitted: &str,
    accepted: bool,
    detail: &str,
) {
    let verdict = check(state, user, submitted);
    assert_eq!((verdict, &*state.last_audit().action_detail), (accepted, detail), "{user} {submitted}");
    assert_eq!(state.last_audit().success, accepted);
}

/// Sets the `otppin` policy.
pub(crate) fn set_pin_policy(state: &mut TestState, action: &str) {
    add_policy(state, "pins", "authentication", action, "*");
}

pub(crate) fn some_string(text: &str) -> Option<String> {
    Some(text.to_owned())
}

/// Returns a state with the standard test users and one enrolled token.
#[track_caller]
pub(crate) fn state_with_token(request: &Init) -> TestState {
    let mut state = TestState::with_users();
    enroll(&mut state, request);
    state
}

pub(crate) fn set_info(state: &mut TestState, serial: &str, key: &str, value: InfoValue) {
    state.change_token(serial, |token| drop(token.info.insert(key.into(), value)));
}

pub(crate) fn transaction_request(id: &str, pass: &str) -> CheckTransaction {
    CheckTransaction(Check { transaction_id: some_string(id), pass: Some(pass.into()), ..Check::default() })
}

/// Returns true if `pass` is accepted as the answer to a transaction.
#[track_caller]
pub(crate) fn answer_is_accepted(state: &mut TestState, id: &str, pass: &str) -> bool {
    let reply = state.run(&transaction_request(id, pass)).unwrap();
    matches!(reply, TransactionVerdict::Checked { verdict, .. } if verdict.accepted())
}

pub(crate) fn status_request(id: &str, pin: &str) -> CheckStatus {
    CheckStatus { transaction_id: some_string(id), pass: Some(pin.into()), ..CheckStatus::default() }
}

pub(crate) fn resync_request(serial: &str, first: &str, second: &str) -> Resync {
    Resync { selection: Selection::serial(serial), otp1: first.into(), otp2: second.into(), challenges: None }
}

pub(crate) fn read_rows(format: Format, text: &str) -> Rows {
    read(format, text, &Options::default(), &mut Random::new(&[1; 32])).unwrap().rows.into()
}

/// Reads rows that may replace the seeds of stored tokens.
pub(crate) fn read_updates(format: Format, text: &str) -> Rows {
    let options = Options { updates: true, ..Options::default() };
    read(format, text, &options, &mut Random::new(&[1; 32])).unwrap().rows.into()
}

/// Enrolls a token and returns its pairing URL.
#[track_caller]
pub(crate) fn pairing_url_of(state: &mut TestState, request: &Init) -> String {
    match &state.run(request).unwrap().detail[0] {
        ("pairing_url", EnrollmentDetail::Text(url)) => url.expose().to_owned(),
        other => panic!("{other:?}"),
    }
}

/// Adds a provider. The first provider of each channel becomes its default.
#[track_caller]
pub(crate) fn add_provider(state: &mut TestState, channel: &str, name: &str) {
    let class = some_string(match channel {
        "sms" => "FileSMSProvider",
        "email" => "SMTPEmailProvider",
        "push" => "DefaultPushProvider",
        _ => "CustomVoiceProvider",
    });
    let params = ProviderParams { channel: some_string(channel), name: some_string(name), managed: None };
    state.run(&SetProvider { params, class, timeout: some_string("5"), ..SetProvider::default() }).unwrap();
}

/// Builds a check request that answers the challenge with the given transaction ID.
pub(crate) fn answer_request(user: &str, pass: &str, transaction: &str) -> Check {
    Check { transaction_id: some_string(transaction), ..check_request(user, pass) }
}

/// Builds an enrollment request without a seed.
pub(crate) fn seedless_init(token_type: &str, serial: &str, pin: &str, user: &str) -> Init {
    Init { token_type: some_string(token_type), seed: SeedSource::default(), ..init(serial, "", pin, user) }
}
