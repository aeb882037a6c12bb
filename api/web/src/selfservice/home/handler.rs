//! `GET /selfservice/`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::policy::catalogue::selfservice::{DISABLE, HISTORY};

use super::view::Home;
use crate::selfservice::context::PortalContext;

pub(crate) async fn home(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let (account, ways) = (&portal.account, portal.ways(&call, &|_| true));
    let page = Home {
        name: portal.name(),
        ways: &ways,
        offers: &portal.offers(),
        may_block: account.may(&DISABLE) && account.tokens.iter().any(|token| token.row.active),
        phones: &portal.phones(&call),
        may_mend: portal.may_mend(),
        may_set_pin: account.pin_rule.is_some() && !ways.is_empty(),
        has_history: account.may(&HISTORY),
    };
    Ok(portal.page(&call, &page.show(portal.reader())))
}
