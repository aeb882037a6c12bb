//! `tessera user show`: one user's details, state and tokens.

use clap::Args;
use serde_json::json;
use tessera_client::{Client, DiagnoseUser, TokenSelector, UserQuery, UserRef};

use crate::command::{side_request, why};
use crate::output::{self, Format};

#[derive(Args, Debug)]
pub(crate) struct Show {
    /// User's login, without a realm
    login: String,
    /// User's realm [default: the default realm]
    #[arg(long)]
    realm: Option<String>,
}

impl Show {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Self { login, realm } = self;
        let fields = vec![("username".to_owned(), login.clone())];
        let users = client
            .list_users(&UserQuery { realm: realm.clone(), fields, ..UserQuery::default() })
            .await?
            .users;
        let exact = users.iter().find(|user| user.username == login);
        let Some(user) =
            exact.or_else(|| users.iter().find(|user| user.username.eq_ignore_ascii_case(&login)))
        else {
            anyhow::bail!("no resolver returned user {login}; check --realm, or run `tessera why {login}`");
        };
        let owner = UserRef { realm, ..UserRef::new(&user.username) };
        let request = DiagnoseUser { user: owner.clone(), ..DiagnoseUser::default() };
        let diagnosis =
            side_request::or_warn("read the user's state", client.run(&request).await).unwrap_or_default();
        let tokens = client.selected_tokens(&TokenSelector { serial: None, user: Some(owner) }).await?;
        let mut fields = json!(user).as_object().cloned().unwrap_or_default();
        fields.insert("tokens".to_owned(), tokens.into_iter().map(|token| token.serial).collect());
        if format == Format::Json {
            fields.extend(diagnosis.status.map(|status| ("status".to_owned(), status.into())));
            fields.extend(diagnosis.person.map(|person| ("person".to_owned(), json!(person))));
            return output::json(&fields);
        }
        let state =
            why::status_lines(&diagnosis).into_iter().map(|(label, text)| vec![label.to_owned(), text]);
        let rows = fields.into_iter().map(|(name, value)| vec![name, output::to_plain_text(&value)]);
        output::table(&["FIELD", "VALUE"], rows.chain(state));
        Ok(())
    }
}
