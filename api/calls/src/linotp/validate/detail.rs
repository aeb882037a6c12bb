//! The `detail` object that policies add to a login reply.

use std::collections::BTreeMap;

use tessera_core::decide::login::detail::{LoginDetail, SuccessDetail};
use tessera_core::decide::login::offline::OfflineData;
use tessera_core::decide::login::validate::Verdict;

use crate::prelude::*;

/// The value of a `detail` field.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Member {
    Json(Value),
    /// The user's attributes from the resolver. `Members` is used because a generic JSON value would not preserve their
    /// order.
    User(Members<Option<String>>),
}

/// Returns the extra fields of a successful login: offline data and a warning for the user.
pub(super) fn verdict_fields(verdict: &Verdict) -> Vec<(String, Value)> {
    let mut entries = Vec::new();
    entries.extend(verdict.offline.as_ref().map(|offline| {
        let OfflineData { serial, token_type, info } = offline;
        let data = json!({ "serial": serial.as_str(), "type": token_type, "offline_info": info });
        ("offline".to_owned(), data)
    }));
    entries.extend(verdict.warning.as_ref().map(|warning| ("warning".to_owned(), json!(warning))));
    entries
}

/// Returns the `detail` fields, starting with the fields from the verdict itself. Returns `None` if there is nothing
/// but `auth_info`.
pub(super) fn from_verdict(verdict: &Verdict) -> Option<Members<Member>> {
    let mut entries = verdict_fields(verdict);
    if verdict.detail.is_none() && entries.is_empty() {
        return None;
    }
    entries.extend(verdict.auth_info.as_ref().map(|info| ("auth_info".to_owned(), json!(info))));
    Some(merge_fields(entries, verdict.detail.as_ref()))
}

/// LinOTP's order of user attributes. Any others follow.
const ATTRIBUTE_ORDER: [&str; 8] =
    ["username", "userid", "description", "email", "givenname", "surname", "phone", "mobile"];

fn ordered_attributes(user: &BTreeMap<String, Option<String>>) -> Member {
    let mut members: Vec<(String, Option<String>)> = user.clone().into_iter().collect();
    members.sort_by_key(|(name, _)| {
        ATTRIBUTE_ORDER.iter().position(|known| known == name).unwrap_or(ATTRIBUTE_ORDER.len())
    });
    Member::User(Members(members))
}

pub(super) fn fields<const N: usize>(members: [(&str, Value); N]) -> Vec<(String, Value)> {
    members.map(|(name, value)| (name.to_owned(), value)).to_vec()
}

/// Merges the endpoint's fields with those added by policies. Policy fields win on conflict.
pub(super) fn merge_fields(
    own: Vec<(String, Value)>,
    policy_detail: Option<&LoginDetail>,
) -> Members<Member> {
    let policy_fields: Vec<(String, Member)> = match policy_detail {
        None => Vec::new(),
        Some(failure @ LoginDetail::Failure(sentence)) => {
            let code = failure.failure_reason().map(|reason| ("reason", reason.code()));
            let fields = std::iter::once(("error", sentence.as_str())).chain(code);
            fields.map(|(name, text)| (name.to_owned(), Member::Json(text.into()))).collect()
        }
        Some(LoginDetail::Remote(text)) => match serde_json::from_str(text) {
            Ok(Value::Object(policy_detail)) => {
                policy_detail.into_iter().map(|(name, value)| (name, Member::Json(value))).collect()
            }
            Ok(_) | Err(_) => Vec::new(),
        },
        Some(LoginDetail::Success(SuccessDetail { realm, user, is_admin, token_type, serial })) => [
            ("realm", Member::Json(json!(realm))),
            ("user", user.as_ref().map_or(Member::Json(Value::Null), ordered_attributes)),
            ("is_linotp_admin", Member::Json(json!(is_admin))),
            ("tokentype", Member::Json(json!(token_type))),
            ("serial", Member::Json(json!(serial))),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .into(),
    };
    let is_kept = |name: &String| policy_fields.iter().all(|(other, _)| other != name);
    let mut members: Vec<(String, Member)> = own
        .into_iter()
        .filter(|(name, _)| is_kept(name))
        .map(|(name, value)| (name, Member::Json(value)))
        .collect();
    members.extend(policy_fields);
    Members(members)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(verdict: &Verdict) -> Value {
        from_verdict(verdict).map_or(Value::Null, |members| json!(members))
    }

    /// Both the policy and the endpoint supply a `user` field.
    #[test]
    fn policy_fields_override_endpoint_fields() {
        let base_fields = || fields([("user", json!("hans")), ("value", json!(true))]);
        assert_eq!(json!(merge_fields(base_fields(), None)), json!({"user": "hans", "value": true}));
        let detail = LoginDetail::Remote("{\"user\":{\"username\":\"hans\"}}".to_owned());
        assert_eq!(
            json!(merge_fields(base_fields(), Some(&detail))),
            json!({"value": true, "user": {"username": "hans"}})
        );
    }

    #[test]
    fn detail_fields_match_linotp() {
        assert_eq!(value(&Verdict::default()), Value::Null);
        let failure = Some(LoginDetail::Failure("wrong otp value".to_owned()));
        assert_eq!(
            value(&Verdict { detail: failure, ..Verdict::default() }),
            json!({"error": "wrong otp value", "reason": "wrong_otp"})
        );
        let user =
            BTreeMap::from([("username".to_owned(), Some("hans".to_owned())), ("email".to_owned(), None)]);
        let success = SuccessDetail {
            realm: Some("r1".to_owned()),
            user: Some(user),
            is_admin: Some(false),
            token_type: None,
            serial: None,
        };
        let verdict = Verdict {
            auth_info: Some(vec![("pin_length".to_owned(), 3)]),
            detail: Some(LoginDetail::Success(success)),
            ..Verdict::default()
        };
        assert_eq!(
            value(&verdict),
            json!({"auth_info": [["pin_length", 3]], "realm": "r1", "user": {"username": "hans", "email": null},
                "is_linotp_admin": false, "tokentype": null, "serial": null})
        );
        let text = serde_json::to_string(&from_verdict(&verdict)).unwrap();
        assert!(text.contains(r#""user":{"username":"hans","email":null}"#), "wrong field order: {text}");
    }
}
