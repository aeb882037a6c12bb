//! Message delivery by SMS, e-mail and voice call.
//!
//! The core chooses the providers and the message content. This module tries the providers in order until one is
//! reachable. There is one file per protocol.

mod device;
mod digest;
mod http;
mod letter;
mod mail;
mod settings;
mod smpp;
mod template;

use std::path::PathBuf;
use std::time::Duration;

use tessera_core::decide::messages::outbox::DELIVERY_SECONDS;
use tessera_core::facts::ProviderTest;
use tessera_core::message::class::ProviderClass;
use tessera_core::message::route::{Handover, Next, Route};
use tessera_core::message::text::{Carried, Content, Wording};
use tessera_core::message::{Outgoing, ProviderRef};
use tessera_core::record::Channel;
use tessera_core::secret::{Keyring, SecretText};
use tokio::time::{Instant, timeout, timeout_at};

use self::settings::Settings;
use crate::backoff::Backoff;

/// Maximum number of characters of a reply shown in a provider test.
const SAID_MAX: usize = 2000;

/// A provider did not accept a message. The error text never contains the message or a password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    /// The provider is unreachable, so another one may be tried.
    #[error("{0}")]
    Unavailable(String),
    /// Another provider may be tried, but this one is not blocked for later messages.
    #[error("{0}")]
    Busy(String),
    /// The provider rejected the message, or its settings are invalid.
    #[error("{0}")]
    Refused(String),
    /// The provider rejected the message. Its reply may echo the message, so it is shown only in provider tests.
    #[error("{problem}")]
    Answered {
        problem: String,
        reply: String,
    },
}

/// A failed delivery, as it is logged.
#[derive(Debug, thiserror::Error)]
pub enum DeliveryError {
    /// A provider was reachable but rejected the message.
    #[error("provider {name} did not accept the message: {problem}")]
    Refused {
        name: String,
        problem: String,
    },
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
    here: PathBuf,
    templates: Option<PathBuf>,
    backoff: Backoff,
    centres: smpp::Sessions,
}

impl Messenger {
    /// Returns the number of currently blocked providers.
    pub(crate) fn blocked(&self, now: std::time::Instant) -> usize {
        self.backoff.count(now)
    }

    pub(crate) fn new(here: PathBuf, templates: Option<PathBuf>) -> Self {
        Self { here, templates, backoff: Backoff::default(), centres: smpp::Sessions::default() }
    }

    /// Tries the message's providers until one accepts it, for at most [`DELIVERY_SECONDS`].
    pub(crate) async fn deliver(&self, message: &Outgoing, keyring: &Keyring) -> Result<(), DeliveryError> {
        let end = Instant::now() + Duration::from_secs(DELIVERY_SECONDS);
        let mut route = Route::new(message.providers.iter().map(|provider| provider.name.clone()).collect());
        // Only SMS can have several providers. A sole provider is always tried.
        let own = Backoff::default();
        let backoff = if message.channel == Channel::Sms { &self.backoff } else { &own };
        let mut next = backoff.consult(now(), |known, now| route.begin(known, now));
        let mut last = String::new();
        let mut left = u32::try_from(message.providers.len()).unwrap_or(u32::MAX).max(1);
        loop {
            let name = match next {
                Next::Try(name) => name,
                Next::Sent => return Ok(()),
                Next::Refused => return Err(DeliveryError::Refused { name: last, problem: String::new() }),
                Next::NoneReachable => {
                    return Err(DeliveryError::NoneReachable { channel: message.channel.name(), last });
                }
            };
            let share = end.saturating_duration_since(Instant::now()) / left;
            left = left.saturating_sub(1).max(1);
            let provider = message.providers.iter().find(|provider| provider.name == name);
            let handed = match provider {
                Some(provider) => self.hand_over(message, provider, keyring, share).await,
                None => Err(Problem::Refused("the provider no longer exists".to_owned())),
            };
            let problem = match handed {
                Ok(_) => {
                    backoff.succeeded(name.as_str());
                    return Ok(());
                }
                Err(Problem::Refused(problem) | Problem::Answered { problem, .. }) => {
                    return Err(DeliveryError::Refused { name: name.to_string(), problem });
                }
                Err(problem) => problem,
            };
            tracing::warn!(provider = %name, %problem, "message provider is unreachable");
            last = format!(": {name}: {problem}");
            next = backoff.consult(now(), |known, now| {
                // A busy provider is skipped for this message only.
                let mut forgotten = known.clone();
                let known = if matches!(problem, Problem::Busy(_)) { &mut forgotten } else { known };
                route.report(Handover::Unavailable, known, now)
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
            Err(problem) => return ProviderTest { problem: Some(problem.to_string()), said: String::new() },
        };
        let tried = match content {
            Some(content) => {
                let (id, providers) = (content.transaction.as_str().into(), vec![provider.clone()]);
                let message = Outgoing { id, channel, providers, content: content.clone() };
                self.hand_over(&message, provider, keyring, limit).await
            }
            None => {
                let reached = timeout(limit, self.reach(channel, provider, &settings)).await;
                reached.unwrap_or_else(|_| Err(Problem::Unavailable("timed out".to_owned())))
            }
        };
        let (problem, said) = match tried {
            Ok(said) => (None, said),
            Err(Problem::Answered { problem, reply }) => (Some(problem), reply),
            Err(problem) => (Some(problem.to_string()), String::new()),
        };
        let said = settings.covered(&said).chars().take(SAID_MAX).collect();
        ProviderTest { problem, said }
    }

    async fn reach(
        &self,
        channel: Channel,
        provider: &ProviderRef,
        settings: &Settings,
    ) -> Result<String, Problem> {
        let reached = match class_of(channel, provider)? {
            ProviderClass::HttpSms | ProviderClass::RestSms => http::reach(settings).await,
            ProviderClass::CustomVoice => http::reach_voice(settings).await,
            ProviderClass::DefaultPush => http::reach_push(settings).await,
            ProviderClass::SmtpSms => mail::reach_sms(settings).await,
            ProviderClass::SmppSms => smpp::reach(&self.centres, settings).await,
            ProviderClass::SmtpEmail => mail::reach_mail(settings).await,
            ProviderClass::DeviceSms | ProviderClass::FileSms => Err(Problem::Refused(
                "this provider can only be tested by sending a message; specify a recipient".to_owned(),
            )),
        };
        reached.map(|()| String::new())
    }

    /// Returns the provider's reply.
    async fn hand_over(
        &self,
        message: &Outgoing,
        provider: &ProviderRef,
        keyring: &Keyring,
        limit: Duration,
    ) -> Result<String, Problem> {
        let settings = Settings::open(message.channel, provider, keyring, limit)?;
        let end = Instant::now() + limit;
        let sent = timeout_at(end, self.send(message, provider, &settings));
        sent.await.unwrap_or_else(|_| Err(Problem::Unavailable("timed out".to_owned())))
    }

    async fn send(
        &self,
        message: &Outgoing,
        provider: &ProviderRef,
        settings: &Settings,
    ) -> Result<String, Problem> {
        let class = class_of(message.channel, provider)?;
        let Content { to, wording, .. } = &message.content;
        let carried: Carried<'_> = message.content.carried();
        match (class, wording) {
            (ProviderClass::SmtpEmail, Wording::Mail(text)) => {
                mail::send(settings, self.templates.as_deref(), to, text, carried).await
            }
            (ProviderClass::SmtpEmail, Wording::Notice(text)) => {
                mail::send_plain(settings, to, text, carried).await
            }
            (ProviderClass::CustomVoice, Wording::Call(text)) => {
                http::call(settings, to, text, carried.otp).await
            }
            (ProviderClass::DefaultPush, Wording::Push) => {
                http::push(settings, to, &message.content.transaction, carried.otp).await
            }
            (class, Wording::Sms(text)) => {
                let (to, text) = (settings.number(to), text.fill(carried));
                self.send_sms(class, settings, &to, &text).await
            }
            _ => Err(Problem::Refused("the provider does not support this message type".to_owned())),
        }
    }

    async fn send_sms(
        &self,
        class: ProviderClass,
        settings: &Settings,
        to: &str,
        text: &SecretText,
    ) -> Result<String, Problem> {
        let silent = match class {
            ProviderClass::HttpSms => return http::request(settings, to, text).await,
            ProviderClass::RestSms => return http::rest(settings, to, text).await,
            ProviderClass::SmtpSms => return mail::send_sms(settings, to, text).await,
            ProviderClass::SmppSms => smpp::submit(&self.centres, settings, to, text).await,
            ProviderClass::DeviceSms => device::run(settings, to, text).await,
            ProviderClass::FileSms => device::write(settings, &self.here, to, text).await,
            ProviderClass::SmtpEmail | ProviderClass::CustomVoice | ProviderClass::DefaultPush => {
                Err(Problem::Refused("the provider does not support SMS".to_owned()))
            }
        };
        silent.map(|()| String::new())
    }
}

fn class_of(channel: Channel, provider: &ProviderRef) -> Result<ProviderClass, Problem> {
    let class = ProviderClass::find(channel, &provider.definition.class);
    class.ok_or_else(|| Problem::Refused("unknown provider class".to_owned()))
}

fn now() -> std::time::Instant {
    std::time::Instant::now()
}
