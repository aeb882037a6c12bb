mod mail_errors;

use std::sync::Arc;

use super::invitations::{
    ChangeInvitationJob, JobChange, JobDetails, ListInvitationJobs, ShowInvitationJob, StartInvitations,
};
use super::sending::{Batch, Delivery, PrepareBatch, RecordDeliveries, due_jobs};
use super::user_list::{CountCoverage, ListUserStatus, UserFilter};
use crate::decide::directory::user::UserParams;
use crate::decide::enrollment::pending::INVITED_BY_PREFIX;
use crate::decide::fixtures::{add_policy, add_token, as_root, token_exists};
use crate::decide::selfservice::enroll::FollowLink;
use crate::decide::selfservice::session::{InSession, SessionCredential};
use crate::decide::stored::sessions::SessionKind;
use crate::decide::test_state::TestState;
use crate::decide::tokens::enrollment_link::Invite;
use crate::decide::user_status::UserStatus::{self, Disabled, Enrolled, Invited, Locked, NotEnrolled};
use crate::decision::Refusal;
use crate::message::template::Content;
use crate::record::token_info;
use crate::record::{Channel, InvitationFailure, InvitationOptionsV1, JobPhase, Key, ProviderV1, Record};
use crate::secret::Purpose;
use crate::state::txn::Outcome;
use crate::token::init::Init;
use crate::user::UserEntry;

const DAY: u64 = 86_400;

/// A cluster that can send email, with alice (u1) and bob (u2) in realm `corp`.
struct Site(TestState);

fn corp() -> UserFilter {
    UserFilter { realm: "corp".to_owned(), ..UserFilter::default() }
}

fn start_request(emails_per_minute: u32) -> StartInvitations {
    StartInvitations {
        filter: corp(),
        options: InvitationOptionsV1 { emails_per_minute, ..InvitationOptionsV1::default() },
    }
}

impl Site {
    fn new() -> Self {
        let mut state = as_root();
        state.set("selfservice.url", "https://otp.example.org");
        let config = state.keyring.seal(Purpose::Provider, "email/mail", b"{}", [0; 12]).unwrap();
        let provider =
            ProviderV1 { class: "SMTPEmailProvider".into(), timeout: "5".into(), config, managed: None };
        state.put(Key::Provider(Channel::Email, "mail".into()), Record::Provider(Arc::new(provider)));
        let mut site = Self(state);
        site.set_field("alice", "email", "alice@example.org");
        site.set_field("bob", "email", "bob@example.org");
        site
    }

    fn with_started_job(emails_per_minute: u32) -> Self {
        let mut site = Self::new();
        site.0.run(&start_request(emails_per_minute)).unwrap();
        site
    }

    fn entry(&mut self, login: &str) -> &mut UserEntry {
        Arc::make_mut(&mut self.0.directory.iter_mut().find(|user| user.entry.login == login).unwrap().entry)
    }

    fn set_field(&mut self, login: &str, field: &str, value: &str) {
        self.entry(login).attributes.insert(field.to_owned(), value.to_owned());
    }

    fn statuses(&mut self) -> Vec<UserStatus> {
        let page =
            self.0.run(&ListUserStatus { filter: corp(), limit: 10, ..ListUserStatus::default() }).unwrap();
        page.rows.iter().filter_map(|row| row.status).collect()
    }

    fn prepare(&mut self) -> Option<Batch> {
        self.0.run(&PrepareBatch { job: 1 }).unwrap()
    }

    fn record(&mut self, batch: &Batch, delivery: &Delivery) {
        let results = batch.emails.iter().map(|(position, _)| (*position, delivery.clone())).collect();
        self.0.run(&RecordDeliveries { batch: batch.id, results }).unwrap();
    }

    /// Advances the clock, performs all steps that are due and returns their emails.
    fn run_after(&mut self, seconds: u64, delivery: &Delivery) -> Vec<Content> {
        self.0.now = self.0.now.plus_seconds(seconds);
        let mut emails = Vec::new();
        while due_jobs(&self.0, self.0.now).contains(&1) {
            let Some(batch) = self.prepare() else { continue };
            self.record(&batch, delivery);
            emails.extend(batch.emails.into_iter().map(|(_, email)| email.content));
        }
        emails
    }

    fn send_after(&mut self, seconds: u64) -> Vec<Content> {
        self.run_after(seconds, &Delivery::Sent)
    }

    fn link_works(&mut self, email: &Content) -> bool {
        let secret = email.otp.expose().split_once("key=").unwrap().1.into();
        self.0
            .decide(&InSession(SessionCredential { kind: SessionKind::Link, secret }, FollowLink))
            .reply
            .is_ok()
    }

    fn details(&mut self) -> JobDetails {
        self.0.run(&ShowInvitationJob { id: 1 }).unwrap()
    }

    fn change(&mut self, change: JobChange) -> Result<(), Refusal> {
        self.0.run(&ChangeInvitationJob { id: 1, change }).map(drop)
    }
}

#[test]
fn audit_rows_identify_the_recipients() {
    let mut site = Site::with_started_job(600);
    site.send_after(0);
    let rows = site.0.audit.iter().filter(|row| row.info.ends_with("link created"));
    assert_eq!(rows.map(|row| row.account.as_str()).collect::<Vec<_>>(), ["staff:u1", "staff:u2"]);
}

#[test]
fn a_batch_reads_no_other_tokens_of_a_realm_that_is_below_its_limit() {
    let preconditions = |tokens| {
        let mut site = Site::with_started_job(600);
        add_policy(&mut site.0, "limit", "enrollment", "tokencount=100", "corp");
        for number in 0..tokens {
            add_token(&mut site.0, &format!("T{number}"), None, &["corp"]);
        }
        let decision = site.0.decide(&PrepareBatch { job: 1 });
        assert_eq!(decision.reply.unwrap().unwrap().emails.len(), 2);
        decision.txn.expects.len()
    };
    assert_eq!(preconditions(50), preconditions(0));
}

#[test]
fn a_job_knows_when_no_link_is_left() {
    let mut site = Site::with_started_job(600);
    let emails = site.send_after(0);
    assert_eq!(emails.len(), 2);
    for email in emails {
        assert!(site.details().has_open_links);
        site.0.delete(SessionKind::Link.key(&email.otp.expose().split_once("key=").unwrap().1.into()));
    }
    assert!(!site.details().has_open_links);
}

#[test]
fn methods_are_checked_without_enrolling_anything() {
    use super::method_check::CheckMethod;
    use crate::record::TokenType;

    let mut site = Site::new();
    for (method, problem) in [
        (TokenType::Totp, None),
        // The callback URLs and the passkey domain follow from the public URL.
        (TokenType::Qr, None),
        (TokenType::Fido2, None),
        // A site without a push service gets the free app.
        (TokenType::Push, None),
    ] {
        let decision = site.0.decide(&CheckMethod {
            realm: "corp".into(),
            login: "alice".to_owned(),
            method,
            application: None,
        });
        assert_eq!(decision.reply, Ok(problem), "{method:?}");
        assert!(decision.txn.writes.is_empty() && decision.effects.is_empty(), "{method:?}");
    }
}

#[test]
fn status_follows_the_best_token_in_the_realm() {
    let mut site = Site::new();
    add_token(&mut site.0, "OTHER", Some(("staff", "u2")), &["lab"]);
    add_token(&mut site.0, "A", Some(("staff", "u1")), &["corp"]);
    add_token(&mut site.0, "B", Some(("staff", "u1")), &[]);
    site.0.change_usage("A", |usage| usage.fail_count = 10);
    assert_eq!(site.statuses(), [Enrolled, NotEnrolled]);
    site.0.change_token("B", |token| token.active = false);
    assert_eq!(site.statuses(), [Locked, NotEnrolled]);
    site.0.change_token("A", |token| token.active = false);
    assert_eq!(site.statuses(), [Disabled, NotEnrolled]);
    assert_eq!(
        site.0.run(&start_request(60)).unwrap().progress.total,
        1,
        "a disabled token must not be replaced"
    );
}

#[test]
fn coverage_counts_each_active_person_once() {
    let mut site = Site::new();
    site.0.add_realm("corp", &["staff", "replica"]);
    site.0.add_user("replica", "alice", "u1");
    add_token(&mut site.0, "A", Some(("replica", "u1")), &["corp"]);
    site.entry("bob").account.is_disabled = true;
    site.0.unavailable_resolvers.insert(TestState::spec("guests"));
    let all = site.0.run(&CountCoverage).unwrap();
    let found: Vec<_> = all
        .iter()
        .map(|realm| (realm.counts.get(Some(Enrolled)), realm.counts.total(), realm.is_complete))
        .collect();
    assert_eq!(found, [(1, 1, true), (0, 0, false)]);
}

#[test]
fn users_are_filtered_by_text_and_group() {
    let mut site = Site::new();
    site.set_field("bob", "surname", "Müller");
    site.0.directory[1].set_groups(&["Sales", "VPN"]);
    for (search, group, expected) in [
        ("alice@CORP", "", &["alice"][..]),
        ("alice@lab", "", &[]),
        ("bob@example.org", "", &["bob"]),
        ("muller bob", "", &["bob"]),
        ("", "vpn", &["bob"]),
        ("alice", "vpn", &[]),
        ("", "unknown", &[]),
    ] {
        let filter = UserFilter { realm: String::new(), group: group.to_owned(), search: search.to_owned() };
        let page = site.0.run(&ListUserStatus { filter, limit: 10, ..ListUserStatus::default() }).unwrap();
        assert_eq!(
            page.rows.iter().map(|row| &*row.user.login).collect::<Vec<_>>(),
            expected,
            "{search} {group}"
        );
    }
}

#[test]
fn statuses_and_jobs_need_permissions_in_their_realm() {
    let mut site = Site::with_started_job(60);
    add_policy(&mut site.0, "lab", "admin", "show, initTOTP", "lab");
    add_policy(&mut site.0, "users", "admin", "userlist", "*");
    assert_eq!(site.statuses(), []);
    assert_eq!(site.0.run(&CountCoverage).unwrap().len(), 1);
    assert_eq!(site.0.run(&ListInvitationJobs).unwrap(), []);
    assert!(site.0.run(&ShowInvitationJob { id: 1 }).is_err());
    add_policy(&mut site.0, "corp", "admin", "show", "corp");
    assert_eq!(site.details().job.id, 1);
    assert!(matches!(site.change(JobChange::Revoke), Err(Refusal::NotAllowed(_))));
    assert!(matches!(site.0.run(&start_request(60)), Err(Refusal::NotAllowed(_))));
}

#[test]
fn job_does_not_start_twice_or_without_its_prerequisites() {
    let mut site = Site::new();
    assert!(site.0.run(&start_request(0)).is_err());
    let concurrent = site.0.decide(&start_request(60));
    site.0.run(&start_request(60)).unwrap();
    assert!(matches!(site.0.apply(concurrent.txn), Outcome::Conflict(..)));
    assert!(site.0.run(&start_request(60)).is_err());
    let faults: [fn(&mut TestState); 3] = [
        |state| state.delete(Key::Setting("selfservice.url".into())),
        |state| state.delete(Key::Provider(Channel::Email, "mail".into())),
        |state| state.unavailable_resolvers.extend([TestState::spec("staff")]),
    ];
    for fault in faults {
        let mut site = Site::new();
        fault(&mut site.0);
        assert!(site.0.run(&start_request(60)).is_err());
    }
}

#[test]
fn emails_are_paced() {
    let mut site = Site::with_started_job(6);
    assert_eq!([0, 9, 1, 10].map(|seconds| site.send_after(seconds).len()), [1, 0, 1, 0]);
    assert_eq!(site.statuses(), [Invited, Invited]);
}

#[test]
fn new_leader_repeats_an_unconfirmed_batch_with_the_same_links() {
    let mut site = Site::with_started_job(600);
    let lost = site.prepare().unwrap();
    let repeated = site.send_after(1);
    assert_eq!(repeated.len(), 2);
    for ((_, first), second) in lost.emails.iter().zip(&repeated) {
        assert_eq!(first.content.otp, second.otp);
        assert!(site.link_works(second));
    }
    assert_ne!(repeated[0].otp, repeated[1].otp);
    site.record(&lost, &Delivery::Rejected("a late result from the old leader".to_owned()));
    let progress = site.details().job.progress;
    assert_eq!((progress.sent, progress.failed), (2, 0));
}

#[test]
fn users_who_got_a_token_or_link_in_the_meantime_are_skipped() {
    let mut site = Site::with_started_job(600);
    add_token(&mut site.0, "A", Some(("staff", "u1")), &["corp"]);
    site.0
        .run(&Invite { token: Init { user: UserParams::login("bob"), ..Init::default() }, send_email: false })
        .unwrap();
    assert_eq!(site.send_after(0), []);
    assert_eq!(site.details().job.progress.skipped, 2);
}

#[test]
fn a_link_whose_sender_is_gone_is_replaced() {
    let mut site = Site::with_started_job(600);
    let invite =
        Invite { token: Init { user: UserParams::login("bob"), ..Init::default() }, send_email: false };
    let serial = site.0.run(&invite).unwrap().serial;
    site.0.change_token(serial.as_str(), |token| {
        token_info::set_text(&mut token.info, &format!("{INVITED_BY_PREFIX}_key"), "revoked");
    });
    assert_eq!(site.send_after(0).len(), 2);
}

#[test]
fn outages_delay_the_job_without_losing_recipients() {
    let mut site = Site::with_started_job(600);
    site.0.unavailable_resolvers.insert(TestState::spec("staff"));
    assert_eq!(site.send_after(0), []);
    site.0.unavailable_resolvers.clear();
    for _ in 0..10 {
        assert!(site.details().job.last_error.is_some());
        site.run_after(30, &Delivery::ServerUnavailable("connection refused".to_owned()));
    }
    assert_eq!(site.send_after(30).len(), 2);
    assert_eq!(site.details().job.last_error, None);
}

#[test]
fn undeliverable_invitations_are_reported_and_leave_no_link() {
    for (delivery, attempts) in [
        (Delivery::Rejected("no".to_owned()), 1),
        (Delivery::Unclear { error: "no".to_owned(), is_repeated: false }, 5),
    ] {
        let mut site = Site::with_started_job(600);
        site.set_field("bob", "email", " ");
        assert_eq!((0..8).flat_map(|_| site.run_after(300, &delivery)).count(), attempts);
        let expected = [
            ("alice".into(), InvitationFailure::Delivery("no".into())),
            ("bob".into(), InvitationFailure::NoAddress),
        ];
        assert_eq!(site.details().failures, expected);
        assert_eq!(site.statuses(), [NotEnrolled, NotEnrolled]);
    }
}

#[test]
fn reminders_repeat_unused_links_until_they_expire() {
    let mut site = Site::with_started_job(600);
    let invitations = site.send_after(0);
    add_token(&mut site.0, "A", Some(("staff", "u1")), &["corp"]);
    assert!(!site.link_works(&invitations[0]), "a leftover link must not add a second factor");
    for expected in [1, 1, 0] {
        assert_eq!(site.send_after(4 * DAY - 1), []);
        let reminders = site.send_after(1);
        assert_eq!(reminders.len(), expected);
        assert!(reminders.iter().all(|reminder| reminder.otp == invitations[1].otp));
    }
    site.change(JobChange::Remind).unwrap();
    assert_eq!(site.send_after(0).len(), 1);
    assert_eq!(site.send_after(3 * DAY), []);
    assert_eq!(site.details().job.phase, JobPhase::Finished);
    assert!(!token_exists(&site.0, &invitations[1].serial));
    assert_eq!(site.statuses(), [Enrolled, NotEnrolled]);
}

#[test]
fn reminder_is_not_sent_to_the_new_owner_of_a_login() {
    let mut site = Site::with_started_job(600);
    site.send_after(0);
    site.entry("alice").user_id = "u9".into();
    assert_eq!(
        site.send_after(4 * DAY).iter().map(|email| &*email.to).collect::<Vec<_>>(),
        ["bob@example.org"]
    );
}

#[test]
fn cancelling_keeps_sent_links_and_revoking_removes_them() {
    let mut site = Site::with_started_job(60);
    let sent = site.send_after(0);
    site.run_after(1, &Delivery::ServerUnavailable("connection refused".to_owned()));
    site.change(JobChange::Cancel).unwrap();
    assert_eq!(site.send_after(5 * DAY), []);
    assert_eq!(site.statuses(), [Invited, NotEnrolled]);
    assert!(site.link_works(&sent[0]) && site.change(JobChange::Remind).is_err());
    site.change(JobChange::Revoke).unwrap();
    assert_eq!(site.send_after(0), []);
    assert!(!site.link_works(&sent[0]));
    assert_eq!(site.0.run(&start_request(60)).unwrap().progress.total, 2);
}

#[test]
fn a_job_and_its_links_end_with_its_administrator() {
    let mut site = Site::with_started_job(1);
    let emails = site.send_after(0);
    assert!(site.link_works(&emails[0]));
    site.0.delete(Key::Admin("root".into()));
    assert!(!site.link_works(&emails[0]));
    assert!(site.send_after(DAY).is_empty());
    let job = &crate::decide::stored::invitation_jobs::all_jobs(&site.0)[0];
    assert_eq!((job.phase, job.is_cancelled), (JobPhase::Finished, true));
}
