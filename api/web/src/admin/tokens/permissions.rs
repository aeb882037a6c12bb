//! What an administrator may do with the tokens of one owner.

use std::time::Duration;

use tessera_core::decide::rights::IsProtected;
use tessera_core::decide::tokens::show::TokenRow;

use crate::admin::context::AdminContext;
use crate::prelude::*;

const PROTECTION_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct TokenPermissions<'a> {
    ctx: &'a AdminContext,
    realms: &'a [RealmName],
    /// Whether the owner is an administrator with more permissions, which rules out every action.
    is_protected: bool,
}

impl<'a> TokenPermissions<'a> {
    pub(crate) async fn load(
        call: &Call,
        ctx: &'a AdminContext,
        realms: &'a [RealmName],
        tokens: &[TokenRow],
    ) -> Self {
        let request = IsProtected(tokens.iter().filter_map(|token| token.owner.clone()).collect());
        let reply = tokio::time::timeout(PROTECTION_TIMEOUT, call.run_as_action("admin/show", request)).await;
        // If the administrators' directory cannot tell, the buttons stay, and each action decides for itself.
        Self { ctx, realms, is_protected: matches!(reply, Ok(Ok(true))) }
    }

    pub(crate) fn has(&self, right: &str) -> bool {
        !self.is_protected && self.ctx.rights.has_right_in_realms(right, self.realms)
    }

    pub(crate) fn may_enroll(&self) -> bool {
        !self.is_protected && self.ctx.may_enroll()
    }

    pub(crate) fn may_set_pin(&self) -> bool {
        self.ctx.uses_token_pins && self.has("admin/setOTPPIN")
    }

    pub(crate) fn remark(&self) -> Html {
        html! { @if self.is_protected { p.soft { (self.ctx.say(msg::token_administrator_permissions_lack_so)) } } }
    }
}
