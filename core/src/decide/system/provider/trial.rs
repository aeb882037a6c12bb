//! `system/testProvider`: tests a stored or unsaved provider.

use std::sync::Arc;

use super::{Named, SetProvider};
use crate::context::{Context, Request};
use crate::decide::rights::require_system;
use crate::decision::{Refusal, Stop};
use crate::facts::{ProviderTest, Question};
use crate::message::ProviderRef;
use crate::message::text::{CallText, Content, MailText, SmsText, Wording};
use crate::policy::catalogue::access::SystemRight;
use crate::record::Channel;
use crate::sealed_places::provider_place;
use crate::secret::SecretText;

/// The placeholder OTP in test messages.
const TEST_OTP: &str = "123456";
const TEST_TEXT: &str = "Test of the message provider: <otp>";

/// Tests a provider.
#[derive(Clone, Debug, Default)]
pub struct TestProvider {
    /// `type` and `name`.
    pub named: Named,
    /// The recipient of the test message. If `None`, nothing is sent.
    pub to: Option<String>,
}

/// Tests a definition without storing it.
#[derive(Clone, Debug, Default)]
pub struct TryProvider {
    /// Masked passwords are restored just as when saving.
    pub provider: SetProvider,
    /// The recipient of the test message. If `None`, nothing is sent.
    pub to: Option<String>,
}

impl Request for TestProvider {
    type Reply = ProviderTest;
    const RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const SLOW: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ProviderTest, Stop> {
        let (channel, name) = (self.named.channel()?, self.named.name()?);
        if recipient(self.to.as_deref()).is_some() {
            // A test costs money and may disturb people.
            require_system(cx, SystemRight::Write)?;
        }
        let configuration = cx.view.configuration();
        let Some(definition) = configuration.providers.get(&(channel, name.clone())).cloned() else {
            return Err(Refusal::Other(format!("there is no {} provider {name}", channel.name())).into());
        };
        test(cx, channel, ProviderRef { name, definition }, self.to.as_deref())
    }
}

impl Request for TryProvider {
    type Reply = ProviderTest;
    const RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const SLOW: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ProviderTest, Stop> {
        let named = &self.provider.named;
        let (channel, name) = (named.channel()?, named.name()?);
        let definition = Arc::new(self.provider.definition(cx)?);
        test(cx, channel, ProviderRef { name, definition }, self.to.as_deref())
    }
}

fn recipient(to: Option<&str>) -> Option<&str> {
    to.map(str::trim).filter(|to| !to.is_empty())
}

fn test(
    cx: &mut Context<'_>,
    channel: Channel,
    provider: ProviderRef,
    to: Option<&str>,
) -> Result<ProviderTest, Stop> {
    cx.note(&provider_place(channel, &provider.name));
    let content = recipient(to).map(|to| Box::new(test_message(channel, to)));
    let question = Question::TestProvider { channel, provider, content };
    let test = match cx.ask(question)?.provider_tested()? {
        Ok(test) => test.clone(),
        Err(problem) => ProviderTest { problem: Some(problem.to_owned()), said: String::new() },
    };
    cx.audit.success = test.problem.is_none();
    if let Some(problem) = &test.problem {
        cx.note(problem);
    }
    Ok(test)
}

fn test_message(channel: Channel, to: &str) -> Content {
    let wording = match channel {
        Channel::Sms | Channel::Push => Wording::Sms(SmsText::new(TEST_TEXT)),
        Channel::Email => Wording::Mail(MailText { body: Some(TEST_TEXT.into()), ..MailText::default() }),
        Channel::Voice => Wording::Call(CallText { message: "{otp}".into(), language: None }),
    };
    Content {
        to: to.to_owned(),
        otp: SecretText::from(TEST_OTP),
        serial: "test".to_owned(),
        transaction: "test".to_owned(),
        wording,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::system::provider::GetProvider;
    use crate::secret::Purpose;
    use crate::test_state::TestState;

    fn gateway(url: &str, password: &str) -> SetProvider {
        SetProvider {
            named: Named { channel: Some("sms".into()), name: Some("gateway".into()), managed: None },
            class: Some("HttpSMSProvider".into()),
            timeout: Some("5".into()),
            config: Some(SecretText::new(format!(r#"{{"URL":"{url}","PASSWORD":"{password}"}}"#))),
            default: false,
        }
    }

    fn tried(state: &mut TestState, provider: SetProvider) -> Result<ProviderTest, Refusal> {
        state.run(&TryProvider { provider, to: Some(" 555 ".into()) })
    }

    /// Returns the configuration passed to the last provider test.
    fn last_config(state: &TestState) -> String {
        let Some(Question::TestProvider { provider, content: Some(content), .. }) = state.asked.last() else {
            panic!("no provider was tested");
        };
        assert_eq!(content.to, "555");
        let place = provider_place(Channel::Sms, &provider.name);
        let opened = state.keyring.open(Purpose::Provider, &place, &provider.definition.config).unwrap();
        String::from_utf8(opened.to_vec()).unwrap()
    }

    #[test]
    fn a_definition_is_tried_and_not_stored() {
        let mut state = TestState::new();
        let tested = tried(&mut state, gateway("http://a.example/", "geheim")).unwrap();
        assert_eq!(tested, ProviderTest { problem: None, said: "250 taken".to_owned() });
        assert!(last_config(&state).contains("geheim"));
        let sms = Named { channel: Some("sms".into()), ..Named::default() };
        assert!(state.run(&GetProvider(sms)).unwrap().is_empty());
        assert!(!format!("{:?}", state.last_audit()).contains("geheim"));
    }

    #[test]
    fn a_change_is_tried_with_the_stored_password_at_the_same_place_only() {
        let mut state = TestState::new();
        state.run(&gateway("http://a.example/", "geheim")).unwrap();
        tried(&mut state, gateway("http://a.example/", "********")).unwrap();
        assert!(last_config(&state).contains("geheim"));
        let elsewhere = tried(&mut state, gateway("http://b.example/", "********"));
        assert!(elsewhere.unwrap_err().to_string().contains("passwords must be entered again"));
    }

    #[test]
    fn a_silent_provider_is_a_problem_and_no_refusal() {
        let mut state = TestState::new();
        state.silent.insert("gateway");
        let tested = tried(&mut state, gateway("http://a.example/", "geheim")).unwrap();
        assert_eq!(tested.problem.as_deref(), Some("no answer in time"));
        assert!(!state.last_audit().success);
    }
}
