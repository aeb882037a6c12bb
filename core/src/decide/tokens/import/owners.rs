//! Resolves the owners named in an import file.

use crate::decide::directory::user::{KnownUser, UserParams, identify_user};
use crate::decide::prelude::*;
use crate::decide::rights::{GrantedRealms, user_access_denied};
use crate::import::Row;
use crate::policy::catalogue::admin;

/// The caller's permissions to import and to assign. Both are required, as if each token were imported and then
/// assigned.
pub(super) struct Rights<'a> {
    pub(super) import: &'a GrantedRealms,
    pub(super) assign_realms: &'a GrantedRealms,
}

/// Lookup results, keyed by the login in the file.
#[derive(Debug, Default)]
pub(super) struct ResolvedOwners<'r>(BTreeMap<&'r str, Result<KnownUser, Refusal>>);

impl<'r> ResolvedOwners<'r> {
    /// Looks up each distinct user concurrently, in the import's realm if there is one.
    pub(super) fn resolve(
        cx: &mut Context<'_>,
        rows: &'r [Row],
        realm: Option<&RealmName>,
        rights: &Rights<'_>,
    ) -> Result<Self, Stop> {
        let mut found = Self::default();
        let mut questions = Vec::new();
        for login in rows.iter().filter_map(owner_login) {
            if found.0.contains_key(login) {
                continue;
            }
            let realm = realm.map(ToString::to_string);
            match resolve_owner(cx, &UserParams { realm, ..UserParams::login(login) }, rights) {
                Ok(user) => found.0.insert(login, Ok(user)),
                Err(Stop::Refuse(refusal)) => found.0.insert(login, Err(refusal)),
                Err(Stop::Ask(question)) => {
                    questions.append(&mut cx.concurrent_questions);
                    questions.push(question);
                    None
                }
                Err(defect @ Stop::Defect(_)) => return Err(defect),
            };
        }
        cx.ask_all(questions)?;
        Ok(found)
    }

    /// Returns the owner for a row. Fails if the user is unknown or the caller may not manage them.
    pub(super) fn for_row(&self, row: &Row) -> Result<Option<&KnownUser>, Refusal> {
        owner_login(row)
            .and_then(|login| self.0.get(login))
            .map(Result::as_ref)
            .transpose()
            .map_err(Refusal::clone)
    }
}

fn owner_login(row: &Row) -> Option<&str> {
    row.token.assignment.as_ref()?.user.as_deref()
}

fn resolve_owner(cx: &mut Context<'_>, params: &UserParams, rights: &Rights<'_>) -> Result<KnownUser, Stop> {
    let identified = identify_user(cx, params)?;
    // Check permissions first, so that errors do not reveal which users exist in other realms.
    for (granted, action) in [(rights.import, &admin::IMPORT), (rights.assign_realms, &admin::ASSIGN)] {
        if !granted.covers_user(cx, params, &identified) {
            return Err(user_access_denied(action, params));
        }
    }
    Ok(identified.into_new_owner()?.ok_or_else(|| Refusal::UnknownUser(params.user.clone()))?)
}
