//! Route metadata: methods, access rules and request limits.

use http::{HeaderValue, Method};
use tessera_core::decide::rights::Right;
use tessera_core::policy::catalogue::Action;
use tessera_core::policy::catalogue::access::SystemRight;

use crate::endpoint_doc::Doc;
use crate::metrics::EndpointMetrics;

/// The HTTP methods that an endpoint accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Methods {
    /// GET and HEAD.
    Get,
    Post,
    /// GET, HEAD and POST.
    Any,
    /// Like `Any`, but every request is a write: a session needs its CSRF token, and read-only API keys are denied.
    AnyAsPost,
}

impl Methods {
    pub(crate) fn allows(self, method: &Method) -> bool {
        match *method {
            Method::GET | Method::HEAD => self != Self::Post,
            Method::POST => self != Self::Get,
            _ => false,
        }
    }

    pub const fn header(self) -> HeaderValue {
        HeaderValue::from_static(match self {
            Self::Get => "GET, HEAD, OPTIONS",
            Self::Post => "OPTIONS, POST",
            Self::Any | Self::AnyAsPost => "GET, HEAD, OPTIONS, POST",
        })
    }
}

/// An endpoint's access rule. Admin endpoints must always declare a permission.
#[derive(Clone, Copy, Debug)]
pub enum Access {
    /// No authentication.
    Open,
    /// Requires an administrator with this permission. The node first catches up with the leader so that it knows about
    /// every logout.
    Admin(Right),
    /// Like `Admin`, but checked against the local state, so it works without quorum.
    AdminWithoutQuorum(Right),
    /// Users with a self-service session. Each action checks its own permissions.
    User,
    /// A monitoring endpoint, which accepts requests that have an API key or come from an address in `metrics_clients`.
    Monitoring,
}

impl Access {
    pub const fn is_administrative(self) -> bool {
        matches!(self, Self::Admin(_) | Self::AdminWithoutQuorum(_))
    }

    pub const fn needs_session(self) -> bool {
        self.is_administrative() || matches!(self, Self::User)
    }

    /// Returns the realm-independent permission as `scope/action`.
    pub fn permission(self) -> Option<String> {
        match self {
            Self::Admin(Right::Global(action)) | Self::AdminWithoutQuorum(Right::Global(action)) => {
                Some(format!("{}/{}", action.scope, action.name))
            }
            Self::Open | Self::User | Self::Monitoring | Self::Admin(_) | Self::AdminWithoutQuorum(_) => None,
        }
    }

    /// Returns true if the route declares the permission that the handler's request needs.
    pub(crate) fn covers(self, required: Option<SystemRight>) -> bool {
        match self {
            Self::Open | Self::User | Self::Monitoring => required.is_none(),
            Self::Admin(right) | Self::AdminWithoutQuorum(right) => {
                required.is_none_or(|required| right.covers(required))
            }
        }
    }
}

/// An entry in the route table.
pub struct Endpoint {
    pub methods: Methods,
    pub access: Access,
    pub doc: &'static Doc,
    /// Whether repeated failures are rate limited.
    pub is_rate_limited: bool,
    /// Whether the endpoint serves HTML pages. Errors are then pages too, and forms always carry the CSRF token.
    pub is_page: bool,
    /// Whether the path has parameters such as `{serial}`.
    pub(crate) has_path_params: bool,
    pub metrics: EndpointMetrics,
}

/// Any administrator, regardless of permissions.
pub const SESSION: Access = Access::Admin(Right::Session);
/// Requires an administrator, but leaves the permission check to the handler. Used when the check depends on the
/// realm, or when a denial needs a special format.
pub const ADMIN_CHECKED_IN_HANDLER: Access = Access::Admin(Right::CheckedByRequest);

/// Requires a realm-independent permission.
pub const fn requires_action(action: &'static Action<bool>) -> Access {
    Access::Admin(Right::Global(action))
}

/// Requires a realm-independent permission, checked without quorum.
pub const fn requires_action_local(action: &'static Action<bool>) -> Access {
    Access::AdminWithoutQuorum(Right::Global(action))
}
