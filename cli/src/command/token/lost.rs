//! `tessera token lost`.

use clap::value_parser;
use tessera_client::{LostDeviceOptions, ShowRequest};
use tessera_core::decide::tokens::losttoken::{DEFAULT_MAX_LOGINS, DEFAULT_VALID_HOURS};
use tessera_core::record::TokenType;

use crate::command::prelude::*;
use crate::command::timestamp::format_to_the_minute;

#[derive(Args, Debug)]
pub(crate) struct Lost {
    /// Serial number
    #[arg(required_unless_present = "owner", conflicts_with_all = ["owner", "realm"])]
    serial: Option<String>,
    /// Select this user's only enabled token, not counting recovery codes
    #[arg(long, value_name = "LOGIN")]
    owner: Option<String>,
    /// Owner's realm [default: the default realm]
    #[arg(long, value_name = "REALM", requires = "owner")]
    realm: Option<String>,
    /// Type of the replacement; falls back to a password if the owner has no email address or phone
    /// number.
    #[arg(long, value_name = "KIND", value_parser = ["password", "email", "sms"], default_value = "password")]
    by: String,
    /// Also disable this token of the same owner, such as a passkey on the lost phone; may be repeated
    #[arg(long, value_name = "SERIAL")]
    also: Vec<String>,
    /// Let the replacement expire after this many hours, unless the policy's limit is shorter
    #[arg(long, value_name = "HOURS", value_parser = value_parser!(u32).range(1..), default_value_t = DEFAULT_VALID_HOURS)]
    valid_hours: u32,
    /// Accept the replacement for only this many logins
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u32).range(1..), default_value_t = DEFAULT_MAX_LOGINS)]
    max_logins: u32,
}

impl Lost {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let serial = match &self.serial {
            Some(serial) => serial.clone(),
            None => self.only_device(client).await?,
        };
        let (valid_hours, max_logins) = (Some(self.valid_hours), Some(self.max_logins));
        let options = LostDeviceOptions { also: self.also, valid_hours, max_logins };
        let lost = client.replace_lost_token(&serial, &self.by, &options).await?;
        if !lost.options_applied {
            let problem = format!(
                "the server does not support --also, --valid-hours or --max-logins: it disabled only {serial}, and \
                 created {} without these limits",
                lost.serial
            );
            let has_defaults =
                (self.valid_hours, self.max_logins) == (DEFAULT_VALID_HOURS, DEFAULT_MAX_LOGINS);
            anyhow::ensure!(has_defaults && options.also.is_empty(), problem);
            output::note(&format!("warning: {problem}"));
        }
        let until = format!("valid until {} UTC", format_to_the_minute(&lost.end_date));
        let value = json!({ "serial": lost.serial, "password": lost.password, "end_date": lost.end_date });
        output::print_results(format, [lost.serial.as_str(), &lost.password, &until], &value)
    }

    async fn only_device(&self, client: &Client) -> anyhow::Result<String> {
        let request =
            ShowRequest { user: self.owner.clone(), realm: self.realm.clone(), ..ShowRequest::default() };
        let rows = client.show_tokens(&request).await?.rows.into_iter();
        let devices =
            rows.filter(|token| token.active && TokenType::find(&token.token_type) != Some(TokenType::Tan));
        let serials: Vec<String> = devices.map(|token| token.serial).collect();
        match serials.as_slice() {
            [] => anyhow::bail!("found no enabled token of this user"),
            [only] => Ok(only.clone()),
            several => {
                anyhow::bail!("the user has several tokens; name the lost ones: {}", several.join(", "))
            }
        }
    }
}
