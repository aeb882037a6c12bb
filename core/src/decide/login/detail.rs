//! What a reply contains besides the result: the details that `detail_on_success` and `detail_on_fail` allow, or the
//! attributes of an Access-Accept, from the application and from `radius_reply` policies.

use super::authorize::LoginUser;
pub use super::verdict::{LoginDetail, SuccessDetail};
use super::verdict::{UsedToken, Verdict};
use crate::algo::radius::PACKET_MAX;
use crate::algo::radius::reply_attribute::ReplyAttribute;
use crate::configuration::application::Application;
use crate::decide::directory::groups;
use crate::decide::directory::user::{KnownUser, UserResolution};
use crate::decide::policy_lookup::{PolicyTarget, all_values, is_set, resolve_owner};
use crate::decide::prelude::*;
use crate::policy::catalogue::authorization::{DETAIL_ON_FAIL, DETAIL_ON_SUCCESS, RADIUS_REPLY};
use crate::policy::radius_reply::{RadiusReply, Template};

/// Adds the details that policies allow the client to see. If the request has no user, the token's owner is used.
pub(crate) fn add_detail(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
    mut verdict: Verdict,
) -> Result<Verdict, Stop> {
    let used = verdict.token.take();
    let configuration = cx.view.configuration();
    // Details from an upstream server are passed through unchanged.
    if verdict.detail.is_some() || !configuration.policies.has_active_policy(Scope::Authorization) {
        return Ok(verdict);
    }
    let owner = match (&login_user.resolution, &used) {
        (UserResolution::NoUser, Some(used)) => match cx.view.token(&used.serial) {
            Some(token) => resolve_owner(cx, &token)?,
            None => None,
        },
        _ => None,
    };
    let target = owner.as_ref().map_or_else(|| login_user.policy_subject(), PolicyTarget::user);
    if verdict.accepted() && is_set(cx, &DETAIL_ON_SUCCESS, target)? {
        let user = owner.as_ref().or_else(|| login_user.as_known_user());
        verdict.detail = Some(LoginDetail::Success(success_detail(user, used)));
    } else if !verdict.accepted() && is_set(cx, &DETAIL_ON_FAIL, target)? {
        verdict.detail = Some(LoginDetail::Failure(cx.audit.action_detail.to_string()));
    }
    Ok(verdict)
}

fn success_detail(user: Option<&KnownUser>, used: Option<UsedToken>) -> SuccessDetail {
    let non_empty = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
    let realm = |user: &KnownUser| {
        user.realm_in_login.as_ref().filter(|_| used.is_none()).unwrap_or(&user.display_realm).clone()
    };
    SuccessDetail {
        realm: user.map(realm),
        user: user.map(|user| {
            let attributes = user.entry.attributes.iter();
            attributes.map(|(name, value)| (name.clone(), non_empty(value))).collect()
        }),
        is_admin: user.map(KnownUser::is_administrator),
        token_type: used.as_ref().map(|used| used.token_type.stored_name().to_owned()),
        serial: used.map(|used| used.serial.to_string()),
    }
}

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
