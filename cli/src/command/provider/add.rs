//! `tessera provider add`: build a provider from flags, defaults and interactive prompts.

use std::collections::BTreeSet;

use clap::ValueEnum;
use tessera_client::{NewProvider, ProviderType};
use tessera_core::configuration::fields::provider::{
    OAUTH_CLIENT_ID, OAUTH_CLIENT_SECRET, OAUTH_URL, Settings, fields, supported_fields,
};
use tessera_core::configuration::fields::transport::tls_switch;
use tessera_core::configuration::fields::{Field, FieldType, Presence, Role, by_key, by_role};
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;

use crate::command::prelude::*;
use crate::command::prompt::{self, value_or_prompt};
use crate::command::test_first::TestFirst;
use crate::command::what_changed;

pub(super) const EXAMPLES: &str = "Examples:
  tessera provider add
  tessera provider add gateway --type sms --server https://sms.example/send \\
      --account otp --number-key to --text-key text --success ID
  tessera provider add texts --preset twilio --account AC123 --from +15550100
  tessera provider add mail --type email --server mail.example \\
      --from otp@example.com --account ''
  tessera provider add gateway --seconds 3,10

The last example changes only the timeout of an existing provider. Use --set to change any setting by its API \
name.";

/// The values of `--preset`.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Preset {
    /// Twilio, with the account SID as --account
    Twilio,
    /// Vonage, with the API key as --account
    Vonage,
}

impl Preset {
    const fn class(self) -> &'static str {
        match self {
            Self::Twilio => "TwilioSMSProvider",
            Self::Vonage => "VonageSMSProvider",
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Provider name: letters, digits, '_' and '-'
    name: Option<String>,
    /// Provider type
    #[arg(long = "type", value_name = "TYPE")]
    sends: Option<ProviderType>,
    /// Provider class, such as `RestSMSProvider` or `SmtpSMSProvider` [default: the usual class for the type]
    #[arg(long, value_name = "CLASS")]
    class: Option<String>,
    /// SMS service to use; sets the type, class and URL
    #[arg(long, value_name = "SERVICE", conflicts_with = "class")]
    preset: Option<Preset>,
    /// Gateway URL, or mail server host with an optional port
    #[arg(long, value_name = "SERVER")]
    server: Option<String>,
    /// Account name at the provider; empty for no authentication
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// File containing the account password or OAuth client secret; `-` reads it from standard input [default: prompt]
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// Sender: an email address for email providers; a phone number for voice, SMPP and preset providers
    #[arg(long, value_name = "SENDER")]
    from: Option<String>,
    /// SMS: name of the gateway's phone number parameter
    #[arg(long, value_name = "NAME")]
    number_key: Option<String>,
    /// SMS: name of the gateway's message text parameter
    #[arg(long, value_name = "NAME")]
    text_key: Option<String>,
    /// SMS: prefix of the gateway's response on success [default: accept any 2xx response]
    #[arg(long, value_name = "TEXT")]
    success: Option<String>,
    /// Connect to the mail server or SMS centre without TLS
    #[arg(long)]
    plain: bool,
    /// PEM file with the CA certificates to trust instead of each node's trust store
    #[arg(long, value_name = "FILE")]
    ca_certificate: Option<PathBuf>,
    /// PEM file with a TLS client certificate, its chain and its private key
    ///
    /// The contents are stored with the provider. If an SMTP provider cannot load its certificate, its test fails,
    /// but a login logs a warning and tries without the certificate.
    #[arg(long, value_name = "FILE")]
    client_certificate: Option<PathBuf>,
    /// Email: OAuth token endpoint, to log in with XOAUTH2 instead of a password
    #[arg(long, value_name = "URL")]
    oauth_url: Option<String>,
    /// Email: OAuth client ID
    #[arg(long, value_name = "ID")]
    oauth_client_id: Option<String>,
    /// Timeout in seconds, or connect and read timeouts separated by a comma
    ///
    /// `RestSMSProvider` uses its `TIMEOUT` setting instead. So do SMTP and SMPP providers, if it is set.
    #[arg(long, value_name = "SECONDS")]
    seconds: Option<String>,
    /// Additional setting by its API name, such as `MSISDN=true`; may be repeated
    ///
    /// An empty value counts as unset. A setting is rejected if it has the wrong type or lacks a prerequisite, and an
    /// unknown one causes a warning. In scripts, `--set NAME=` skips the prompt for a required setting.
    ///
    /// Some ineffective settings are accepted, and `tessera doctor` lists them: those already stored, those that
    /// another overrides, a password without a username, and LinOTP's `timeout`, `TIMEOUT`, `PREFERRED_HTTPLIB` and
    /// `raise_exception`.
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_setting)]
    set: Vec<(String, Value)>,
    /// Remove a setting; may be repeated
    #[arg(long, value_name = "NAME")]
    unset: Vec<String>,
    /// Make this the default provider for its type
    #[arg(long)]
    default: bool,
    /// Save without a connection test
    #[arg(long)]
    no_test: bool,
    #[command(flatten)]
    test_first: TestFirst,
}

/// Parses `NAME=VALUE`. A value that is not valid JSON is taken as a string.
fn parse_setting(text: &str) -> Result<(String, Value), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    let value = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
    Ok((name.trim().to_owned(), value))
}

impl Add {
    pub(super) async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let name = value_or_prompt(self.name.clone(), "NAME", "Provider name", "")?;
        let kind = self.sends.or(self.preset.map(|_| ProviderType::Sms));
        let mut existing = super::fetch_all(client, kind).await?;
        existing.retain(|(_, provider)| provider.name == name);
        let sends = match (kind, existing.as_slice()) {
            (Some(sends), _) => sends,
            (None, [(sends, _)]) => *sends,
            (None, _) => prompt_type()?,
        };
        let existing = existing.into_iter().find(|(kind, _)| *kind == sends).map(|(_, provider)| provider);
        let class = self.class.clone().or_else(|| self.preset.map(|preset| preset.class().to_owned()));
        let class = class.or_else(|| existing.as_ref().map(|existing| existing.class.clone()));
        let class = match class {
            Some(class) => class,
            None => default_class(sends)?,
        };
        let config = existing.as_ref().map_or("{}", |existing| existing.config.as_str());
        let mut settings = Settings(serde_json::from_str(config).unwrap_or_default());
        let known_class = find_class(&class);
        if let (Some(class), Some(existing)) = (known_class, &existing)
            && find_class(&existing.class) != known_class
        {
            settings.0.retain(|key, _| supported_fields(class).any(|field| field.key == key));
        }
        // The server keeps an exception that the new settings do not mention.
        if let Some(key) =
            known_class.and_then(tls_switch).filter(|key| self.unset.iter().any(|own| own == key))
        {
            return Err(usage(format!("{key} cannot be unset; to encrypt, pass --set {key}=true")));
        }
        self.unset.iter().for_each(|key| settings.remove(key));
        // Apply the named settings twice: first to suppress the prompts for their values, then to override the other
        // flags.
        self.apply_named_settings(&mut settings, known_class);
        if let Some(class) = known_class {
            self.check_flags(class)?;
            self.populate_settings(&mut settings, class, existing.is_some())?;
        }
        self.apply_named_settings(&mut settings, known_class);
        let timeout =
            self.seconds.clone().or_else(|| existing.as_ref().map(|existing| existing.timeout.clone()));
        let provider = NewProvider {
            sends,
            name,
            class,
            timeout: timeout.unwrap_or_else(|| "5".to_owned()),
            config: Secret::new(Value::Object(settings.0).to_string()),
            is_default: self.default,
        };
        let (name, is_tested) = (&provider.name, !self.no_test && !known_class.is_some_and(is_local));
        if is_tested && existing.is_some() {
            let (draft, stored) =
                (client.test_provider_draft(&provider), client.test_provider(sends, name, None));
            Box::pin(self.test_first.check(&format!("provider {name}"), draft, stored)).await?;
        }
        let item = format!("{}_providers.{name}", sends.name());
        what_changed::in_config(client, &[&item, super::DEFAULTS], client.set_provider(&provider)).await?;
        if !is_tested {
            return output::result(format, &format!("provider {name} set"), &json!({ "name": name }));
        }
        if format == Format::Text {
            output::line(&format!("provider {name} set"));
        }
        let test_result = super::test(client, format, (sends, name), None).await;
        test_result.context("the provider was saved; rerun the command to correct its settings")
    }

    /// Applies `--set` and the flags that always map to the same setting key.
    fn apply_named_settings(&self, settings: &mut Settings, class: Option<ProviderClass>) {
        for (field, value) in [(OAUTH_URL, &self.oauth_url), (OAUTH_CLIENT_ID, &self.oauth_client_id)] {
            if let Some(value) = value {
                settings.set(field.key, value.as_str());
            }
        }
        for (key, value) in &self.set {
            let field = class.and_then(|class| supported_fields(class).find(|field| field.key == key));
            let is_text =
                field.is_some_and(|field| matches!(field.value_type, FieldType::Text | FieldType::Secret));
            // A value such as 100 parses as JSON, but a text setting needs a string.
            if is_text && key != "TIMEOUT" && (value.is_number() || value.is_boolean()) {
                settings.set(key, value.to_string());
            } else {
                settings.set(key, value.clone());
            }
        }
    }

    /// Rejects certificates that the provider class cannot use, and warns about other flags that do not apply to that
    /// class.
    fn check_flags(&self, class: ProviderClass) -> anyhow::Result<()> {
        for (flag, path, role) in [
            ("--ca-certificate", &self.ca_certificate, Role::CaCertificate),
            ("--client-certificate", &self.client_certificate, Role::ClientCertificate),
        ] {
            if path.is_some() && by_role(fields(class), role).is_none() {
                return Err(usage(format!("{flag} does not apply to this provider class")));
            }
        }
        let flags = |class| fields(class).iter().filter_map(|field| self.flag_for_field(field));
        let unused: BTreeSet<String> = ProviderClass::all()
            .flat_map(flags)
            .filter(|(flag, value)| value.is_some() && flags(class).all(|(used, _)| used != *flag))
            .map(|(flag, _)| flag)
            .filter(|flag| flag != "--seconds")
            .collect();
        for flag in unused {
            output::note(&format!("warning: {flag} does not apply to this provider class"));
        }
        Ok(())
    }

    fn populate_settings(
        &self,
        settings: &mut Settings,
        class: ProviderClass,
        exists: bool,
    ) -> anyhow::Result<()> {
        for field in fields(class) {
            match (field.role, &self.ca_certificate) {
                _ if field.is_secret() => self.fill_password(settings, class, field)?,
                _ if tls_switch(class) == Some(field.key) && self.plain => settings.set(field.key, false),
                (Some(Role::ImplicitTls), _) if self.plain => settings.remove(field.key),
                (Some(Role::StartTls), _) if !exists => settings.set(field.key, true),
                (Some(Role::CaCertificate), Some(path)) => {
                    // Remove the upper-case form of the key, which would take precedence in every provider class.
                    settings.remove(&field.key.to_uppercase());
                    settings.set(field.key, prompt::read_text(path)?);
                }
                (Some(Role::ClientCertificate), _) => {
                    if let Some(path) = &self.client_certificate {
                        for alias in supported_fields(class).filter(|alias| alias.role == field.role) {
                            settings.remove(alias.key);
                        }
                        settings.set(field.key, prompt::read_text(path)?);
                    }
                }
                _ => self.fill_text_field(settings, class, field, exists)?,
            }
        }
        Ok(())
    }

    /// Returns the name and value of the command-line flag that sets `field`, if such a flag exists.
    fn flag_for_field(&self, field: &Field) -> Option<(String, Option<&String>)> {
        let value = match field.word {
            "server" => &self.server,
            "account" => &self.account,
            "from" => &self.from,
            "number_key" => &self.number_key,
            "text_key" => &self.text_key,
            "success" => &self.success,
            "seconds" => &self.seconds,
            _ => return None,
        };
        Some((field.option(), value.as_ref()))
    }

    /// Sets a field from its flag, its current value, a prompt or its default, in that order.
    fn fill_text_field(
        &self,
        settings: &mut Settings,
        class: ProviderClass,
        field: &Field,
        exists: bool,
    ) -> anyhow::Result<()> {
        let is_set = settings.get(field.key).is_some_and(|value| !value.is_null() && value != "")
            || self.set.iter().any(|(key, _)| key == field.key);
        // Ask for the sender address even though it has a default, because the default is only a placeholder.
        let is_required = (field.presence == Presence::Required && !is_local(class))
            || (class == ProviderClass::SmtpEmail && field.role == Some(Role::Sender));
        // REST providers have no default parameter names, so use the HTTP provider's defaults.
        let default = by_key(fields(ProviderClass::HttpSms), field.key).unwrap_or(field).default_value();
        let value = match self.flag_for_field(field) {
            Some((_, Some(given))) => given.clone(),
            _ if is_set || field.is_advanced => return Ok(()),
            None if is_required => prompt::prompt_field(field, &format!("--set {}=…", field.key), "")?,
            Some((flag, None)) if is_required => prompt::prompt_field(field, &flag, "")?,
            Some((flag, None)) if !exists && prompt::is_interactive() => {
                match prompt::prompt_field(
                    field,
                    &flag,
                    if default.is_empty() { prompt::EMPTY_FIELD_ANSWER } else { default },
                )? {
                    answer if answer == prompt::EMPTY_FIELD_ANSWER => return Ok(()),
                    answer => answer,
                }
            }
            Some(_) if !default.is_empty() => default.to_owned(),
            _ => return Ok(()),
        };
        settings.set(field.key, value);
        Ok(())
    }

    /// Sets the password or the OAuth client secret. An existing provider keeps its secret unless a new one is given.
    fn fill_password(
        &self,
        settings: &mut Settings,
        class: ProviderClass,
        field: &Field,
    ) -> anyhow::Result<()> {
        let Some(account) = by_role(fields(class), Role::Account) else { return Ok(()) };
        let has_account = !matches!(settings.text(account.key), "" | prompt::EMPTY_FIELD_ANSWER);
        if !has_account {
            settings.remove(account.key);
        }
        let uses_oauth = !settings.text(OAUTH_URL.key).is_empty();
        let is_needed =
            if field.key == OAUTH_CLIENT_SECRET.key { uses_oauth } else { has_account && !uses_oauth };
        if !is_needed {
            settings.remove(field.key);
        } else if self.secret_file.is_some() || settings.get(field.key).is_none() {
            settings.set(field.key, prompt::secret_field(field, self.secret_file.as_deref(), "")?.expose());
        }
        Ok(())
    }
}

fn find_class(name: &str) -> Option<ProviderClass> {
    Channel::ALL.into_iter().find_map(|channel| ProviderClass::find(channel, name))
}

/// Returns true for provider classes that do not connect to a server. They are configured with `--set` and have no
/// connection to test.
fn is_local(class: ProviderClass) -> bool {
    by_role(fields(class), Role::Server).is_none()
}

fn prompt_type() -> anyhow::Result<ProviderType> {
    let answer = value_or_prompt(None, "--type", "Provider type (sms, email, voice, push)", "sms")?;
    ProviderType::from_str(&answer, true)
        .map_err(|_| usage(format!("unknown type '{answer}'; expected sms, email, voice or push")))
}

fn default_class(kind: ProviderType) -> anyhow::Result<String> {
    let usual = Channel::named(kind.name()).map_or("", |channel| ProviderClass::usual(channel).name());
    if kind != ProviderType::Sms || !prompt::is_interactive() {
        return Ok(usual.to_owned());
    }
    prompt::ask(
        "Provider class (HttpSMSProvider, RestSMSProvider, TwilioSMSProvider, VonageSMSProvider, \
         SmtpSMSProvider, SMPPSMSProvider)",
        usual,
    )
}
