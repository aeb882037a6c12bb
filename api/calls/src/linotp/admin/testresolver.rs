//! `POST /admin/testresolver` and `/system/testResolverDraft`: test a resolver's connection.

use tessera_core::decide::users::resolver::{TestDraftConnection, TestResolver, TestResolverReply};
use tessera_core::decision::facts::ResolverTest;
use tessera_core::record::ResolverKind;
use tessera_core::resolver::failure::ResolverFailure;

use crate::linotp::system::resolver::{SET_RESOLVER, definition};
use crate::prelude::*;

#[derive(JsonSchema)]
#[schemars(extend("required" = ["result", "desc"]))]
#[expect(dead_code, reason = "only used for the schema")]
struct ResolverTestReport {
    /// A boolean for SQL and passwd resolvers. Otherwise `error`, or a string that starts with `success`.
    #[schemars(extend("type" = ["boolean", "string"]))]
    result: Value,
    /// `rows` and `err_string` for SQL and passwd resolvers. Otherwise the users found, or an error message.
    desc: AnyJson,
    /// Present if the test failed.
    cause: String,
    note: String,
    /// The number of users whose password hash cannot be verified, if there are any. `err_string` names the schemes.
    unverifiable_passwords: u64,
    /// The logins of up to 1,000 of those users.
    unverifiable_logins: Vec<String>,
}

pub(crate) const TESTRESOLVER: Doc =
    Doc::new("Tests a resolver's connection.", &[value::<ResolverTestReport>()])
        .notes(
            "A failed test has a `cause`: a stable code such as `credentials_refused` or `no_response`. The \
         other codes are `anonymous_bind_refused`, `encryption_required`, `certificate_name_mismatch`, \
         `unknown_certificate_authority`, `certificate_expired`, `certificate_invalid`, `tls_failed`, \
         `unknown_host`, `connection_refused`, `base_dn_not_found`, `database_not_found`, \
         `table_not_found` (also for a missing column), `file_not_found`, `permission_denied`, \
         `no_usable_line` and `other`. If several servers fail, the most specific cause is reported.",
        )
        .with_params(&[&[required("name", Text, "the resolver")]])
        .listing()
        .differs_from_linotp(
            "The reply also names SQL columns that do not exist and, in `note`, LDAP attributes that no user \
         has. The users of a passwd file are counted.",
        );

pub(crate) async fn testresolver(call: Call) -> Result<Reply, Failure> {
    let outcome = call.run(TestResolver { name: call.params.get_owned("name") }).await?;
    Ok(reply::value(render(outcome)))
}

pub(crate) const TEST_DRAFT: Doc = Doc::new(
    "Tests a resolver's definition without saving it.",
    TESTRESOLVER.replies,
)
.with_params(SET_RESOLVER.params)
.extra_params("a type-specific parameter, such as `fileName` or `LDAPURI`")
.listing()
.notes(
    "Takes the parameters of `/system/setResolver`, and replies like `/admin/testresolver`. The stored \
             password of `previous_name` is used only if the server is unchanged.",
);

pub(crate) async fn test_draft(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("admin/testresolver");
    Ok(reply::value(render(call.run(TestDraftConnection(definition(&call))).await?)))
}

/// LDAP, SCIM and Entra ID resolvers return the users found; other resolvers return a count.
fn render(outcome: TestResolverReply) -> Value {
    match (outcome.kind, outcome.outcome) {
        (_, Ok(ResolverTest::Users { uids, size_limit_exceeded, problem })) => {
            let users: Vec<Value> = uids.into_iter().map(|uid| json!({ "userid": uid })).collect();
            let result = if size_limit_exceeded { "success SIZELIMIT_EXCEEDED" } else { "success" };
            let mut response = json!({ "result": result, "desc": users });
            if let Some(response) = response.as_object_mut().filter(|_| !problem.is_empty()) {
                response.insert("note".to_owned(), problem.into());
            }
            response
        }
        (_, Ok(ResolverTest::RowCount(rows))) => {
            json!({ "result": true, "desc": { "rows": rows, "err_string": "" } })
        }
        (_, Ok(ResolverTest::RowsWithWarning { rows, problem, unverifiable })) if unverifiable.count > 0 => {
            json!({
                "result": true, "desc": { "rows": rows, "err_string": problem },
                "unverifiable_passwords": unverifiable.count, "unverifiable_logins": unverifiable.logins,
            })
        }
        (_, Ok(ResolverTest::RowsWithWarning { rows, problem, .. })) => {
            json!({ "result": true, "desc": { "rows": rows, "err_string": problem } })
        }
        (
            ResolverKind::Ldap | ResolverKind::Scim | ResolverKind::Entra,
            Err(ResolverFailure { cause, message }),
        ) => {
            json!({ "result": "error", "desc": message, "cause": cause.code() })
        }
        (ResolverKind::Passwd | ResolverKind::Sql, Err(ResolverFailure { cause, message })) => {
            json!({ "result": false, "desc": { "rows": -1, "err_string": message }, "cause": cause.code() })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_resolver_type_has_its_own_reply_format() {
        let with_note = |truncated, problem: &str| ResolverTest::Users {
            uids: vec!["cn=a".to_owned()],
            size_limit_exceeded: truncated,
            problem: problem.to_owned(),
        };
        let users = |truncated| with_note(truncated, "");
        let problem = || Err(ResolverFailure::no_response("down"));
        for (kind, outcome, expected) in [
            (
                ResolverKind::Ldap,
                Ok(users(false)),
                json!({"result": "success", "desc": [{"userid": "cn=a"}]}),
            ),
            (
                ResolverKind::Ldap,
                Ok(users(true)),
                json!({"result": "success SIZELIMIT_EXCEEDED", "desc": [{"userid": "cn=a"}]}),
            ),
            (
                ResolverKind::Ldap,
                Ok(with_note(false, "no mail")),
                json!({"result": "success", "desc": [{"userid": "cn=a"}], "note": "no mail"}),
            ),
            (
                ResolverKind::Ldap,
                problem(),
                json!({"result": "error", "desc": "down", "cause": "no_response"}),
            ),
            (
                ResolverKind::Sql,
                Ok(ResolverTest::RowCount(3)),
                json!({"result": true, "desc": {"rows": 3, "err_string": ""}}),
            ),
            (
                ResolverKind::Sql,
                Ok(ResolverTest::RowsWithWarning {
                    rows: 3,
                    problem: "no mail".to_owned(),
                    unverifiable: tessera_core::resolver::hash_problem::UnverifiablePasswords::default(),
                }),
                json!({"result": true, "desc": {"rows": 3, "err_string": "no mail"}}),
            ),
            (
                ResolverKind::Sql,
                problem(),
                json!({"result": false, "desc": {"rows": -1, "err_string": "down"}, "cause": "no_response"}),
            ),
        ] {
            assert_eq!(render(TestResolverReply { kind, outcome }), expected);
        }
    }
}
