//! `tessera token assign`: assign one token, or all tokens listed in a CSV file.

use tessera_client::{TokenSelector, UserRef};
use tessera_core::import::FILE_BYTES_MAX;
use tessera_core::import::assignments::{Assignment, parse};
use tessera_core::secret::SecretText;
use tessera_core::text::charset::decode_text;
use zeroize::Zeroizing;

use super::{batch_runner, changes};
use crate::command::prelude::*;
use crate::command::table_args::TableArgs;
use crate::input;

pub(super) const EXAMPLES: &str = "Examples:
  tessera token assign OATH0001 alice --realm demo
  tessera token assign --file owners.csv --realm demo

Each line of the file holds a serial number, a login and an optional PIN: OATH0001,alice,1234.";

#[derive(Args, Debug)]
pub(crate) struct Assign {
    /// Serial number
    #[arg(required_unless_present = "file", requires = "to")]
    serial: Option<String>,
    /// New owner's login
    #[arg(value_name = "OWNER")]
    to: Option<String>,
    /// Read serial numbers, logins and PINs from this CSV file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["serial", "pin"])]
    file: Option<PathBuf>,
    #[command(flatten)]
    table: TableArgs,
    /// New owner's realm [default: the default realm]
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
    /// Also set this PIN
    #[arg(long)]
    pin: Option<String>,
}

impl Assign {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let user = |login: &str| UserRef { realm: self.realm.clone(), ..UserRef::new(login) };
        if let Some(path) = &self.file {
            let rows = read(path, &self.table)?;
            let assign = async |row: &Assignment, _: u32| {
                let pin = row.pin.as_ref().map(SecretText::expose);
                client.assign_token(&row.serial, &user(&row.login), pin).await
            };
            return batch_runner::run_all(format, "assigned", &rows, |row| row.serial.as_str(), assign).await;
        }
        let (serial, to) =
            (self.serial.as_deref().unwrap_or_default(), self.to.as_deref().unwrap_or_default());
        changes::track(
            client,
            &[TokenSelector::serial(serial)],
            self.pin.as_ref().map(|_| "pin").as_slice(),
            client.assign_token(serial, &user(to), self.pin.as_deref()),
        )
        .await?;
        output::result(
            format,
            &format!("{serial} assigned to {to}"),
            &json!({ "serial": serial, "owner": to }),
        )
    }
}

fn read(path: &Path, table: &TableArgs) -> anyhow::Result<Vec<Assignment>> {
    let content = input::read(path, FILE_BYTES_MAX)?;
    let problem = || format!("cannot parse {}", path.display());
    let encoding = table.encoding.as_deref().unwrap_or_default();
    let text = Zeroizing::new(decode_text(content, encoding).with_context(problem)?);
    let (rows, notes) = parse(&text, &table.options()?).with_context(problem)?;
    if !notes.ignored.is_empty() {
        output::note(&format!("ignored: {}", Vec::from_iter(notes.ignored).join(", ")));
    }
    Ok(rows)
}
