//! `system/testProvider`: tests a stored or unsaved provider.

use super::{ProviderParams, SetProvider, not_found};
use crate::decide::prelude::*;
use crate::decide::rights::require_system_right;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::decision::facts::ProviderTest;
use crate::message::ProviderRef;
use crate::message::template::{Content, MailText, MessageBody, SmsText, VoiceCallText};

const TEST_OTP: &str = "123456";
const TEST_TEXT: &str = "Message provider test: <otp>";

#[derive(Clone, Debug, Default)]
pub struct TestProvider {
    pub params: ProviderParams,
    /// The recipient of the test message. If `None`, nothing is sent.
    pub to: Option<String>,
}

#[derive(Clone, Debug, Default)]
pub struct TestProviderDraft {
    /// The provider to test. Masked passwords are replaced with the stored ones, as they are when a provider is saved.
    pub provider: SetProvider,
    /// The recipient of the test message. If `None`, nothing is sent.
    pub to: Option<String>,
}

impl Request for TestProvider {
    type Reply = ProviderTest;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ProviderTest, Stop> {
        let (channel, name) = (self.params.channel()?, self.params.name()?);
        if recipient(self.to.as_deref()).is_some() {
            // Require write access, because sending a test message costs money and reaches a real recipient.
            require_system_right(cx, SystemRight::Write)?;
        }
        let configuration = cx.view.configuration();
        let stored = configuration.providers.get(&(channel, name.clone()));
        let definition = stored.cloned().ok_or_else(|| not_found(channel, &name))?;
        test(cx, channel, ProviderRef { name, definition }, self.to.as_deref())
    }
}

impl Request for TestProviderDraft {
    type Reply = ProviderTest;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ProviderTest, Stop> {
        let params = &self.provider.params;
        let (channel, name) = (params.channel()?, params.name()?);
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
    cx.note(&provider_encryption_context(channel, &provider.name));
    let content = recipient(to).map(|to| Box::new(test_message(channel, to)));
    let question = Question::TestProvider { channel, provider, content };
    let test = match cx.ask(question)?.provider_tested()? {
        Availability::Available(test) => test.clone(),
        Availability::Unavailable(outage) => {
            ProviderTest { problem: Some(outage.0), response: String::new() }
        }
    };
    cx.audit.success = test.problem.is_none();
    if let Some(problem) = &test.problem {
        cx.note(problem);
    }
    Ok(test)
}

fn test_message(channel: Channel, to: &str) -> Content {
    let wording = match channel {
        Channel::Push => MessageBody::Push,
        Channel::Sms => MessageBody::Sms(SmsText::new(TEST_TEXT)),
        Channel::Email => MessageBody::Mail(MailText { body: Some(TEST_TEXT.into()), ..MailText::default() }),
        Channel::Voice => MessageBody::Call(VoiceCallText { message: "{otp}".into(), language: None }),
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
    use crate::decide::test_state::TestState;
    use crate::decision::Refusal;
    use crate::secret::Purpose;

    fn http_sms_provider(url: &str, password: &str) -> SetProvider {
        SetProvider {
            params: ProviderParams {
                channel: Some("sms".into()),
                name: Some("gateway".into()),
                managed: None,
            },
            class: Some("HttpSMSProvider".into()),
            timeout: Some("5".into()),
            config: Some(SecretText::new(format!(r#"{{"URL":"{url}","PASSWORD":"{password}"}}"#))),
            default: false,
        }
    }

    fn test_draft(state: &mut TestState, provider: SetProvider) -> Result<ProviderTest, Refusal> {
        state.run(&TestProviderDraft { provider, to: Some(" 555 ".into()) })
    }

    fn last_config(state: &TestState) -> String {
        let Some(Question::TestProvider { provider, content: Some(content), .. }) = state.questions.last()
        else {
            panic!("no provider was tested");
        };
        assert_eq!(content.to, "555");
        let seal_context = provider_encryption_context(Channel::Sms, &provider.name);
        let opened =
            state.keyring.open(Purpose::Provider, &seal_context, &provider.definition.config).unwrap();
        String::from_utf8(opened.to_vec()).unwrap()
    }

    #[test]
    fn draft_is_tested_without_being_stored() {
        let mut state = TestState::new();
        let tested = test_draft(&mut state, http_sms_provider("http://a.example/", "geheim")).unwrap();
        assert_eq!(tested, ProviderTest { problem: None, response: "250 taken".to_owned() });
        assert!(last_config(&state).contains("geheim"));
        let sms = ProviderParams { channel: Some("sms".into()), ..ProviderParams::default() };
        assert!(state.run(&GetProvider(sms)).unwrap().is_empty());
        assert!(!format!("{:?}", state.last_audit()).contains("geheim"));
    }

    #[test]
    fn stored_password_is_reused_only_for_the_same_url() {
        let mut state = TestState::new();
        state.run(&http_sms_provider("http://a.example/", "geheim")).unwrap();
        test_draft(&mut state, http_sms_provider("http://a.example/", "********")).unwrap();
        assert!(last_config(&state).contains("geheim"));
        let elsewhere = test_draft(&mut state, http_sms_provider("http://b.example/", "********"));
        assert!(elsewhere.unwrap_err().to_string().contains("passwords must be entered again"));
    }

    #[test]
    fn provider_timeout_is_reported_as_a_test_failure() {
        let mut state = TestState::new();
        state.failing_providers.insert("gateway");
        let tested = test_draft(&mut state, http_sms_provider("http://a.example/", "geheim")).unwrap();
        assert_eq!(tested.problem.as_deref(), Some("no answer in time"));
        assert!(!state.last_audit().success);
    }
}
