//! Scope `authorization`: whether an authenticated user is granted access, and which details the client receives.

use super::actions;
use crate::policy::radius_reply::RadiusReply;
use crate::policy::scope::Scope::Authorization;

type Text = Box<str>;

actions! { DEFINITIONS in Authorization;
    /// Once any policy turns this action on, only users who match such a policy may log in. If false, the matching
    /// users may not log in, and others are unaffected.
    AUTHORIZE: bool = "authorize";
    /// Space-separated token types that users may log in with; `*` means all types.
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
    ///
    /// # Details
    ///
    /// `{groups}` sends one attribute with the name of each of the user's groups, including nested ones, and
    /// `{groups:vpn-*}` only those that match. If not all of them can be read, the login is rejected. Any user field or
    /// directory attribute works too, such as `{msRADIUSFramedIPAddress}`, or `{memberOf}` for DNs where names are
    /// ambiguous. An empty field sends nothing.
    ///
    /// `{groups:vpn-*|join=;}` joins the values with a punctuation mark or a space; for a comma, quote the action's
    /// value. A group whose name contains the separator is omitted and named in the audit log, because it would be
    /// read as two groups. Elsewhere, write `;;` for a literal semicolon.
    ///
    /// Names and values follow FreeRADIUS's dictionaries, ignoring case, with an optional tag: `Tunnel-Type:1=VLAN`.
    /// The common attributes of Aruba, Cisco, Fortinet, Juniper, Microsoft, Mikrotik, Palo Alto and Sonicwall are
    /// known by name. Give others by number, such as `62`, `241.5` or `26.VENDOR.TYPE`.
    ///
    /// `Class`, numbered vendor attributes and unknown numbers are text unless you add a type, as in
    /// `26.3076.2:integer=3`: `octets` (hex after `0x`), `short`, `integer`, `integer64`, `ipaddr`, `ipv4prefix`,
    /// `ipv6addr`, `ipv6prefix` or `ifid`. Attributes that carry credentials or control the exchange, such as
    /// `Tunnel-Password` and `State`, cannot be sent.
    RADIUS_REPLY: RadiusReply = "radius_reply";
    /// Space-separated AAGUIDs of FIDO2 authenticators that may be used to log in.
    ///
    /// # Details
    ///
    /// This is checked at every login, including those without a username. AAGUIDs are not verified, so this prevents
    /// mistakes but not deliberate spoofing.
    FIDO2_ALLOWED_AUTHENTICATORS: Text = "fido2_allowed_authenticators";
    /// Among the matching policies that have a priority, the lowest number wins, however specific the others are.
    ///
    /// # Details
    ///
    /// See [priorities](policy-matching.md#priorities).
    PRIORITY: i64 = "policy_priority";
}
