//! `tessera provider add`: build a provider from flags, defaults and interactive prompts.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, ValueEnum as _};
use serde_json::{Map, Value, json};
use tessera_client::{Client, NewProvider, ProviderType, Secret};

use super::ProviderKind;
use crate::command::prompt::{self, value_or_prompt};
use crate::exit::UsageError;
use crate::output::{self, Format};

pub(super) const EXAMPLES: &str = "Examples:
  tessera provider add
  tessera provider add gateway --type sms --server https://sms.example/send \\
      --account otp --number-key to --text-key text --success ID
  tessera provider add post --type email --server mail.example \\
      --from otp@example.com --account ''
  tessera provider add gateway --seconds 3,10

The last example changes only the timeout of an existing provider. Use --set for any setting, by its API \
name.";

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Provider name: letters, digits, '_' and '-'
    name: Option<String>,
    /// Provider type
    #[arg(long = "type", value_name = "TYPE")]
    sends: Option<ProviderKind>,
    /// Provider class, such as `RestSMSProvider` or `SmtpSMSProvider` [default: the usual class for the type]
    #[arg(long, value_name = "CLASS")]
    class: Option<String>,
    /// Gateway URL, or mail server host with an optional port
    #[arg(long, value_name = "SERVER")]
    server: Option<String>,
    /// Account name at the provider; empty for no authentication
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// File containing the account password; `-` reads it from standard input [default: prompt]
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// Sender: an address for email, a phone number for voice calls and SMPP
    #[arg(long, value_name = "SENDER")]
    from: Option<String>,
    /// SMS: name of the gateway's phone number parameter
    #[arg(long, value_name = "NAME")]
    number_key: Option<String>,
    /// SMS: name of the gateway's message text parameter
    #[arg(long, value_name = "NAME")]
    text_key: Option<String>,
    /// SMS: prefix of the gateway's response on success [default: accept any response]
    #[arg(long, value_name = "TEXT")]
    success: Option<String>,
    /// Email: connect without TLS
    #[arg(long)]
    plain: bool,
    /// PEM file with the CA certificates to trust instead of each node's trust store
    #[arg(long, value_name = "FILE")]
    ca_certificate: Option<PathBuf>,
    /// Timeout in seconds, or connect and read timeouts separated by a comma
    #[arg(long, value_name = "SECONDS")]
    seconds: Option<String>,
    /// Additional setting by its API name, such as `MSISDN=true`; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = setting)]
    set: Vec<(String, Value)>,
    /// Make this the default provider for its type
    #[arg(long)]
    default: bool,
    /// Skip the connection test
    #[arg(long)]
    no_test: bool,
}

/// Parses `NAME=VALUE`. A value that is not valid JSON is taken as a string.
fn setting(text: &str) -> Result<(String, Value), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    let value = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
    Ok((name.trim().to_owned(), value))
}

/// The names that a provider class uses for its connection settings.
struct SettingNames {
    server: &'static str,
    account: &'static str,
    password: &'static str,
}

const HTTP: SettingNames = SettingNames { server: "URL", account: "USERNAME", password: "PASSWORD" };
const SMTP: SettingNames =
    SettingNames { server: "SMTP_SERVER", account: "SMTP_USER", password: "SMTP_PASSWORD" };
const SMTP_TO_SMS: SettingNames =
    SettingNames { server: "mailserver", account: "mailuser", password: "mailpassword" };

const SMPP: SettingNames = SettingNames { server: "server", account: "system_id", password: "password" };

/// Classes that can only be tested by sending a message.
const WITHOUT_TEST: [&str; 2] = ["DeviceSMSProvider", "FileSMSProvider"];

impl Add {
    pub(super) async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let name = value_or_prompt(self.name.clone(), "NAME", "Provider name", "")?;
        let mut existing = super::all(client, self.sends.map(Into::into)).await?;
        existing.retain(|(_, provider)| provider.name == name);
        let (sends, existing) = match (self.sends, existing.pop()) {
            (Some(sends), existing) => (sends.into(), existing.map(|(_, provider)| provider)),
            (None, Some((sends, provider))) if existing.is_empty() => (sends, Some(provider)),
            (None, _) => (prompt_type()?, None),
        };
        let class = self.class.clone().or_else(|| existing.as_ref().map(|existing| existing.class.clone()));
        let class = match class {
            Some(class) => class,
            None => default_class(sends)?,
        };
        let config = existing.as_ref().map_or("{}", |existing| existing.config.as_str());
        let mut settings = Settings(serde_json::from_str(config).unwrap_or_default());
        self.fill(&mut settings, &class, existing.is_some())?;
        let timeout = self.seconds.clone().or_else(|| existing.map(|existing| existing.timeout));
        let provider = NewProvider {
            sends,
            name,
            class,
            timeout: timeout.unwrap_or_else(|| "5".to_owned()),
            config: Secret::new(Value::Object(settings.0).to_string()),
            is_default: self.default,
        };
        client.set_provider(&provider).await?;
        let NewProvider { name, class, .. } = &provider;
        if self.no_test || WITHOUT_TEST.iter().any(|without| class.contains(without)) {
            return output::result(format, &format!("provider {name} set"), &json!({ "name": name }));
        }
        if format == Format::Text {
            output::line(&format!("provider {name} set"));
        }
        let tested = super::test(client, format, (sends, name), None).await;
        tested.context("the provider was saved; rerun the command to correct its settings")
    }

    fn fill(&self, settings: &mut Settings, class: &str, exists: bool) -> anyhow::Result<()> {
        let is = |name: &str| class.contains(name);
        if is("SMTPEmailProvider") {
            self.server(settings, &SMTP, "Mail server (add the port unless it is 587)")?;
            settings.set_required("EMAIL_FROM", self.from.as_ref(), ("--from", "Sender address"), "")?;
            if !exists {
                settings.0.insert("START_TLS".to_owned(), Value::Bool(true));
            }
            self.login(settings, &SMTP, exists)?;
        } else if is("SmtpSMSProvider") {
            self.server(settings, &SMTP_TO_SMS, "Mail server (add the port unless it is 25)")?;
            settings.set_required("mailsender", self.from.as_ref(), ("--from", "Sender address"), "")?;
            let question = "Gateway email address (<phone> is replaced by the number)";
            let given =
                self.set.iter().find(|(name, _)| name == "mailto").and_then(|(_, value)| value.as_str());
            settings.set_required(
                "mailto",
                given.map(str::to_owned).as_ref(),
                ("--set mailto=…", question),
                "",
            )?;
            self.login(settings, &SMTP_TO_SMS, exists)?;
        } else if is("SMPPSMSProvider") {
            self.server(settings, &SMPP, "SMSC host (use --set port=… unless the port is 5100)")?;
            settings.set_optional("source_addr", self.from.as_ref());
            self.login(settings, &SMPP, exists)?;
        } else if is("CustomVoiceProvider") {
            settings.set_required(
                "server_url",
                self.server.as_ref(),
                ("--server", "Voice service URL"),
                "",
            )?;
            self.twilio(settings)?;
        } else if is("DefaultPushProvider") {
            let question = ("--server", "Push service URL");
            settings.set_required("push_url", self.server.as_ref(), question, "")?;
        } else if is("HttpSMSProvider") || is("RestSMSProvider") {
            self.server(settings, &HTTP, "Gateway URL")?;
            let question = ("--number-key", "Name of the phone number parameter");
            settings.set_required("SMS_PHONENUMBER_KEY", self.number_key.as_ref(), question, "phone")?;
            let question = ("--text-key", "Name of the message text parameter");
            settings.set_required("SMS_TEXT_KEY", self.text_key.as_ref(), question, "sms")?;
            settings.set_optional("RETURN_SUCCESS", self.success.as_ref());
            if self.success.is_none() && !exists && is("HttpSMSProvider") && prompt::is_interactive() {
                let prefix = prompt::ask("Prefix of a successful response (- accepts any)", "-")?;
                settings.set_optional("RETURN_SUCCESS", Some(&prefix).filter(|prefix| *prefix != "-"));
            }
            if is("RestSMSProvider") {
                // REST providers read the timeout from their settings, not from the provider's `timeout`
                // field.
                settings.set_optional("TIMEOUT", self.seconds.as_ref());
            }
            self.login(settings, &HTTP, exists)?;
        }
        if self.plain {
            for name in ["START_TLS", "USE_SSL", "start_tls", "use_ssl"] {
                settings.0.remove(name);
            }
        }
        if let Some(path) = &self.ca_certificate {
            let pem =
                std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
            settings.0.insert("SERVER_CERTIFICATE".to_owned(), Value::from(pem));
        }
        settings.0.extend(self.set.iter().cloned());
        Ok(())
    }

    fn server(&self, settings: &mut Settings, names: &SettingNames, question: &str) -> anyhow::Result<()> {
        settings.set_required(names.server, self.server.as_ref(), ("--server", question), "")
    }

    /// Sets the account and password. An existing provider keeps its credentials unless new ones are given.
    fn login(&self, settings: &mut Settings, names: &SettingNames, exists: bool) -> anyhow::Result<()> {
        let account = match &self.account {
            Some(account) => account.clone(),
            None if exists || !prompt::is_interactive() => settings.text(names.account),
            None => prompt::ask("Account name (- for none)", "-")?,
        };
        if account.is_empty() || account == "-" {
            settings.0.remove(names.account);
            settings.0.remove(names.password);
            return Ok(());
        }
        settings.0.insert(names.account.to_owned(), Value::from(account));
        let has_password = settings.0.contains_key(names.password);
        if let Some(secret) = self.secret(has_password)? {
            settings.0.insert(names.password.to_owned(), Value::from(secret.expose()));
        }
        Ok(())
    }

    /// Reads the password. `None` keeps the current one.
    fn secret(&self, has_password: bool) -> anyhow::Result<Option<Secret>> {
        match &self.secret_file {
            Some(path) => prompt::secret_from(path).map(Some),
            None if has_password => Ok(None),
            None if prompt::is_interactive() => prompt::ask_secret("Account password").map(Some),
            None => {
                Err(UsageError("--secret-file is missing: the account needs a password".to_owned()).into())
            }
        }
    }

    /// Fills in the Twilio settings of a voice provider.
    fn twilio(&self, settings: &mut Settings) -> anyhow::Result<()> {
        let existing = settings.0.remove("twilioConfig").and_then(|existing| existing.as_object().cloned());
        let mut twilio = Settings(existing.unwrap_or_default());
        twilio.set_required("accountSid", self.account.as_ref(), ("--account", "Twilio account SID"), "")?;
        twilio.set_required("callerNumber", self.from.as_ref(), ("--from", "Caller number"), "")?;
        if let Some(token) = self.secret(twilio.0.contains_key("authToken"))? {
            twilio.0.insert("authToken".to_owned(), Value::from(token.expose()));
        }
        settings.0.insert("twilioConfig".to_owned(), Value::Object(twilio.0));
        Ok(())
    }
}

/// A provider's settings while they are being assembled.
struct Settings(Map<String, Value>);

impl Settings {
    fn text(&self, name: &str) -> String {
        self.0.get(name).and_then(Value::as_str).unwrap_or_default().to_owned()
    }

    fn set_optional(&mut self, name: &str, given: Option<&String>) {
        if let Some(given) = given {
            self.0.insert(name.to_owned(), Value::from(given.as_str()));
        }
    }

    /// Sets a required setting from the flag, the current value or a prompt, in that order. Without a
    /// terminal, `suggestion` replaces the prompt.
    fn set_required(
        &mut self,
        name: &str,
        given: Option<&String>,
        (flag, question): (&str, &str),
        suggestion: &str,
    ) -> anyhow::Result<()> {
        let existing = self.text(name);
        let value = match given {
            Some(given) => given.clone(),
            None if !existing.is_empty() => existing,
            None if !suggestion.is_empty() && !prompt::is_interactive() => suggestion.to_owned(),
            None => value_or_prompt(None, flag, question, suggestion)?,
        };
        self.0.insert(name.to_owned(), Value::from(value));
        Ok(())
    }
}

fn prompt_type() -> anyhow::Result<ProviderType> {
    let answer = value_or_prompt(None, "--type", "Provider type (sms, email, voice, push)", "sms")?;
    let sends = ProviderKind::from_str(&answer, true);
    sends.map(Into::into).map_err(|_| {
        UsageError(format!("unknown type '{answer}'; expected sms, email, voice or push")).into()
    })
}

fn default_class(sends: ProviderType) -> anyhow::Result<String> {
    Ok(match sends {
        ProviderType::Sms if prompt::is_interactive() => prompt::ask(
            "Provider class (HttpSMSProvider, RestSMSProvider, SmtpSMSProvider, SMPPSMSProvider)",
            "HttpSMSProvider",
        )?,
        ProviderType::Sms => "HttpSMSProvider".to_owned(),
        ProviderType::Email => "SMTPEmailProvider".to_owned(),
        ProviderType::Voice => "CustomVoiceProvider".to_owned(),
        ProviderType::Push => "DefaultPushProvider".to_owned(),
    })
}
