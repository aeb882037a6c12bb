//! The form of a user store: where it is, the account, and what it says before it is saved.

use std::collections::BTreeMap;

use maud::{Markup, html};
use tessera_api_http::language::Language;

use crate::admin::resolvers::test_result::{Placement, TestResult};
use crate::admin::resolvers::view::ResolverType;
use crate::components::form::choice;
use crate::components::{Form, field};

/// What the fields hold, by LinOTP's names of the parameters.
pub(crate) type Values = BTreeMap<String, String>;

/// The form.
#[derive(Clone, Debug)]
pub(crate) struct ResolverForm<'a> {
    /// What the store is.
    pub(crate) kind: ResolverType,
    /// Where the form is sent.
    pub(crate) address: &'a str,
    /// What the fields hold. Secrets are not among it.
    pub(crate) values: &'a Values,
    /// Whether a password is stored.
    pub(crate) has_password: bool,
    /// Whether the password was typed and is gone: it is never sent back.
    pub(crate) wants_password: bool,
    /// Whether the store exists.
    pub(crate) is_stored: bool,
    /// Whether its fields cannot be changed.
    pub(crate) is_fixed: bool,
    /// What it said.
    pub(crate) tried: Option<&'a TestResult>,
    /// Its name and realm.
    pub(crate) placement: &'a Placement,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// What a field asks for: the parameter, its label, and an example or explanation.
type Asked<'a> = (&'static str, &'a str, &'a str);

/// Parameters without which nothing can be asked.
const NEEDED: [&str; 4] = ["LDAPURI", "LDAPBASE", "Table", "fileName"];

impl ResolverForm<'_> {
    fn value(&self, name: &str) -> &str {
        self.values.get(name).map_or("", String::as_str)
    }

    fn line(&self, (name, label, help): Asked<'_>) -> Markup {
        let input = html! {
            input.input name=(name) id=(name) value=(self.value(name)) autocapitalize="none" spellcheck="false"
                required[NEEDED.contains(&name)];
        };
        field(name, label, help, None, &input)
    }

    fn lines(&self, (name, label, help): Asked<'_>, rows: u8) -> Markup {
        let area = html! {
            textarea.input.code name=(name) id=(name) rows=(rows) spellcheck="false" { (self.value(name)) }
        };
        field(name, label, help, None, &area)
    }

    /// A choice. What is stored stays one of the options, whatever it is.
    fn choice(&self, (name, label, help): Asked<'_>, options: &[(&str, &str)]) -> Markup {
        let stored = self.value(name);
        let mut options = options.to_vec();
        if !stored.is_empty() && options.iter().all(|(value, _)| *value != stored) {
            options.push((stored, stored));
        }
        field(name, label, help, None, &choice(name, &options, stored))
    }

    /// The form.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let fields = match self.kind {
            ResolverType::ActiveDirectory | ResolverType::Directory => self.directory(language),
            ResolverType::Database => self.database(language),
            ResolverType::File => html! {
                (self.line(("fileName", language.say("Which file?", "Welche Datei?"),
                    language.say("Every node reads it under this name, such as /etc/tessera/users", "Jeder Knoten liest sie unter diesem Namen, zum Beispiel /etc/tessera/users"))))
            },
            ResolverType::People | ResolverType::Administrators => html! {},
        };
        let content = html! {
            fieldset.question disabled[self.is_fixed] { (fields) }
            (self.end(language))
        };
        Form { action: self.address, csrf: self.csrf }.around("question store", &content)
    }

    /// The test with what it found, and then the way to save. A script replaces only this, so that a typed password stays.
    fn end(&self, language: Language) -> Markup {
        // A wrong name says nothing against the store.
        let untried = self.is_stored || self.placement.problem.is_some();
        let may_save = self.tried.map_or(untried, |tried| tried.may_be_saved(self.kind));
        let works = self.tried.map_or(untried, |tried| matches!(tried, TestResult::Works { .. }));
        let test = match self.tried {
            Some(_) => language.say("Test again", "Noch einmal testen"),
            None => language.say("Test", "Testen"),
        };
        let save = match (works, self.is_stored) {
            (true, _) => language.say("Save", "Speichern"),
            (false, _) => language.say("Save all the same", "Trotzdem speichern"),
        };
        html! {
            div.end #end tabindex="-1" {
                @if let Some(tried) = self.tried { (tried.show(language)) }
                @if may_save { (self.placement.fields(language)) }
                @if may_save && self.wants_password {
                    p.problem { (language.say("Type the password above once more: it is never sent back to the browser.", "Geben Sie oben das Passwort noch einmal ein: Es wird nie an den Browser zurückgesendet.")) }
                }
                div.buttons {
                    @if works && may_save { button.button.main name="action" value="save" { (save) } }
                    button.button.main[!works] name="action" value="try" data-end="end" { (test) }
                    @if !works && may_save { button.button name="action" value="save" { (save) } }
                }
                @if !may_save && self.tried.is_none() {
                    p.soft.small { (language.say("Shows five people as they would appear. Nothing is saved yet.", "Zeigt fünf Personen, wie sie erscheinen würden. Noch wird nichts gespeichert.")) }
                }
            }
        }
    }

    fn password(&self, language: Language, name: &'static str) -> Markup {
        let stored = if self.has_password { language.say("stored", "gespeichert") } else { "" };
        let input = html! {
            input.input type="password" name=(name) id=(name) placeholder=(stored) autocomplete="new-password" autofocus[self.wants_password];
        };
        field(name, language.say("Its password", "Sein Passwort"), "", None, &input)
    }

    fn directory(&self, language: Language) -> Markup {
        let is_ad = self.kind == ResolverType::ActiveDirectory;
        let server = if is_ad {
            language.say(
                "Such as dc1.corp.example. Several with commas, the preferred one first.",
                "Zum Beispiel dc1.corp.example. Mehrere mit Kommas, der bevorzugte zuerst.",
            )
        } else {
            language.say(
                "Such as ldap.corp.example. Several with commas, the preferred one first.",
                "Zum Beispiel ldap.corp.example. Mehrere mit Kommas, der bevorzugte zuerst.",
            )
        };
        let base = if is_ad {
            language.say("Such as dc=corp,dc=example", "Zum Beispiel dc=corp,dc=example")
        } else {
            language.say("Such as ou=people,dc=corp,dc=example", "Zum Beispiel ou=people,dc=corp,dc=example")
        };
        let account = if is_ad {
            language.say(
                "Such as otp@corp.example. It only has to read.",
                "Zum Beispiel otp@corp.example. Es muss nur lesen können.",
            )
        } else {
            language.say(
                "Such as cn=otp,dc=corp,dc=example. Empty if everybody may read.",
                "Zum Beispiel cn=otp,dc=corp,dc=example. Leer, wenn alle lesen dürfen.",
            )
        };
        html! {
            fieldset.step {
                legend { (language.say("Where?", "Wo?")) }
                (self.line(("LDAPURI", language.say("Server", "Server"), server)))
                (self.line(("LDAPBASE", language.say("Where in it are the people?", "Wo darin sind die Personen?"), base)))
            }
            (self.account(language, ["BINDDN", "BINDPW"], account))
            (self.encryption(language))
            (self.search(language))
        }
    }

    fn account(&self, language: Language, [account, password]: [&'static str; 2], help: &str) -> Markup {
        html! {
            fieldset.step {
                legend { (language.say("Account", "Konto")) }
                div.pair {
                    (self.line((account, language.say("Account that looks people up", "Konto, das Personen nachschlägt"), help)))
                    (self.password(language, password))
                }
            }
        }
    }

    fn authority(&self, language: Language) -> Markup {
        let label = language.say("Certificate of the authority", "Zertifikat der Zertifizierungsstelle");
        let help = language.say(
            "In PEM, if the machines do not trust it already: -----BEGIN CERTIFICATE-----…",
            "In PEM, falls die Maschinen ihr nicht schon vertrauen: -----BEGIN CERTIFICATE-----…",
        );
        self.lines(("CACERTIFICATE", label, help), 3)
    }

    fn encryption(&self, language: Language) -> Markup {
        let encrypted = language.say("Always", "Immer");
        let open = language
            .say("No: passwords can be read on the way", "Nein: Passwörter lassen sich unterwegs mitlesen");
        let checked = language.say("Only a valid one", "Nur ein gültiges");
        let any =
            language.say("Any: the server may be a false one", "Jedes: Der Server kann ein falscher sein");
        html! {
            details open[!self.value("CACERTIFICATE").is_empty()] {
                summary { (language.say("Encryption", "Verschlüsselung")) }
                (self.choice(("EnforceTLS", language.say("Encrypt the connection", "Verbindung verschlüsseln"), "EnforceTLS"),
                    &[("True", encrypted), ("False", open)]))
                (self.choice(("only_trusted_certs", language.say("Which certificate is accepted?", "Welches Zertifikat wird angenommen?"), "only_trusted_certs"),
                    &[("True", checked), ("False", any)]))
                (self.authority(language))
            }
        }
    }

    /// Filters, attributes and limits, which are right for most.
    fn search(&self, language: Language) -> Markup {
        let no = language.say("No", "Nein");
        let yes = language.say("Yes", "Ja");
        html! {
            details {
                summary { (language.say("Filters and attributes", "Filter und Attribute")) }
                div.pair {
                    (self.line(("LOGINNAMEATTRIBUTE", language.say("Attribute with the login", "Attribut mit dem Login"), "LOGINNAMEATTRIBUTE")))
                    (self.line(("UIDTYPE", language.say("Attribute that never changes for a person", "Attribut, das sich für eine Person nie ändert"), "UIDTYPE")))
                }
                (self.line(("LDAPSEARCHFILTER", language.say("Who is a person?", "Wer ist eine Person?"), "LDAPSEARCHFILTER")))
                (self.line(("LDAPFILTER", language.say("Who has this login? %s stands for it", "Wer hat dieses Login? %s steht dafür"), "LDAPFILTER")))
                (self.lines(("USERINFO", language.say("What else is known of people, one attribute a line", "Was sonst über Personen bekannt ist, ein Attribut je Zeile"), "USERINFO"), 6))
                div.pair {
                    (self.line(("TIMEOUT", language.say("Seconds to wait", "Sekunden Wartezeit"), "TIMEOUT")))
                    (self.line(("SIZELIMIT", language.say("People in one answer", "Personen in einer Antwort"), "SIZELIMIT")))
                }
                (self.choice(("PROXY", language.say("Is it a proxy in front of Active Directory?", "Ist es ein Proxy vor Active Directory?"), "PROXY"),
                    &[("False", no), ("True", yes)]))
            }
        }
    }

    fn database(&self, language: Language) -> Markup {
        let drivers = [("postgresql", "PostgreSQL"), ("mysql", "MySQL, MariaDB"), ("sqlite", "SQLite")];
        html! {
            fieldset.step {
                legend { (language.say("Where?", "Wo?")) }
                (self.choice(("Driver", language.say("Which database?", "Welche Datenbank?"), ""), &drivers))
                div.remote { (self.line(("Server", language.say("Server", "Server"), language.say("Such as db.corp.example or db.corp.example:5433", "Zum Beispiel db.corp.example oder db.corp.example:5433")))) }
                div.pair {
                    (self.line(("Database", language.say("Database", "Datenbank"), language.say("With SQLite its file, on every node", "Bei SQLite ihre Datei, auf jedem Knoten"))))
                    (self.line(("Table", language.say("Table or view with the people", "Tabelle oder Sicht mit den Personen"), "")))
                }
            }
            div.remote { (self.account(language, ["User", "Password"], language.say("It only has to read this table.", "Es muss nur diese Tabelle lesen können."))) }
            details {
                summary { (language.say("Columns and limits", "Spalten und Grenzen")) }
                (self.lines(("Map", language.say("What is in which column? One a line", "Was steht in welcher Spalte? Eine je Zeile"), "Map"), 8))
                (self.line(("Where", language.say("Only rows where", "Nur Zeilen, in denen"), language.say("An SQL condition such as active = 1", "Eine SQL-Bedingung wie active = 1"))))
                div.pair {
                    (self.line(("Port", "Port", "Port")))
                    (self.line(("Limit", language.say("People that a search finds; 0 for all", "Personen, die eine Suche findet; 0 für alle"), "Limit")))
                }
                (self.line(("conParams", language.say("Options of the connection", "Optionen der Verbindung"), language.say("Such as sslmode=verify-full", "Zum Beispiel sslmode=verify-full"))))
                (self.line(("Connect", language.say("The whole as a URL instead", "Stattdessen alles als URL"), "postgresql://user@db.example/staff")))
                (self.authority(language))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::resolvers::diagnosis::view::ResolverProblem;
    use crate::admin::resolvers::test_result::SampleUser;

    fn page(is_stored: bool, tried: Option<&TestResult>) -> String {
        let placement = Placement { realms: Some(vec!["office".to_owned()]), ..Placement::default() };
        let form = ResolverForm {
            kind: ResolverType::File,
            address: "/manage/stores/new?kind=passwd",
            values: &Values::from([("fileName".to_owned(), "/etc/<users>".to_owned())]),
            has_password: false,
            wants_password: false,
            is_stored,
            is_fixed: false,
            tried,
            placement: &placement,
            csrf: "c",
        };
        form.show(Language::English).0
    }

    #[test]
    fn a_store_is_saved_after_it_was_tried() {
        let works = TestResult::Works {
            first: vec![SampleUser { login: "alice".to_owned(), ..SampleUser::default() }],
            count: 412,
            note: String::new(),
            is_open: false,
        };
        let fails = TestResult::Fails { trouble: ResolverProblem::File, words: "no such file".to_owned() };
        let may_save = |page: &str| page.contains("value=\"save\"") && page.contains("name=\"realm\"");
        assert!(!may_save(&page(false, None)));
        let tried = page(false, Some(&works));
        assert!(may_save(&tried) && tried.contains("412 people") && tried.contains("<td>alice</td>"));
        assert!(!may_save(&page(false, Some(&fails))));
        assert!(may_save(&page(true, None)));
        assert!(tried.contains("/etc/&lt;users&gt;"));
    }
}
