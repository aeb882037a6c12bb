//! Fuzz targets for SCIM replies.

use std::collections::BTreeSet;

use tokio::time::Instant;

use super::groups::Group;
use super::listing::Listing;
use super::server::Query;
use super::{DEFAULT_ATTRIBUTES, parse_user};
use crate::fuzz::{Target, json};
use crate::resolver::http::attributes::{AttributeMap, attribute, items};

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "scim_user",
        seeds: &[
            br#"{"id":"1","userName":"a","active":false,"groups":[{"value":"g","display":"G"}]}"#,
            br#"{"id":1,"userName":"a","active":"True","name":{"givenName":"A"},"emails":["a","b"]}"#,
            br#"{"id":"1","userName":"a","phoneNumbers":[{"type":"mobile","value":"tel:1"}]}"#,
        ],
        check: scim_user,
    },
    Target {
        name: "scim_pages",
        seeds: &[br#"[{"totalResults":2,"Resources":[{"id":0,"members":[{"value":"u"}]}]},
                {"Resources":[{"id":1}]}]"#],
        check: scim_pages,
    },
];

fn scim_user(input: &[u8]) -> Option<()> {
    let resource = json(input)?;
    let user = parse_user(&AttributeMap::parse(DEFAULT_ATTRIBUTES.into()).ok()?, &resource).ok()?.entry;
    assert!(!user.login.is_empty());
    let active = attribute(&resource, "active").to_string().to_lowercase();
    assert_eq!(user.account.is_disabled, !["null", "true", "\"true\""].contains(&active.as_str()));
    Some(())
}

/// A complete list has every resource of its pages, none twice, and no fewer than any page announced.
fn scim_pages(input: &[u8]) -> Option<()> {
    let pages = json(input)?;
    let pages = pages.as_array()?;
    let query = Query { endpoint: "Groups", parameters: &[], limit: input.len(), deadline: Instant::now() };
    let mut listing = Listing::expecting(None);
    for page in pages {
        listing.add(query, page, Group::parse).ok()?;
    }
    let ids: BTreeSet<String> = listing.finish(query).ok()?.items.into_iter().map(|group| group.id).collect();
    assert_eq!(ids.len(), pages.iter().map(|page| items(page, "Resources").len()).sum::<usize>());
    assert!(
        pages.iter().all(|page| attribute(page, "totalResults").as_u64() <= u64::try_from(ids.len()).ok())
    );
    Some(())
}
