//! Changes to the directory, realms, policies and roles.

use super::{Change, Draw, Table};
use crate::model::site::{RESOLVER_CLASS, directory_imports, encode};
use crate::model::state::{Policy, USER_REALMS};

pub(super) const ROUTES: Table = &[
    ("/tools/import_users", 1, change_directory),
    ("/system/setRealm", 3, add_realm),
    ("/system/delRealm", 2, delete_realm),
    ("/system/changeRealmAliases", 1, toggle_alias),
    ("/system/setDefaultRealm", 1, set_default_realm),
    ("/system/setPolicy", 2, set_policy),
    ("/system/delPolicy", 1, delete_policy),
    ("/system/setSelfEnrollment", 1, toggle_self_enrollment),
    ("/system/config/rollback", 1, roll_back),
    ("/system/config/apply", 1, apply_file),
    ("/admins/roles/set", 1, set_role),
    ("/admins/roles/remove", 1, remove_role),
];

/// Returns a change whose effect the generator has already applied to the model.
fn request(form: String) -> Change {
    Change::new(form, |model, _| model.forget_deleted_realms())
}

/// Renames a user, swaps two logins, or gives a leaver's login to a newcomer.
fn change_directory(draw: &mut Draw<'_>) -> Option<Change> {
    let (index, login) = (usize::from(draw.random.one_in(4)), draw.random.pick(&["alice", "bob", "carol"]));
    let directory = &mut draw.model.directory;
    if directory[index].login == login {
        draw.model.directory[index].person = draw.model.add_person();
    } else {
        if directory[1 - index].login == login {
            directory[1 - index].login = directory[index].login;
        }
        directory[index].login = login;
    }
    Some(Change { forms: directory_imports(&draw.model.directory).into(), ..request(String::new()) })
}

fn add_realm(draw: &mut Draw<'_>) -> Option<Change> {
    let config = &mut draw.model.config;
    let realm =
        draw.random.choose(USER_REALMS.into_iter().filter(|realm| !config.realms.contains_key(realm)))?;
    let resolver = draw.random.pick(&["users", "users", "mirror"]);
    config.realms.insert(realm, resolver);
    Some(request(format!("realm={realm}&resolvers={RESOLVER_CLASS}.{resolver}")))
}

/// Keeps at least one realm besides that of the administrators.
fn delete_realm(draw: &mut Draw<'_>) -> Option<Change> {
    let realm = draw.realm().filter(|_| draw.model.config.realms.len() > 2)?;
    let config = &mut draw.model.config;
    config.realms.remove(realm);
    config.alias.take_if(|target| *target == realm);
    config.default_realm.take_if(|default| *default == realm);
    Some(request(format!("realm={realm}")))
}

fn toggle_alias(draw: &mut Draw<'_>) -> Option<Change> {
    if let Some(realm) = draw.model.config.alias.take() {
        return Some(request(format!("realm={realm}&remove=corp")));
    }
    draw.model.config.alias = draw.realm();
    Some(request(format!("realm={}&add=corp", draw.model.config.alias?)))
}

fn set_default_realm(draw: &mut Draw<'_>) -> Option<Change> {
    draw.model.config.default_realm = draw.realm();
    Some(request(format!("realm={}", draw.model.config.default_realm?)))
}

fn set_policy(draw: &mut Draw<'_>) -> Option<Change> {
    let policy = *draw.random.choose(draw.policies)?;
    let realm = if draw.random.one_in(4) { "*" } else { draw.realm()? };
    let forward = format!("forward_server={}, forward_timeout=15", draw.old_server_url);
    let (scope, action) = match policy {
        Policy::Passthru => ("authentication", "passthru".to_owned()),
        Policy::Autoenrollment => ("enrollment", "autoenrollment=totp".to_owned()),
        Policy::Autoassignment => ("enrollment", "autoassignment".to_owned()),
        Policy::ForwardAll => ("authentication", format!("{forward}, forward_learn")),
        Policy::ForwardTokenless => ("authentication", format!("{forward}, forward_on_no_token")),
    };
    draw.model.config.policies.insert(policy, realm);
    Some(request(format!("name={policy:?}&realm={realm}&user=*&scope={scope}&action={action}")))
}

fn delete_policy(draw: &mut Draw<'_>) -> Option<Change> {
    let policy = *draw.random.choose(draw.model.config.policies.keys())?;
    draw.model.config.policies.remove(&policy);
    Some(request(format!("name={policy:?}")))
}

fn toggle_self_enrollment(draw: &mut Draw<'_>) -> Option<Change> {
    draw.model.config.has_self_enrollment ^= true;
    Some(request(format!("enabled={}", draw.model.config.has_self_enrollment)))
}

fn roll_back(draw: &mut Draw<'_>) -> Option<Change> {
    let saved = draw.model.saved_config.take_if(|saved| saved.config != draw.model.config)?;
    draw.model.restore_config(saved.config);
    Some(request(format!("orphan_tokens=true&version={}", saved.version)))
}

fn apply_file(draw: &mut Draw<'_>) -> Option<Change> {
    let saved = draw.model.saved_config.take_if(|saved| saved.config != draw.model.config)?;
    draw.model.restore_config(saved.config);
    Some(request(format!("orphan_tokens=true&prune=true&file={}", encode(&saved.file))))
}

fn set_role(draw: &mut Draw<'_>) -> Option<Change> {
    let account = draw.account();
    let role = draw.random.pick(&["owner", "helpdesk&realms=lab"]);
    draw.model.config.role_holders.insert(account.person);
    Some(request(format!("resolver=users&username={}&role={role}", account.login)))
}

fn remove_role(draw: &mut Draw<'_>) -> Option<Change> {
    let account = draw.account();
    draw.model.config.role_holders.take(&account.person)?;
    Some(request(format!("resolver=users&username={}", account.login)))
}
