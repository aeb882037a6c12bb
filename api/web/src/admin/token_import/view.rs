//! Renders the token import form, preview and result.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::params::Params;
use tessera_api_http::say;
use tessera_api_ops::token_import::preview::PreviewRow;
use tessera_core::import::ImportProblem;
use tessera_core::import::format::Format;
use tessera_core::import::notes::ImportNotes;

use super::problems::{line_errors, notes, table_fields};
use crate::components::form::{alert, cancel_button, dropdown, text};
use crate::components::token::TokenTypeLabel;
use crate::components::{Icon, Note, Tone, button, field, hidden_input};

/// File formats, keyed by request parameter value.
const FORMATS: [(&str, [&str; 2]); 13] = [
    ("oathcsv", ["OATH (CSV)", "OATH (CSV)"]),
    ("pskc", ["PSKC", "PSKC"]),
    ("yubikeycsv", ["YubiKeys (CSV)", "YubiKeys (CSV)"]),
    ("aladdin-xml", ["SafeNet or Aladdin (XML)", "SafeNet oder Aladdin (XML)"]),
    ("feitian", ["Feitian (XML)", "Feitian (XML)"]),
    ("dat", ["eToken or SafeWord (DAT)", "eToken oder SafeWord (DAT)"]),
    ("dpw", ["Daily passwords", "Tagespasswörter"]),
    ("privacyidea-csv", ["privacyIDEA (CSV)", "privacyIDEA (CSV)"]),
    ("duo-csv", ["Vendor file for Duo (CSV)", "Herstellerdatei für Duo (CSV)"]),
    ("otpauth", ["otpauth:// URIs", "otpauth://-URIs"]),
    ("pam-oath", ["pam_oath (users.oath)", "pam_oath (users.oath)"]),
    ("google-authenticator", [".google_authenticator", ".google_authenticator"]),
    ("keycloak", ["Keycloak realm export", "Realm-Export von Keycloak"]),
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Preview {
    pub(crate) created: u64,
    /// Existing tokens whose seed would be replaced.
    pub(crate) replaced: u64,
    pub(crate) unchanged: u64,
    pub(crate) line_errors: Vec<(usize, ImportProblem)>,
    pub(crate) sample: Vec<PreviewRow>,
    pub(crate) has_owners: bool,
    pub(crate) notes: ImportNotes,
    /// Fingerprint of the file and options, which ensures that the import matches the preview.
    pub(crate) fingerprint: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Import<'a> {
    /// The submitted options, which are shown again.
    pub(crate) params: &'a Params,
    /// Empty before an upload, or if the format was not recognized.
    pub(crate) format: &'a str,
    pub(crate) realm: &'a str,
    pub(crate) realms: &'a [(String, String)],
    pub(crate) file: &'a str,
    pub(crate) problem: Option<&'a str>,
    pub(crate) preview: Option<&'a Preview>,
    /// Whether the user must select the file again, which is necessary when JavaScript is disabled.
    pub(crate) must_reselect_file: bool,
    pub(crate) csrf: &'a str,
}

impl Import<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person {
                div.head {
                    h1 { (language.say("Import tokens", "Token importieren")) }
                    (cancel_button(language, "/manage/tokens"))
                }
                (progress(language))
                form.import #import method="post" action="/manage/tokens/import" enctype="multipart/form-data" data-upload {
                    (hidden_input("csrf_token", self.csrf))
                    (drop_zone(language))
                    (encryption_fields(language))
                    div #preview { (self.result(language)) }
                    (advanced_options(language))
                }
                p.soft.small {
                    (language.say("To program blank YubiKeys or eTokens, run these commands on your own computer: ",
                        "Leere YubiKeys und eTokens programmieren Sie mit diesen Befehlen an Ihrem Computer: "))
                    code { "tessera token program-yubikeys" } ", " code { "tessera token program-etokens" }
                }
            }
        }
    }

    fn result(&self, language: Language) -> Html {
        html! {
            (alert(self.problem))
            @if self.must_reselect_file && !self.file.is_empty() {
                p { (language.say("Select the same file again to continue.",
                    "Wählen Sie dieselbe Datei erneut aus, um fortzufahren.")) }
            }
            @if let Some(preview) = self.preview { (self.summary(language, preview)) (notes(language, &preview.notes)) }
            @if self.file.is_empty() {
                button.button.main name="action" value="preview" { (language.say("Preview", "Vorschau")) }
            } @else {
                (self.upload_option_fields(language))
            }
            @if let Some(preview) = self.preview {
                (line_errors(language, &preview.line_errors, preview.notes.unlisted.total()))
                (samples(language, &preview.sample))
            }
        }
    }

    fn summary(&self, language: Language, preview: &Preview) -> Html {
        let Preview { created, replaced, unchanged, line_errors: errors, fingerprint, .. } = preview;
        let (to_import, skipped) =
            (created + replaced, to_u64(errors.len() + preview.notes.unlisted.total()));
        let number = |count: u64| language.number(count);
        let parts = [
            (*created, say!(language, "{0} new", "{0} neu", number(*created))),
            (
                *replaced,
                say!(
                    language,
                    "{0} existing, seed or parameters will be replaced",
                    "{0} vorhanden, Seed oder Parameter werden ersetzt",
                    number(*replaced)
                ),
            ),
            (*unchanged, say!(language, "{0} unchanged", "{0} unverändert", number(*unchanged))),
            (skipped, say!(language, "{0} invalid", "{0} ungültig", number(skipped))),
        ];
        let parts: Vec<String> =
            parts.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text).collect();
        let total = to_import + unchanged + skipped;
        let title = match total {
            1 => say!(language, "1 token in {0}", "1 Token in {0}", self.file),
            _ => say!(language, "{0} tokens in {1}", "{0} Token in {1}", number(total), self.file),
        };
        let verb = match to_import {
            1 => language.say("Import this token", "Dieses Token importieren").to_owned(),
            _ => say!(language, "Import these {0} tokens", "Diese {0} Token importieren", number(to_import)),
        };
        let tone = match (to_import + unchanged, skipped + replaced) {
            (0, _) => Tone::Error,
            (_, 0) => Tone::Success,
            _ => Tone::Warn,
        };
        let buttons = html! {
            (hidden_input("seen", fingerprint))
            button.button.main name="action" value="import" { (verb) }
        };
        Note { tone, title: &title, text: &parts.join(" · "), buttons: (to_import > 0).then_some(buttons) }
            .banner()
    }

    fn upload_option_fields(&self, language: Language) -> Html {
        let Self { format, realm, .. } = *self;
        let sent = |name| self.params.text(name).unwrap_or_default();
        let (columns, delimiter, update) = (sent("columns"), sent("delimiter"), sent("update"));
        let mut formats: Vec<(&str, &str)> =
            FORMATS.iter().map(|(code, [english, german])| (*code, language.say(english, german))).collect();
        if format.is_empty() {
            formats.insert(0, ("", language.say("Choose…", "Wählen…")));
        }
        let realms: Vec<(&str, &str)> =
            self.realms.iter().map(|(code, name)| (code.as_str(), name.as_str())).collect();
        let has_owners = self.preview.is_some_and(|preview| preview.has_owners);
        let needs_table_options = self.preview.is_none() || !columns.is_empty() || !delimiter.is_empty();
        let has_differences =
            self.preview.iter().flat_map(|preview| &preview.line_errors).any(|(_, problem)| {
                matches!(problem, ImportProblem::OtherParameters(_) | ImportProblem::OtherSeed)
            });
        let states = [
            ("true", language.say("Enabled", "Aktiviert")),
            ("false", language.say("Disabled", "Deaktiviert")),
        ];
        html! {
            div.pair {
                (field("type", language.say("Format", "Format"), "", None, &dropdown("type", &formats, format)))
                (field("realm", "Realm", "", None, &dropdown("realm", &realms, realm)))
                (field("enable", language.say("Initial status", "Status nach dem Import"), "", None, &dropdown("enable", &states, if sent("enable") == "false" { "false" } else { "true" })))
                @if format == "google-authenticator" {
                    (field("user", language.say("Owner's username", "Benutzername des Besitzers"), "", None, &text("user", "text", sent("user"))))
                }
                @if needs_table_options && Format::find(format).is_none_or(Format::is_table) {
                    (table_fields(language, columns, delimiter))
                }
                @if format == "duo-csv" {
                    @let unknown = ("", language.say("Not specified", "Nicht angegeben"));
                    (field("tokentype", language.say("Token type", "Token-Typ"), "", None, &dropdown("tokentype", &[unknown, ("totp", "TOTP"), ("hotp", "HOTP")], sent("tokentype"))))
                    (field("otplen", language.say("Digits", "Ziffern"), "", None, &dropdown("otplen", &[unknown, ("6", "6"), ("8", "8")], sent("otplen"))))
                }
                @if has_differences || update == "true" {
                    (field("update", language.say("Existing tokens that differ", "Abweichende vorhandene Token"), "", None, &dropdown("update", &[
                        ("false", language.say("Keep", "Beibehalten")),
                        ("true", language.say("Replace with the file's values", "Durch die Werte der Datei ersetzen")),
                    ], update)))
                }
                @if has_owners {
                    (field("owners", language.say("Users in the file", "Benutzer in der Datei"), "", None, &dropdown("owners", &[
                        ("as-written", language.say("Assign tokens", "Token zuweisen")),
                        ("without-domain", language.say("Assign tokens, ignoring @domain", "Token zuweisen, ohne @Domain")),
                        ("ignored", language.say("Ignore users and PINs", "Benutzer und PINs ignorieren")),
                    ], sent("owners"))))
                }
            }
            @if self.must_reselect_file {
                p { button.button name="action" value="preview" { (language.say("Refresh preview", "Neue Vorschau")) } }
            }
        }
    }
}

pub(super) fn to_u64(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

fn drop_zone(language: Language) -> Html {
    html! {
        div.drop {
            (Icon::Import)
            label for="file" {
                b { (language.say("Choose the file that came with your tokens", "Wählen Sie die mit Ihren Token gelieferte Datei")) }
                " " span.soft { (language.say("or drop it anywhere on this page", "oder legen Sie sie irgendwo auf dieser Seite ab")) }
            }
            p.soft.small { (language.say("CSV, PSKC, XML, DAT, otpauth:// URIs, or a file from privacyIDEA, Keycloak or a PAM module",
                "CSV, PSKC, XML, DAT, otpauth://-URIs oder eine Datei von privacyIDEA, Keycloak oder einem PAM-Modul")) }
            input type="file" name="file" id="file" required;
        }
    }
}

/// Renders the PSKC password and key fields. They are outside the preview, which never contains secrets.
fn encryption_fields(language: Language) -> Html {
    let secret = |name: &str| html! { input.input type="password" name=(name) id=(name) autocomplete="off"; };
    html! {
        div.pair.protection {
            (field("pskc_type", language.say("File encryption", "Dateischutz"), "", None, &dropdown("pskc_type", &[
                ("plain", language.say("None", "Keiner")),
                ("password", language.say("Password", "Passwort")),
                ("key", language.say("Pre-shared key", "Schlüssel")),
            ], "plain")))
            div.by-password { (field("pskc_password", language.say("Password", "Passwort"), "", None, &secret("pskc_password"))) }
            div.by-key { (field("pskc_preshared", language.say("Key (hexadecimal)", "Schlüssel (hexadezimal)"), "", None, &secret("pskc_preshared"))) }
        }
    }
}

/// Renders the progress bar, which the script updates.
fn progress(language: Language) -> Html {
    html! {
        div.progress #progress role="status" hidden
            data-words=(language.say("{done} of {total}, about {left} s left", "{done} von {total}, noch etwa {left} s"))
            data-broken=(language.say("The import was interrupted. Start it again to continue. Tokens already imported are kept.",
                "Der Import wurde unterbrochen. Starten Sie ihn erneut. Bereits importierte Token bleiben erhalten.")) {
            progress aria-label=(language.say("Import", "Import")) {}
            p {}
            p.soft { (language.say("The import continues if you leave this page.", "Sie können die Seite verlassen, der Import läuft weiter.")) }
        }
    }
}

fn advanced_options(language: Language) -> Html {
    let encodings = [
        ("", "Unicode"),
        ("windows-1252", language.say("Windows (ANSI)", "Windows (ANSI)")),
        ("macintosh", language.say("Mac OS Roman", "Mac OS Roman")),
    ];
    let hashes = [
        ("", language.say("Detect from seed length", "Anhand der Seed-Länge")),
        ("sha1", "SHA-1"),
        ("sha256", "SHA-256"),
    ];
    html! {
        details {
            summary { (language.say("Advanced options", "Erweiterte Optionen")) }
            div.pair {
                (field("encoding", language.say("File encoding", "Kodierung der Datei"), "", None, &dropdown("encoding", &encodings, "")))
                (field("startdate", language.say("Counter start date", "Startdatum der Zähler"), "eToken, SafeWord", None, &text("startdate", "date", "")))
                (field("aladdin_hashlib", language.say("Hash algorithm", "Hash-Algorithmus"), "SafeNet, Aladdin", None, &dropdown("aladdin_hashlib", &hashes, "")))
            }
        }
    }
}

fn samples(language: Language, samples: &[PreviewRow]) -> Html {
    let codes = |sample: &PreviewRow| {
        let PreviewRow { digits, time_step: step, hash, .. } = sample;
        let digits = digits.map(|digits| say!(language, "{digits} digits", "{digits} Ziffern"));
        let step = step.map(|step| say!(language, "every {step} s", "alle {step} s"));
        let hash = hash.as_deref().map(str::to_uppercase);
        [digits, step, hash].into_iter().flatten().collect::<Vec<_>>().join(", ")
    };
    let has_users = samples.iter().any(|sample| sample.user.is_some() || sample.has_pin);
    html! {
        @if !samples.is_empty() {
            section {
                h2 { (language.say("First tokens in the file", "Erste Token der Datei")) }
                table.table {
                    thead {
                        tr {
                            th { (language.say("Serial", "Seriennummer")) }
                            th { (language.say("Token", "Token")) }
                            th { (language.say("Codes", "Codes")) }
                            @if has_users { th { (language.say("User", "Benutzer")) } th { "PIN" } }
                            th.end { (language.say("Line", "Zeile")) }
                        }
                    }
                    tbody {
                        @for sample in samples {
                            tr {
                                td { (sample.serial) }
                                td { (TokenTypeLabel::new(&sample.token_type, &sample.serial).render(language)) }
                                td { (codes(sample)) }
                                @if has_users {
                                    td { (sample.user.as_deref().unwrap_or_default()) }
                                    td { @if sample.has_pin { (language.say("yes", "ja")) } }
                                }
                                td.end.soft { (sample.line) }
                            }
                        }
                    }
                }
            }
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ImportResult {
    pub(crate) created: u64,
    pub(crate) replaced: u64,
    pub(crate) unchanged: u64,
    /// Line numbers of the first few skipped lines.
    pub(crate) skipped_lines: Vec<u64>,
    pub(crate) skipped: u64,
}

impl ImportResult {
    pub(crate) fn render(&self, language: Language) -> Html {
        let number = |count: u64| language.number(count);
        let imported = self.created + self.replaced;
        let title = match imported {
            0 => language.say("Nothing was imported", "Nichts wurde importiert").to_owned(),
            1 => language.say("1 token imported", "1 Token importiert").to_owned(),
            _ => say!(language, "{0} tokens imported", "{0} Token importiert", number(imported)),
        };
        let mut text = Vec::new();
        if self.unchanged > 0 {
            text.push(say!(
                language,
                "{0} already existed.",
                "{0} bereits vorhanden.",
                number(self.unchanged)
            ));
        }
        if self.skipped > 0 {
            let lines: Vec<String> = self.skipped_lines.iter().map(ToString::to_string).collect();
            let more = if self.skipped > to_u64(lines.len()) { " …" } else { "" };
            text.push(say!(
                language,
                "{0} skipped: line {1}{more}.",
                "{0} übersprungen: Zeile {1}{more}.",
                number(self.skipped),
                lines.join(", ")
            ));
        }
        if imported > 0 {
            text.push(
                language
                    .say(
                        "Tokens without an owner are ready to be assigned.",
                        "Token ohne Besitzer können jetzt zugewiesen werden.",
                    )
                    .to_owned(),
            );
        }
        let buttons = html! {
            (button("main", "/manage/tokens?show=unassigned", None, language.say("Unassigned tokens", "Nicht zugewiesene Token")))
            (button("", "/manage/tokens/import", Some(Icon::Import), language.say("Import another file", "Weitere Datei importieren")))
        };
        let tone = match (imported + self.unchanged, self.skipped) {
            (0, _) => Tone::Error,
            (_, 0) => Tone::Success,
            _ => Tone::Warn,
        };
        html! {
            div.work.person {
                div.head { h1 { (language.say("Import tokens", "Token importieren")) } }
                (Note { tone, title: &title, text: &text.join(" "), buttons: Some(buttons) }.banner())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(language: Language, preview: &Preview) -> String {
        let import = Import {
            params: &Params::default(),
            format: "oathcsv",
            realm: "",
            realms: &[(String::new(), "–".to_owned()), ("office".to_owned(), "office".to_owned())],
            file: "order.csv",
            problem: None,
            preview: Some(preview),
            must_reselect_file: false,
            csrf: "c",
        };
        import.render(language).into_string()
    }

    #[test]
    fn preview_lists_counts_and_invalid_lines() {
        let preview = Preview {
            created: 1487,
            unchanged: 11,
            line_errors: vec![(17, ImportProblem::NoKey), (230, "odd".into())],
            ..Preview::default()
        };
        let english = page(Language::English, &preview);
        for text in [
            "1,500 tokens in order.csv",
            "1,487 new · 11 unchanged · 2 invalid",
            "Import these 1,487 tokens",
            "Line 17: no key",
        ] {
            assert!(english.contains(text), "{text}: {english}");
        }
        let german = page(Language::German, &preview);
        assert!(
            german.contains("Zeile 17: kein Schlüssel") && german.contains("<span lang=\"en\">odd</span>")
        );
    }

    #[test]
    fn hides_import_button_if_nothing_changes() {
        let preview = Preview { unchanged: 3, ..Preview::default() };
        assert!(!page(Language::English, &preview).contains("value=\"import\""));
    }

    #[test]
    fn result_shows_counts_and_next_step() {
        let done = ImportResult {
            created: 1,
            unchanged: 2,
            skipped_lines: vec![4, 9],
            skipped: 3,
            ..ImportResult::default()
        };
        let text = done.render(Language::English).into_string();
        for part in ["1 token imported", "2 already existed", "line 4, 9 …", "Unassigned tokens"] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}
