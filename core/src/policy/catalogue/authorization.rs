//! Scope `authorization`: whether an authenticated user is granted access, and which details the client receives.

use super::actions;
use crate::policy::radius_reply::RadiusReply;
use crate::policy::scope::Scope::Authorization;

type Text = Box<str>;

actions! { DEFINITIONS in Authorization;
    /// Once any policy has this action, only users who match such a policy may log in.
    AUTHORIZE: bool = "authorize";
    /// Space-separated token types that users may log in with; '*' means all types.
    TOKENTYPE: Text = "tokentype";
    /// A regular expression that must match somewhere in the serial of the token used to log in.
    SERIAL: Text = "serial";
    /// Overrides the realm in which the user is looked up.
    SETREALM: Text = "setrealm";
    /// The reply to a successful login includes details of the user and token.
    DETAIL_ON_SUCCESS: bool = "detail_on_success";
    /// The reply to a failed login includes the reason.
    DETAIL_ON_FAIL: bool = "detail_on_fail";
    /// Attributes of an Access-Accept, separated by semicolons: `Session-Timeout=3600; Class={groups}`.
    RADIUS_REPLY: RadiusReply = "radius_reply";
    /// Space-separated AAGUIDs of FIDO2 authenticators that may be used to log in.
    FIDO2_ALLOWED_AUTHENTICATORS: Text = "fido2_allowed_authenticators";
}
