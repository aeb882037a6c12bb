//! User references, user listing and user imports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tessera_proto::migration::ListedUsers;
use tessera_proto::{RequestClass, UserRef};

use crate::client::{Client, upload_body};
use crate::error::ClientError;
use crate::transport::{Payload, Request, Retry, present};

/// The parameters that select a user in LinOTP's calls.
pub(crate) trait UserParameters {
    fn parameters(&self) -> Vec<(&str, &str)>;
}

impl UserParameters for UserRef {
    fn parameters(&self) -> Vec<(&str, &str)> {
        present(&[
            ("user", Some(self.login.as_str())),
            ("realm", self.realm.as_deref()),
            ("resConf", self.resolver.as_deref()),
        ])
    }
}

/// Filters and pagination for a user list. `None` fields are not sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UserQuery {
    /// The realm to list, or `*` for all. The default realm is used if neither a realm nor a resolver is given.
    pub realm: Option<String>,
    /// Resolver (`resConf`).
    pub resolver: Option<String>,
    /// Zero-based page number; `None` returns all users.
    pub page: Option<u64>,
    /// Users per page.
    pub page_size: Option<u64>,
    /// Attribute names and patterns (`username`, `a*`), all of which must match.
    pub fields: Vec<(String, String)>,
}

/// A user as listed by the server.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UserRow {
    /// Login name.
    pub username: String,
    /// User id in the resolver.
    pub userid: String,
    /// Free-form description from the resolver.
    pub description: String,
    /// E-mail address.
    pub email: String,
    /// Given name.
    pub givenname: String,
    /// Surname.
    pub surname: String,
    /// Phone number.
    pub phone: String,
    /// Mobile phone number.
    pub mobile: String,
    /// Specification of the resolver.
    pub resolver: String,
    /// Any other attributes.
    #[serde(flatten, skip_serializing)]
    pub extra: BTreeMap<String, Value>,
}

/// One page of a user list.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct UserPage {
    /// The users on this page.
    pub users: Vec<UserRow>,
    /// Number of records that the server examined.
    pub queried: Option<i64>,
    /// Zero-based number of this page, if one was requested.
    pub page: Option<i64>,
}

/// The users that an import changed or would change, as maps from user id to login name.
#[derive(Debug, Clone, PartialEq, Default, Deserialize)]
#[serde(default)]
pub struct ImportedUsers {
    /// New users.
    pub created: BTreeMap<String, String>,
    /// Unchanged users, which LinOTP calls `updated`.
    #[serde(rename = "updated")]
    pub unchanged: BTreeMap<String, String>,
    /// Users that changed.
    pub modified: BTreeMap<String, String>,
    /// Users deleted because they are not in the file.
    pub deleted: BTreeMap<String, String>,
    /// In a dry run, the first few users as parsed by the server, for checking the column mapping.
    pub first: Vec<UserRow>,
    /// The columns that have values but were dismissed.
    pub ignored_columns: Vec<String>,
}

impl Client {
    /// Replaces the users of a managed resolver with those in a file (`/tools/import_users`). The parameter
    /// `dryrun` only previews the import.
    ///
    /// # Errors
    /// Transport and API errors. A failed import changes nothing.
    pub async fn import_users(
        &self,
        parameters: &[(&str, &str)],
        file_name: &str,
        content: &[u8],
    ) -> Result<ImportedUsers, ClientError> {
        let (content_type, bytes) = upload_body(parameters, file_name, content)?;
        let request = Request::post(
            "/tools/import_users",
            Payload::Body { content_type: &content_type, bytes: &bytes },
        );
        self.send(&Request { class: RequestClass::File, ..request }).await?.into_lenient()
    }

    /// Lists users (`/admin/userlist`).
    pub async fn list_users(&self, query: &UserQuery) -> Result<UserPage, ClientError> {
        let (page, page_size) = (query.page.map(|n| n.to_string()), query.page_size.map(|n| n.to_string()));
        let mut parameters = present(&[
            ("realm", query.realm.as_deref()),
            ("resConf", query.resolver.as_deref()),
            ("page", page.as_deref()),
            ("rp", page_size.as_deref()),
        ]);
        parameters.extend(query.fields.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        let request = Request::get("/admin/userlist", &parameters);
        let request = Request { retry: Retry::OnlyIfUnsent, class: RequestClass::Listing, ..request };
        let reply = self.send(&request).await?;
        let (queried, page) = (reply.queried, reply.page);
        Ok(UserPage { users: reply.into_lenient()?, queried, page })
    }

    /// Lists the users of the stored resolver `name` (`/migration/users`). With `type` and the other parameters of a
    /// resolver in `definition`, lists those of one that is not saved.
    pub async fn migration_users(
        &self,
        name: &str,
        definition: &[(&str, &str)],
    ) -> Result<ListedUsers, ClientError> {
        let parameters = [&[("name", name)], definition].concat();
        self.post_slow("/migration/users", &parameters).await?.into_value()
    }
}
