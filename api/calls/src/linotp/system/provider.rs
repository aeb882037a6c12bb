//! Message providers: `setProvider`, `getProvider`, `delProvider`, `setDefaultProvider`, `testProvider`.
//!
//! Requires permission to read or write the configuration.

use tessera_api_http::reply::Warnings;
use tessera_core::decide::system::provider::{
    DelProvider, GetProvider, ProviderParams, ProviderView, SetDefaultProvider, SetProvider, TestProvider,
    TestProviderDraft, config_warnings,
};

use crate::prelude::*;

/// A message provider.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "PascalCase")]
#[schemars(rename = "Provider")]
struct ProviderResponse {
    class: String,
    timeout: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    config: Option<String>,
    default: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    managed: bool,
}

impl From<ProviderView> for ProviderResponse {
    fn from(view: ProviderView) -> Self {
        let managed = view.config.is_none();
        Self {
            class: view.class,
            timeout: view.timeout,
            config: view.config,
            default: view.is_default,
            managed,
        }
    }
}

const TYPE: Param = required("type", OneOf(&["sms", "email", "push", "voice"]), "provider type");
const NAME: Param = required("name", Text, "provider name: letters, digits, `_` and `-`");
const MANAGED_PASSWORD_PARAM: Param =
    optional("managed", Secret, "password that protects the provider's definition");

fn provider_params(call: &mut Call) -> ProviderParams {
    let managed = call.params.take_secret("managed").filter(|password| !password.expose().is_empty());
    ProviderParams { channel: call.params.get_owned("type"), name: call.params.get_owned("name"), managed }
}

fn change_reply(outcome: Result<(), Refusal>) -> Reply {
    match outcome {
        Ok(()) => reply::value(true),
        Err(refusal) => false_reply(refusal.to_string()).with_error(&refusal),
    }
}

fn false_reply(message: String) -> Reply {
    reply::success(false, 1, Some(Message::new(message))).outcome(ReplyOutcome::Rejected)
}

pub(crate) const SET_PROVIDER: Doc = Doc::new("Creates or updates a message provider.", &[value_with_detail::<bool, Warnings>()])
    .notes(
        "The first provider of a type becomes the default. Masked passwords in `config` are left unchanged. \
         Unknown keys are stored and named in `detail.warnings`. Other settings that would have no effect are \
         rejected.",
    )
    .with_params(&[&[
        TYPE,
        NAME,
        required(
            "class",
            Text,
            "provider class, such as `HttpSMSProvider`, `TwilioSMSProvider` or `VonageSMSProvider`",
        ),
        required("timeout", Text, "timeout in seconds, or connect and read timeouts such as `3,30`"),
        optional("config", Secret, "provider settings as a JSON object"),
        optional("default", Flag, "make this the default provider for its type"),
        MANAGED_PASSWORD_PARAM,
    ]])
    .differs_from_linotp(
        "The class, timeout and JSON are validated. If you change the server, you must send the password \
         again. `SERVER_CERTIFICATE` may contain the certificates themselves, and also applies to mail \
         servers. A proxy given as one URL is used for both HTTP and HTTPS.",
    );

fn definition(call: &mut Call) -> SetProvider {
    let target = provider_params(call);
    let config = call.params.take_secret("config");
    let params = &call.params;
    SetProvider {
        params: target,
        class: params.get_owned("class"),
        timeout: params.get_owned("timeout"),
        config,
        default: params.equals("default", "true"),
    }
}

pub(crate) async fn set_provider(mut call: Call) -> Result<Reply, Failure> {
    let request = definition(&mut call);
    call.run(request.clone()).await?;
    let config = request.config.as_ref().map_or("", SecretText::expose);
    let warnings = config_warnings(request.class.as_deref().unwrap_or_default(), config);
    Ok(reply::success(true, 1, Warnings::new(warnings)))
}

pub(crate) const TEST_DRAFT: Doc =
    Doc::new("Tests a provider's definition without saving it.", TEST_PROVIDER.replies)
        .with_params(SET_PROVIDER.params)
        .notes("Takes the parameters of `/system/setProvider`, and sends no message.")
        .strict();

pub(crate) async fn test_draft(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("system/testProvider");
    let provider = definition(&mut call);
    let outcome = call.run(TestProviderDraft { provider, to: None }).await?;
    Ok(outcome.problem.map_or_else(|| reply::value(true), false_reply))
}

pub(crate) const GET_PROVIDER: Doc = Doc::new(
    "Lists the providers of a type, with passwords masked.",
    &[value::<Members<ProviderResponse>>()],
)
.with_params(&[&[TYPE, optional("name", Text, "filter by name"), MANAGED_PASSWORD_PARAM]])
.differs_from_linotp("LinOTP returns the passwords. Masking them reformats `Config`.");

pub(crate) async fn get_provider(mut call: Call) -> Result<Reply, Failure> {
    let target = provider_params(&mut call);
    let found = call.run(GetProvider(target)).await?;
    let providers: Vec<(String, ProviderResponse)> =
        found.into_iter().map(|(name, view)| (name, view.into())).collect();
    Ok(reply::value(Members(providers)))
}

pub(crate) const DEL_PROVIDER: Doc =
    Doc::new("Removes a provider unless a policy refers to it.", &[value_with_detail::<bool, Message>()])
        .with_params(&[&[TYPE, NAME, MANAGED_PASSWORD_PARAM]])
        .differs_from_linotp("Every provider in a policy's list is protected from removal.");

pub(crate) async fn del_provider(mut call: Call) -> Result<Reply, Failure> {
    let target = provider_params(&mut call);
    Ok(change_reply(call.run(DelProvider(target)).await?))
}

pub(crate) const SET_DEFAULT_PROVIDER: Doc = Doc::new(
    "Sets the provider to use when no policy specifies one.",
    &[value_with_detail::<bool, Message>()],
)
.with_params(&[&[TYPE, NAME, MANAGED_PASSWORD_PARAM]]);

pub(crate) async fn set_default_provider(mut call: Call) -> Result<Reply, Failure> {
    let target = provider_params(&mut call);
    Ok(change_reply(call.run(SetDefaultProvider(target)).await?))
}

pub(crate) const TEST_PROVIDER: Doc = Doc::new("Tests a provider.", &[value_with_detail::<bool, Message>()])
    .notes(
        "Without `to`, checks connectivity and credentials. With `to`, sends a message, which requires permission to \
         write the configuration.",
    )
    .with_params(&[&[TYPE, NAME, optional("to", Text, "phone number or address to send a test message to")]])
    .differs_from_linotp(
        "Every provider type can be tested, not only voice.",
    );

pub(crate) async fn test_provider(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let target =
        ProviderParams { channel: params.get_owned("type"), name: params.get_owned("name"), managed: None };
    let request = TestProvider { params: target, to: params.get_owned("to") };
    let outcome = call.run(request).await?;
    Ok(outcome.problem.map_or_else(|| reply::value(true), false_reply))
}
