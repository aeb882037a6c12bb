//! `/system`: policies, and previews of what a change would do to logins and to the caller's own permissions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tessera_proto::{ExpectedLogin, GetPolicy, Impact, PoliciesPreview};

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::reply::{ErrorBody, Reply};

/// A policy. See the manual for the syntax of each field.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Policy {
    /// The policy name: letters, digits and `_`.
    pub name: String,
    /// The area that the policy governs, such as `authentication`.
    pub scope: String,
    /// The comma-separated actions that the policy sets.
    pub action: String,
    /// The realms that the policy applies to.
    pub realm: String,
    /// The users that the policy applies to.
    pub user: String,
    /// The client addresses that the policy applies to.
    pub client: String,
    /// The times at which the policy applies.
    pub time: String,
    /// False if the policy is disabled.
    pub active: bool,
}

/// A hypothetical request to evaluate policies against. The user, realm and client may be empty.
#[derive(Debug, Clone, PartialEq, Eq, Default, clap::Args)]
pub struct PolicyQuestion {
    /// Action to check.
    pub action: String,
    /// Scope of the action.
    #[arg(long)]
    pub scope: String,
    /// User or administrator making the request.
    #[arg(id = "owner", long = "owner", visible_alias = "admin", value_name = "LOGIN", default_value = "")]
    pub user: String,
    /// Realm of the request.
    #[arg(long, default_value = "")]
    pub realm: String,
    /// Client address of the request, `nas:IDENTIFIER`, or both.
    #[arg(long, default_value = "")]
    pub client: String,
}

/// The result of evaluating policies against a [`PolicyQuestion`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct PolicyAnswer {
    /// True if a policy grants the action or the scope is unrestricted.
    pub allowed: bool,
    /// The policies that apply.
    pub policies: Vec<Policy>,
    /// The server's explanation, if no policy applies.
    pub note: Option<String>,
}

/// A policy, with an explanation of why it does or does not apply to a request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ExplainedPolicy {
    /// The policy that was evaluated.
    pub policy: Policy,
    /// Whether the policy applies.
    pub counts: bool,
    /// Why the policy does or does not apply.
    pub reason: String,
}

impl Policy {
    pub(crate) fn parameters(&self) -> Vec<(&str, &str)> {
        vec![
            ("name", self.name.as_str()),
            ("scope", &self.scope),
            ("action", &self.action),
            ("realm", &self.realm),
            ("user", &self.user),
            ("client", &self.client),
            ("time", &self.time),
            ("active", if self.active { "True" } else { "False" }),
        ]
    }
}

impl PolicyQuestion {
    fn parameters(&self) -> [(&str, &str); 5] {
        let Self { scope, action, user, realm, client } = self;
        [("scope", scope), ("action", action), ("user", user), ("realm", realm), ("client", client)]
    }
}

fn filter_parameters(filter: &GetPolicy) -> Vec<(&str, &str)> {
    let all = [
        ("name", filter.name.as_deref()),
        ("scope", filter.scope.as_deref()),
        ("action", filter.action.as_deref()),
        ("realm", filter.realm.as_deref()),
        ("user", filter.user.as_deref()),
        ("display_inactive", filter.include_inactive.then_some("1")),
    ];
    all.into_iter().filter_map(|(name, text)| Some((name, text.filter(|text| !text.is_empty())?))).collect()
}

impl Client {
    /// Lists policies, sorted by name (`/system/getPolicy`).
    pub async fn list_policies(&self, filter: &GetPolicy) -> Result<Vec<Policy>, ClientError> {
        Ok(policies(self.get("/system/getPolicy", &filter_parameters(filter)).await?.into_lenient()?))
    }

    /// Exports policies in the format that [`Self::import_policies`] reads (`/system/getPolicy` with
    /// `export`).
    pub async fn export_policies(&self, filter: &GetPolicy) -> Result<String, ClientError> {
        let mut parameters = filter_parameters(filter);
        parameters.push(("export", "true"));
        self.fetch_text("/system/getPolicy", &parameters).await
    }

    /// Creates or replaces a policy (`/system/setPolicy`). `enforce` skips the administrator lockout check.
    ///
    /// # Errors
    /// Code -311 with the reason if the policy is rejected.
    pub async fn set_policy(&self, policy: &Policy, enforce: bool) -> Result<(), ClientError> {
        self.update_policy(policy, &[], enforce).await
    }

    /// Like [`Self::set_policy`], but if the policy exists, the fields named in `kept` keep their stored value, even if
    /// it has just been changed. LinOTP takes all fields from `policy`.
    pub async fn update_policy(
        &self,
        policy: &Policy,
        kept: &[&str],
        enforce: bool,
    ) -> Result<(), ClientError> {
        let kept = kept.join(",");
        let mut parameters = self.checked(&policy.parameters());
        parameters.extend((!kept.is_empty()).then_some(("keep", kept.as_str())));
        parameters.extend(enforce.then_some(("enforce", "true")));
        self.post("/system/setPolicy", &parameters).await.map(|_| ())
    }

    /// Deletes policies (`/system/delPolicy`) and returns the names of those that existed.
    ///
    /// # Errors
    /// Code -311 if administrators might lock themselves out, unless
    /// `enforce` is set.
    pub async fn delete_policies(&self, names: &[&str], enforce: bool) -> Result<Vec<String>, ClientError> {
        let names = names.join(",");
        let mut parameters = vec![("name", names.as_str())];
        parameters.extend(enforce.then_some(("enforce", "true")));
        let reply = self.post("/system/delPolicy", &parameters).await?;
        let result = reply.value.pointer("/delPolicy/result").and_then(Value::as_object);
        let entries = result.ok_or_else(|| reply.invalid("missing `delPolicy.result`"))?;
        let mut deleted: Vec<String> = Vec::new();
        for entry in entries.keys() {
            let name = entry.strip_prefix("linotp.Policy.").and_then(|rest| rest.split('.').next());
            if let Some(name) = name.filter(|name| !deleted.iter().any(|known| known == name)) {
                deleted.push(name.to_owned());
            }
        }
        Ok(deleted)
    }

    /// Imports a policy file atomically (`/system/importPolicy`), and returns the number of policies.
    ///
    /// # Errors
    /// Code -311 with the reason if any policy is rejected.
    pub async fn import_policies(&self, file_name: &str, content: &[u8]) -> Result<u64, ClientError> {
        let path = "/system/importPolicy";
        let text = self.upload(path, &self.checked(&[]), file_name, content).await?;
        let element = |name: &str| {
            let (_, rest) = text.split_once(&format!("<{name}>"))?;
            rest.split_once(&format!("</{name}>")).map(|(inner, _)| unescape_xml(inner.trim()))
        };
        if let Some(count) = element("value").and_then(|value| value.parse().ok()) {
            if let Some((report, warning)) = self.transport.reporting.on_warning.zip(element("warning")) {
                report(&warning);
            }
            return Ok(count);
        }
        if let (Some(code), Some(message)) = (element("code"), element("message")) {
            let [kind, parameter] = ["kind", "parameter"].map(|name| element(name).unwrap_or_default());
            let error = ErrorBody { code: code.parse().unwrap_or(-311), message, kind, parameter };
            return Err(error.into());
        }
        // If the server rejects the request before reading the file, it returns the usual JSON error.
        let reply: Option<Value> = serde_json::from_str(&text).ok();
        let error: Option<ErrorBody> =
            reply.and_then(|reply| lenient::read(reply.pointer("/result/error")?.clone()).ok());
        if let Some(error) = error {
            return Err(error.into());
        }
        Err(ClientError::bad_reply(path, "expected a value or an error"))
    }

    /// Previews [`Self::import_policies`] (`/system/importPolicy` with `preview`).
    ///
    /// # Errors
    /// Code -311 with the reason if one of the policies is rejected.
    pub async fn preview_policies(&self, text: &str) -> Result<PoliciesPreview, ClientError> {
        self.post_slow("/system/importPolicy", &self.checked(&[("preview", text)])).await?.into_value()
    }

    /// Returns the policies that would apply to a request (`/system/checkPolicy`).
    pub async fn check_policy(&self, question: &PolicyQuestion) -> Result<PolicyAnswer, ClientError> {
        parse_answer(self.get("/system/checkPolicy", &question.parameters()).await?)
    }

    /// Explains, for each policy that sets the action, whether it applies to a request
    /// (`/system/explainPolicy`, Tessera only).
    /// Also returns what the user's logins would lead to, if the scope affects logins and the caller may see the user's
    /// tokens.
    pub async fn explain_logins(
        &self,
        question: &PolicyQuestion,
    ) -> Result<(Vec<ExplainedPolicy>, Vec<ExpectedLogin>), ClientError> {
        let path = "/system/explainPolicy";
        let reply = self.get(path, &question.parameters()).await?;
        let logins = reply.detail.as_ref().and_then(|detail| detail.get("logins"));
        let logins = logins
            .map_or(Ok(Vec::new()), Vec::<ExpectedLogin>::deserialize)
            .map_err(|_| ClientError::bad_reply(path, "unexpected `detail.logins`"))?;
        Ok((reply.into_lenient()?, logins))
    }
}

fn parse_answer(reply: Reply) -> Result<PolicyAnswer, ClientError> {
    #[derive(Deserialize)]
    struct Answer {
        #[serde(default)]
        allowed: bool,
        #[serde(default)]
        policy: Value,
    }
    let Answer { allowed, policy } = reply.into_lenient()?;
    if let Value::String(note) = policy {
        return Ok(PolicyAnswer { allowed, policies: Vec::new(), note: Some(note) });
    }
    let by_name = lenient::read(policy).unwrap_or_default();
    Ok(PolicyAnswer { allowed, policies: policies(by_name), note: None })
}

fn policies(by_name: BTreeMap<String, Policy>) -> Vec<Policy> {
    by_name.into_iter().map(|(name, policy)| Policy { name, ..policy }).collect()
}

/// Decodes XML entities.
fn unescape_xml(text: &str) -> String {
    text.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&quot;", "\"")
        .replace("&#39;", "'")
        .replace("&amp;", "&")
}

/// A change for [`Client::preview_impact`].
#[derive(Debug, Clone, Copy)]
pub enum DraftChange<'a> {
    /// Creates or replaces a policy.
    SetPolicy(&'a Policy),
    /// Deletes the policies with these names.
    DeletePolicies(&'a [String]),
    /// Gives a realm the resolvers with these full specifications.
    SetRealm(&'a str, &'a [&'a str]),
    /// Deletes a realm.
    DeleteRealm(&'a str),
    /// Sets or clears the default realm.
    SetDefaultRealm(Option<&'a str>),
}

/// A planned change to the policies.
#[derive(Debug, Clone, Copy)]
pub enum PolicyChange<'a> {
    /// Creates or replaces a policy.
    Set(&'a Policy),
    /// Deletes the policies with these names.
    Delete(&'a [&'a str]),
    /// Imports a policy file with these contents.
    Import(&'a str),
}

impl Client {
    /// Evaluates a change without storing it. `enforce` is as in [`Self::set_policy`].
    pub async fn preview_impact(
        &self,
        change: DraftChange<'_>,
        enforce: bool,
    ) -> Result<Impact, ClientError> {
        let list;
        let (call, mut parameters) = match change {
            DraftChange::SetPolicy(policy) => ("setPolicy", policy.parameters()),
            DraftChange::DeletePolicies(names) => {
                list = names.join(",");
                ("delPolicy", vec![("name", list.as_str())])
            }
            DraftChange::SetRealm(name, resolvers) => {
                list = resolvers.join(",");
                ("setRealm", vec![("realm", name), ("resolvers", list.as_str())])
            }
            DraftChange::DeleteRealm(name) => ("delRealm", vec![("realm", name)]),
            DraftChange::SetDefaultRealm(name) => {
                ("setDefaultRealm", vec![("realm", name.unwrap_or_default())])
            }
        };
        parameters.push(("change", call));
        parameters.extend(enforce.then_some(("enforce", "true")));
        self.post_slow("/system/previewImpact", &self.checked(&parameters)).await?.into_value()
    }

    /// Returns the permissions that the caller would lose through a change, by scope (`/system/previewLostRights`).
    pub async fn preview_lost_rights(
        &self,
        change: PolicyChange<'_>,
    ) -> Result<BTreeMap<String, Vec<String>>, ClientError> {
        let deleted;
        let parameters = match change {
            PolicyChange::Set(policy) => policy.parameters(),
            PolicyChange::Import(text) => vec![("import", text)],
            PolicyChange::Delete(names) => {
                deleted = names.join(",");
                vec![("delete", deleted.as_str())]
            }
        };
        self.post("/system/previewLostRights", &parameters).await?.into_value()
    }
}
