//! Messages for findings about the holders of roles.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::policy::role::Holder;
use tessera_core::text::shell::shell_quote;
use tessera_core::user::ResolverName;

use super::{AffectedObject, Description, names};

pub(super) fn describe_missing_holder(language: Language, holder: &Holder) -> Description {
    let (name, resolver) = (shell_quote(holder.name()), shell_quote(holder.resolver()));
    let arguments = match holder {
        Holder::Local(_) => format!("-- {name}"),
        Holder::User { .. } => format!("--resolver={resolver} -- {name}"),
        Holder::Group { .. } => format!("--resolver={resolver} --group={name}"),
        Holder::Resolver(_) => format!("--resolver={resolver} '*'"),
        Holder::ApiKey(_) => format!("--key-name={name}"),
    };
    let label = format!("{} ({})", holder.name(), holder.resolver());
    Description {
        object: AffectedObject::Administrator,
        names: names(&[holder.name()]),
        message: say!(
            language,
            "The role of {label} has no effect, because the account that it was assigned to is gone.",
            "Die Rolle von {label} ist wirkungslos, weil das Konto, an das sie vergeben wurde, nicht mehr existiert."
        ),
        fix: say!(
            language,
            "Remove the role. If the holder has a new account or login, assign the role again.",
            "Entziehen Sie die Rolle. Bei einem neuen Konto oder Benutzernamen vergeben Sie sie erneut."
        ),
        command: Some(format!("tessera admin role remove {arguments}")),
    }
}

pub(super) fn describe_unknown_holders(language: Language, resolver: &ResolverName) -> Description {
    Description {
        object: AffectedObject::Resolver,
        names: names(&[resolver]),
        message: say!(
            language,
            "It is unknown whether the role holders in resolver {resolver} still exist: the resolver is unavailable, or \
             their roles are not bound to user IDs yet.",
            "Ob die Benutzer mit Rollen im Resolver {resolver} noch existieren, ist unbekannt: Der Resolver ist nicht \
             erreichbar, oder die Rollen sind noch nicht an Benutzer-IDs gebunden."
        ),
        fix: say!(language, "Test the resolver.", "Testen Sie den Resolver."),
        command: None,
    }
}
