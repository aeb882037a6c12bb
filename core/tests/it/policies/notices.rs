//! Emails to a token's owner.

use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::cluster::key_rotation::{Reseal, SwitchKey};
use tessera_core::decide::messages::notice_queue::{FinishNotices, NoticeResult, PrepareNotices, queue_len};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, Reset, SetActive, Unassign};
use tessera_core::decide::users::resolver::SetResolver;
use tessera_core::message::OutgoingMessage;
use tessera_core::message::template::MessageBody;
use tessera_core::record::Key;
use tessera_core::secret::KeyId;
use tessera_core::state::StateRead as _;

use super::cases;
use super::site::{Site, pin_and_otp, policy_with_action, request};
use crate::state::TestState;
use crate::tokens::{init, some_string};

const ADDED: &str = "A login method was added";
const REMOVED: &str = "A login method was removed";
const LOCKED: &str = "A login method was locked after failed logins";

fn selection(serial: &str) -> Selection {
    Selection { serial: some_string(serial), ..Selection::default() }
}

impl Site {
    /// Processes the due notices as if the mail server answered with `result`.
    fn send_notices(&mut self, result: &NoticeResult) -> Vec<OutgoingMessage> {
        let mut emails = Vec::new();
        loop {
            let batch = self.as_job(&PrepareNotices);
            if batch.is_empty() {
                return emails;
            }
            emails.extend(batch.iter().filter_map(|(_, email)| email.clone().ok()));
            let results =
                batch.into_iter().map(|(id, email)| (id, email.err().unwrap_or_else(|| result.clone())));
            self.as_job(&FinishNotices(results.collect()));
        }
    }

    /// Returns the sorted subjects of the notices sent to hans since the last call.
    pub(crate) fn notices(&mut self) -> Vec<String> {
        let subject = |message: OutgoingMessage| {
            assert_eq!(message.content.to, "hans@example.org");
            let MessageBody::Notice(text) = &message.content.wording else { panic!("not a notice") };
            text.fill(message.content.placeholder_values(), None).subject.expose().to_owned()
        };
        let mut all: Vec<String> = self.send_notices(&NoticeResult::Sent).into_iter().map(subject).collect();
        all.sort();
        all
    }

    pub(super) fn switch_tokens(&mut self, serial: &str, active: bool) {
        self.state.run(&SetActive { selection: selection(serial), active }).unwrap();
    }

    pub(super) fn assign_with_pin(&mut self, serial: &str, user: &str, pin: &str) {
        let assign =
            Assign { serials: vec![serial.into()], user: request(user, "").user, pin: Some(pin.into()) };
        self.state.run(&assign).unwrap();
    }
}

fn guess_until_locked(site: &mut Site) {
    for _ in 0..12 {
        site.check("hans", "1234000000", false);
    }
}

cases! {
    each_change_by_an_administrator_is_reported_once(site) {
        site.add_provider("email", "mail");
        site.enroll("H2", "1", "hans", "");
        assert_eq!(site.notices(), [ADDED]);
        site.init(&init("H2", &"ab".repeat(20), "1", "hans")).unwrap();
        assert_eq!(site.notices(), ["A login method was replaced"]);
        site.assign_with_pin("H2", "hans", "2");
        assert_eq!(site.notices(), ["Your PIN was changed"]);
        site.switch_tokens("H*", false);
        assert_eq!(site.notices(), ["A login method was blocked"]);
        site.assign_with_pin("H2", "eva", "2");
        assert_eq!(site.notices(), [REMOVED]);
        site.state.run(&Unassign { serial: some_string("H1"), pin: None }).unwrap();
        assert_eq!(site.notices(), [REMOVED]);
        site.state.run(&Remove { serials: vec!["H1".into()], ..Remove::default() }).unwrap();
        assert_eq!(queue_len(&site.state), 0);
    }

    renaming_a_resolver_is_no_change_for_its_users(site) {
        site.add_provider("email", "mail");
        site.state.run(&SetResolver {
            name: some_string("staff"),
            previous_name: some_string("res1"),
            kind: some_string("passwdresolver"),
            parameters: [("fileName".to_owned(), "/srv/users".to_owned())].into(),
            readonly: None,
        }).unwrap();
        assert_eq!(site.state.token("H1").owner.as_ref().unwrap().resolver, TestState::spec("staff"));
        assert_eq!(queue_len(&site.state), 0);
    }

    a_notice_waits_for_the_budget_for_longer_than_three_days(site) {
        site.add_provider("email", "mail");
        site.enroll("H2", "1", "hans", "");
        for _ in 0..5 {
            assert_eq!(site.send_notices(&NoticeResult::OverBudget).len(), 1);
            site.state.now = site.state.now.plus_seconds(86_400);
        }
        assert_eq!(site.notices(), [ADDED]);
    }

    key_rotation_changes_neither_pin_nor_seed(site) {
        site.policy(policy_with_action("otp_pin_encrypt=1").scope("enrollment")).enroll("H2", "1", "hans", "");
        site.as_job(&Bootstrap::default());
        site.add_provider("email", "mail");
        site.state.keyring.add(KeyId(2), &[9; 32]);
        site.as_job(&SwitchKey { to: KeyId(2) });
        assert_eq!(site.as_job(&Reseal { keys: vec![Key::Token("H2".into())] }).done, 2);
        assert_eq!(queue_len(&site.state), 0);
    }

    successful_login_reads_and_writes_nothing_more(site) {
        let cost = |site: &mut Site| {
            let txn = site.state.decide(&request("hans", &pin_and_otp(0))).txn;
            (txn.expects.len(), txn.writes.len())
        };
        let without_notices = cost(&mut site);
        site.add_provider("email", "mail");
        assert_eq!(cost(&mut site), without_notices);
    }

    locks_send_one_email_a_day_and_use_no_other_quota(site) {
        site.add_provider("email", "mail");
        let quota = Key::Quota(site.state.token("H1").owner.as_ref().unwrap().key_text());
        for expected in [&[LOCKED][..], &[], &[LOCKED]] {
            guess_until_locked(&mut site);
            assert_eq!(site.notices(), expected);
            assert_eq!(site.state.record(&quota), None);
            site.state.run(&Reset { selection: selection("H1") }).unwrap();
            site.wait(13 * 3600);
        }
    }

    outages_delay_a_notice_and_giving_up_is_audited(site) {
        site.add_provider("email", "mail");
        site.state.unavailable_resolvers.insert(TestState::spec("res1"));
        site.state.run(&Remove { serials: vec!["H1".into()], ..Remove::default() }).unwrap();
        assert!(site.notices().is_empty());
        site.state.unavailable_resolvers.clear();
        for queued in [1, 1, 0] {
            site.wait(86_400);
            assert_eq!(site.send_notices(&NoticeResult::Deferred("no route".into())).len(), 1);
            assert_eq!(queue_len(&site.state), queued);
        }
        assert_eq!(&*site.state.last_audit().info, "failed to notify the owner: no route");
    }

    single_change_overtakes_a_bulk_change(site) {
        for number in 0..60 {
            site.add_user("res1", &format!("u{number}"), &[("email", "other@example.org")]);
            site.enroll(&format!("B{number}"), "1", &format!("u{number}"), "");
        }
        site.add_provider("email", "mail");
        site.switch_tokens("B*", false);
        site.wait(1);
        site.switch_tokens("H1", false);
        let emails = site.send_notices(&NoticeResult::Sent);
        assert_eq!((emails.len(), emails[0].content.to.as_str()), (61, "hans@example.org"));
    }

    policies_request_a_notice_and_choose_its_provider(site) {
        site.add_provider("email", "mail");
        site.add_provider("email", "other");
        site.state.set("notifications.events", "none");
        for (serial, user, expected) in [("H2", "hans", &["other", "other"][..]), ("H3", "eva", &[])] {
            let policy = policy_with_action("enrollment=email::other, setPin=email::other");
            site.policy(policy.scope("notification").user(user).client("127.0.0.1"));
            site.enroll(serial, "1", "hans", "");
            site.assign_with_pin(serial, "hans", "2");
            site.switch_tokens(serial, false);
            let emails = site.send_notices(&NoticeResult::Sent);
            assert_eq!(emails.iter().map(|email| email.providers[0].name.as_str()).collect::<Vec<_>>(), expected);
        }
    }
}
