//! Collects the attributes of an Access-Accept from `radius_reply` policies.

use super::authorize::LoginUser;
use crate::algo::radius::PACKET_MAX;
use crate::algo::radius::reply_attribute::ReplyAttribute;
use crate::context::Context;
use crate::decide::policy_lookup::all_values;
use crate::decision::Stop;
use crate::policy::catalogue::authorization::RADIUS_REPLY;

/// Maximum size in bytes of policy-defined attributes. The rest of the packet is reserved for attributes that proxies
/// add.
const ATTRIBUTE_BYTES_MAX: usize = PACKET_MAX - 512;

/// Returns the attributes that policies add to an Access-Accept, or the reason they cannot be sent.
pub(super) fn attributes(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
) -> Result<Result<Vec<(String, String)>, String>, Stop> {
    let mut all: Vec<(ReplyAttribute, String, String)> = Vec::new();
    let mut bytes = 0;
    for template in
        all_values(cx, &RADIUS_REPLY, login_user.policy_subject())?.into_iter().flat_map(|reply| reply.0)
    {
        let attribute = template.attribute;
        let expansion = template.expand(login_user.as_known_user().map(|user| &*user.entry));
        if !expansion.omitted.is_empty() {
            cx.note(&format!(
                "{} omits values that contain a separator: {:?}",
                template.name, expansion.omitted
            ));
        }
        for value in expansion.values {
            if all
                .iter()
                .any(|(sent, _, text)| *sent == attribute && (!attribute.is_repeatable() || *text == value))
            {
                continue;
            }
            match attribute.encode(&value) {
                Ok((_, encoded)) => bytes += 2 + encoded.len(),
                Err(expected) => {
                    return Ok(Err(format!("invalid value for {}: expected {expected}", template.name)));
                }
            }
            if bytes > ATTRIBUTE_BYTES_MAX {
                return Ok(Err(
                    "too large for one packet; filter groups with a pattern such as {groups:vpn-*}"
                        .to_owned(),
                ));
            }
            all.push((attribute, template.name.clone(), value));
        }
    }
    Ok(Ok(all.into_iter().map(|(_, name, value)| (name, value)).collect()))
}
