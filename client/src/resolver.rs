//! `/system`: resolvers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;

/// A configured resolver, without its parameters.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(default)]
pub struct Resolver {
    /// The resolver's unique name.
    #[serde(rename = "resolvername")]
    pub name: String,
    /// The resolver type: `passwdresolver`, `ldapresolver`, `sqlresolver`, `scimresolver` or `entraresolver`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The full specification that realms use to refer to the resolver.
    pub spec: String,
    /// True if the resolver belongs to the administrators' realm.
    #[serde(rename = "admin")]
    pub is_admin: bool,
    /// True if the resolver is managed externally.
    pub readonly: bool,
}

/// A resolver with its parameters; passwords are encrypted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ResolverDetail {
    /// The resolver's unique name.
    #[serde(rename(deserialize = "resolver"))]
    pub name: String,
    /// The resolver type, as in [`Resolver::kind`].
    #[serde(rename = "type")]
    pub kind: String,
    /// The full specification that realms use to refer to the resolver.
    pub spec: String,
    /// Parameters by name.
    #[serde(rename(deserialize = "data"))]
    pub parameters: BTreeMap<String, Value>,
}

/// The result of a resolver test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ResolverCheck {
    /// The resolver responded.
    Works {
        /// Number of users returned.
        users: u64,
        /// True if the result was truncated by a size limit.
        more: bool,
        /// A warning, or empty if there is none.
        note: String,
    },
    /// The test failed with this error.
    Fails(String),
}

/// Everything that a resolver test has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolverReport {
    /// The overall result.
    pub check: ResolverCheck,
    /// A code for the cause of a failure, such as `connection_refused`.
    pub cause: Option<String>,
    /// The number of users whose password hash cannot be verified. LinOTP reports none.
    pub unverifiable_passwords: u64,
    /// The logins of up to 1,000 of those users.
    pub unverifiable_logins: Vec<String>,
}

fn read_check(reply: &Value) -> ResolverCheck {
    let details = reply.get("desc");
    let text = reply.get("result").map(lenient::to_string).unwrap_or_default().to_ascii_lowercase();
    if let Some(users) = details.and_then(Value::as_array).filter(|_| text.starts_with("success")) {
        let users = u64::try_from(users.len()).unwrap_or(u64::MAX);
        let note = reply.get("note").map(lenient::to_string).unwrap_or_default();
        return ResolverCheck::Works { users, more: text != "success", note };
    }
    let problem = details.map(|details| details.get("err_string").unwrap_or(details));
    let problem = problem.map(lenient::to_string).unwrap_or_default();
    let rows = details.and_then(|details| details.get("rows")).and_then(Value::as_u64);
    match rows.filter(|_| text == "true") {
        Some(users) => ResolverCheck::Works { users, more: false, note: problem },
        None => ResolverCheck::Fails(problem),
    }
}

/// Returns the full specification of a passwd resolver, as `setRealm` expects it.
pub fn passwd_resolver_spec(name: &str) -> String {
    format!("useridresolver.PasswdIdResolver.IdResolver.{name}")
}

impl Client {
    /// Lists the resolvers, sorted by name (`/system/getResolvers`).
    pub async fn list_resolvers(&self) -> Result<Vec<Resolver>, ClientError> {
        let by_name: BTreeMap<String, Resolver> =
            self.get("/system/getResolvers", &[]).await?.into_lenient()?;
        Ok(by_name.into_iter().map(|(name, resolver)| Resolver { name, ..resolver }).collect())
    }

    /// Returns a resolver with its parameters (`/system/getResolver`), or `None` if it does not exist.
    pub async fn resolver(&self, name: &str) -> Result<Option<ResolverDetail>, ClientError> {
        let detail: ResolverDetail =
            self.get("/system/getResolver", &[("resolver", name)]).await?.into_lenient()?;
        Ok((!detail.kind.is_empty()).then_some(detail))
    }

    /// Creates a resolver, or changes or renames the one named `previous_name` (`/system/setResolver`).
    ///
    /// # Errors
    /// Code -311 if the name is taken or the definition cannot be loaded.
    pub async fn set_resolver(
        &self,
        name: &str,
        kind: &str,
        previous_name: Option<&str>,
        parameters: &[(&str, &str)],
    ) -> Result<(), ClientError> {
        let mut all = vec![("name", name), ("type", kind)];
        all.extend(previous_name.map(|previous| ("previous_name", previous)));
        all.extend_from_slice(parameters);
        let reply = self.post_slow("/system/setResolver", &all).await?;
        reply.expect_true()
    }

    /// Creates or changes a resolver for a passwd file, which every node must be able to read.
    ///
    /// # Errors
    /// Same as [`Client::set_resolver`].
    pub async fn set_passwd_resolver(&self, name: &str, file_name: &str) -> Result<(), ClientError> {
        let exists = self.resolver(name).await?.is_some();
        let previous = exists.then_some(name);
        self.set_resolver(name, "passwdresolver", previous, &[("fileName", file_name)]).await
    }

    /// Tests a resolver's connection to its backend (`/admin/testresolver`).
    ///
    /// # Errors
    /// Code -311 if there is no such resolver.
    pub async fn test_resolver(&self, name: &str) -> Result<ResolverCheck, ClientError> {
        Ok(self.resolver_report(name).await?.check)
    }

    /// Like [`Self::test_resolver`], with all findings.
    pub async fn resolver_report(&self, name: &str) -> Result<ResolverReport, ClientError> {
        self.run_resolver_test("/admin/testresolver", &[("name", name)]).await
    }

    /// Like [`Self::resolver_report`], for the arguments of [`Self::set_resolver`]. Saves nothing
    /// (`/system/testResolverDraft`).
    pub async fn resolver_draft_report(
        &self,
        name: &str,
        kind: &str,
        previous_name: Option<&str>,
        parameters: &[(&str, &str)],
    ) -> Result<ResolverReport, ClientError> {
        let common = [("name", name), ("type", kind), ("previous_name", previous_name.unwrap_or_default())];
        self.run_resolver_test("/system/testResolverDraft", &[&common, parameters].concat()).await
    }

    async fn run_resolver_test(
        &self,
        path: &str,
        parameters: &[(&str, &str)],
    ) -> Result<ResolverReport, ClientError> {
        let reply = self.post_slow(path, parameters).await?.value;
        let logins = reply.get("unverifiable_logins").and_then(Value::as_array);
        Ok(ResolverReport {
            check: read_check(&reply),
            cause: reply.get("cause").and_then(Value::as_str).map(str::to_owned),
            unverifiable_passwords: reply.get("unverifiable_passwords").and_then(Value::as_u64).unwrap_or(0),
            unverifiable_logins: logins.into_iter().flatten().map(lenient::to_string).collect(),
        })
    }

    /// Deletes a resolver (`/system/delResolver`). Returns false if it does not exist.
    ///
    /// # Errors
    /// Code -311 if a realm still uses the resolver.
    pub async fn delete_resolver(&self, name: &str) -> Result<bool, ClientError> {
        self.post("/system/delResolver", &self.checked(&[("resolver", name)])).await?.flag()
    }
}
