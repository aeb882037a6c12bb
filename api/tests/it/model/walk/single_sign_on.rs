//! Returns to an OIDC application with the sessions of earlier sign-ins.

use super::Walk;
use crate::model::oracle::Violation;
use crate::oidc::browser::Browser;

impl Walk {
    /// Tries one session in one realm. It may yield a code only where its token would.
    pub(super) async fn resume_session(&mut self) -> Result<(), Violation> {
        if self.browsers.is_empty() {
            return Ok(());
        }
        let index = self.random.below(self.browsers.len());
        let (mut claim, cookies) = self.browsers[index].clone();
        let home = claim.realm;
        if self.random.one_in(4) {
            claim.realm = *self.random.choose(self.model.config.realms.keys()).unwrap();
        }
        let verdict = self.model.justify_session(&claim);
        if verdict.is_ok() && !self.random.one_in(4) {
            return Ok(());
        }
        let Some(client) = self.site.add_oidc_client(claim.realm).await else { return Ok(()) };
        let reply = Browser { cookies, ..self.site.browser() }.open(&client.url("")).await;
        if self.site.finish_with_oidc_client(&client, &reply).await {
            self.log.push(format!(
                "    a session of {}@{home} yields a code in {}",
                claim.account.login, claim.realm
            ));
            self.successes.insert("single sign-on".to_owned());
            return verdict.map(drop);
        }
        if claim.realm == home {
            self.browsers.swap_remove(index);
        }
        Ok(())
    }
}
