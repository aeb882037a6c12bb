//! Message delivery by SMS, e-mail and voice call.
//!
//! The core chooses the providers and the message content. This module tries the providers in order until one is
//! reachable. There is one file per protocol.

mod device;
mod digest_auth;
mod http;
mod mail;
mod mail_template;
mod mime;
mod settings;
mod smpp;

use std::path::PathBuf;
use std::time::Duration;

use tessera_core::decide::messages::outbox::DELIVERY_SECONDS;
use tessera_core::facts::ProviderTest;
use tessera_core::message::failover::{Failover, NextStep, SendOutcome};
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::message::template::{Content, MessageBody, MessageValues};
use tessera_core::message::{OutgoingMessage, ProviderRef};
use tessera_core::record::Channel;
use tessera_core::secret::{Keyring, SecretText};
use tokio::time::{Instant, timeout, timeout_at};

use self::settings::Settings;
use crate::backoff::Backoff;

/// Maximum length, in characters, of the reply shown when testing a provider.
const REPLY_CHARS_MAX: usize = 2000;

/// A provider did not accept a message. The error text never contains the message or a password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProviderError {
    /// The provider is unreachable, so another one may be tried.
    #[error("{0}")]
    Unavailable(String),
    /// The provider is busy. Another one may be tried, but this one stays available for later messages.
    #[error("{0}")]
    Busy(String),
    /// The provider rejected the message, or its settings are invalid.
    #[error("{0}")]
    Refused(String),
    /// The provider rejected the message. Its reply may echo the message, so it is shown only in provider tests.
    #[error("{problem}")]
    ErrorReply { problem: String, reply: String },
}

fn refused(problem: impl std::fmt::Display) -> ProviderError {
    ProviderError::Refused(problem.to_string())
}

/// The error that is logged when a message cannot be delivered.
#[derive(Debug, thiserror::Error)]
pub enum DeliveryError {
    /// A provider was reachable but rejected the message.
    #[error("provider {name} did not accept the message: {problem}")]
    Refused { name: String, problem: String },
    #[error("no {channel} provider is reachable{last}")]
    NoneReachable {
        channel: &'static str,
        /// The error from the last provider tried.
        last: String,
    },
}

/// Delivers messages and tracks temporarily blocked providers.
#[derive(Debug)]
pub(crate) struct Messenger {
    /// Base directory for relative file names.
    root_dir: PathBuf,
    template_dir: Option<PathBuf>,
    backoff: Backoff,
    smpp_sessions: smpp::Sessions,
}

impl Messenger {
    /// Returns the number of currently blocked providers.
    pub(crate) fn blocked_count(&self, now: std::time::Instant) -> usize {
        self.backoff.count(now)
    }

    pub(crate) fn new(root_dir: PathBuf, templates: Option<PathBuf>) -> Self {
        Self {
            root_dir,
            template_dir: templates,
            backoff: Backoff::default(),
            smpp_sessions: smpp::Sessions::default(),
        }
    }

    /// Tries the message's providers until one accepts it, for at most [`DELIVERY_SECONDS`].
    pub(crate) async fn deliver(
        &self,
        message: &OutgoingMessage,
        keyring: &Keyring,
    ) -> Result<(), DeliveryError> {
        let deadline = Instant::now() + Duration::from_secs(DELIVERY_SECONDS);
        let mut route =
            Failover::new(message.providers.iter().map(|provider| provider.name.clone()).collect());
        // Only SMS can have several providers. If there is just one, it is tried even after recent failures.
        let no_backoff = Backoff::default();
        let backoff = if message.channel == Channel::Sms { &self.backoff } else { &no_backoff };
        let mut next = backoff.with_state(now(), |state, now| route.begin(state, now));
        let mut last_error = String::new();
        let mut left = u32::try_from(message.providers.len()).unwrap_or(u32::MAX).max(1);
        loop {
            // Every result except "unavailable" returns early, so no next step means that all providers failed.
            let NextStep::Try(name) = next else {
                return Err(DeliveryError::NoneReachable {
                    channel: message.channel.name(),
                    last: last_error,
                });
            };
            let share = deadline.saturating_duration_since(Instant::now()) / left;
            left = left.saturating_sub(1).max(1);
            let provider = message.providers.iter().find(|provider| provider.name == name);
            let result = match provider {
                Some(provider) => self.send_with_timeout(message, provider, keyring, share).await,
                None => Err(refused("the provider no longer exists")),
            };
            let problem = match result {
                Ok(_) => {
                    backoff.record_success(name.as_str());
                    return Ok(());
                }
                Err(ProviderError::Refused(problem) | ProviderError::ErrorReply { problem, .. }) => {
                    return Err(DeliveryError::Refused { name: name.to_string(), problem });
                }
                Err(problem) => problem,
            };
            tracing::warn!(provider = %name, %problem, "message provider is unreachable");
            last_error = format!(": {name}: {problem}");
            next = backoff.with_state(now(), |state, now| {
                // A busy provider is skipped for this message only.
                let mut scratch = state.clone();
                let state = if matches!(problem, ProviderError::Busy(_)) { &mut scratch } else { state };
                route.report(SendOutcome::Unavailable, state, now)
            });
        }
    }

    /// Sends a test message, even if the provider is blocked. Without `content`, only checks the credentials.
    pub(crate) async fn test(
        &self,
        channel: Channel,
        provider: &ProviderRef,
        content: Option<&Content>,
        keyring: &Keyring,
    ) -> ProviderTest {
        let limit = Duration::from_secs(DELIVERY_SECONDS);
        let settings = match Settings::open(channel, provider, keyring, limit) {
            Ok(settings) => settings,
            Err(problem) => {
                return ProviderTest { problem: Some(problem.to_string()), response: String::new() };
            }
        };
        let result = match content {
            Some(content) => {
                let (id, providers) = (content.transaction.as_str().into(), vec![provider.clone()]);
                let message = OutgoingMessage { id, channel, providers, content: content.clone() };
                self.send_with_timeout(&message, provider, keyring, limit).await
            }
            None => {
                let probe_result = timeout(limit, self.probe(channel, provider, &settings)).await;
                probe_result.unwrap_or_else(|_| Err(ProviderError::Unavailable("timed out".to_owned())))
            }
        };
        let (problem, response) = match result {
            Ok(response) => (None, response),
            Err(ProviderError::ErrorReply { problem, reply }) => (Some(problem), reply),
            Err(problem) => (Some(problem.to_string()), String::new()),
        };
        let response = settings.redact(&response).chars().take(REPLY_CHARS_MAX).collect();
        ProviderTest { problem, response }
    }

    async fn probe(
        &self,
        channel: Channel,
        provider: &ProviderRef,
        settings: &Settings,
    ) -> Result<String, ProviderError> {
        let probe_result = match class_of(channel, provider)? {
            ProviderClass::HttpSms | ProviderClass::RestSms => http::probe(settings).await,
            ProviderClass::CustomVoice => http::probe_voice(settings).await,
            ProviderClass::DefaultPush => http::probe_push(settings).await,
            ProviderClass::SmtpSms => mail::probe_sms(settings).await,
            ProviderClass::SmppSms => smpp::probe(&self.smpp_sessions, settings).await,
            ProviderClass::SmtpEmail => mail::probe_mail(settings).await,
            ProviderClass::DeviceSms | ProviderClass::FileSms => {
                Err(refused("this provider can only be tested by sending a message; specify a recipient"))
            }
        };
        probe_result.map(|()| String::new())
    }

    /// Sends the message through one provider and returns its reply.
    async fn send_with_timeout(
        &self,
        message: &OutgoingMessage,
        provider: &ProviderRef,
        keyring: &Keyring,
        limit: Duration,
    ) -> Result<String, ProviderError> {
        let settings = Settings::open(message.channel, provider, keyring, limit)?;
        let deadline = Instant::now() + limit;
        let sent = timeout_at(deadline, self.send(message, provider, &settings));
        sent.await.unwrap_or_else(|_| Err(ProviderError::Unavailable("timed out".to_owned())))
    }

    async fn send(
        &self,
        message: &OutgoingMessage,
        provider: &ProviderRef,
        settings: &Settings,
    ) -> Result<String, ProviderError> {
        let class = class_of(message.channel, provider)?;
        let Content { to, wording, .. } = &message.content;
        let values: MessageValues<'_> = message.content.placeholder_values();
        match (class, wording) {
            (ProviderClass::SmtpEmail, MessageBody::Mail(text)) => {
                mail::send(settings, self.template_dir.as_deref(), to, text, values).await
            }
            (ProviderClass::SmtpEmail, MessageBody::Notice(text)) => {
                mail::send_plain(settings, to, text, values).await
            }
            (ProviderClass::CustomVoice, MessageBody::Call(text)) => {
                http::place_voice_call(settings, to, text, values.otp).await
            }
            (ProviderClass::DefaultPush, MessageBody::Push) => {
                http::push(settings, to, &message.content.transaction, values.otp).await
            }
            (class, MessageBody::Sms(text)) => {
                let (to, text) = (settings.format_number(to), text.fill(values));
                self.send_sms(class, settings, &to, &text).await
            }
            _ => Err(refused("the provider does not support this message type")),
        }
    }

    async fn send_sms(
        &self,
        class: ProviderClass,
        settings: &Settings,
        to: &str,
        text: &SecretText,
    ) -> Result<String, ProviderError> {
        let result = match class {
            ProviderClass::HttpSms => return http::send_form(settings, to, text).await,
            ProviderClass::RestSms => return http::send_json(settings, to, text).await,
            ProviderClass::SmtpSms => return mail::send_sms(settings, to, text).await,
            ProviderClass::SmppSms => smpp::submit(&self.smpp_sessions, settings, to, text).await,
            ProviderClass::DeviceSms => device::send_with_gnokii(settings, to, text).await,
            ProviderClass::FileSms => device::write(settings, &self.root_dir, to, text).await,
            ProviderClass::SmtpEmail | ProviderClass::CustomVoice | ProviderClass::DefaultPush => {
                Err(refused("the provider does not support SMS"))
            }
        };
        result.map(|()| String::new())
    }
}

fn class_of(channel: Channel, provider: &ProviderRef) -> Result<ProviderClass, ProviderError> {
    let class = ProviderClass::find(channel, &provider.definition.class);
    class.ok_or_else(|| refused("unknown provider class"))
}

fn now() -> std::time::Instant {
    std::time::Instant::now()
}
