//! Fuzz targets for Microsoft Graph's replies and queries.

use reqwest::Url;

use super::attributes::{AttributeMap, attribute};
use super::client::join;
use super::entra::{DEFAULT_ATTRIBUTES, literal, parse_user};
use crate::fuzz::{Target, json, utf8};

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "graph_user",
        seeds: &[
            br#"{"id":"1","userPrincipalName":"a","accountEnabled":true,"businessPhones":["1","2"]}"#,
            br#"{"id":"1","userPrincipalName":"a#EXT#@b","accountEnabled":false,"userType":"Guest"}"#,
        ],
        check: graph_user,
    },
    Target { name: "graph_query", seeds: &[b"o'neil&x=1#/../?@example.com"], check: graph_query },
];

fn graph_user(input: &[u8]) -> Option<()> {
    let resource = json(input)?;
    let user =
        parse_user(&AttributeMap::parse(DEFAULT_ATTRIBUTES.into()).ok()?, false, &resource).ok()?.entry;
    assert!(!user.login.is_empty());
    assert_eq!(attribute(&resource, "accountEnabled").as_bool(), Some(!user.account.is_disabled));
    assert!(user.account.is_excluded_guest || attribute(&resource, "userType") != "Guest");
    Some(())
}

/// A login stays one string in one parameter.
fn graph_query(input: &[u8]) -> Option<()> {
    let value = literal(utf8(input)?);
    assert!(!value.get(1..value.len() - 1)?.replace("''", "").contains('\''));
    let url = join(&Url::parse("https://graph.example/v1.0").ok()?, &["users"], &[("$filter", &value)]);
    assert_eq!(Vec::from_iter(url.query_pairs().into_owned()), [("$filter".to_owned(), value)]);
    Some(())
}
