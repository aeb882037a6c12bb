//! Policies: `setPolicy`, `getPolicy`, `delPolicy`, `importPolicy`, `checkPolicy`, `getPolicyDef`, `policies_flexi`.
//!
//! Requires permission to read or write the configuration.

use std::sync::Arc;

use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, HeaderValue};
use tessera_api_http::reply::{escape, xml_failure, xml_success};
use tessera_api_ops::config_params::{STRICT, checked, set_policy_request};
use tessera_api_ops::doctor::policy_warnings;
use tessera_api_ops::impact;
use tessera_api_ops::login_outcome::expected_login;
use tessera_core::decide::system::policy::{
    CheckPolicy, DelPolicy, ExplainPolicy, GetPolicy, GetPolicyDef, ImportPolicy, ImportedPolicies,
    ListPolicies, PolicyCheckResult, PreviewLostRights, SIGN_IN_WARNING, SetPolicy, SortBy,
};
use tessera_core::policy::catalogue::{AllowedValues, Definition};
use tessera_core::policy::import_export::export;
use tessera_core::policy::query::{Applicability, Column};
use tessera_core::policy::value::ValueType as ValueKind;
use tessera_core::policy::{Policy, Scope, nondefault_otp_parameters};
use tessera_core::text::charset::decode_text;
use tessera_core::user::PolicyName;
use tessera_proto as proto;

use crate::prelude::*;

/// The columns of a policy, named like LinOTP's configuration entries.
const FIELDS: [&str; 7] = ["action", "scope", "realm", "user", "time", "client", "active"];

/// A policy.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Policy")]
struct PolicyResponse<'a> {
    action: &'a str,
    scope: &'a str,
    realm: &'a str,
    user: &'a str,
    time: &'a str,
    client: &'a str,
    active: &'static str,
    name: &'a str,
}

impl<'a> From<&'a Policy> for PolicyResponse<'a> {
    fn from(policy: &'a Policy) -> Self {
        let fields = &policy.fields;
        Self {
            action: &fields.action,
            scope: &fields.scope,
            realm: &fields.realm,
            user: &fields.user,
            time: &fields.time,
            client: &fields.client,
            active: if fields.active { "True" } else { "False" },
            name: policy.name.as_str(),
        }
    }
}

/// Whether an action is allowed, and by which policies.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PolicyCheck")]
struct Permission {
    allowed: bool,
    /// The policies by name, or a message if the scope has none.
    #[schemars(with = "AnyJson")]
    policy: Value,
}

/// Whether a policy applies to a request, and why.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PolicyExplanation")]
struct ExplanationEntry<'a> {
    policy: PolicyResponse<'a>,
    counts: bool,
    reason: String,
}

fn policies_by_name(policies: &[Arc<Policy>]) -> Members<PolicyResponse<'_>> {
    Members(
        policies
            .iter()
            .map(|policy| (policy.name.to_string(), PolicyResponse::from(policy.as_ref())))
            .collect(),
    )
}

fn raw_param(params: &Params, name: &str) -> Option<String> {
    params.text(name).map(str::to_owned)
}

const ENFORCE: Param =
    optional("enforce", OneOf(&["true"]), "apply the change even if it locks administrators out");
const FILTER: &[Param] = &[
    optional("name", Text, "comma-separated names"),
    optional("realm", Text, "filter by realm"),
    optional("scope", Text, "filter by scope"),
];

pub(crate) const SET_POLICY: Doc = Doc::new(
    "Creates or updates a policy.",
    &[value_with_detail::<Members<Members<bool>>, Message>()],
)
.notes("`detail.message` warns about OTP parameters that some apps ignore.")
.with_params(&[&[
    required("name", Text, "policy name"),
    required("action", Text, "comma-separated actions"),
    required("scope", Text, "scope"),
    required("realm", Text, "comma-separated realms"),
    optional("user", Text, "comma-separated users"),
    optional("client", Text, "comma-separated addresses, networks and `nas:IDENTIFIER` entries"),
    optional("time", Text, "time windows"),
    optional("active", Flag, "`true`, `yes`, `on` or `1`; or `false`, `no`, `off` or `0`"),
    optional(
        "keep",
        Text,
        "comma-separated fields, such as `user,client`, that keep their stored value if the policy exists",
    ),
    STRICT,
    ENFORCE,
]])
.differs_from_linotp(
    "`active` also accepts `1`, `yes` and `on`. Time windows can span midnight, and those that can \
             never match are rejected. Unknown actions and invalid values are rejected.",
);

pub(crate) async fn set_policy(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let kept = params.text("keep").unwrap_or_default().split(',').map(|field| field.trim().to_owned());
    let request = SetPolicy {
        kept: kept.collect(),
        enforce: params.equals("enforce", "true"),
        ..set_policy_request(params)
    };
    let [scope, action] = ["scope", "action"].map(|key| params.text(key).unwrap_or_default());
    let preview = PreviewLostRights { saved: Some(request.clone()), ..PreviewLostRights::default() };
    let lockout =
        match Scope::named(scope.trim()) == Some(Scope::Authorization) || has_authorization_policies(&call) {
            true => sign_in_warning(&call, preview).await,
            false => None,
        };
    let name = call.run(checked(params, request)?).await?;
    let conditions = policy_warnings(&call, vec![name.as_str().into()]).await;
    let warning = nondefault_otp_parameters::warning(scope, action);
    let stored = Members(FIELDS.map(|field| (field.to_owned(), true)).to_vec());
    Ok(reply::success(Members(vec![(format!("setPolicy {name}"), stored)]), 1, warning.map(Message::new))
        .with_warnings(lockout.into_iter().chain(conditions).collect()))
}

fn has_authorization_policies(call: &Call) -> bool {
    call.shared.node.configuration().policies.has_active_policy(Scope::Authorization)
}

/// If the preview fails, the change itself reports the cause.
async fn sign_in_warning(call: &Call, change: PreviewLostRights) -> Option<String> {
    call.run(change).await.ok()?.contains_key(&Scope::Authorization).then(|| SIGN_IN_WARNING.to_owned())
}

pub(crate) const DEL_POLICY: Doc =
    Doc::new("Removes policies.", &[value::<Members<Members<Members<bool>>>>()])
        .with_params(&[&[required("name", Text, "comma-separated names"), ENFORCE]]);

pub(crate) async fn del_policy(call: Call) -> Result<Reply, Failure> {
    let request =
        DelPolicy { name: raw_param(&call.params, "name"), enforce: call.params.equals("enforce", "true") };
    let deleted = request.name.iter().flat_map(|names| names.split(',')).map(str::to_owned).collect();
    let lockout = match has_authorization_policies(&call) {
        true => sign_in_warning(&call, PreviewLostRights { deleted, ..PreviewLostRights::default() }).await,
        false => None,
    };
    let deleted = call.run(request).await?;
    let conditions = policy_warnings(&call, deleted.iter().map(|name| name.as_str().into()).collect()).await;
    let entries =
        deleted.iter().flat_map(|name| FIELDS.map(|field| (format!("linotp.Policy.{name}.{field}"), true)));
    let result = Members(vec![("result".to_owned(), Members(entries.collect()))]);
    Ok(reply::value(Members(vec![("delPolicy".to_owned(), result)]))
        .not_found_unless(!deleted.is_empty(), "policy", "name")
        .with_warnings(lockout.into_iter().chain(conditions).collect()))
}

fn filter(params: &Params) -> GetPolicy {
    GetPolicy {
        name: params.get_owned("name"),
        realm: params.get_owned("realm"),
        scope: params.get_owned("scope"),
        ..GetPolicy::default()
    }
}

const GET_OPTIONS: &[Param] = &[
    optional("action", Text, "filter by action"),
    optional("user", Text, "filter by user"),
    optional("display_inactive", Text, "if not empty, include inactive policies"),
    optional("export", OneOf(&["true"]), "return an importable file"),
];

pub(crate) const GET_POLICY: Doc =
    Doc::new("Shows policies.", &[value::<Members<PolicyResponse<'_>>>(), Content::Other("text/plain")])
        .with_params(&[FILTER, GET_OPTIONS])
        .differs_from_linotp("You can append a file name to the path, as LinOTP's documentation describes.");

/// Old clients append a file name when exporting.
pub(crate) const GET_POLICY_FILE: Doc =
    GET_POLICY.with_params(&[FILTER, &[path_param("file", "not used")], GET_OPTIONS]);

pub(crate) async fn get_policy(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let request = GetPolicy {
        action: call.params.get_owned("action"),
        user: call.params.get_owned("user"),
        include_inactive: call.params.non_empty("display_inactive").is_some(),
        ..filter(&call.params)
    };
    let policies = call.run(request).await?;
    if !call.params.equals("export", "true") {
        return Ok(reply::value(policies_by_name(&policies)));
    }
    let file = export(policies.iter().map(AsRef::as_ref));
    let plain = HeaderValue::from_static("text/plain; charset=utf-8");
    let attachment = HeaderValue::from_static("attachment; filename=policy.cfg");
    Ok(Reply::new(plain, file).header(CONTENT_DISPOSITION, attachment))
}

#[derive(Serialize)]
struct Row<'a> {
    id: &'a str,
    cell: (u8, &'a str, &'a str, &'a str, String, &'a str, &'a str, &'a str),
}

#[derive(Serialize)]
struct Table<'a> {
    page: usize,
    total: usize,
    rows: Vec<Row<'a>>,
}

fn row(policy: &Policy) -> Row<'_> {
    let fields = &policy.fields;
    // Like LinOTP, compare the stored string exactly instead of parsing it as a boolean.
    let active = u8::from(matches!(&*policy.record.active, "True" | ""));
    let action = escape(&fields.action).into_owned();
    let name = policy.name.as_str();
    Row {
        id: name,
        cell: (
            active,
            name,
            &fields.user,
            &fields.scope,
            action,
            &fields.realm,
            &fields.client,
            &fields.time,
        ),
    }
}

pub(crate) const POLICIES_FLEXI: Doc =
    Doc::new("Lists policies in table format.", &[Content::Other("text/html")])
        .with_params(&[
            FILTER,
            &[
                optional("sortname", Text, "column to sort by (default: `name`)"),
                optional("sortorder", OneOf(&["asc", "desc"]), "sort direction"),
                optional("page", Number, "page number, starting at 1"),
                optional("rp", Number, "policies per page; 0 for all"),
            ],
        ])
        .differs_from_linotp("`sortname` is optional.");

pub(crate) async fn policies_flexi(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let params = &call.params;
    let sort_by = SortBy::parse(params.non_empty("sortname"))?;
    let page = params.number::<usize>("page")?.unwrap_or(1).max(1);
    let size = params.number::<usize>("rp")?.unwrap_or(0);
    let descending = params.equals("sortorder", "desc");
    let policies = call.run(ListPolicies { filter: filter(params), sort_by, descending }).await?;
    let first = if size == 0 { 0 } else { (page - 1).saturating_mul(size) };
    let visible = policies.iter().skip(first).take(if size == 0 { usize::MAX } else { size });
    let table = Table { page, total: policies.len(), rows: visible.map(|policy| row(policy)).collect() };
    let mut reply = Reply::bare_json(&table);
    reply.headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
    Ok(reply)
}

pub(crate) const CHECK_POLICY: Doc =
    Doc::new("Lists the policies that allow an action.", &[value::<Permission>()])
        .with_params(&[&[
            required("user", Text, "username"),
            required("realm", Text, "the user's realm"),
            required("scope", Text, "scope"),
            required("action", Text, "action"),
            required("client", Text, "the client's address, `nas:IDENTIFIER`, or both"),
        ]])
        .notes("Send all five parameters, even if they are empty.");

pub(crate) async fn check_policy(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let params = &call.params;
    let request = CheckPolicy {
        user: raw_param(params, "user"),
        realm: raw_param(params, "realm"),
        scope: raw_param(params, "scope"),
        action: raw_param(params, "action"),
        client: raw_param(params, "client"),
    };
    let (allowed, policy) = match call.run(request).await? {
        PolicyCheckResult::Unrestricted(scope) => {
            (true, json!(format!("scope {scope} has no active policies, so everything is allowed")))
        }
        PolicyCheckResult::Policies(policies) => (!policies.is_empty(), json!(policies_by_name(&policies))),
    };
    Ok(reply::value(Permission { allowed, policy }))
}

/// Describes why a policy does or does not apply.
fn describe_verdict(verdict: &Applicability) -> String {
    match verdict {
        Applicability::Applies => "counts".to_owned(),
        Applicability::Overridden(Column::Action) => "overridden by a prohibition".to_owned(),
        Applicability::Overridden(Column::Priority) => "overridden by a policy that has priority".to_owned(),
        Applicability::Mismatch(Column::Action) => "neither allows nor prohibits the action".to_owned(),
        Applicability::Overridden(column) => {
            format!("overridden by a policy with a more specific {}", column.name())
        }
        Applicability::Mismatch(column) => format!("the {} does not match", column.name()),
        Applicability::NeverMatches(problem) => format!("the time does not match; {problem}"),
        Applicability::Inactive => "not active".to_owned(),
        Applicability::Unparsable(problem) => format!("the request would fail: {problem}"),
    }
}

#[derive(Serialize, JsonSchema)]
struct ExpectedLogins {
    /// The user's login from `client`, or without it, at each application and under LinOTP's rules. Needs the scope
    /// `authentication` or `authorization`, and a permission on the realm's tokens.
    logins: Vec<proto::ExpectedLogin>,
}

pub(crate) const EXPLAIN_POLICY: Doc = Doc::new(
    "Explains why each policy does or does not apply.",
    &[value_with_detail::<Vec<ExplanationEntry<'_>>, ExpectedLogins>()],
)
.with_params(&[&[
    required("scope", Text, "scope"),
    required("action", Text, "action"),
    optional("user", Text, "username"),
    optional("realm", Text, "the user's realm"),
    optional("client", Text, "the client's address, `nas:IDENTIFIER`, or both"),
    optional(
        "draft",
        Text,
        "draft policies in `getPolicy` export format, evaluated without being stored; requires write \
                 permission",
    ),
]])
.notes(
    "A draft takes the place of the stored policy with the same name. Drafts require write \
             permission because their conditions can query any user attribute. Tessera extension.",
)
.strict();

/// This endpoint is a Tessera extension; LinOTP does not have it.
pub(crate) async fn explain_policy(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let params = &call.params;
    let request = ExplainPolicy {
        scope: params.get_owned("scope"),
        action: params.get_owned("action"),
        user: params.get_owned("user"),
        realm: params.get_owned("realm"),
        client: raw_param(params, "client"),
        draft: params.get_owned("draft"),
    };
    let (explanations, reports) = call.run(request).await?;
    let rows: Vec<ExplanationEntry<'_>> = explanations
        .iter()
        .map(|found| ExplanationEntry {
            policy: PolicyResponse::from(found.policy.as_ref()),
            counts: found.applicability == Applicability::Applies,
            reason: describe_verdict(&found.applicability),
        })
        .collect();
    let logins = reports.iter().map(|one| expected_login(one.application.as_ref(), &one.outcome)).collect();
    Ok(reply::success(rows, 1, (!reports.is_empty()).then_some(ExpectedLogins { logins })))
}

/// Renders an action's type, description and allowed values.
fn definition_json(definition: &Definition) -> Value {
    let value = |text: &str| match text.parse::<i64>() {
        Ok(number) => json!(number),
        Err(_) => json!(text),
    };
    let mut response = json!({ "type": definition.kind.name(), "desc": definition.description() });
    let (name, values) = match (definition.values, definition.kind) {
        (AllowedValues::Any, ValueKind::IntOrDuration) => ("value", json!(["int", "duration"])),
        (AllowedValues::Any, _) => return response,
        (AllowedValues::OneOf(list), _) => ("value", list.iter().map(|text| value(text)).collect()),
        (AllowedValues::Range(min, max), _) => ("value", (min..=max).map(Value::from).collect()),
        (AllowedValues::ListOf(list), _) => ("range", list.iter().map(|text| value(text)).collect()),
    };
    if let Some(object) = response.as_object_mut() {
        object.insert(name.to_owned(), values);
    }
    response
}

pub(crate) const GET_POLICY_DEF: Doc = Doc::new("Lists the available actions.", &[value::<JsonObject>()])
    .with_params(&[&[optional("scope", Text, "filter by scope")]]);

pub(crate) async fn get_policy_def(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let scope = call.params.get_owned("scope");
    let has_scope = scope.is_some();
    let scopes = call.run(GetPolicyDef { scope }).await?;
    let actions = |list: &[&'static Definition]| {
        Members(list.iter().map(|found| (found.name.to_owned(), definition_json(found))).collect())
    };
    let mut by_scope = scopes.iter().map(|(scope, list)| (scope.name().to_owned(), actions(list)));
    if has_scope && let Some((_, actions)) = by_scope.next_back() {
        return Ok(reply::value(actions));
    }
    Ok(reply::value(Members(by_scope.collect())))
}

pub(crate) const IMPORT_POLICY: Doc = Doc::new(
    "Imports a policy file.",
    &[Content::Other("text/xml"), value::<bool>(), value::<proto::PoliciesPreview>()],
)
.with_params(&[&[
    optional("file", File, "a policy file exported by `getPolicy`, as text or as an upload"),
    optional(
        "preview",
        Text,
        "policy file contents for a dry run, used instead of `file`; reports what would change",
    ),
    optional("encoding", Text, "encoding of a non-Unicode file, such as `windows-1252`"),
    STRICT,
]])
.differs_from_linotp(
    "Policies are validated as in `/system/setPolicy`. Keys are case-insensitive, and unknown keys \
     are rejected.",
);

/// Replies in XML for uploads and in JSON otherwise. A preview sends the file in a different parameter, so that a
/// server without preview support does not import it by mistake.
pub(crate) async fn import_policy(call: Call) -> Result<Reply, Failure> {
    let is_strict = call.params.flag("strict")?.unwrap_or(false);
    if let Some(text) = raw_param(&call.params, "preview") {
        let imported = call.run(ImportPolicy { file: Some(text), dry_run: true, is_strict }).await?;
        let impact = impact::of_import(&call, &imported).await?.as_ref().map(impact::reply);
        let ImportedPolicies { created, changed, unchanged, .. } = imported;
        let names = |all: Vec<PolicyName>| all.iter().map(ToString::to_string).collect();
        let (created, changed, unchanged) = (names(created), names(changed), names(unchanged));
        return Ok(reply::value(proto::PoliciesPreview { created, changed, unchanged, impact }));
    }
    let upload = call.params.file("file");
    let is_upload = upload.is_some();
    let encoding = call.params.text("encoding").unwrap_or_default();
    let file = match upload {
        Some(bytes) => Some(
            decode_text(bytes.to_vec(), encoding)
                .map_err(|problem| invalid_param("file", problem.to_string()))?,
        ),
        None => raw_param(&call.params, "file"),
    };
    let lockout =
        sign_in_warning(&call, PreviewLostRights { imported: file.clone(), ..PreviewLostRights::default() })
            .await;
    match call.run(ImportPolicy { file, dry_run: false, is_strict }).await {
        Ok(imported) => {
            let count = imported.count().to_string();
            let mut warnings = Vec::from_iter(lockout);
            warnings.extend(policy_warnings(&call, [imported.created, imported.changed].concat()).await);
            let attribute = (!warnings.is_empty()).then(|| ("warning", warnings.join(" ")));
            Ok(if is_upload {
                xml_success(&count, attribute.as_slice())
            } else {
                reply::value(true).with_warnings(warnings)
            })
        }
        Err(Failure::Refused { refusal, .. })
            if is_upload && !matches!(refusal, Refusal::MissingParameter(_)) =>
        {
            Ok(xml_failure(&refusal))
        }
        Err(other) => Err(other),
    }
}
