//! XML replies for file uploads. Unlike LinOTP, Tessera escapes their text.

use http::header::HeaderValue;

use super::{ApiError, PRODUCT, Reply, ReplyOutcome, escape};

const XML: HeaderValue = HeaderValue::from_static("text/xml; charset=utf-8");

/// Renders a success reply with optional extra fields.
pub fn xml_success(value: &str, options: &[(&str, String)]) -> Reply {
    let mut members = String::new();
    for (name, text) in options {
        members.push_str(&format!("<{name}>{}</{name}>", escape(text)));
    }
    let options = if members.is_empty() { String::new() } else { format!("\n<options>{members}</options>") };
    let result = format!("<status>True</status>\n        <value>{}</value>", escape(value));
    document("2.0", &result, &options)
}

pub fn xml_failure(error: impl Into<ApiError>) -> Reply {
    let error = error.into();
    let (code, kind) = (error.code, error.kind.name());
    let parameter = error.parameter.as_deref().map(escape);
    let parameter =
        parameter.map(|name| format!("\n            <parameter>{name}</parameter>")).unwrap_or_default();
    let result = format!(
        "<status>False</status>\n        <error>\n            <code>{code}</code>\n            \
         <message>{}</message>\n            <kind>{kind}</kind>{parameter}\n        </error>",
        escape(&error.message)
    );
    document("2.0802", &result, "").outcome(ReplyOutcome::Refused).with_error(error)
}

fn document(version: &str, result: &str, options: &str) -> Reply {
    Reply::new(
        XML,
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<jsonrpc version=\"{version}\">\n    <result>\n        \
             {result}\n    </result>\n    <version>{PRODUCT}</version>\n    <id>1</id>{options}\n</jsonrpc>"
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(reply: &Reply) -> String {
        String::from_utf8(reply.body.to_vec()).unwrap()
    }

    #[test]
    fn success_matches_linotp() {
        let reply = xml_success("2 tokens", &[("imported", "2".to_owned())]);
        let expected = format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<jsonrpc version=\"2.0\">\n    <result>\n        \
             <status>True</status>\n        <value>2 tokens</value>\n    </result>\n    \
             <version>{PRODUCT}</version>\n    <id>1</id>\n<options><imported>2</imported></options>\n</jsonrpc>"
        );
        assert_eq!(text(&reply), expected);
        assert!(reply.headers["content-type"].to_str().unwrap().starts_with("text/xml"));
        assert!(!text(&xml_success("x", &[])).contains("options"));
    }

    #[test]
    fn failure_has_code_and_escaped_message() {
        let text = text(&xml_failure(ApiError::new(
            tessera_core::decision::ErrorKind::Invalid,
            "line 1: <a> & \"b\"",
        )));
        assert!(text.contains("<jsonrpc version=\"2.0802\">") && text.contains("<status>False</status>"));
        assert!(text.contains("<code>-311</code>") && text.contains("<kind>invalid</kind>"), "{text}");
        assert!(text.contains("line 1: &lt;a&gt; &amp;"), "{text}");
    }
}
