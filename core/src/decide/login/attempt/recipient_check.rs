//! Predicts whether a delivery would fail because of a token's phone number or email address.

use crate::configuration::fields::number_format::format_number;
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::messages::compose::{Recipient, address, token_providers};
use crate::decide::sealed_fields::provider_encryption_context;
use crate::decision::Stop;
use crate::message::RecipientProblem;
use crate::message::phone_number::NumberError;
use crate::message::provider_class::ProviderClass;
use crate::record::{Channel, TokenType, TokenV1};
use crate::secret::Purpose;
use crate::user::ProviderName;

const SENDERS: [(TokenType, Channel, &str); 3] = [
    (TokenType::Sms, Channel::Sms, "phone"),
    (TokenType::Voice, Channel::Voice, "phone"),
    (TokenType::Email, Channel::Email, "email_address"),
];

/// Walks through the providers as a delivery does. Whether they exist and work is not checked.
pub(super) fn find_recipient_problem(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    token: &TokenV1,
) -> Result<Option<RecipientProblem>, Stop> {
    let Some((_, channel, key)) = SENDERS.into_iter().find(|(sender, ..)| *sender == token.token_type) else {
        return Ok(None);
    };
    let recipient = Recipient::resolve(cx, user, token)?;
    let to = match address(cx, channel, &recipient, token, key) {
        Err(Stop::Refuse(_)) => return Ok(Some(RecipientProblem::Missing)),
        Ok(_) if channel == Channel::Email => return Ok(None),
        result => result?,
    };
    let providers = match token_providers(cx, channel, &recipient, token) {
        Err(Stop::Refuse(_)) => return Ok(None),
        result => result?,
    };
    let mut problem = None;
    for name in providers {
        let Some(error) = number_error(cx, channel, &name, &to) else { return Ok(None) };
        problem = Some(RecipientProblem::Refused(name, error));
        if error.concerns_recipient() {
            break;
        }
    }
    Ok(problem)
}

fn number_error(
    cx: &mut Context<'_>,
    channel: Channel,
    name: &ProviderName,
    number: &str,
) -> Option<NumberError> {
    let configuration = cx.view.configuration();
    let provider = configuration.providers.get(&(channel, name.clone()))?;
    let class = ProviderClass::find(channel, &provider.class)?;
    let context = provider_encryption_context(channel, name);
    let config = cx.facts.keyring.open(Purpose::Provider, &context, &provider.config).ok()?;
    format_number(class, &serde_json::from_slice(&config).ok()?, number).err()
}
