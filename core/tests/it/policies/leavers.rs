//! Orphaned and unused tokens.

use tessera_core::context::Request;
use tessera_core::decide::leavers::apply::ApplyChanges;
use tessera_core::decide::leavers::plan::{ConfirmCandidates, FindCandidates, Plan};
use tessera_core::decide::leavers::schedule::TrackRecording;
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::record::{DirectoryProblem, TokenType};

use super::cases;
use super::site::{Site, pin_and_otp, policy_with_action};
use crate::state::TestState;
use crate::tokens::some_string;

const DAY: u64 = 86_400;
const ORPHANED: &str = "/:orphaned:/";
const UNUSED: &str = "/:unused 180d:/";

impl Site {
    pub(super) fn as_job<R: Request>(&mut self, request: &R) -> R::Reply {
        let caller = std::mem::take(&mut self.state.caller);
        let reply = self.state.run(request).unwrap();
        self.state.caller = caller;
        reply
    }

    pub(super) fn leavers_plan(&mut self) -> Plan {
        let (mut plan, candidates) = self.as_job(&FindCandidates { approved: None });
        plan.add(self.as_job(&ConfirmCandidates { as_of: plan.as_of, candidates }));
        plan
    }

    /// Waits, applies the plan whatever its size, and returns its steps.
    fn retire_after(&mut self, days: u64) -> String {
        self.wait(days * DAY);
        let Plan { as_of, changes, .. } = self.leavers_plan();
        let steps: Vec<_> =
            changes.iter().map(|change| format!("{} {}", change.step.name(), change.token.serial)).collect();
        self.as_job(&ApplyChanges { as_of, changes });
        steps.join(", ")
    }

    fn filtered_serials(&mut self, filter: &str) -> Result<String, String> {
        let page = self.state.run(&ShowTokens { filter: some_string(filter), ..ShowTokens::default() });
        Ok(page.map_err(|refusal| refusal.to_string())?.rows.iter().map(|row| row.serial.as_str()).collect())
    }

    pub(super) fn leave_directory(&mut self, login: &str) {
        self.state.directory.retain(|user| user.entry.login != login);
    }

    fn record_logins(&mut self, format: &str) {
        self.state.set("leavers.unused_after", "180d");
        self.state.set("token.last_access", format);
        self.as_job(&TrackRecording);
    }
}

cases! {
    orphan_is_disabled_and_removed_a_month_later(site) {
        site.enroll("E1", "1", "eva", "");
        site.leave_directory("hans");
        assert_eq!(site.filtered_serials(ORPHANED).unwrap(), "H1");
        assert_eq!(site.leavers_plan().changes[0].former_login.as_deref(), Some("hans"));
        assert_eq!(site.retire_after(0), "disable H1");
        assert!(!site.state.token("H1").active);
        assert_eq!([site.retire_after(29), site.retire_after(1)], ["", "remove H1"]);
        assert!(!site.token_exists("H1") && site.state.token("E1").active);
    }

    removal_can_be_undone_without_reviving_used_otps(site) {
        site.check("hans", &pin_and_otp(0), true).leave_directory("hans");
        assert_eq!([site.retire_after(0), site.retire_after(30)], ["disable H1", "remove H1"]);
        site.add_user("res1", "hans", &[("email", "hans@example.org")]);
        site.add_provider("email", "mail");
        let filter = UndoFilter { serial: Some("H1".into()), ..UndoFilter::default() };
        site.state.run(&RestoreTokens { filter, ..RestoreTokens::default() }).unwrap();
        assert_eq!(site.notices(), ["A login method was added"]);
        assert_eq!(site.retire_after(1), "");
        site.switch_tokens("H1", true);
        site.check("hans", &pin_and_otp(0), false).check("hans", &pin_and_otp(1), true);
    }

    returning_owner_cancels_the_removal(site) {
        site.leave_directory("hans");
        site.retire_after(0);
        site.add_user("res1", "hans", &[]);
        assert_eq!(site.retire_after(40), "keep H1");
        assert!(!site.state.token("H1").active);
        site.leave_directory("hans");
        assert_eq!(site.retire_after(40), "disable H1");
    }

    empty_or_unavailable_directory_orphans_no_token(site) {
        site.state.directory.clear();
        for problem in [DirectoryProblem::Empty, DirectoryProblem::Unavailable] {
            let run = site.leavers_plan().start(None);
            assert_eq!((run.planned, run.skipped_resolvers), (0, vec![(TestState::spec("res1"), problem)]));
            assert!(site.filtered_serials(ORPHANED).unwrap_err().contains(problem.name()));
            site.state.unavailable_resolvers.insert(TestState::spec("res1"));
        }
    }

    person_in_another_resolver_has_not_left(site) {
        let guid = "0f8fad5b-d9cb-469f-a165-70867728950e";
        site.state.add_user("res1", "ida", guid);
        site.enroll("I1", "1", "ida", "");
        site.leave_directory("ida");
        site.state.add_user("res2", "ida", guid);
        assert_eq!(site.retire_after(0), "");
        site.state.unavailable_resolvers.insert(TestState::spec("res2"));
        assert_eq!([site.retire_after(0), site.retire_after(40)], ["disable I1", ""]);
    }

    more_than_one_percent_needs_approval_of_exactly_that_plan(site) {
        for number in 0..98 {
            site.enroll(&format!("E{number}"), "1", "eva", "");
        }
        site.leave_directory("hans");
        let one_of_99 = site.leavers_plan();
        assert!(one_of_99.start(None).is_halted && !one_of_99.start(Some(one_of_99.id())).is_halted);
        site.enroll("M1", "1", "max", "r2");
        assert!(!site.leavers_plan().needs_approval());
        site.add_user("res1", "hans", &[]);
        site.add_user("res2", "mia", &[]);
        site.leave_directory("max");
        let whole_resolver = site.leavers_plan().start(Some(one_of_99.id()));
        assert_eq!((whole_resolver.planned, whole_resolver.is_halted), (1, true));
    }

    unrecorded_time_is_not_idle_time(site) {
        site.record_logins("false");
        assert!(site.filtered_serials(UNUSED).unwrap_err().contains("token.last_access"));
        site.record_logins("true");
        assert!(site.filtered_serials("/:unused 180:/").unwrap_err().contains("at least one day"));
        site.check("hans", &pin_and_otp(0), true).record_logins("false");
        assert_eq!(site.retire_after(400), "");
        site.record_logins("true");
        assert_eq!(site.filtered_serials(UNUSED).unwrap(), "");
        assert_eq!([site.retire_after(179), site.retire_after(1)], ["", "disable H1"]);
    }

    coarse_login_time_is_rounded_up(site) {
        site.record_logins("%Y");
        site.wait(400 * DAY);
        site.check("hans", &pin_and_otp(0), true);
        assert_eq!([site.retire_after(179), site.retire_after(367)], ["", "disable H1"]);
    }

    stock_and_recovery_codes_are_exempt_and_issuing_restarts_the_time(site) {
        site.record_logins("true");
        site.enroll("STOCK", "1", "", "");
        site.enroll("CODES", "1", "eva", "");
        site.state.change_token("CODES", |token| token.token_type = TokenType::Tan);
        assert_eq!(site.retire_after(200), "disable H1");
        assert_eq!(site.filtered_serials(UNUSED).unwrap(), "H1");
        site.switch_tokens("H1", true);
        site.assign_with_pin("STOCK", "eva", "1");
        assert_eq!([site.retire_after(179), site.retire_after(1)], ["", "disable H1, disable STOCK"]);
    }

    administrators_keep_unused_tokens(site) {
        site.record_logins("true");
        site.enroll("M1", "1", "max", "r2");
        site.state.add_realm("linotp_admins", &["res2"]);
        assert_eq!(site.retire_after(200), "disable H1");
    }

    login_after_planning_saves_the_token(site) {
        site.record_logins("true");
        site.wait(200 * DAY);
        let Plan { as_of, changes, .. } = site.leavers_plan();
        site.check("hans", &pin_and_otp(0), true);
        assert_eq!((changes.len(), site.as_job(&ApplyChanges { as_of, changes })), (1, 0));
    }

    last_token_stays_so_that_the_password_is_not_enough(site) {
        site.record_logins("true");
        site.add_provider("email", "mail");
        assert_eq!([site.retire_after(180), site.retire_after(400)], ["disable H1", ""]);
        assert_eq!(site.notices(), ["A login method was blocked"]);
        for waiver in ["passthru", "passOnNoToken"] {
            site.policy(policy_with_action(waiver)).check("hans", "pw-hans", false).check("eva", "pw-eva", true);
        }
        site.enroll("H2", "1", "hans", "r12");
        assert_eq!(site.retire_after(0), "");
        site.state.change_token("H2", |token| token.realms = vec!["r1".into()]);
        assert_eq!(site.retire_after(0), "remove H1");
    }
}
