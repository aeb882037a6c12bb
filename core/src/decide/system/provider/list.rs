//! Lists all providers for the admin UI.

use super::{ProviderView, provider_view};
use crate::context::{Context, Request};
use crate::decide::messages::compose::providers_in_policy;
use crate::decision::Stop;
use crate::policy::catalogue::access::SystemRight;
use crate::record::Channel;
use crate::user::{PolicyName, ProviderName};

/// Lists all providers by type, in the order they are tried: the default, those used by policies, then the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListProviders;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedProvider {
    pub channel: Channel,
    pub name: ProviderName,
    pub view: ProviderView,
    /// Active policies that reference the provider and so prevent its deletion.
    pub used_by: Vec<ProviderUsage>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderUsage {
    pub policy: PolicyName,
    /// The provider that is tried before this one.
    pub predecessor: Option<ProviderName>,
}

impl Request for ListProviders {
    type Reply = Vec<ListedProvider>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let configuration = cx.view.configuration();
        let mut listed = Vec::with_capacity(configuration.providers.len());
        for ((channel, name), provider) in &configuration.providers {
            let view = provider_view(cx, *channel, name, provider)?;
            let (mut used_by, mut first) = (Vec::new(), usize::MAX);
            for policy in configuration.policies.active() {
                let chain = providers_in_policy(policy, *channel);
                let Some(index) = chain.iter().position(|other| *other == name.as_str()) else { continue };
                let after = index.checked_sub(1).and_then(|before| chain.get(before).copied());
                used_by.push(ProviderUsage {
                    policy: policy.name.clone(),
                    predecessor: after.map(ProviderName::from),
                });
                first = first.min(index);
            }
            let order = (*channel, !view.is_default, first);
            listed.push((order, ListedProvider { channel: *channel, name: name.clone(), view, used_by }));
        }
        // The sort is stable, so ties stay ordered by name.
        listed.sort_by_key(|(order, _)| *order);
        cx.audit.success = true;
        Ok(listed.into_iter().map(|(_, provider)| provider).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_policy;
    use crate::decide::system::provider::{ProviderParams, SetProvider};
    use crate::decide::test_state::TestState;

    #[test]
    fn providers_are_listed_in_failover_order() {
        let mut state = TestState::with_users();
        for (channel, name, class) in [
            ("email", "post", "SMTPEmailProvider"),
            ("sms", "main", "HttpSMSProvider"),
            ("sms", "a", "HttpSMSProvider"),
            ("sms", "b", "HttpSMSProvider"),
            ("sms", "c", "HttpSMSProvider"),
        ] {
            let named =
                ProviderParams { channel: Some(channel.into()), name: Some(name.into()), managed: None };
            let (class, timeout) = (Some(class.to_owned()), Some("5".to_owned()));
            state.run(&SetProvider { params: named, class, timeout, config: None, default: false }).unwrap();
        }
        add_policy(&mut state, "texts", "authentication", "sms_provider=c b", "*");
        let listed = state.run(&ListProviders).unwrap();
        let names: Vec<&str> = listed.iter().map(|provider| provider.name.as_str()).collect();
        assert_eq!(names, ["main", "c", "b", "a", "post"]);
        let defaults: Vec<bool> = listed.iter().map(|provider| provider.view.is_default).collect();
        assert_eq!(defaults, [true, false, false, false, true]);
        let usage = |after: Option<&str>| ProviderUsage {
            policy: "texts".into(),
            predecessor: after.map(ProviderName::from),
        };
        let used_by: Vec<&[ProviderUsage]> =
            listed.iter().map(|provider| provider.used_by.as_slice()).collect();
        assert_eq!(used_by, [&[][..], &[usage(None)], &[usage(Some("c"))], &[], &[]]);
    }
}
