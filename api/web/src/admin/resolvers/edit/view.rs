//! Renders the resolver form and its connection test.

use std::collections::BTreeMap;

use maud::{Markup, html};
use tessera_api_http::language::Language;

use crate::admin::resolvers::test_result::{Placement, TestResult};
use crate::admin::resolvers::view::ResolverType;
use crate::components::form::dropdown;
use crate::components::{Form, field};

/// Field values, keyed by LinOTP parameter name.
pub(crate) type Values = BTreeMap<String, String>;

#[derive(Clone, Debug)]
pub(crate) struct ResolverForm<'a> {
    pub(crate) kind: ResolverType,
    pub(crate) address: &'a str,
    /// Never contains secrets.
    pub(crate) values: &'a Values,
    pub(crate) has_password: bool,
    /// Whether a submitted password must be re-entered, since it is never echoed.
    pub(crate) wants_password: bool,
    pub(crate) is_stored: bool,
    pub(crate) is_read_only: bool,
    pub(crate) test_result: Option<&'a TestResult>,
    pub(crate) placement: &'a Placement,
    pub(crate) csrf: &'a str,
}

/// Parameter name, label and hint.
type FieldSpec<'a> = (&'static str, &'a str, &'a str);

const REQUIRED: [&str; 4] = ["LDAPURI", "LDAPBASE", "Table", "fileName"];

impl ResolverForm<'_> {
    fn value(&self, name: &str) -> &str {
        self.values.get(name).map_or("", String::as_str)
    }

    fn text_field(&self, (name, label, help): FieldSpec<'_>) -> Markup {
        let input = html! {
            input.input name=(name) id=(name) value=(self.value(name)) autocapitalize="none" spellcheck="false"
                required[REQUIRED.contains(&name)];
        };
        field(name, label, help, None, &input)
    }

    fn text_area(&self, (name, label, help): FieldSpec<'_>, rows: u8) -> Markup {
        let area = html! {
            textarea.input.code name=(name) id=(name) rows=(rows) spellcheck="false" { (self.value(name)) }
        };
        field(name, label, help, None, &area)
    }

    /// Renders a menu that always includes the stored value.
    fn choice(&self, (name, label, help): FieldSpec<'_>, options: &[(&str, &str)]) -> Markup {
        let stored = self.value(name);
        let mut options = options.to_vec();
        if !stored.is_empty() && options.iter().all(|(value, _)| *value != stored) {
            options.push((stored, stored));
        }
        field(name, label, help, None, &dropdown(name, &options, stored))
    }

    pub(crate) fn render(&self, language: Language) -> Markup {
        let fields = match self.kind {
            ResolverType::ActiveDirectory | ResolverType::Directory => self.directory(language),
            ResolverType::Database => self.database(language),
            ResolverType::File => html! {
                (self.text_field(("fileName", language.say("File path", "Dateipfad"),
                    language.say("Must be the same on every node, such as /etc/tessera/users", "Muss auf jedem Knoten gleich sein, etwa /etc/tessera/users"))))
            },
            ResolverType::Imported | ResolverType::Administrators => html! {},
        };
        let content = html! {
            fieldset.question disabled[self.is_read_only] { (fields) }
            (self.footer(language))
        };
        Form { action: self.address, csrf: self.csrf }.wrap("question store", &content)
    }

    /// Renders the test result and the buttons. The script replaces only this part, which preserves a typed password.
    fn footer(&self, language: Language) -> Markup {
        // An invalid name does not mean that the connection settings are wrong.
        let untried = self.is_stored || self.placement.problem.is_some();
        let may_save = self.test_result.map_or(untried, |tried| tried.may_be_saved(self.kind));
        let works = self.test_result.map_or(untried, |tried| matches!(tried, TestResult::Success { .. }));
        let test = match self.test_result {
            Some(_) => language.say("Test again", "Noch einmal testen"),
            None => language.say("Test", "Testen"),
        };
        let save = match (works, self.is_stored) {
            (true, _) => language.say("Save", "Speichern"),
            (false, _) => language.say("Save anyway", "Trotzdem speichern"),
        };
        html! {
            div.end #end tabindex="-1" {
                @if let Some(tried) = self.test_result { (tried.render(language)) }
                @if may_save { (self.placement.fields(language)) }
                @if may_save && self.wants_password {
                    p.problem { (language.say("Enter the password above again. It is never sent back to the browser.", "Geben Sie oben das Passwort noch einmal ein: Es wird nie an den Browser zurückgesendet.")) }
                }
                div.buttons {
                    @if works && may_save { button.button.main name="action" value="save" { (save) } }
                    button.button.main[!works] name="action" value="try" data-end="end" { (test) }
                    @if !works && may_save { button.button name="action" value="save" { (save) } }
                }
                @if !may_save && self.test_result.is_none() {
                    p.soft.small { (language.say("Previews five users. Nothing is saved yet.", "Zeigt fünf Benutzer als Vorschau. Es wird noch nichts gespeichert.")) }
                }
            }
        }
    }

    fn password(&self, language: Language, name: &'static str) -> Markup {
        let stored = if self.has_password { language.say("stored", "gespeichert") } else { "" };
        let input = html! {
            input.input type="password" name=(name) id=(name) placeholder=(stored) autocomplete="new-password" autofocus[self.wants_password];
        };
        field(name, language.say("Password", "Passwort"), "", None, &input)
    }

    fn directory(&self, language: Language) -> Markup {
        let is_ad = self.kind == ResolverType::ActiveDirectory;
        let server = if is_ad {
            language.say(
                "For example dc1.corp.example. Separate multiple servers with commas, in order of preference.",
                "Zum Beispiel dc1.corp.example. Mehrere Server durch Kommas trennen, den bevorzugten zuerst.",
            )
        } else {
            language.say(
                "For example ldap.corp.example. Separate multiple servers with commas, in order of preference.",
                "Zum Beispiel ldap.corp.example. Mehrere Server durch Kommas trennen, den bevorzugten zuerst.",
            )
        };
        let base = if is_ad {
            language.say("For example dc=corp,dc=example", "Zum Beispiel dc=corp,dc=example")
        } else {
            language
                .say("For example ou=people,dc=corp,dc=example", "Zum Beispiel ou=people,dc=corp,dc=example")
        };
        let account = if is_ad {
            language.say(
                "For example otp@corp.example. Read access is sufficient.",
                "Zum Beispiel otp@corp.example. Lesezugriff genügt.",
            )
        } else {
            language.say(
                "For example cn=otp,dc=corp,dc=example. Leave empty for an anonymous bind.",
                "Zum Beispiel cn=otp,dc=corp,dc=example. Für anonymen Bind leer lassen.",
            )
        };
        html! {
            fieldset.step {
                legend { (language.say("Connection", "Verbindung")) }
                (self.text_field(("LDAPURI", language.say("Server", "Server"), server)))
                (self.text_field(("LDAPBASE", language.say("Base DN", "Basis-DN"), base)))
            }
            (self.account(language, ["BINDDN", "BINDPW"], account))
            (self.encryption(language))
            (self.search(language))
        }
    }

    fn account(&self, language: Language, [account, password]: [&'static str; 2], help: &str) -> Markup {
        html! {
            fieldset.step {
                legend { (language.say("Service account", "Dienstkonto")) }
                div.pair {
                    (self.text_field((account, language.say("Bind DN or username", "Bind-DN oder Benutzername"), help)))
                    (self.password(language, password))
                }
            }
        }
    }

    fn ca_certificate(&self, language: Language) -> Markup {
        let label = language.say("CA certificate", "CA-Zertifikat");
        let help = language.say(
            "PEM format. Needed only if the nodes do not already trust this CA.",
            "PEM-Format. Nur nötig, wenn die Knoten dieser CA noch nicht vertrauen.",
        );
        self.text_area(("CACERTIFICATE", label, help), 3)
    }

    fn encryption(&self, language: Language) -> Markup {
        let encrypted = language.say("Always", "Immer");
        let open = language.say("No (passwords are sent in plain text)", "Nein (Passwörter im Klartext)");
        let checked = language.say("Yes", "Ja");
        let any =
            language.say("No (the server could be impersonated)", "Nein (der Server könnte gefälscht sein)");
        html! {
            details open[!self.value("CACERTIFICATE").is_empty()] {
                summary { (language.say("Encryption", "Verschlüsselung")) }
                (self.choice(("EnforceTLS", language.say("Require TLS", "TLS erzwingen"), "EnforceTLS"),
                    &[("True", encrypted), ("False", open)]))
                (self.choice(("only_trusted_certs", language.say("Verify the server certificate", "Server-Zertifikat prüfen"), "only_trusted_certs"),
                    &[("True", checked), ("False", any)]))
                (self.ca_certificate(language))
            }
        }
    }

    fn search(&self, language: Language) -> Markup {
        let no = language.say("No", "Nein");
        let yes = language.say("Yes", "Ja");
        html! {
            details {
                summary { (language.say("Filters and attributes", "Filter und Attribute")) }
                div.pair {
                    (self.text_field(("LOGINNAMEATTRIBUTE", language.say("Username attribute", "Attribut für den Benutzernamen"), "LOGINNAMEATTRIBUTE")))
                    (self.text_field(("UIDTYPE", language.say("Unique ID attribute", "Attribut für die eindeutige ID"), "UIDTYPE")))
                }
                (self.text_field(("LDAPSEARCHFILTER", language.say("User filter", "Benutzerfilter"), "LDAPSEARCHFILTER")))
                (self.text_field(("LDAPFILTER", language.say("Login filter (%s is the username)", "Login-Filter (%s ist der Benutzername)"), "LDAPFILTER")))
                (self.text_area(("USERINFO", language.say("Attribute mapping (one per line)", "Attribut-Zuordnung (eine pro Zeile)"), "USERINFO"), 6))
                div.pair {
                    (self.text_field(("TIMEOUT", language.say("Timeout (seconds)", "Timeout (Sekunden)"), "TIMEOUT")))
                    (self.text_field(("SIZELIMIT", language.say("Size limit", "Maximale Trefferzahl"), "SIZELIMIT")))
                }
                (self.choice(("PROXY", language.say("Server is an Active Directory proxy", "Server ist ein Proxy für Active Directory"), "PROXY"),
                    &[("False", no), ("True", yes)]))
            }
        }
    }

    fn database(&self, language: Language) -> Markup {
        let drivers = [("postgresql", "PostgreSQL"), ("mysql", "MySQL, MariaDB"), ("sqlite", "SQLite")];
        html! {
            fieldset.step {
                legend { (language.say("Connection", "Verbindung")) }
                (self.choice(("Driver", language.say("Database type", "Datenbanktyp"), ""), &drivers))
                div.remote { (self.text_field(("Server", language.say("Server", "Server"), language.say("For example db.corp.example or db.corp.example:5433", "Zum Beispiel db.corp.example oder db.corp.example:5433")))) }
                div.pair {
                    (self.text_field(("Database", language.say("Database", "Datenbank"), language.say("For SQLite, the file path on every node", "Bei SQLite der Dateipfad auf jedem Knoten"))))
                    (self.text_field(("Table", language.say("User table or view", "Tabelle oder View der Benutzer"), "")))
                }
            }
            div.remote { (self.account(language, ["User", "Password"], language.say("The database user. Read access to this table is sufficient.", "Der Datenbank-Benutzer. Lesezugriff auf diese Tabelle genügt."))) }
            details {
                summary { (language.say("Columns and limits", "Spalten und Limits")) }
                (self.text_area(("Map", language.say("Column mapping (one per line)", "Spalten-Zuordnung (eine pro Zeile)"), "Map"), 8))
                (self.text_field(("Where", language.say("WHERE clause", "WHERE-Bedingung"), language.say("An SQL condition such as active = 1", "Eine SQL-Bedingung wie active = 1"))))
                div.pair {
                    (self.text_field(("Port", "Port", "Port")))
                    (self.text_field(("Limit", language.say("Result limit (0 for none)", "Maximale Trefferzahl (0 für alle)"), "Limit")))
                }
                (self.text_field(("conParams", language.say("Connection options", "Optionen der Verbindung"), language.say("For example sslmode=verify-full", "Zum Beispiel sslmode=verify-full"))))
                (self.text_field(("Connect", language.say("Connection URL (alternative)", "Verbindungs-URL (alternativ)"), "postgresql://user@db.example/staff")))
                (self.ca_certificate(language))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::resolvers::diagnosis::view::ResolverProblem;
    use crate::admin::resolvers::test_result::SampleUser;

    fn page(is_stored: bool, test_result: Option<&TestResult>) -> String {
        let placement = Placement { realms: Some(vec!["office".to_owned()]), ..Placement::default() };
        let form = ResolverForm {
            kind: ResolverType::File,
            address: "/manage/stores/new?kind=passwd",
            values: &Values::from([("fileName".to_owned(), "/etc/<users>".to_owned())]),
            has_password: false,
            wants_password: false,
            is_stored,
            is_read_only: false,
            test_result,
            placement: &placement,
            csrf: "c",
        };
        form.render(Language::English).0
    }

    #[test]
    fn new_resolver_must_be_tested_before_saving() {
        let works = TestResult::Success {
            sample: vec![SampleUser { login: "alice".to_owned(), ..SampleUser::default() }],
            count: 412,
            note: String::new(),
            is_unencrypted: false,
        };
        let fails = TestResult::Failure { cause: ResolverProblem::File, message: "no such file".to_owned() };
        let may_save = |page: &str| page.contains("value=\"save\"") && page.contains("name=\"realm\"");
        assert!(!may_save(&page(false, None)));
        let test_result = page(false, Some(&works));
        assert!(
            may_save(&test_result)
                && test_result.contains("412 users")
                && test_result.contains("<td>alice</td>")
        );
        assert!(!may_save(&page(false, Some(&fails))));
        assert!(may_save(&page(true, None)));
        assert!(test_result.contains("/etc/&lt;users&gt;"));
    }
}
