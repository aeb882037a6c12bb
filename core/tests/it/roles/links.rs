//! An enrollment link works only while its administrator could still create it.

use tessera_core::decide::admins::api_key::{CreateApiKey, RevokeApiKey, VerifiedApiKey};
use tessera_core::decide::diagnosis::Diagnose;
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserFilter};
use tessera_core::decide::selfservice::enroll::FollowLink;
use tessera_core::decide::selfservice::session::{InSession, SessionCredential};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::decision::facts::AdminSession;
use tessera_core::user::Owner;

use super::*;

/// Invites `invited` as the administrator who has just signed in, whose ID is `id`.
fn invite(state: &mut TestState, id: &str, invited: &str) -> SessionCredential {
    state.set("selfservice.url", "https://otp.example.com");
    let resolver = state.caller.administrator.clone().unwrap().resolver;
    let owner = Owner { resolver, user_id: id.into() };
    state.caller.session =
        Some(AdminSession { id: "1".to_owned(), owner, started_at: state.now, token: None });
    let token = Init { user: UserParams::login(invited), ..Init::default() };
    let link = state.run(&Invite { token, send_email: false }).unwrap().link;
    state.caller.session = None;
    SessionCredential { kind: SessionKind::Link, secret: link.expose().split_once("key=").unwrap().1.into() }
}

fn follow(state: &mut TestState, link: &SessionCredential) -> Result<(), Refusal> {
    let administrator = state.caller.administrator.take();
    let result = state.run(&InSession(link.clone(), FollowLink)).map(drop);
    state.caller.administrator = administrator;
    result
}

fn is_shown_as_open(state: &mut TestState, invited: &str) -> bool {
    let found = state.run(&Diagnose { user: UserParams::login(invited), ..Diagnose::default() }).unwrap();
    let realm = invited.split_once('@').map_or("", |(_, realm)| realm).to_owned();
    let filter = UserFilter { realm, ..UserFilter::default() };
    let list =
        ListUserStatus { filter, status: Some(UserStatus::Invited), limit: 10, ..ListUserStatus::default() };
    let is_listed =
        state.run(&list).unwrap().rows.iter().any(|row| invited.split('@').next() == Some(&row.user.login));
    assert_eq!([found.status == Some(UserStatus::Invited), is_listed], [found.invitation.is_some(); 2]);
    is_listed
}

#[test]
fn a_link_ends_when_a_local_administrator_could_no_longer_create_it() {
    fn holder() -> Holder {
        Holder::Local("helen".into())
    }
    type Change = fn(&mut TestState);
    let changes: [(&str, &str, Change); 5] = [
        ("helpdesk", "alice", |state| drop(assign(state, &holder(), "auditor", "*").unwrap())),
        ("helpdesk", "alice", |state| drop(assign(state, &holder(), "helpdesk", "lab").unwrap())),
        ("helpdesk", "alice", |state| remove_admin(state, "helen").unwrap()),
        ("helpdesk", "alice", |state| {
            remove_admin(state, "helen").unwrap();
            add(state, "helen", role("helpdesk", "*")).unwrap();
        }),
        ("owner", "admin@linotp_admins", |state| {
            assign(state, &holder(), "administrator", "*").unwrap();
        }),
    ];
    for (number, (name, invited, change)) in changes.into_iter().enumerate() {
        let mut state = cluster();
        add(&mut state, "helen", role(name, "*")).unwrap();
        as_local(&mut state, "helen");
        let link = invite(&mut state, "helen", invited);
        as_local(&mut state, "admin");
        assert_eq!(follow(&mut state, &link), Ok(()), "{number}");
        assert!(is_shown_as_open(&mut state, invited), "{number}");
        change(&mut state);
        assert!(!is_shown_as_open(&mut state, invited), "{number}");
        assert_eq!(follow(&mut state, &link), Err(Refusal::NoSession), "{number}");
    }
}

#[test]
fn a_link_follows_its_administrators_directory_account() {
    let mut state = cluster();
    assign(&mut state, &user("bob"), "helpdesk", "*").unwrap();
    sign_in(&mut state, "bob", "bob-password").unwrap();
    let link = invite(&mut state, "u2", "carol@lab");
    assert_eq!(follow(&mut state, &link), Ok(()));
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert!(matches!(follow(&mut state, &link), Err(Refusal::Unavailable(_))));
    as_local(&mut state, "admin");
    assert!(is_shown_as_open(&mut state, "carol@lab"), "the link works again after the outage");
    state.unavailable_resolvers.clear();
    replace_user(&mut state, "bob", "bob", "u9");
    assert_eq!(follow(&mut state, &link), Err(Refusal::NoSession));
}

#[test]
fn a_link_ends_with_its_api_key() {
    let create = |lifetime| CreateApiKey { name: "hr".to_owned(), scope: vec!["admin".to_owned()], lifetime };
    let revoke = RevokeApiKey { name: "hr".to_owned() };
    for end in ["expired", "revoked", "recreated", "demoted"] {
        let mut state = cluster();
        state.set("selfservice.url", "https://otp.example.com");
        let key = state.run(&create(Some(60))).unwrap().key;
        assign(&mut state, &Holder::ApiKey("hr".into()), "helpdesk", "*").unwrap();
        state.caller.administrator =
            Some(VerifiedApiKey::verify(&state, key.expose(), state.now).unwrap().administrator);
        state.caller.session = None;
        let token = Init { user: UserParams::login("alice"), ..Init::default() };
        let link = state.run(&Invite { token, send_email: false }).unwrap().link;
        let link = SessionCredential {
            kind: SessionKind::Link,
            secret: link.expose().split_once("key=").unwrap().1.into(),
        };
        as_local(&mut state, "admin");
        assert_eq!(follow(&mut state, &link), Ok(()), "{end}");
        match end {
            "expired" => state.now = state.now.plus_seconds(60),
            "demoted" => drop(assign(&mut state, &Holder::ApiKey("hr".into()), "auditor", "*").unwrap()),
            _ => assert_eq!(state.run(&revoke), Ok(true)),
        }
        if end == "recreated" {
            state.run(&create(None)).unwrap();
            assign(&mut state, &Holder::ApiKey("hr".into()), "helpdesk", "*").unwrap();
        }
        assert_eq!(follow(&mut state, &link), Err(Refusal::NoSession), "{end}");
    }
}
