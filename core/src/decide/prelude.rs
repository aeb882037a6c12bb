//! The vocabulary of a decision. It names nothing in `decide`, so a module's other imports show its layer.

pub(crate) use std::collections::{BTreeMap, BTreeSet};
pub(crate) use std::sync::Arc;

pub(crate) use tessera_texts::text;

pub(crate) use crate::audit::reason::FailureReason;
pub(crate) use crate::configuration::Configuration;
pub(crate) use crate::context::{Context, Intent, Request};
pub(crate) use crate::decision::availability::Availability;
pub(crate) use crate::decision::facts::Question;
pub(crate) use crate::decision::{Refusal, Stop, required};
pub(crate) use crate::policy::catalogue::access::SystemRight;
pub(crate) use crate::policy::{Policy, Scope};
pub(crate) use crate::record::{
    Channel, EntryPoint, IndexKey, Key, Pin, Record, ResolverKind, TokenType, TokenV1, UsageV1, key,
    token_info,
};
pub(crate) use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver, name_of};
pub(crate) use crate::secret::{Purpose, SecretText};
pub(crate) use crate::state::StateRead;
pub(crate) use crate::time::UnixMillis;
pub(crate) use crate::user::{Owner, RealmName, ResolverSpec, Serial, TransactionId, UserEntry, UserId};
