//! Messages about settings that do not work as written.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::settings::find;
use tessera_core::text::shell::shell_quote;

use super::{AffectedObject, Description, names};

pub fn describe_unreadable(language: Language, key: &str, effective: Option<&str>) -> Description {
    let consequence = match effective {
        Some("") => say!(language, "It counts as unset.", "Er gilt als nicht gesetzt."),
        Some(value) => {
            say!(language, "Tessera uses {value} instead.", "Tessera verwendet stattdessen {value}.")
        }
        None => {
            say!(language, "The feature that needs it does not work.", "Die zugehörige Funktion fällt aus.")
        }
    };
    let expected = find(key).map(|spec| spec.value_type.expected()).unwrap_or_default();
    Description {
        object: AffectedObject::Setting,
        names: names(&[key]),
        message: say!(
            language,
            "The stored value of {key} is invalid or encrypted. {consequence}",
            "Der gespeicherte Wert von {key} ist ungültig oder verschlüsselt. {consequence}"
        ),
        fix: say!(language, "Set it to {expected}.", "Speichern Sie einen gültigen Wert."),
        command: effective.map(|value| match (value, find(key).map(|spec| spec.default)) {
            ("", None | Some("")) => format!("tessera config delete {}", shell_quote(key)),
            _ => format!("tessera config set {} {}", shell_quote(key), shell_quote(value)),
        }),
    }
}

pub(crate) fn describe_url_path(language: Language) -> Description {
    Description {
        object: AffectedObject::Setting,
        names: names(&["selfservice.url"]),
        message: say!(
            language,
            "The public URL has a path, but the web pages work only at the root of a host; links fail unless a proxy removes \
             the path and also forwards the root.",
            "Die öffentliche URL hat einen Pfad, die Webseiten funktionieren aber nur ohne. Links schlagen fehl, sofern \
             kein Proxy den Pfad entfernt und auch Anfragen ohne diesen Pfad weiterleitet."
        ),
        fix: say!(
            language,
            "Give Tessera its own host name or port, and remove the path from selfservice.url.",
            "Geben Sie Tessera einen eigenen Hostnamen oder Port, und entfernen Sie den Pfad aus selfservice.url."
        ),
        command: None,
    }
}
