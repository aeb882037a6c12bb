//! The enrollment link for someone who has just become an administrator.

use crate::decide::admins::roles::RoleHolder;
use crate::decide::directory::user::UserParams;
use crate::decide::enrollment::link::Invitation;
use crate::decide::login::admin_factors::Requirement;
use crate::decide::person::administrator::find_account;
use crate::decide::prelude::*;
use crate::decide::tokens::enrollment_link::Invite;
use crate::policy::role::Holder;
use crate::token::init::Init;

/// Invites the holder of a role, if that is one account which cannot sign in for lack of a token. The link is not mailed,
/// because the account's password may also open the mailbox.
#[derive(Clone, Debug)]
pub struct InviteAdmin(pub RoleHolder);

impl Request for InviteAdmin {
    type Reply = Option<Invitation>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (holder, configuration) = (Holder::try_from(&self.0)?, cx.view.configuration());
        if matches!(holder, Holder::Local(_) | Holder::User { .. })
            && let Some(resolver) =
                configuration.admin_resolvers().iter().find(|spec| name_of(spec) == holder.resolver())
            && let Some(account) = find_account(cx, resolver, holder.name())?
            && matches!(Requirement::load(cx, &account)?, Requirement::NoToken)
        {
            let (realm, res_conf) = (Some(ADMIN_REALM.to_owned()), Some(holder.resolver().to_owned()));
            let token = Init { user: UserParams { user: account.login, realm, res_conf }, ..Init::default() };
            return match (Invite { token, send_email: false }).decide(cx) {
                Err(Stop::Refuse(cause)) => {
                    Err(Refusal::Conflict(text!(error_holder_now_administrator_but, holder, cause)).into())
                }
                result => result.map(Some),
            };
        }
        cx.skip_commit();
        Ok(None)
    }
}
