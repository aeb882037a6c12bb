//! The parameters of an LDAP resolver.

use std::collections::BTreeMap;
use std::time::Duration;

use ldap3::parse_filter;
use tessera_core::resolver::ldap_filter::check_depth;
use tessera_core::secret::SecretText;
use tessera_core::secret::url_password::with_masked_password;

use super::super::definition::{Definition, DefinitionError};
use super::entry::Entry;
use super::filter::{Filters, LOGIN_PLACEHOLDER, strip_whitespace};
use super::{account, ad_account, password_policy};

/// Used when the configured timeout is unlimited, so that a dead server cannot block a request forever.
const TIMEOUT_MAX: Duration = Duration::from_secs(30);

/// The attribute that lists a user's groups, in Active Directory and with OpenLDAP's `memberof` overlay.
pub(super) const MEMBER_OF: &str = "memberOf";
/// The relative ID of a user's primary group in Active Directory.
pub(super) const PRIMARY_GROUP_ATTR: &str = "primaryGroupID";
/// The primary group of a `posixAccount`, and the number of a `posixGroup` (RFC 2307).
pub(super) const GID_ATTR: &str = "gidNumber";
pub(super) const UID_ATTR: &str = "uid";
pub(super) const SID_ATTR: &str = "objectSid";
/// Attributes that contain passwords or password hashes.
const SECRET_ATTRS: [&str; 6] =
    ["userPassword", "unicodePwd", "ntPwdHistory", "lmPwdHistory", "sambaNTPassword", "sambaLMPassword"];

/// The attribute that serves as a user's permanent ID.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum UidType {
    Dn,
    /// Active Directory's binary `objectGUID`, as 32 hex digits.
    ObjectGuid,
    /// Any other attribute.
    Attribute(String),
}

impl UidType {
    pub(super) fn attribute(&self) -> Option<&str> {
        match self {
            Self::Dn => None,
            Self::ObjectGuid => Some("objectGUID"),
            Self::Attribute(name) => Some(name),
        }
    }

    pub(super) fn read(&self, entry: &Entry) -> Option<String> {
        self.attribute().map_or_else(|| Some(entry.dn.clone()), |name| entry.first_value(name))
    }
}

/// A parsed and validated LDAP resolver definition. `Debug` omits the password.
#[derive(Clone, Debug)]
pub(super) struct LdapConfig {
    pub(super) name: String,
    /// The servers, in the order they are tried.
    pub(super) uris: Vec<String>,
    pub(super) base_dn: String,
    /// The service account for lookups; empty for anonymous.
    pub(super) bind_dn: String,
    pub(super) bind_password: SecretText,
    pub(super) login_attribute: String,
    pub(super) filters: Filters,
    /// Maps LinOTP field names to LDAP attributes.
    pub(super) attributes: BTreeMap<String, String>,
    /// Attributes that policies refer to by their LDAP names.
    pub(super) policy_attributes: Vec<String>,
    /// The attribute names that policies use for group membership.
    pub(super) groups: Vec<String>,
    pub(super) uid: UidType,
    /// Whether the definition names an attribute that is specific to Active Directory.
    pub(super) has_ad_attributes: bool,
    /// Whether the server is an AD proxy, which does not support `<guid=…>`.
    pub(super) proxy: bool,
    /// Whether connections to `ldap://` servers are upgraded to TLS.
    pub(super) start_tls: bool,
    pub(super) verify_certificates: bool,
    /// The trusted CAs in PEM format. If empty, the system trust store is used.
    pub(super) ca: String,
    pub(super) connect_timeout: Duration,
    pub(super) response_timeout: Duration,
    /// Number of entries requested by the resolver test; 0 for no limit.
    pub(super) size_limit: i32,
}

impl LdapConfig {
    pub(super) fn read(definition: &Definition<'_>) -> Result<Self, DefinitionError> {
        let login_attribute = definition.required("LOGINNAMEATTRIBUTE")?.to_owned();
        let (connect_timeout, response_timeout) = parse_timeouts(definition.text("TIMEOUT"))?;
        let fields = attributes(definition.required("USERINFO")?)?;
        let (policy_fields, groups) = policy_attributes(definition.attributes(), &fields);
        let config = Self {
            name: definition.name().to_owned(),
            uris: parse_uris(definition.required("LDAPURI")?)?,
            base_dn: definition.required("LDAPBASE")?.to_owned(),
            bind_dn: definition.text("BINDDN").to_owned(),
            bind_password: definition.secret("BINDPW")?,
            filters: filters(definition, &login_attribute)?,
            attributes: fields,
            policy_attributes: policy_fields,
            groups,
            login_attribute,
            uid: match definition.text("UIDTYPE") {
                "" => UidType::Dn,
                text if text.eq_ignore_ascii_case("DN") => UidType::Dn,
                text if text.eq_ignore_ascii_case("objectGUID") => UidType::ObjectGuid,
                text => UidType::Attribute(text.to_owned()),
            },
            has_ad_attributes: definition.has_ad_attributes(),
            proxy: definition.flag("PROXY"),
            start_tls: definition.flag("EnforceTLS"),
            verify_certificates: definition.flag("only_trusted_certs"),
            ca: definition.text("CACERTIFICATE").to_owned(),
            connect_timeout,
            response_timeout,
            size_limit: definition.limit("SIZELIMIT")?,
        };
        if !config.bind_dn.is_empty() && config.bind_password.expose().is_empty() {
            // The server would treat a DN without a password as an anonymous bind (RFC 4513, 5.1.2).
            let problem = "BINDDN requires BINDPW; leave both empty for an anonymous bind";
            return Err(DefinitionError::invalid("BINDPW", problem));
        }
        Ok(config)
    }

    /// Returns whether any server is reached over TLS.
    pub(super) fn uses_tls(&self) -> bool {
        self.start_tls || self.uris.iter().any(|uri| uri.starts_with("ldaps://"))
    }

    /// Returns whether this is Active Directory, which can resolve nested groups.
    pub(super) fn is_active_directory(&self) -> bool {
        self.filters.active_directory || self.uid == UidType::ObjectGuid
    }

    /// Returns the attributes to request when looking up a single user, including those that policies need.
    pub(super) fn lookup_attributes(&self, with_groups: bool) -> Vec<String> {
        let mut requested = self.base_attributes();
        requested.extend(self.policy_attributes.iter().cloned());
        if self.has_ad_attributes {
            requested.extend(ad_account::LOOKUP_ATTRS.map(str::to_owned));
            if with_groups || !self.groups.is_empty() {
                requested.extend([PRIMARY_GROUP_ATTR, SID_ATTR].map(str::to_owned));
            }
        } else {
            requested.extend(password_policy::USER_ATTRS.map(str::to_owned));
        }
        if with_groups {
            requested.extend([MEMBER_OF, GID_ATTR, UID_ATTR].map(str::to_owned));
        }
        requested.sort_unstable();
        requested.dedup();
        requested
    }

    /// Returns the attributes requested in every search.
    pub(super) fn base_attributes(&self) -> Vec<String> {
        let mut requested: Vec<String> = self.attributes.values().cloned().collect();
        requested.push(self.login_attribute.clone());
        requested.extend(account::attributes().map(str::to_owned));
        if self.has_ad_attributes {
            requested.extend(ad_account::LISTING_ATTRS.map(str::to_owned));
        }
        requested.extend(self.uid.attribute().map(str::to_owned));
        requested.sort_unstable();
        requested.dedup();
        requested
    }
}

fn parse_uris(text: &str) -> Result<Vec<String>, DefinitionError> {
    let uris: Vec<String> =
        text.split(',').map(str::trim).filter(|uri| !uri.is_empty()).map(str::to_owned).collect();
    for uri in &uris {
        let host = uri.strip_prefix("ldap://").or_else(|| uri.strip_prefix("ldaps://"));
        let host = host.map(|rest| rest.split(['/', ':']).next().unwrap_or_default());
        if host.is_none_or(str::is_empty) || uri.contains(['@', '?', ' ']) {
            let masked_uri = with_masked_password(uri).unwrap_or_else(|| uri.clone());
            let problem =
                format!("'{masked_uri}' is not an LDAP URI; expected ldap://host:port or ldaps://host:port");
            return Err(DefinitionError::invalid("LDAPURI", problem));
        }
    }
    Ok(uris)
}

fn filters(definition: &Definition<'_>, login_attribute: &str) -> Result<Filters, DefinitionError> {
    let user = strip_whitespace(definition.required("LDAPFILTER")?);
    let list = strip_whitespace(definition.required("LDAPSEARCHFILTER")?);
    if !user.contains(LOGIN_PLACEHOLDER) {
        // Without the placeholder, every login name would match the same user.
        let problem = format!("the login placeholder {LOGIN_PLACEHOLDER} is missing");
        return Err(DefinitionError::invalid("LDAPFILTER", problem));
    }
    let active_directory = [login_attribute, &user, &list].iter().any(|text| text.contains("sAMAccountName"));
    let filters = Filters { user, list, active_directory };
    for (parameter, filled) in
        [("LDAPFILTER", filters.for_login("login")), ("LDAPSEARCHFILTER", filters.list_filter(""))]
    {
        // A stored definition may never have been checked.
        check_depth(definition.text(parameter))
            .map_err(|problem| DefinitionError::invalid(parameter, problem))?;
        parse_filter(&filled).map_err(|()| {
            DefinitionError::invalid(parameter, format!("{filled} is not a valid LDAP filter"))
        })?;
    }
    Ok(filters)
}

fn attributes(text: &str) -> Result<BTreeMap<String, String>, DefinitionError> {
    let example = "expected a JSON object such as {\"username\": \"uid\", \"email\": \"mail\"}";
    let mut map: BTreeMap<String, String> =
        serde_json::from_str(text).map_err(|_| DefinitionError::invalid("USERINFO", example))?;
    map.retain(|field, attribute| !field.is_empty() && !attribute.trim().is_empty());
    if !map.values().all(|name| is_attribute_name(name)) {
        return Err(DefinitionError::invalid("USERINFO", "invalid LDAP attribute name"));
    }
    Ok(map)
}

/// Returns the extra attributes that policies use, and the attribute names by which policies refer to group membership.
/// A policy condition may refer to a field or an LDAP attribute, but never to a password.
fn policy_attributes(names: &[Box<str>], fields: &BTreeMap<String, String>) -> (Vec<String>, Vec<String>) {
    let is_readable = |name: &str| {
        is_attribute_name(name) && !SECRET_ATTRS.iter().any(|secret| name.eq_ignore_ascii_case(secret))
    };
    let unmapped = names.iter().filter(|name| !fields.contains_key(&***name) && is_readable(name));
    let is_group = |name: &str| fields.get(name).map_or(name, String::as_str).eq_ignore_ascii_case(MEMBER_OF);
    let groups = names.iter().filter(|name| is_group(name));
    (unmapped.map(ToString::to_string).collect(), groups.map(ToString::to_string).collect())
}

fn is_attribute_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-.;_".contains(&b))
}

/// Parses timeouts in seconds, given as `connect` or `connect;response`. Values of zero or less select `TIMEOUT_MAX`.
fn parse_timeouts(text: &str) -> Result<(Duration, Duration), DefinitionError> {
    let parse = |part: &str| match part.trim() {
        "" => Some(TIMEOUT_MAX),
        part => {
            let seconds: f64 = part.parse().ok().filter(|seconds: &f64| seconds.is_finite())?;
            let limit = Duration::try_from_secs_f64(seconds).unwrap_or_default();
            Some(if limit.is_zero() { TIMEOUT_MAX } else { limit.min(TIMEOUT_MAX) })
        }
    };
    let (connect, response) = text.split_once(';').unwrap_or((text, ""));
    parse(connect).zip(parse(response)).ok_or_else(|| {
        DefinitionError::invalid("TIMEOUT", format!("'{text}': expected seconds, such as 5 or 5;10"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_parsed_and_capped() {
        let seconds = Duration::from_secs;
        for (text, expected) in [
            ("5", Some((seconds(5), seconds(30)))),
            ("1.5;10", Some((Duration::from_millis(1500), seconds(10)))),
            ("", Some((seconds(30), seconds(30)))),
            ("-1", Some((seconds(30), seconds(30)))),
            ("0;0", Some((seconds(30), seconds(30)))),
            ("100;1e300", Some((seconds(30), seconds(30)))),
            ("five", None),
            ("5;x", None),
            ("NaN", None),
        ] {
            assert_eq!(parse_timeouts(text).ok(), expected, "{text}");
        }
    }

    #[test]
    fn servers_are_a_list_of_ldap_uris() {
        let read = |text: &str| parse_uris(text).ok();
        let pair = vec!["ldap://a".to_owned(), "ldaps://b.example:1636".to_owned()];
        assert_eq!(read(" ldap://a , ldaps://b.example:1636,"), Some(pair));
        for bad in ["http://a", "a", "ldap://", "ldap:///", "ldap://:389", "ldap://a, b", "ldap://u:p@a"] {
            assert_eq!(read(bad), None, "{bad}");
        }
        let problem = parse_uris("ldap://me:geheim@a").unwrap_err().to_string();
        assert!(!problem.contains("geheim"), "{problem}");
    }
}
