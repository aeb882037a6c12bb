//! Explains a person's state, in the same words for the API, the CLI and the admin UI.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::person::PersonStatus;
use tessera_core::decide::person::accounts::Match;
use tessera_core::decide::person::enrollment::Reason;

#[must_use]
pub fn explanation(language: Language, status: &PersonStatus) -> String {
    let mut text = reason(language, status);
    if let Some(resolver) = &status.resolver {
        text += &say!(language, " See resolver {resolver}.", " Siehe Resolver {resolver}.");
    }
    if let Some(login) = &status.blocked_as {
        text += &say!(
            language,
            " This ID was blocked under the login {login}. Unblocking this user lifts that block.",
            " Diese ID wurde unter dem Namen {login} blockiert. Die Freigabe dieses Benutzers hebt das auf."
        );
    }
    if status.is_elsewhere {
        text += language.say(
            " Only a policy that names this realm can waive the second factor.",
            " Nur eine Richtlinie, die diesen Realm nennt, kann auf den zweiten Faktor verzichten.",
        );
    }
    text
}

fn reason(language: Language, status: &PersonStatus) -> String {
    let (english, german) = match status.reason {
        Reason::NeverEnrolled => ("Has never had a second factor.", "Hatte noch nie einen zweiten Faktor."),
        Reason::SetupUnfinished => {
            ("A device awaits its first pairing.", "Ein Gerät wartet auf die erste Kopplung.")
        }
        Reason::TokensRemoved => (
            "The last token was removed on purpose. Grace periods no longer apply.",
            "Das letzte Token wurde absichtlich entfernt. Übergangsfristen gelten nicht mehr.",
        ),
        Reason::Outage => (
            "A directory that may hide a token is unavailable, so a second factor is required.",
            "Ein Verzeichnis, in dem ein Token liegen könnte, ist nicht erreichbar. Daher ist ein zweiter Faktor nötig.",
        ),
        Reason::Forwarded => {
            ("May have a token on another server.", "Hat möglicherweise ein Token auf einem anderen Server.")
        }
        Reason::Namesake => (
            "Another user with this login in the realm has a token.",
            "Ein anderer Benutzer dieses Namens im Realm hat ein Token.",
        ),
        Reason::TokenElsewhere => ("Has a token in another realm.", "Hat ein Token in einem anderen Realm."),
        Reason::TokenLost => (
            "Has had a token that no one removed on purpose, and still needs one.",
            "Hatte ein Token, das niemand absichtlich entfernt hat, und braucht weiterhin eines.",
        ),
        Reason::LinkedToken if status.blocked_as.is_some() => {
            ("Needs a second factor.", "Braucht einen zweiten Faktor.")
        }
        Reason::LinkedToken => (
            "A linked account has a token, which this one cannot use.",
            "Ein verknüpftes Konto hat ein Token, das dieses nicht nutzen kann.",
        ),
        Reason::Token => ("Has a token in this realm.", "Hat ein Token in diesem Realm."),
        Reason::Departed => {
            let login = status.suspended.first().map_or("", |(_, left)| &left.login);
            let login = if login.is_empty() { language.say("a user", "einem Benutzer") } else { login };
            return say!(
                language,
                "The tokens are suspended, because they belong to {login}, who has left or was renamed.",
                "Die Token sind ausgesetzt, weil sie {login} gehören. Diese Person ist ausgeschieden oder wurde umbenannt."
            );
        }
        Reason::ForwardingBlocked => (
            "Forwarded logins were blocked by disabling all tokens.",
            "Weitergeleitete Anmeldungen wurden durch das Deaktivieren aller Token blockiert.",
        ),
        Reason::Blocked => {
            let by = status.block.as_ref().map_or("", |block| &block.by);
            return say!(language, "Blocked by {by}.", "Blockiert von {by}.");
        }
    };
    language.say(english, german).to_owned()
}

#[must_use]
pub fn match_label(language: Language, matched: Match) -> &'static str {
    match matched {
        Match::SameId => language.say("certain: same ID", "sicher: gleiche ID"),
        Match::UncheckedId => language
            .say("possible: same ID, resolver unavailable", "möglich: gleiche ID, Resolver nicht erreichbar"),
        Match::Namesake => {
            language.say("possible: same login in this realm", "möglich: gleicher Name in diesem Realm")
        }
        Match::Organization => language
            .say("possible: same login and organization", "möglich: gleicher Name und gleiche Organisation"),
        Match::Moved => language.say("possible: tokens were moved", "möglich: Token wurden verschoben"),
        Match::Earlier => language
            .say("possible: earlier account with this login", "möglich: früheres Konto mit diesem Namen"),
    }
}
