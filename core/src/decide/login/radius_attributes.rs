//! Collects the attributes of an Access-Accept from the application and from `radius_reply` policies.

use super::authorize::LoginUser;
use super::verdict::Verdict;
use crate::algo::radius::PACKET_MAX;
use crate::algo::radius::reply_attribute::ReplyAttribute;
use crate::audit::reason::FailureReason;
use crate::configuration::application::Application;
use crate::context::Context;
use crate::decide::directory::groups;
use crate::decide::policy_lookup::all_values;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::policy::catalogue::authorization::RADIUS_REPLY;
use crate::policy::radius_reply::{RadiusReply, Template};

/// Maximum size in bytes of policy-defined attributes. The rest of the packet is reserved for attributes that proxies
/// add.
const ATTRIBUTE_BYTES_MAX: usize = PACKET_MAX - 512;

/// Completes an Access-Accept. Its attributes may restrict the user's access, so it is never sent without them.
pub(super) fn add_attributes(
    cx: &mut Context<'_>,
    user: &LoginUser,
    verdict: Verdict,
) -> Result<Verdict, Stop> {
    if !verdict.accepted() {
        return Ok(verdict);
    }
    Ok(match attributes(cx, user)? {
        Ok(attributes) => Verdict { attributes, ..verdict },
        Err(problem) => {
            cx.audit.success = false;
            cx.audit.action_detail = FailureReason::RadiusReplyInvalid.message_with_value(&problem).into();
            Verdict::default()
        }
    })
}

/// Returns the attributes of an Access-Accept, or the reason they cannot be sent.
fn attributes(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
) -> Result<Result<Vec<(String, String)>, String>, Stop> {
    let mut all: Vec<(ReplyAttribute, String, String)> = Vec::new();
    let mut bytes = 0;
    let application = cx.login.application().cloned();
    let of_application = match application_replies(cx, application.as_deref(), login_user)? {
        Ok(replies) => replies,
        Err(problem) => return Ok(Err(problem)),
    };
    let of_policies = all_values(cx, &RADIUS_REPLY, login_user.policy_subject())?;
    let templates = of_application.into_iter().chain(&of_policies).flat_map(|reply| &reply.0);
    let (user, mut groups) = (login_user.as_known_user(), Vec::new());
    if let Some(user) = user.filter(|_| templates.clone().any(Template::needs_groups)) {
        match groups::groups_of(cx, user)? {
            Availability::Available(own) => groups.extend(own.iter().map(|(_, group)| group.short_name())),
            Availability::Unavailable(outage) => return Ok(Err(outage.0)),
        }
        groups.sort_unstable();
        groups.dedup();
    }
    for template in templates {
        let attribute = template.attribute;
        let expansion = template.expand(user.map(|user| &*user.entry), &groups);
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

fn application_replies<'a>(
    cx: &mut Context<'_>,
    application: Option<&'a Application>,
    login_user: &LoginUser,
) -> Result<Result<Vec<&'a RadiusReply>, String>, Stop> {
    let (Some(application), Some(user)) = (application, login_user.as_known_user()) else {
        return Ok(Ok(Vec::new()));
    };
    let mut replies = Vec::new();
    for (reply, attributes) in application.record.replies.iter().zip(&application.replies) {
        if let Some(group) = &reply.group {
            match groups::is_member(cx, user, std::slice::from_ref(group))? {
                Availability::Available(true) => {}
                Availability::Available(false) if groups::may_hide(cx, &user.owner, &user.entry, group)? => {
                    return Ok(Err(format!("membership in group {} is hidden", group.name)));
                }
                Availability::Available(false) => continue,
                Availability::Unavailable(outage) => return Ok(Err(outage.0)),
            }
        }
        replies.push(attributes.as_ref().map_err(String::clone));
    }
    Ok(replies.into_iter().collect())
}
