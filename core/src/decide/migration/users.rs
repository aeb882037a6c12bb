//! `migration/users`: lists a resolver's users, so that a migration can try their logins before it writes anything.

use super::require_owner;
use crate::decide::prelude::*;
use crate::decide::users::resolver::{SetResolver, draft_resolver};
use crate::decision::facts::{Answer, LongList};
use crate::resolver::roster::{Freshness, Roster};

/// Takes an unsaved definition, or only the name of a stored resolver.
#[derive(Clone, Debug, Default)]
pub struct ListUsers(pub SetResolver);

impl Request for ListUsers {
    type Reply = Arc<Roster>;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Arc<Roster>, Stop> {
        require_owner(cx)?;
        let name = self.0.name.as_deref().ok_or(Refusal::MissingParameter("name"))?;
        cx.audit.info = name.into();
        let resolver = if self.0.kind.is_some() {
            draft_resolver(cx, &self.0)?
        } else {
            let configuration = cx.view.configuration();
            let stored = configuration.sources.values().find(|source| name_of(&source.spec) == name);
            stored.cloned().ok_or_else(|| Refusal::UnknownResolver(name.to_owned()))?
        };
        cx.acquire_permit(LongList::Users, None)?;
        let Answer::Roster(roster) = cx.ask(Question::Roster { resolver, freshness: Freshness::Current })?
        else {
            return Err(
                Refusal::Conflict(format!("failed to list the users of resolver {name}").into()).into()
            );
        };
        let roster = roster.clone();
        cx.audit.success = true;
        Ok(roster)
    }
}
