//! In privacyIDEA, a flag on the token decides whether its phone number or e-mail address comes from the resolver. In
//! Tessera, a policy for the token's owner decides this, so this module generates such policies.

use tessera_client::migration::MigratedToken;
use tessera_core::policy::Scope;

use crate::database::is_true;
use crate::plan::Plan;
use crate::policies::global_policy;
use crate::report::Kind;

/// Keeps the user column below the server's size limit.
const USERS_PER_POLICY: usize = 200;

pub(super) fn add_policies(plan: &mut Plan) {
    for (token_type, flag, action) in [
        ("sms", "dynamic_phone", "sms_dynamic_mobile_number"),
        ("email", "dynamic_email", "dynamic_email_address"),
    ] {
        let is_dynamic = |token: &&MigratedToken| {
            token.info.get(flag).and_then(|value| value.as_str()).is_some_and(is_true)
        };
        let (dynamic, fixed): (Vec<_>, Vec<_>) =
            plan.tokens.iter().filter(|token| token.token_type == token_type).partition(is_dynamic);
        let owners = dynamic.iter().filter_map(|token| token.owner.as_ref());
        let mut users: Vec<String> =
            owners.map(|owner| format!("{}:#userid == {}", owner.resolver, owner.user_id)).collect();
        users.sort();
        if fixed.is_empty() && !users.is_empty() {
            users = vec!["*".to_owned()];
        }
        for (index, users) in users.chunks(USERS_PER_POLICY).enumerate() {
            let name = format!("{action}_{}", index + 1);
            let entry = plan.report.entry(Kind::Policy, &name);
            match plan.policies.add(
                &name,
                &name,
                global_policy(Scope::Authentication, action, &users.join(", ")),
            ) {
                Ok(()) => {
                    entry.translate_to(&name).note(format!("added for the owners of tokens with {flag}"))
                }
                Err(reason) => entry.mark_left_out(reason),
            };
        }
    }
}
