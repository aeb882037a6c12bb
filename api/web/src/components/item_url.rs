//! Puts the name of a token, policy or provider into the path of its page.

use tessera_api_http::call::Call;
use tessera_core::text::percent::url_encode;

/// Keeps a name apart from the pages `new` and `import`, and from the segments that browsers remove.
const ESCAPE: char = '~';

pub(crate) fn item_url(list: &str, name: &str) -> String {
    let is_reserved = matches!(name, "new" | "import" | "." | "..") || name.starts_with(ESCAPE);
    format!("{list}/{}{}", String::from_iter(is_reserved.then_some(ESCAPE)), url_encode(name))
}

/// Reads the name that [`item_url`] has put into the path.
pub(crate) fn item_name(call: &Call, parameter: &str) -> String {
    let segment = call.path_param(parameter);
    segment.strip_prefix(ESCAPE).unwrap_or(segment).to_owned()
}
