//! Resolves the owners named in an import file.

use crate::decide::directory::user::{KnownUser, UserParams, identify_user};
use crate::decide::prelude::*;
use crate::decide::rights::{GrantedRealms, granted_realms, user_access_denied};
use crate::import::Row;
use crate::policy::catalogue::admin;

/// Lookup results, keyed by the login in the file.
#[derive(Debug, Default)]
pub(super) struct ResolvedOwners<'r>(BTreeMap<&'r str, Result<KnownUser, Refusal>>);

impl<'r> ResolvedOwners<'r> {
    /// Looks up each distinct user concurrently, in the import's realm if there is one.
    pub(super) fn resolve(
        cx: &mut Context<'_>,
        rows: &'r [Row],
        realm: Option<&RealmName>,
        import: &GrantedRealms,
    ) -> Result<Self, Stop> {
        let assign = granted_realms(cx, &[admin::ASSIGN.name])?;
        let mut found = Self::default();
        let mut questions = Vec::new();
        for login in rows.iter().filter_map(owner_login) {
            if found.0.contains_key(login) {
                continue;
            }
            let realm = realm.map(ToString::to_string);
            match resolve_owner(cx, &UserParams { realm, ..UserParams::login(login) }, import, &assign) {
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

/// Both permissions are required, as if the token were imported and then assigned.
fn resolve_owner(
    cx: &mut Context<'_>,
    params: &UserParams,
    import: &GrantedRealms,
    assign: &GrantedRealms,
) -> Result<KnownUser, Stop> {
    let identified = identify_user(cx, params)?;
    // Check permissions first, so that errors do not reveal which users exist in other realms.
    for (granted, action) in [(import, &admin::IMPORT), (assign, &admin::ASSIGN)] {
        if !granted.covers_user(cx, params, &identified) {
            return Err(user_access_denied(action, params));
        }
    }
    Ok(identified.into_new_owner()?.ok_or_else(|| Refusal::UnknownUser(params.user.clone()))?)
}
