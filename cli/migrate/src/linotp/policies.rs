//! LinOTP's policies, which Tessera accepts almost unchanged.

mod actions;
pub(super) mod combinations;
mod conditions;

use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::{PolicyFields, Scope};
use tessera_core::record::{PolicyV1, ResolverKind};

use self::actions::Actions;
use super::admin_names::AdminNames;
use crate::installation::Installation;
use crate::names::{policy_name, split_list};
use crate::plan::{Plan, ResolverDefinition};
use crate::policies::{can_change_verdict, format_action, has_time_window, is_protective};
use crate::report::{Direction, Kind, Logins};

pub(super) fn translate(installation: &Installation, admins: &AdminNames<'_>, plan: &mut Plan) {
    for name in installation.settings_under("Policy.").filter_map(|(key, _)| key.strip_suffix(".scope")) {
        let field = |field: &str| installation.setting(&format!("Policy.{name}.{field}")).unwrap_or_default();
        let entry = plan.report.entry(Kind::Policy, name);
        let Some(scope) = Scope::named(field("scope")) else {
            entry.mark_left_out(format!("Tessera has no scope {}", field("scope")));
            continue;
        };
        let mut record = PolicyV1 {
            active: field("active").into(),
            scope: scope.name().into(),
            action: Box::default(),
            realm: admins.rename_in_realms(field("realm")).into(),
            user: admins.rename_in_users(field("user")).into(),
            client: field("client").into(),
            time: field("time").into(),
        };
        conditions::drop_ignored_exclusions(&mut record, entry);
        let fields = PolicyFields::from_record(&record);
        record.active = if fields.active { "True" } else { "False" }.into();
        if fields.realm.is_empty() && scope.ignores_realm() {
            record.realm = "*".into();
        }
        if fields.active && scope.applies_to_administrators() {
            plan.policies.restricted_scopes.insert(scope);
        }
        let logins = fields.active.then(|| Logins::under_policy(&fields));
        let key = &installation.keys.tokens;
        let actions = actions::translate(scope, field("action"), key, logins.as_ref(), entry).unwrap_or_else(
            |reason| {
                entry.mark_left_out(reason);
                if let Some(logins) = logins.filter(|_| is_protective(scope)) {
                    // The unreadable actions may include an allow list, which also decides other logins.
                    entry.affect(
                        Direction::Either,
                        if scope == Scope::Authorization { Logins::all() } else { logins },
                    );
                }
                let may_authorize =
                    field("action").split(',').any(|item| item.contains("authorize") || item.trim() == "*");
                if fields.active && scope == Scope::Authorization && may_authorize {
                    plan.policies.add_empty_allow_list(name, &policy_name(name), entry);
                }
                Actions::default()
            },
        );
        record.action = actions.text.as_str().into();
        let policy = OldPolicy { name, scope, record, fields, actions };
        policy.add_to(plan);
        policy.report_client_condition(installation, plan);
    }
}

struct OldPolicy<'a> {
    name: &'a str,
    scope: Scope,
    record: PolicyV1,
    fields: PolicyFields,
    actions: Actions,
}

impl OldPolicy<'_> {
    fn add_to(&self, plan: &mut Plan) {
        let added = self.add_record(&policy_name(self.name), self.record.clone(), plan);
        let entry = plan.report.entry(Kind::Policy, self.name);
        if let Err(reason) = &added {
            entry.mark_left_out(reason);
        }
        if !self.fields.active {
            return;
        }
        entry.weakens_security |= entry.is_loss() && entry.affects.is_empty() && is_protective(self.scope);
        if !self.actions.items.iter().any(|(name, _)| can_change_verdict(self.scope, name)) {
            return;
        }
        if added.is_err() {
            entry.affect(Direction::Either, Logins::under_policy(&self.fields));
            if self.has("authorize") {
                plan.policies.add_empty_allow_list(self.name, &policy_name(self.name), entry);
            }
        }
        self.translate_ignored_conditions(plan);
        self.report_user_conditions(plan);
        self.report_actions(plan);
    }

    /// The old server still applies a policy that is left out, so this looks at all of them.
    fn report_client_condition(&self, installation: &Installation, plan: &mut Plan) {
        let decides_logins = self.scope != Scope::Selfservice
            && is_protective(self.scope)
            && (self.actions.items.is_empty()
                || self.actions.items.iter().any(|(name, _)| can_change_verdict(self.scope, name)));
        if self.fields.active && decides_logins && Logins::is_client_condition(&self.fields.client) {
            let mut steps = vec!["add the nodes to the old server's mayOverwriteClient"];
            if !installation.setting("sql_data_model_version").unwrap_or_default().starts_with("2.") {
                steps.push("set GET_CLIENT_ADDRESS_FROM_POST_DATA = True there, which LinOTP's container image turns off");
            }
            plan.report.add_address_rule(self.name, Logins::under_policy(&self.fields), &steps);
        }
    }

    fn report_actions(&self, plan: &mut Plan) {
        let (entry, logins) =
            (plan.report.entry(Kind::Policy, self.name), Logins::under_policy(&self.fields));
        let is_unverified = |url: &str| url.starts_with("https:") && !url.contains("verify_ssl_certificate=");
        for (action, value) in &self.actions.items {
            match (&**action, value) {
                ("forward_server", RawValue::Text(urls)) if urls.split_whitespace().any(is_unverified) => {
                    entry.note("Tessera verifies the certificates of forwarding targets by default");
                    entry.affect(Direction::MayReject, logins.clone());
                }
                ("autosms", _) if !value.is_false() => {
                    entry.note("Tessera accepts the code that autosms sends, which LinOTP 4.0 rejected");
                    entry.affect(
                        Direction::MayAccept,
                        Logins { token_types: vec!["sms".to_owned()], ..logins.clone() },
                    );
                }
                _ => {}
            }
        }
    }

    fn has(&self, action: &str) -> bool {
        self.actions.items.iter().any(|(name, _)| &**name == action)
    }

    fn add_record(&self, name: &str, mut record: PolicyV1, plan: &mut Plan) -> Result<(), String> {
        if record.action.is_empty() {
            return Err("none of the policy's actions is supported".to_owned());
        }
        // The scopes that ignore the realm ignored the time too, so a narrower window would be further from LinOTP.
        if !self.scope.ignores_realm() {
            let time = conditions::translate_time(&record.time)
                .ok_or("the time condition never matched in LinOTP")?;
            if *time != *record.time {
                plan.report
                    .entry(Kind::Policy, self.name)
                    .note(format!("the time condition is now '{time}', as LinOTP read it"));
            }
            record.time = time.into();
        }
        plan.policies.add(self.name, name, record)
    }

    /// Adds a further policy for one action.
    fn add_part(&self, action: &str, record: PolicyV1, plan: &mut Plan) {
        let name = format!("{}_{action}", policy_name(self.name));
        let added = self.add_record(&name, record, plan);
        let entry = plan.report.entry(Kind::Policy, self.name);
        match added {
            Ok(()) => entry.translate_to(name),
            Err(reason) => entry.mark_partial(reason).affect(Direction::Either, Logins::all()),
        };
    }

    /// LinOTP ignores the time or the realm for some actions. Those that waive a factor keep the condition anyway.
    fn translate_ignored_conditions(&self, plan: &mut Plan) {
        let logins = Logins::under_policy(&self.fields);
        let (has_time, has_realm) = (has_time_window(&self.fields.time), !logins.realms.is_empty());
        for (action, value) in &self.actions.items {
            let mut part = PolicyV1 { action: format_action(action, value).into(), ..self.record.clone() };
            let entry = plan.report.entry(Kind::Policy, self.name);
            let note = |condition: &str| format!("LinOTP ignored the {condition} condition for {action}");
            match &**action {
                "passOnNoToken" | "trigger_sms" if has_time && !value.is_false() => {
                    entry.note(note("time")).affect(Direction::MayReject, logins.clone());
                }
                "mfa_passOnNoToken" if has_realm => {
                    entry
                        .note(note("realm"))
                        .affect(Direction::MayReject, Logins { realms: Vec::new(), ..logins.clone() });
                }
                "serial" | "autosms" | "autoassignment" | "autoenrollment" | "passOnNoToken" if has_time => {
                    entry.note(note("time"));
                    part.time = Box::default();
                    self.add_part(action, part, plan);
                }
                "sms_dynamic_mobile_number" | "voice_dynamic_mobile_number" | "dynamic_email_address"
                    if has_realm =>
                {
                    entry.note(note("realm"));
                    part.realm = "*".into();
                    self.add_part(action, part, plan);
                }
                _ => {}
            }
        }
    }

    fn report_user_conditions(&self, plan: &mut Plan) {
        let sees_only_login = self.has("authorize") || self.has("setrealm");
        let has_ldap = plan.resolvers.iter().any(|resolver| {
            matches!(resolver.definition, ResolverDefinition::External { kind: ResolverKind::Ldap, .. })
        });
        let entry = plan.report.entry(Kind::Policy, self.name);
        if has_ldap && self.fields.user.contains("#userid") {
            entry.note("for LDAP users, #userid now compares the attribute uid instead of the user ID");
            entry.affect(Direction::Either, Logins::under_policy(&self.fields));
        }
        for condition in split_list(&self.fields.user) {
            let selector = condition.split('#').next().unwrap_or(condition).trim_end();
            let mut logins = Logins::under_policy(&self.fields);
            if sees_only_login && condition.contains(['@', '#']) && !selector.ends_with(':') {
                entry.note(format!(
                    "for authorize and setrealm, LinOTP compared '{condition}' with the login name only"
                ));
                entry.affect(Direction::Either, logins);
            } else if let Some((_, domain)) = selector.rsplit_once('@')
                && !selector.contains('*')
                && !plan.realms.contains_key(&domain.to_lowercase())
            {
                logins.users = vec![selector.trim_start_matches(['!', '-']).to_owned()];
                entry.note(format!(
                    "LinOTP read {domain} as a realm, but in Tessera it can be part of the login name"
                ));
                entry.affect(Direction::Either, logins);
            }
        }
    }
}
