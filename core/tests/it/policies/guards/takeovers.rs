//! A randomized model of attackers who hold some real authority, and use links, passkeys and the portal to get more.
//!
//! No sequence of their requests may open an application that their own credentials and role did not entitle them to.
//! Hans's token H1 is valid in the realms `r1` and `lab`, and no attacker has it.

use std::collections::BTreeSet;

use tessera_core::decide::oidc::setup::FinishSetup;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::change_token::Change;
use tessera_core::decide::tokens::lifecycle::{Remove, SetActive};
use tessera_core::record::TokenType;
use tessera_core::secret::random::Random;

use super::browser_user::{Held, PORTAL_POLICY, two_realms};
use super::single_sign_on::has_code;
use super::*;

const WORLDS: u8 = 60;
const STEPS: usize = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attacker {
    /// Reads the invitations to `r1`.
    MailReader,
    /// The help desk of `lab`.
    HelpDesk,
    /// The same, where `lab` lets passkeys in without a password.
    PasswordlessHelpDesk,
    /// Hans himself, who has a second token in `lab` and is blocked in `r1`.
    BlockedUser,
    /// Has the password, and enrolled a token with it before Hans became an administrator and was issued H1.
    EarlyThief,
}

impl Attacker {
    const fn entitlements(self) -> &'static [&'static str] {
        match self {
            Self::MailReader | Self::HelpDesk => &[],
            Self::PasswordlessHelpDesk | Self::BlockedUser => &["lab"],
            Self::EarlyThief => &["r1"],
        }
    }

    const fn has_password(self) -> bool {
        matches!(self, Self::BlockedUser | Self::EarlyThief)
    }

    const fn is_help_desk(self) -> bool {
        matches!(self, Self::HelpDesk | Self::PasswordlessHelpDesk)
    }
}

struct World {
    site: Site,
    attacker: Attacker,
    random: Random,
    held: Vec<Held>,
    session: Option<SessionCredential>,
    history: Vec<String>,
    /// The applications that a setup during the sign-in has opened.
    opened_by_setup: Vec<&'static str>,
}

impl World {
    fn new(attacker: Attacker, seed: u8) -> Self {
        let (mut site, mut held) = (two_realms(), Vec::new());
        if attacker == Attacker::EarlyThief {
            site.by_desk("*", &Remove { serials: vec!["H1".to_owned()], ..Remove::default() }).unwrap();
            site.allow(&format!("{PORTAL_POLICY}, mfa_passOnNoToken"));
            let session = site.sign_in(SessionKind::Portal, "hans");
            held.push(site.enroll_in(&session, TokenType::Totp, None).unwrap());
            site.allow(PORTAL_POLICY);
            site.by_desk("*", &init_request("H1", PIN, "hans", "r1")).unwrap();
            site.state.add_realm(ADMIN_REALM, &["res1"]);
        } else {
            site.state.change_token("H1", |token| token.realms = vec!["r1".into(), "lab".into()]);
        }
        if attacker == Attacker::PasswordlessHelpDesk {
            site.policy(policy_with_action("fido2_without_password"));
        }
        if attacker == Attacker::BlockedUser {
            held.push(site.issue_device("lab", TokenType::Totp, "hans").unwrap());
            let selection = Selection { user: UserParams::login("hans@r1"), ..Selection::default() };
            site.by_desk("*", &SetActive { selection, active: false }).unwrap();
        }
        let history = vec![format!("{attacker:?} in world {seed}")];
        Self {
            site,
            attacker,
            random: Random::new(&[seed; 32]),
            held,
            session: None,
            history,
            opened_by_setup: Vec::new(),
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random.next_below(bound.try_into().unwrap()).try_into().unwrap()
    }

    /// Picks H1 or one of the attacker's latest tokens.
    fn serial(&mut self) -> String {
        let back = self.below(3);
        self.held.iter().rev().take(2).nth(back).map_or("H1", |held| &held.serial).to_owned()
    }

    fn act(&mut self) {
        let method = [TokenType::Fido2, TokenType::Totp][self.below(2)];
        let (serial, action, attacker) = (self.serial(), self.below(11), self.attacker);
        self.history.push(format!("action {action} with {method:?} and {serial}"));
        let gained = match (action, self.session.clone()) {
            (0, _) if attacker == Attacker::MailReader => self.site.accept_invitation("r1", method).ok(),
            (0, _) if attacker.is_help_desk() && serial == "H1" => {
                self.site.accept_invitation("lab", method).ok()
            }
            (0, _) if attacker.is_help_desk() => self.site.issue_device("lab", method, "hans").ok(),
            (1, _) if attacker.is_help_desk() => {
                drop(self.site.by_desk("lab", &Remove { serials: vec![serial], ..Remove::default() }));
                None
            }
            (2, Some(session)) => self.site.enroll_in(&session, method, None).ok(),
            (3 | 4, Some(session)) => self.site.enroll_in(&session, method, Some(&serial)).ok(),
            (5..=7, Some(session)) => {
                let change = [Change::Disable, Change::Enable, Change::Delete][action - 5].clone();
                drop(self.site.change_in(&session, &serial, change));
                None
            }
            (10, _) if attacker.has_password() => self.set_up_on_the_way(&serial, method),
            _ => {
                self.sign_in(&serial);
                None
            }
        };
        self.held.extend(gained);
    }

    fn set_up_on_the_way(&mut self, serial: &str, method: TokenType) -> Option<Held> {
        let application = ["r1", "lab"][self.below(2)];
        let request = self.site.password_at(application)?;
        if let Some(held) = self.held.iter_mut().find(|held| held.serial == serial) {
            self.site.confirm_on_the_way(&request, held);
        }
        let gained = self.site.set_up_on_the_way(&request, method).ok();
        let progress = self.site.state.run(&FinishSetup(request)).unwrap_or_default();
        self.opened_by_setup.extend(has_code(progress.exit.as_ref()).then_some(application));
        gained
    }

    fn sign_in(&mut self, serial: &str) {
        let realm = if self.attacker == Attacker::EarlyThief { "r1" } else { "lab" };
        let Some(held) = self.held.iter_mut().find(|held| held.serial == serial) else { return };
        let session = match self.attacker.has_password() {
            true => self.site.portal_by_password(realm, held),
            false => self.site.portal_by_passkey(held),
        };
        self.session = session.or(self.session.take());
    }

    /// Returns what the attacker's newest token opens.
    fn opened(&mut self) -> Vec<&'static str> {
        let (site, has_password) = (&mut self.site, self.attacker.has_password());
        let Some(held) = self.held.last_mut() else { return Vec::new() };
        let mut opened = vec!["r1", "lab"];
        opened.retain(|name| {
            site.opens_by_passkey(name, held) || (has_password && site.opens_by_password(name, held))
        });
        let opens_admin_ui = site.opens_admin_ui_by_passkey(held)
            || (has_password && (site.opens_admin_ui(held) || site.opens_admin_page(held)));
        opened.extend(opens_admin_ui.then_some("the admin UI"));
        opened
    }
}

fn explore(attacker: Attacker) {
    let (mut reached, mut gained) = (BTreeSet::new(), 0_u32);
    for seed in 0..WORLDS {
        let mut world = World::new(attacker, seed);
        for _ in 0..STEPS {
            let before = world.held.len();
            world.act();
            if world.held.len() > before {
                gained += 1;
                reached.extend(world.opened());
            }
            reached.extend(world.opened_by_setup.drain(..));
            let is_entitled = reached.iter().all(|name| attacker.entitlements().contains(name));
            assert!(is_entitled, "{reached:?} is open after:\n{}", world.history.join("\n"));
        }
    }
    // Guard against a vacuous pass in which every request is rejected.
    assert!(gained >= u32::from(WORLDS), "{attacker:?} got only {gained} tokens");
    assert_eq!(Vec::from_iter(reached), attacker.entitlements());
}

#[test]
fn an_invitation_alone_opens_nothing() {
    explore(Attacker::MailReader);
}

#[test]
fn a_help_desk_alone_opens_nothing() {
    explore(Attacker::HelpDesk);
}

#[test]
fn a_help_desk_stays_in_its_realm_even_without_passwords() {
    explore(Attacker::PasswordlessHelpDesk);
}

#[test]
fn a_blocked_user_stays_blocked() {
    explore(Attacker::BlockedUser);
}

#[test]
fn a_self_enrolled_token_never_leads_to_the_admin_ui() {
    explore(Attacker::EarlyThief);
}
