//! What the route table says of an endpoint: its methods, who may call it, how much it takes.

use std::time::Duration;

use http::{HeaderValue, Method};
use tessera_core::decide::rights::Right;
use tessera_core::policy::catalogue::Action;
use tessera_core::policy::catalogue::access::SystemRight;

use crate::describe::Doc;
use crate::metrics::EndpointMetrics;

/// The time limit of a request with a file.
const FILE_TIME_MAX: Duration = Duration::from_secs(3600);
/// The time limit of requests that get long lists from user stores; longer than the node gives those.
const LISTING_TIME_MAX: Duration = Duration::from_secs(70);

/// Which methods an endpoint answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Methods {
    /// GET and HEAD.
    Get,
    /// POST.
    Post,
    /// GET, HEAD and POST.
    Any,
}

impl Methods {
    pub(crate) fn allow(self, method: &Method) -> bool {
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
            Self::Any => "GET, HEAD, OPTIONS, POST",
        })
    }
}

/// Who may call an endpoint. Admitting administrators always requires naming the right they need.
#[derive(Clone, Copy, Debug)]
pub enum Access {
    /// Everybody.
    Open,
    /// Administrators with a right. The state is brought up to date first, so logouts on other nodes are known.
    Admin(Right),
    /// Administrators with a right, even while the cluster cannot decide anything: session and right are checked by what this
    /// node knows.
    AdminLocal(Right),
    /// Users with a session of the self-service. What they may do is decided with the errand.
    User,
    /// Monitoring: API keys, and the addresses in `metrics_clients`.
    Monitoring,
}

impl Access {
    /// Whether only administrators are admitted.
    pub const fn is_administrative(self) -> bool {
        matches!(self, Self::Admin(_) | Self::AdminLocal(_))
    }

    /// Whether a session is needed.
    pub const fn needs_session(self) -> bool {
        self.is_administrative() || matches!(self, Self::User)
    }

    /// The right that does not depend on realms, as `scope/action`.
    pub fn right(self) -> Option<String> {
        match self {
            Self::Admin(Right::To(action)) | Self::AdminLocal(Right::To(action)) => {
                Some(format!("{}/{}", action.scope, action.name))
            }
            Self::Open | Self::User | Self::Monitoring | Self::Admin(_) | Self::AdminLocal(_) => None,
        }
    }

    /// Whether the route table names the right that the handler's request needs.
    pub(crate) fn covers(self, needed: Option<SystemRight>) -> bool {
        match self {
            Self::Open | Self::User | Self::Monitoring => needed.is_none(),
            Self::Admin(right) | Self::AdminLocal(right) => needed.is_none_or(|needed| right.covers(needed)),
        }
    }
}

/// One line of the route table.
pub struct Endpoint {
    pub methods: Methods,
    pub access: Access,
    pub takes: RequestClass,
    pub doc: &'static Doc,
    /// Whether clients and users refused too often have to wait.
    pub guarded: bool,
    /// Whether people see the reply: failures are pages as well, and forms always carry the CSRF value.
    pub is_page: bool,
    /// Whether the path has elements such as `{serial}`.
    pub(crate) has_pattern: bool,
    pub metrics: EndpointMetrics,
}

/// How much a client may send to an endpoint, and how long it may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestClass {
    /// An ordinary request.
    Form,
    /// A file, from clients with a session.
    File,
    /// An ordinary request that may make user stores list all their users.
    Listing,
}

impl RequestClass {
    pub(crate) const fn time_max(self, ordinary: Duration) -> Duration {
        match self {
            Self::Form => ordinary,
            Self::File => FILE_TIME_MAX,
            Self::Listing => LISTING_TIME_MAX,
        }
    }
}

/// Administrators, whatever their rights.
pub const SESSION: Access = Access::Admin(Right::Session);
/// Administrators whose rights the handler's request checks: because they depend on the realms concerned, or because refusals
/// have a form of their own.
pub const DECIDED: Access = Access::Admin(Right::Decided);

/// Administrators with a right that does not depend on realms.
pub const fn to(action: &'static Action<bool>) -> Access {
    Access::Admin(Right::To(action))
}

/// The same for calls that are also answered without the cluster.
pub const fn local(action: &'static Action<bool>) -> Access {
    Access::AdminLocal(Right::To(action))
}
