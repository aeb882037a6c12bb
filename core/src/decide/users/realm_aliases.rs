//! Realm aliases: additional names, such as a Windows domain, by which requests can refer to a realm.

use crate::configuration::ALIAS_PREFIX;
use crate::decide::prelude::*;
use crate::decide::stored::settings::{mark_modified, remove_setting, set_plaintext_setting};

/// Maximum number of aliases per realm.
const ALIASES_MAX: usize = 100;
/// Maximum length of an alias. The alias becomes part of a configuration key, so the limit leaves room for the key's
/// prefix.
const ALIAS_LEN_MAX: usize = 200;

/// `system/changeRealmAliases`: removes and then adds aliases. Repeating a request has no further effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeRealmAliases {
    pub realm: Option<String>,
    pub add: Vec<String>,
    pub remove: Vec<String>,
}

impl Request for ChangeRealmAliases {
    /// The realm's aliases after the change.
    type Reply = BTreeSet<RealmName>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let realm = RealmName::normalized(required(self.realm.as_deref(), "realm")?);
        cx.audit.realm = realm.as_str().into();
        let configuration = cx.view.configuration();
        if !configuration.realms.contains_key(&realm) {
            return Err(Refusal::NotFound(text!(error_realm_realm_not_found, realm)).about("realm").into());
        }
        if realm.as_str() == ADMIN_REALM {
            return Err(Refusal::Invalid(text!(error_admin_realm_realm_cannot, realm)).about("realm").into());
        }
        let before: BTreeSet<RealmName> = configuration.aliases_of(&realm).cloned().collect();
        let mut after = before.clone();
        for alias in &self.remove {
            after.remove(&RealmName::normalized(alias));
        }
        for alias in &self.add {
            after.insert(parse_alias(&configuration, &realm, alias)?);
            if after.len() > ALIASES_MAX {
                return Err(Refusal::Invalid(text!(error_realm_can_at_most, aliases_max = ALIASES_MAX))
                    .about("add")
                    .into());
            }
        }
        for alias in before.difference(&after) {
            remove_setting(cx, &setting_key(alias));
            cx.note(&format!("removed {alias}"));
        }
        for alias in after.difference(&before) {
            set_plaintext_setting(cx, &setting_key(alias), realm.as_str());
            cx.note(&format!("added {alias}"));
        }
        mark_modified(cx);
        cx.audit.success = true;
        Ok(after)
    }
}

/// Validates a new alias, which must be unique among all realms and aliases.
fn parse_alias(configuration: &Configuration, realm: &RealmName, text: &str) -> Result<RealmName, Refusal> {
    let alias = RealmName::normalized(text);
    if alias.as_str().len() > ALIAS_LEN_MAX || RealmName::parse(text).as_ref() != Ok(&alias) {
        return Err(
            Refusal::Invalid(text!(error_alias_must_1_alias, alias_len_max = ALIAS_LEN_MAX)).about("add")
        );
    }
    if configuration.realms.contains_key(&alias) {
        return Err(Refusal::Conflict(text!(error_alias_already_name_realm, alias)).about("add"));
    }
    if configuration.realm_aliases.get(&alias) != Some(realm) {
        check_unused(configuration, &alias)?;
    }
    Ok(alias)
}

/// Fails if the name is an alias.
pub(super) fn check_unused(configuration: &Configuration, name: &RealmName) -> Result<(), Refusal> {
    match configuration.realm_aliases.get(name) {
        Some(realm) => Err(Refusal::Conflict(text!(error_name_already_alias_realm, name, realm))),
        None => Ok(()),
    }
}

pub(super) fn remove_all(cx: &mut Context<'_>, configuration: &Configuration, realm: &RealmName) {
    for alias in configuration.aliases_of(realm) {
        remove_setting(cx, &setting_key(alias));
    }
}

fn setting_key(alias: &RealmName) -> String {
    format!("{ALIAS_PREFIX}{alias}")
}
