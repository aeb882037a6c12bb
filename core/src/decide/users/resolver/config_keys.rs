//! Individual resolver parameters, which older clients write one at a time through the configuration calls.
//!
//! The key `ldapresolver.LDAPURI.corp` refers to parameter `LDAPURI` of resolver `corp`. Until all parameters are
//! written, the resolver is stored and listed but finds no users.

use super::is_valid_name;
use super::parameters::{
    changes_directory, changes_tls, changes_user_ids, destination_parameters, field_type, parse_plain,
    plain_text, secret_identity,
};
use crate::configuration::fields::FieldType;
use crate::configuration::fields::secret_masking::resolver_syntax;
use crate::decide::directory::{resolver_history, subject};
use crate::decide::prelude::*;
use crate::record::{Parameter, ResolverV1};
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, kind_named, spec};
use crate::secret::constant_time_eq;
use crate::settings::masking::{Syntax, unmask};
use crate::settings::stored_key;
use crate::user::ResolverName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ResolverField {
    kind: ResolverKind,
    parameter: Box<str>,
    name: ResolverName,
}

impl ResolverField {
    /// Parses a configuration key, returning `None` if it is not a resolver parameter.
    pub(crate) fn parse(key: &str) -> Option<Self> {
        let mut parts = stored_key(key).split('.');
        let (kind, parameter, name) = (parts.next()?, parts.next()?, parts.next()?);
        let kind = kind_named(kind)?;
        parts.next().is_none().then(|| Self { kind, parameter: parameter.into(), name: name.into() })
    }

    /// Returns true if the value is encrypted and never displayed.
    pub(crate) fn is_secret(&self) -> bool {
        field_type(self.kind, &self.parameter) == Some(FieldType::Secret)
    }

    pub(crate) fn syntax(&self) -> Syntax {
        resolver_syntax(&self.parameter)
    }

    /// Writes the field, creating the resolver if necessary.
    pub(crate) fn set(&self, cx: &mut Context<'_>, value: &str) -> Result<(), Stop> {
        let Some(value_type) = field_type(self.kind, &self.parameter) else {
            return Err(self.refusal("the resolver has no such parameter"));
        };
        let before = self.definition(cx)?;
        let mut after = match &before {
            Some(definition) => ResolverV1::clone(definition),
            None if is_valid_name(self.name.as_str()) => {
                ResolverV1 { kind: self.kind, parameters: BTreeMap::new(), readonly: false }
            }
            None => {
                return Err(self.refusal("a resolver name must be at least 4 letters, digits, '_' or '-'"));
            }
        };
        let parameter = if value_type == FieldType::Secret {
            let Some(parameter) = self.seal_if_changed(cx, &after, value)? else { return Ok(()) };
            parameter
        } else {
            let value = unmask(&self.parameter, value, plain_text(&after, &self.parameter), self.syntax())?;
            parse_plain(&self.parameter, value_type, value.trim())?
        };
        let previous = after.parameters.insert(self.parameter.clone(), parameter.clone());
        if previous.as_ref() == Some(&parameter) {
            return Ok(());
        }
        // `linotpadm` creates a resolver one field at a time, in any order, so adding a new field to an unused resolver
        // must not clear its secrets.
        if let Some(before) = &before
            && (previous.is_some() || self.is_in_use(cx))
        {
            self.clear_secrets(before, &mut after);
            if changes_directory(before, &after) {
                resolver_history::follow_relocation(cx, &spec(self.kind, self.name.as_str()));
            }
        }
        if let Some(before) = &before
            && before.parameters.contains_key(&self.parameter)
            && changes_user_ids(self.kind, before, &after)
            && self.is_in_use(cx)
        {
            return Err(self.refusal("this would change the user IDs; use system/setResolver"));
        }
        cx.view.put(key::Resolver(self.name.clone()), after);
        Ok(())
    }

    /// Removes the field if it exists. Removing the last field deletes the resolver.
    pub(crate) fn delete(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let Some(before) = self.definition(cx)? else { return Ok(()) };
        let mut after = ResolverV1::clone(&before);
        if after.parameters.remove(&self.parameter).is_none() {
            return Ok(());
        }
        if self.is_in_use(cx) {
            return Err(self.refusal("belongs to a resolver that is still used by a realm"));
        }
        self.clear_secrets(&before, &mut after);
        let key = key::Resolver(self.name.clone());
        if after.parameters.is_empty() {
            subject::follow_deleted_resolver(cx, &spec(self.kind, self.name.as_str()));
            cx.view.delete(key);
        } else {
            cx.view.put(key, after);
        }
        Ok(())
    }

    /// Returns the resolver's current definition, including fields written earlier in this request.
    fn definition(&self, cx: &mut Context<'_>) -> Result<Option<Arc<ResolverV1>>, Stop> {
        if self.name.as_str() == LOCAL_ADMIN_RESOLVER {
            return Err(self.refusal("the resolver for local administrators cannot be changed"));
        }
        // Only older clients write single fields, and they do not know these kinds.
        if self.kind.is_http() {
            return Err(self.refusal("use system/setResolver to change this type of resolver"));
        }
        match cx.view.get(&key::Resolver(self.name.clone())) {
            Some(stored) if stored.readonly => Err(self.refusal("a managed resolver can only be renamed")),
            Some(stored) if stored.kind != self.kind => {
                Err(self.refusal("name is used by a resolver of another type"))
            }
            stored => Ok(stored),
        }
    }

    /// Encrypts a new secret. Returns `None` if a secret is already stored and `value` is either empty or equal to the
    /// stored secret.
    fn seal_if_changed(
        &self,
        cx: &mut Context<'_>,
        definition: &ResolverV1,
        value: &str,
    ) -> Result<Option<Parameter>, Stop> {
        let identity = secret_identity(&self.name, &self.parameter);
        if let Some(Parameter::Secret(sealed)) = definition.parameters.get(&self.parameter) {
            let stored = cx.facts.keyring.open(Purpose::Resolver, &identity, sealed)?;
            if value.is_empty() || constant_time_eq(&stored, value.as_bytes()) {
                return Ok(None);
            }
        }
        let sealed = cx.seal(Purpose::Resolver, &identity, value.as_bytes())?;
        Ok(Some(Parameter::Secret(sealed)))
    }

    /// Clears the stored secrets if the server or TLS settings have changed. Otherwise an administrator who does not
    /// know a password could obtain it by pointing the resolver at their own server.
    fn clear_secrets(&self, before: &ResolverV1, after: &mut ResolverV1) {
        let destination_changed = before.parameters.contains_key(&self.parameter)
            && destination_parameters(self.kind).contains(&&*self.parameter);
        if destination_changed || changes_tls(before, |name| plain_text(after, name)) {
            after.parameters.retain(|_, parameter| matches!(parameter, Parameter::Plain(_)));
        }
    }

    fn is_in_use(&self, cx: &mut Context<'_>) -> bool {
        let spec = spec(self.kind, self.name.as_str());
        cx.view.configuration().realms.values().any(|realm| realm.resolvers.contains(&spec))
    }

    fn refusal(&self, problem: &str) -> Stop {
        let name = format!("{}.{}", self.parameter, self.name);
        Refusal::invalid(name, problem).into()
    }
}
