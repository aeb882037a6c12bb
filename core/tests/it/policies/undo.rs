//! Undoing token changes.

mod guards;
mod secrets;

use tessera_core::context::Request;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, SetActive, Unassign};
use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::{ListUndoOperations, OperationList};
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::decision::Refusal;
use tessera_core::record::{IndexKey, Key};
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::Outcome;
use tessera_core::token::init::Init;

use super::cases;
use super::site::{Site, pin_and_otp};
use crate::tokens::{SEED, init, some_string};

const DAY: u64 = 86_400;

pub(super) fn remove(serial: &str) -> Remove {
    Remove { serials: vec![serial.to_owned()], ..Remove::default() }
}

pub(super) fn disable(serial: &str) -> SetActive {
    SetActive { selection: Selection::serial(serial), active: false }
}

/// Also replaces the PIN.
pub(super) fn unassign(serial: &str) -> Unassign {
    Unassign { serial: some_string(serial), pin: Some("stock".into()) }
}

fn assign(serial: &str, user: &str) -> Assign {
    Assign { serials: vec![serial.to_owned()], user: UserParams::login(user), pin: Some("other".into()) }
}

fn set_realms(serial: &str, realms: &str) -> SetTokenRealms {
    SetTokenRealms { serial: some_string(serial), realms: some_string(realms) }
}

fn set_property(property: TokenProperty) -> SetProperties {
    SetProperties { selection: Selection::serial("H1"), changes: vec![property] }
}

fn restore(operation: &str) -> RestoreTokens {
    let filter = UndoFilter { operation: some_string(operation), ..UndoFilter::default() };
    RestoreTokens { filter, ..RestoreTokens::default() }
}

impl Site {
    #[track_caller]
    pub(super) fn run_in<R: Request>(&mut self, operation: &str, request: &R) {
        self.state.caller.operation = some_string(operation);
        self.state.run(request).unwrap();
        self.state.caller.operation = None;
    }

    /// Returns `restored` or the reason's code for each token.
    #[track_caller]
    pub(super) fn undo(&mut self, operation: &str) -> Vec<&'static str> {
        self.undo_selected(restore(operation).filter)
    }

    #[track_caller]
    fn undo_selected(&mut self, filter: UndoFilter) -> Vec<&'static str> {
        let batch = self.state.run(&RestoreTokens { filter, ..RestoreTokens::default() }).unwrap();
        batch.tokens.iter().map(|token| token.skipped.map_or("restored", |reason| reason.name())).collect()
    }

    fn operations(&mut self, limit: usize) -> OperationList {
        self.state.run(&ListUndoOperations { limit: Some(limit), ..ListUndoOperations::default() }).unwrap()
    }

    fn undo_keys(&self) -> Vec<Key> {
        self.state.index(&IndexKey::Undo).1
    }
}

#[test]
fn each_change_is_undone_and_used_otps_stay_used() {
    let mistakes: [fn(&mut Site); 6] = [
        |site| site.run_in("a", &remove("H1")),
        |site| site.run_in("a", &disable("H*")),
        |site| site.run_in("a", &unassign("H1")),
        |site| site.run_in("a", &assign("H1", "max@r2")),
        |site| site.run_in("a", &assign("H1", "")),
        |site| site.run_in("a", &set_realms("H1", "r2")),
    ];
    for mistake in mistakes {
        let mut site = Site::new();
        site.check("hans", &pin_and_otp(0), true);
        let before = site.state.token("H1");
        mistake(&mut site);
        site.state.run(&RestoreTokens { dry_run: true, ..restore("a") }).unwrap();
        site.check("hans", &pin_and_otp(1), false);
        assert_eq!(site.undo("a"), ["restored"]);
        let row = site.state.last_audit();
        assert_eq!((&*row.serial, &*row.user, &*row.realm, row.success), ("H1", "hans", "r1", true));
        assert_eq!(site.state.token("H1"), before);
        site.check("hans", &pin_and_otp(0), false).check("hans", &pin_and_otp(2), true);
        assert!(site.undo("a").is_empty() && site.undo_keys().is_empty());
    }
}

#[test]
fn a_token_that_changed_since_stays_disabled() {
    type Case = (fn(&mut Site), &'static str);
    let cases: [Case; 7] = [
        (
            |site| site.run_in("b", &LostToken { serial: some_string("H1"), ..LostToken::default() }),
            "changed",
        ),
        (|site| site.run_in("b", &init("H1", &SEED.replace('3', "4"), "1234", "hans")), "changed"),
        (|site| site.run_in("b", &disable("H1")), "later_change"),
        (|site| site.run_in("b", &assign("H1", "eva")), "later_change"),
        (
            |site| {
                site.set_active("H1", true);
                site.run_in("b", &disable("H1"));
            },
            "changed",
        ),
        // A retry, and a change that has nothing to do with access.
        (|site| site.run_in("a", &disable("H1")), "restored"),
        (
            |site| {
                site.run_in("b", &set_property(TokenProperty::parse("description", "x").unwrap().unwrap()));
            },
            "restored",
        ),
    ];
    for (number, (later, expected)) in cases.into_iter().enumerate() {
        let mut site = Site::new();
        site.run_in("a", &disable("H1"));
        later(&mut site);
        assert_eq!(site.undo("a"), [expected], "case {number}");
        assert_eq!(site.state.token("H1").active, expected == "restored", "case {number}");
    }
}

cases! {
    a_token_that_was_disabled_on_purpose_is_not_enabled_with_the_rest(site) {
        site.enroll("H2", "1234", "eva", "");
        site.run_in("stolen", &disable("H1"));
        site.run_in("a", &disable("H*"));
        assert_eq!(site.undo("a"), ["already_disabled", "restored"]);
        assert!(!site.state.token("H1").active);
    }

    a_new_owner_or_pin_is_kept(site) {
        site.enroll("H2", "1234", "hans", "");
        site.run_in("a", &unassign("H1"));
        site.run_in("a", &unassign("H2"));
        site.run_in("b", &set_property(TokenProperty::Pin("new".into())));
        site.run_in("b", &assign("H2", "eva"));
        assert_eq!(site.undo("a"), ["changed", "changed"]);
    }

    a_report_of_loss_conflicts_with_a_restore_in_flight(site) {
        site.run_in("a", &disable("H1"));
        let in_flight = site.state.decide(&restore("a"));
        site.run_in("b", &disable("H1"));
        assert!(matches!(site.state.apply(in_flight.txn), Outcome::Conflict(..)));
    }

    a_blocked_user_gets_the_token_back_disabled(site) {
        site.run_in("a", &remove("H1"));
        let selection = Selection { user: UserParams::login("hans"), ..Selection::default() };
        site.run_in("b", &SetActive { selection, active: false });
        assert_eq!(site.undo("a"), ["owner_blocked"]);
        assert!(!site.state.token("H1").active);
    }

    a_time_range_undoes_one_administrators_calls_newest_first(site) {
        for serial in ["H2", "H3", "H4"] {
            site.enroll(serial, "1234", "eva", "");
        }
        let before = site.state.token("H1");
        site.as_admin("script").run_in("early", &disable("H2"));
        site.wait(1);
        let since = Some(site.state.now.seconds());
        site.run_in("1", &disable("H1"));
        site.run_in("2", &disable("H1"));
        site.run_in("3", &unassign("H1"));
        site.run_in("4", &remove("H1"));
        site.as_admin("helen").run_in("other", &disable("H3"));
        site.wait(1);
        site.as_admin("script").run_in("late", &disable("H4"));

        let filter = UndoFilter { since, before: Some(site.state.now.seconds()), ..UndoFilter::default() };
        let by_anyone = RestoreTokens { filter: filter.clone(), ..RestoreTokens::default() };
        assert!(matches!(site.state.run(&by_anyone), Err(Refusal::Usage(_))));
        assert_eq!(site.undo_selected(UndoFilter { administrator: some_string("Script"), ..filter }), ["restored"]);
        assert_eq!(site.state.token("H1"), before);
        let list = site.operations(2);
        let ids: Vec<&str> = list.operations.iter().map(|summary| &*summary.operation.id).collect();
        assert_eq!((ids, list.changes), (vec!["late", "other"], 3));
    }

    a_serial_alone_undoes_only_the_last_change(site) {
        site.run_in("stolen", &disable("H1"));
        site.run_in("a", &remove("H1"));
        assert_eq!(site.undo_selected(UndoFilter { serial: Some("H1".into()), ..UndoFilter::default() }), ["restored"]);
        assert!(!site.state.token("H1").active);
    }

    a_token_that_its_owner_deleted_can_be_restored(site) {
        site.enable_portal();
        let session = site.verified_session();
        site.run_action(&session, ChangeToken { serial: some_string("H1"), change: Change::Delete }).unwrap();
        let operation = site.operations(1).operations.remove(0).operation;
        assert_eq!((&*operation.actor, site.undo(&operation.id)), ("selfservice", vec!["restored"]));
        site.check("hans", &pin_and_otp(0), false).check("hans", &pin_and_otp(1), true);
    }

    a_shorter_retention_does_not_uncover_an_earlier_change(site) {
        site.run_in("a", &disable("H1"));
        site.state.set("undo.retention_days", "1");
        site.run_in("stolen", &disable("H1"));
        site.wait(2 * DAY);
        site.remove_expired_entries();
        assert_eq!(site.undo("a"), ["later_change"]);
    }

    the_journal_is_bounded_and_never_blocks_a_change(site) {
        for realm in ["r2", "r1"].repeat(6) {
            site.run_in("a", &set_realms("H1", realm));
        }
        assert_eq!(site.undo_keys().len(), 8);
        site.state.set("undo.max_changes", "8");
        site.run_in("b", &disable("H1"));
        assert!(site.state.last_audit().info.contains("1 of 1 changes cannot be undone"));
        assert!(!site.state.token("H1").active && site.operations(1).is_full);
        assert_eq!((site.undo("b"), site.undo("a")), (vec![], vec!["changed"]));
    }

    nothing_is_kept_when_turned_off(site) {
        site.state.set("undo.retention_days", "0");
        site.run_in("a", &remove("H1"));
        assert_eq!(site.undo_keys(), []);
    }
}

#[test]
fn revoked_invitations_are_reported() {
    let mistakes: [fn(&mut Site, &str); 3] = [
        |site, serial| site.run_in("a", &remove(serial)),
        |site, serial| site.run_in("a", &disable(serial)),
        |site, serial| site.run_in("a", &unassign(serial)),
    ];
    for mistake in mistakes {
        let mut site = Site::new();
        site.state.set("selfservice.url", "https://otp.example.com");
        let token = Init { user: UserParams::login("eva"), ..Init::default() };
        let invited = site.state.run(&Invite { token, send_email: false }).unwrap().serial;
        mistake(&mut site, "H1");
        mistake(&mut site, invited.as_str());
        assert_eq!(site.operations(10).changes, 1);
        assert_eq!(site.undo("a"), ["restored", "invitation_revoked"]);
    }
}
