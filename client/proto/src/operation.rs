//! What the server, the client and the manual need to know about an operation, apart from its struct.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::description::Description;

/// A call of Tessera's own API. Its fields are the parameters.
pub trait Operation: Serialize + DeserializeOwned + Send + Sync + 'static {
    /// What `result.value` holds.
    type Reply: Serialize + DeserializeOwned + JsonSchema;

    const ROUTE: Route;

    fn description() -> &'static Description;
}

/// Implements [`Operation`]: `operation!(STRUCT, ROUTE, REPLY);`.
macro_rules! operation {
    ($type:ty, $route:expr, $reply:ty) => {
        impl $crate::Operation for $type {
            type Reply = $reply;

            const ROUTE: $crate::Route = $route;

            fn description() -> &'static $crate::Description {
                static DESCRIPTION: std::sync::OnceLock<$crate::Description> = std::sync::OnceLock::new();
                DESCRIPTION.get_or_init(|| {
                    $crate::Description::of::<Self>(Self::ROUTE.class == $crate::RequestClass::File)
                })
            }
        }
    };
}

pub(crate) use operation;

#[derive(Clone, Copy, Debug)]
pub struct Route {
    pub verb: Verb,
    pub path: &'static str,
    pub class: RequestClass,
    /// Whether a client may send the request again when it does not know the outcome.
    pub is_repeatable: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Get,
    /// A read that also accepts POST, as LinOTP's do.
    Any,
    Post,
}

impl Route {
    pub(crate) const fn get(path: &'static str) -> Self {
        Self { verb: Verb::Get, path, class: RequestClass::Form, is_repeatable: true }
    }

    pub(crate) const fn any(path: &'static str) -> Self {
        Self { verb: Verb::Any, ..Self::get(path) }
    }

    pub(crate) const fn post(path: &'static str) -> Self {
        Self { verb: Verb::Post, is_repeatable: false, ..Self::get(path) }
    }

    pub(crate) const fn repeatable(self) -> Self {
        Self { is_repeatable: true, ..self }
    }

    pub(crate) const fn listing(self) -> Self {
        Self { class: RequestClass::Listing, ..self }
    }

    /// Adds the parameter `file`, which is not a field of the struct.
    pub(crate) const fn upload(self) -> Self {
        Self { class: RequestClass::File, ..self }
    }
}

/// Determines an endpoint's body size limit and timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestClass {
    /// An ordinary request.
    Form,
    /// A file upload from an authenticated client.
    File,
    /// An ordinary request with a longer timeout, because it may list all users of a resolver or wait for another server.
    Listing,
}

impl RequestClass {
    /// Returns the time that the server allows, unless that is its configured timeout.
    #[must_use]
    pub const fn timeout(self) -> Option<Duration> {
        match self {
            Self::Form => None,
            Self::File => Some(Duration::from_secs(3600)),
            // This is longer than the node's own timeout for such a listing.
            Self::Listing => Some(Duration::from_secs(70)),
        }
    }
}
