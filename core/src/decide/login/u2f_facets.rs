//! `/u2f/valid_facets`: the origins from which U2F clients may use an application's keys.

use crate::decide::prelude::*;
use crate::token::u2f::facets;

/// Lists the trusted facets of a realm, or of the default realm.
#[derive(Clone, Debug, Default)]
pub struct TrustedFacets {
    pub realm: Option<String>,
}

impl Request for TrustedFacets {
    type Reply = Vec<String>;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<String>, Stop> {
        let realm = match &self.realm {
            Some(name) => Some(cx.view.configuration().canonical_realm(name)),
            None => cx.view.configuration().settings.default_realm(),
        };
        facets(cx, realm.as_ref())
    }
}
