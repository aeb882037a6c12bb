//! Messages for findings about resolvers.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::settings::organizations::organization_key;
use tessera_core::user::ResolverName;

use super::{AffectedObject, Description};

pub(super) fn describe_dn_as_id(language: Language, name: &ResolverName) -> Description {
    let message = say!(
        language,
        "Resolver {name} identifies users by their DN. A user who is moved or renamed loses their tokens, and \
         the next user with that DN inherits them.",
        "Der Resolver {name} erkennt Benutzer an ihrem DN. Wer verschoben oder umbenannt wird, verliert seine \
         Token, und der nächste Benutzer mit diesem DN erbt sie."
    );
    let fix = language.say(
        "Set the resolver's unique ID attribute (UIDTYPE) to entryUUID, nsUniqueId or objectGUID. \
         The tokens move to the new IDs.",
        "Setzen Sie das ID-Attribut des Resolvers (UIDTYPE) auf entryUUID, nsUniqueId oder objectGUID. \
         Die Token werden auf die neuen IDs übertragen.",
    );
    Description {
        object: AffectedObject::Resolver,
        names: vec![name.to_string()],
        message,
        fix: fix.to_owned(),
        command: None,
    }
}

pub(super) fn describe_namesakes(
    language: Language,
    name: &ResolverName,
    others: &[ResolverName],
    users: usize,
) -> Description {
    let resolvers = others.iter().filter(|other| *other != name).chain([name]);
    let keys = resolvers
        .map(|resolver| format!("`{}`", organization_key(resolver.as_str())))
        .collect::<Vec<_>>()
        .join(", ");
    let fix = if others.iter().all(|other| other == name) {
        say!(
            language,
            "Reassign or delete the tokens of the old IDs. To keep requiring a token for these logins, set {keys}.",
            "Weisen Sie die Token der alten IDs neu zu oder löschen Sie sie. Damit diese Anmeldenamen weiter ein Token brauchen, setzen Sie {keys}."
        )
    } else {
        say!(
            language,
            "Set these to one name if the resolvers hold the same people, and otherwise to different names: {keys}.",
            "Setzen Sie diese Einstellungen auf denselben Namen, wenn die Resolver dieselben Personen enthalten, sonst auf verschiedene: {keys}."
        )
    };
    let others = others.iter().map(ResolverName::as_str).collect::<Vec<_>>().join(", ");
    Description {
        object: AffectedObject::Resolver,
        names: vec![name.to_string()],
        message: say!(
            language,
            "Resolver {name} has users without a token ({users}) whose login is that of a token owner with another ID in {others}. \
             If they are the same people, exemptions may bypass their tokens. If not, they may lose their exemptions.",
            "Der Resolver {name} hat Benutzer ohne Token ({users}), deren Anmeldename in {others} einem Token-Besitzer mit anderer ID gehört. \
             Sind es dieselben Personen, können Ausnahmen ihre Token umgehen. Andernfalls können sie ihre Ausnahmen verlieren."
        ),
        fix,
        command: None,
    }
}

pub(super) fn describe_unavailable(language: Language, name: &ResolverName) -> Description {
    Description {
        object: AffectedObject::Resolver,
        names: vec![name.to_string()],
        message: say!(
            language,
            "Resolver {name} is unavailable on this node.",
            "Der Resolver {name} ist auf diesem Knoten nicht verfügbar."
        ),
        fix: say!(
            language,
            "Test the resolver to see the cause.",
            "Testen Sie den Resolver, um die Ursache zu sehen."
        ),
        command: None,
    }
}
