//! `tools/import_users`: replaces the users of a managed resolver with those in a file.

use super::is_valid_name;
use super::parameters::secret_identity;
use crate::decide::person::departure;
use crate::decide::prelude::*;
use crate::decide::rights::{require, require_system_right};
use crate::decide::stored::settings::mark_modified;
use crate::decision::facts::LongList;
use crate::import::managed_users::{IGNORE_CASE, ManagedUser, USERS, UserDiff, stored_list};
use crate::import::normalize::is_formatted_number;
use crate::policy::catalogue::access;
use crate::record::{Parameter, ResolverV1};
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};
use crate::secret::{Keyring, SealError};
use crate::state::is_level_current;
use crate::user::ResolverName;
use crate::user::user_input::to_nfc;

/// An import of more users takes a permit, with which the node decides it away from the threads that serve logins.
const QUICK_USERS_MAX: usize = 1000;

/// Replaces the users of a managed resolver, which is created if it does not exist.
#[derive(Clone, Debug)]
pub struct ImportUsers {
    pub resolver: ResolverName,
    /// The complete user list, with hashed passwords.
    pub users: Arc<[ManagedUser]>,
    /// Whether logins match in any case. `None` keeps the resolver's rule; a new one distinguishes case.
    pub ignores_case: Option<bool>,
    /// Reports what would happen without changing anything.
    pub dry_run: bool,
}

impl Request for ImportUsers {
    type Reply = UserDiff;

    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<UserDiff, Stop> {
        require(cx, &access::IMPORT_USERS)?;
        require_system_right(cx, SystemRight::Write)?;
        cx.audit.info = self.resolver.as_str().into();
        if self.users.len() > QUICK_USERS_MAX {
            cx.acquire_permit(LongList::Users, None)?;
        }
        let list = self.encode(cx)?;
        let configuration = cx.view.configuration();
        let stored = match configuration.resolvers.get(&self.resolver) {
            Some(_) if self.resolver.as_str() == LOCAL_ADMIN_RESOLVER => {
                return Err(Refusal::Denied(text!(error_local_administrators_cannot_imported)).into());
            }
            Some(existing) if existing.kind != ResolverKind::Sql || !existing.readonly => {
                let text = text!(error_resolver_resolver_already_exists, resolver = self.resolver);
                return Err(Refusal::Conflict(text).about("resolver").into());
            }
            Some(existing) => stored_users(existing, &self.resolver, cx.facts.keyring)?,
            None if !is_valid_name(self.resolver.as_str()) => {
                let problem = text!(error_must_at_least_4);
                return Err(Refusal::invalid("resolver", problem).into());
            }
            None => Vec::new(),
        };
        let diff = UserDiff::between(&stored, &self.users);
        if let Some(problem) = find_mangled_id(&stored, &diff) {
            return Err(Refusal::Invalid(problem.into()).about("file").into());
        }
        let UserDiff { created, modified, deleted, .. } = &diff;
        let counts = (created.len(), modified.len(), deleted.len());
        let verb_prefix = if self.dry_run { "would be " } else { "" };
        cx.note(&format!(
            "{} users {verb_prefix}created, {} modified, {} deleted",
            counts.0, counts.1, counts.2
        ));
        let ignored_case = configuration
            .resolvers
            .get(&self.resolver)
            .is_some_and(|old| old.parameters.contains_key(IGNORE_CASE));
        let ignores_case = self.ignores_case.unwrap_or(ignored_case);
        if !self.dry_run && (counts != (0, 0, 0) || stored.is_empty() || ignores_case != ignored_case) {
            self.store(cx, &list, ignores_case)?;
            let resolver = spec(ResolverKind::Sql, self.resolver.as_str());
            let holders: BTreeMap<_, _> = self.users.iter().map(|user| (&user.userid, user)).collect();
            let has_left =
                |old: &&ManagedUser| holders.get(&old.userid).is_none_or(|new| is_someone_else(old, new));
            let leavers = stored.iter().filter(has_left).map(name_entry);
            let count: usize =
                leavers.map(|entry| departure::record(cx, &entry.account_in(&resolver), Some(&entry))).sum();
            if count > 0 {
                cx.note(&format!("tokens suspended: {count}"));
            }
        }
        cx.audit.success = true;
        Ok(diff)
    }
}

impl ImportUsers {
    fn encode(&self, cx: &Context<'_>) -> Result<Vec<u8>, Refusal> {
        let list = stored_list::encode(&self.users)
            .map_err(|problem| Refusal::Invalid(problem.to_string().into()).about("file"))?;
        // The list is encrypted, so the check of a decision's writes cannot see that its form is new.
        if stored_list::is_packed(&list) && !is_level_current(cx.view.untracked_state()) {
            return Err(Refusal::UpgradePending(text!(error_change_wait_until_all)));
        }
        Ok(list)
    }

    fn store(&self, cx: &mut Context<'_>, list: &[u8], ignores_case: bool) -> Result<(), Stop> {
        let sealed = cx.seal(Purpose::Resolver, &secret_identity(&self.resolver, USERS), list)?;
        let mut parameters = BTreeMap::from([(Box::from(USERS), Parameter::Secret(sealed))]);
        parameters.extend(ignores_case.then(|| (IGNORE_CASE.into(), Parameter::Plain("True".into()))));
        let definition = ResolverV1 { kind: ResolverKind::Sql, parameters, readonly: true };
        cx.view.put(key::Resolver(self.resolver.clone()), definition);
        mark_modified(cx);
        Ok(())
    }
}

/// A rename or a marriage leaves at least one of the three names.
fn is_someone_else(old: &ManagedUser, new: &ManagedUser) -> bool {
    let names =
        [(&old.username, &new.username), (&old.givenname, &new.givenname), (&old.surname, &new.surname)];
    names
        .iter()
        .all(|(old, new)| !old.is_empty() && !new.is_empty() && old.to_lowercase() != new.to_lowercase())
}

/// Returns the fields by which a user who returns is recognized.
fn name_entry(user: &ManagedUser) -> UserEntry {
    let names = [("givenname", &user.givenname), ("surname", &user.surname)];
    let attributes = names.map(|(field, value)| (field.to_owned(), value.clone())).into();
    UserEntry::new(user.userid.as_str().into(), to_nfc(&user.username).into_owned(), attributes)
}

/// Returns an error if a spreadsheet appears to have mangled a user ID, which would create a new user and orphan the
/// tokens. IDs that are already stored are accepted as they are.
fn find_mangled_id(stored: &[ManagedUser], diff: &UserDiff) -> Option<String> {
    const FIX_HINT: &str = "format the column as text";
    let before: BTreeMap<&str, &str> =
        stored.iter().map(|user| (user.username.as_str(), user.userid.as_str())).collect();
    diff.created.iter().find_map(|(id, login)| {
        if is_formatted_number(id) {
            return Some(format!("{login}'s userid ({id}) was reformatted by a spreadsheet; {FIX_HINT}"));
        }
        let before = before.get(login.as_str())?;
        let lost_leading_zeros = before.starts_with('0') && before.trim_start_matches('0') == id;
        let has_separators = id.contains('.') && id.replace('.', "") == *before;
        (lost_leading_zeros || has_separators)
            .then(|| format!("a spreadsheet changed {login}'s userid from {before} to {id}; {FIX_HINT}"))
    })
}

/// Decrypts the users of a managed resolver.
pub fn stored_users(
    definition: &ResolverV1,
    name: &ResolverName,
    keyring: &Keyring,
) -> Result<Vec<ManagedUser>, SealError> {
    let Some(Parameter::Secret(sealed)) = definition.parameters.get(USERS) else { return Ok(Vec::new()) };
    let list = keyring.open(Purpose::Resolver, &secret_identity(name, USERS), sealed)?;
    stored_list::decode(&list).ok_or(SealError::Corrupt(sealed.key))
}
