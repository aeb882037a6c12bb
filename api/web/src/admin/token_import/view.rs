//! The import of token files: what is in a file, before and after its tokens come in.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::form::{choice, text};
use crate::components::token::TokenTypeLabel;
use crate::components::{Icon, Note, Tone, button, field, hidden};

/// Rows with a problem that are shown.
const TROUBLES_MAX: usize = 50;

/// The formats by their names in requests.
const FORMATS: [(&str, [&str; 2]); 7] = [
    ("oathcsv", ["Table (OATH CSV)", "Tabelle (OATH CSV)"]),
    ("pskc", ["PSKC", "PSKC"]),
    ("yubikeycsv", ["YubiKeys (CSV)", "YubiKeys (CSV)"]),
    ("aladdin-xml", ["SafeNet or Aladdin (XML)", "SafeNet oder Aladdin (XML)"]),
    ("feitian", ["Feitian (XML)", "Feitian (XML)"]),
    ("dat", ["eToken or SafeWord (DAT)", "eToken oder SafeWord (DAT)"]),
    ("dpw", ["Day passwords", "Tagespasswörter"]),
];

/// Reasons why a row is no token, in German.
const REASONS: [(&str, &str); 12] = [
    ("no key", "kein Schlüssel"),
    ("no serial number", "keine Seriennummer"),
    ("no serial or no seed", "keine Seriennummer oder kein Schlüssel"),
    ("fewer than six columns", "weniger als sechs Spalten"),
    ("a static password is no token", "ein festes Passwort ist kein Token"),
    ("the otp length is not a number", "die Länge der Codes ist keine Zahl"),
    ("the time step is not a number", "der Zeitschritt ist keine Zahl"),
    (
        "the token type is not known; hotp, totp and ocra2 are",
        "der Typ ist nicht bekannt; hotp, totp und ocra2 sind es",
    ),
    (
        "the hash is not known; sha1, sha256 and sha512 are",
        "der Hash ist nicht bekannt; sha1, sha256 und sha512 sind es",
    ),
    (
        "The provided token seed contains non-hexadecimal characters",
        "der Schlüssel besteht nicht aus Hexadezimalziffern",
    ),
    ("a later line writes the same slot", "eine spätere Zeile beschreibt denselben Platz"),
    ("there are more columns than names of columns", "es gibt mehr Spalten als Namen von Spalten"),
];

/// How the file is to be taken.
#[derive(Clone, Debug, Default)]
pub(crate) struct Choices {
    /// The format's name in requests; empty before a file was sent, and if none fits.
    pub(crate) format: String,
    /// The realm; may be empty.
    pub(crate) realm: String,
    /// `as-written`, `without-domain` or `ignored`.
    pub(crate) owners: String,
    /// Whether the tokens can be used at once.
    pub(crate) enable: bool,
}

/// A token as it was understood.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sample {
    /// Its line in the file.
    pub(crate) line: u64,
    /// Its serial.
    pub(crate) serial: String,
    /// Its type.
    pub(crate) token_type: String,
    /// Digits of a code.
    pub(crate) digits: Option<u64>,
    /// Seconds between codes.
    pub(crate) step: Option<u64>,
    /// The hash function.
    pub(crate) hash: String,
    /// The login that gets it.
    pub(crate) user: String,
    /// Whether it has a PIN.
    pub(crate) has_pin: bool,
}

/// What an import would do.
#[derive(Clone, Debug, Default)]
pub(crate) struct Preview {
    /// Tokens that are new.
    pub(crate) fresh: u64,
    /// Tokens that are here with another secret, and get that of the file.
    pub(crate) replaced: u64,
    /// Tokens that are here already.
    pub(crate) unchanged: u64,
    /// Lines that are left out, and why.
    pub(crate) troubles: Vec<(usize, String)>,
    /// The first tokens.
    pub(crate) first: Vec<Sample>,
    /// Whether the file names users.
    pub(crate) has_owners: bool,
    /// Stands for the file and the choices, so that only what was shown is imported.
    pub(crate) seen: String,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Import<'a> {
    /// How the file is to be taken.
    pub(crate) choices: &'a Choices,
    /// Realms to choose from: value and name.
    pub(crate) realms: &'a [(String, String)],
    /// The name of the file; empty before there is one.
    pub(crate) file: &'a str,
    /// Why there is no preview.
    pub(crate) problem: Option<&'a str>,
    /// What is in the file.
    pub(crate) preview: Option<&'a Preview>,
    /// Whether the browser has forgotten the file: it does so without our script.
    pub(crate) is_forgotten: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Import<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                div.head {
                    h1 { (language.say("Import tokens", "Token importieren")) }
                    (button("", "/manage/tokens", None, language.say("Cancel", "Abbrechen")))
                }
                (progress(language))
                form.import #import method="post" action="/manage/tokens/import" enctype="multipart/form-data" data-upload {
                    (hidden("csrf_token", self.csrf))
                    (drop(language))
                    (protection(language))
                    div #preview { (self.result(language)) }
                    (details(language))
                }
                p.soft.small {
                    (language.say("Are the devices still empty? These commands write YubiKeys and eTokens at your own machine: ",
                        "Sind die Geräte noch leer? Diese Befehle beschreiben YubiKeys und eTokens an Ihrer eigenen Maschine: "))
                    code { "tessera token program-yubikeys" } ", " code { "program-etokens" }
                }
            }
        }
    }

    fn result(&self, language: Language) -> Markup {
        html! {
            @if let Some(problem) = self.problem { p.problem role="alert" { (reason(language, problem)) } }
            @if self.is_forgotten && !self.file.is_empty() {
                p { (language.say("Choose the same file again before you go on: the browser does not keep it.",
                    "Wählen Sie dieselbe Datei noch einmal, bevor es weitergeht: Der Browser behält sie nicht.")) }
            }
            @if let Some(preview) = self.preview { (self.answer(language, preview)) }
            @if self.file.is_empty() {
                button.button.main name="action" value="preview" { (language.say("Show what is in it", "Inhalt zeigen")) }
            } @else {
                (self.choices(language))
            }
            @if let Some(preview) = self.preview {
                (troubles(language, &preview.troubles))
                (samples(language, &preview.first))
            }
        }
    }

    /// What is in the file, and the button.
    fn answer(&self, language: Language, preview: &Preview) -> Markup {
        let Preview { fresh, replaced, unchanged, troubles, seen, .. } = preview;
        let (coming, left_out) = (fresh + replaced, count(troubles.len()));
        let number = |count: u64| language.number(count);
        let parts = [
            (*fresh, say!(language, "{0} new", "{0} neu", number(*fresh))),
            (
                *replaced,
                say!(
                    language,
                    "{0} here with another secret, which is replaced",
                    "{0} mit anderem Schlüssel vorhanden, der ersetzt wird",
                    number(*replaced)
                ),
            ),
            (
                *unchanged,
                say!(
                    language,
                    "{0} here already, unchanged",
                    "{0} schon vorhanden, unverändert",
                    number(*unchanged)
                ),
            ),
            (left_out, say!(language, "{0} cannot be read", "{0} nicht lesbar", number(left_out))),
        ];
        let parts: Vec<String> =
            parts.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text).collect();
        let total = coming + unchanged + left_out;
        let title = match total {
            1 => say!(language, "1 token in {0}", "1 Token in {0}", self.file),
            _ => say!(language, "{0} tokens in {1}", "{0} Token in {1}", number(total), self.file),
        };
        let verb = match coming {
            1 => language.say("Import this token", "Dieses Token importieren").to_owned(),
            _ => say!(language, "Import these {0} tokens", "Diese {0} Token importieren", number(coming)),
        };
        let tone = match (coming + unchanged, left_out + replaced) {
            (0, _) => Tone::Stop,
            (_, 0) => Tone::Good,
            _ => Tone::Warn,
        };
        let buttons = html! {
            (hidden("seen", seen))
            button.button.main name="action" value="import" { (verb) }
        };
        Note { tone, title: &title, text: &parts.join(" · "), buttons: (coming > 0).then_some(buttons) }
            .answer()
    }

    fn choices(&self, language: Language) -> Markup {
        let Choices { format, realm, owners, enable } = self.choices;
        let mut formats: Vec<(&str, &str)> =
            FORMATS.iter().map(|(code, [english, german])| (*code, language.say(english, german))).collect();
        if format.is_empty() {
            formats.insert(0, ("", language.say("Choose…", "Wählen…")));
        }
        let realms: Vec<(&str, &str)> =
            self.realms.iter().map(|(code, name)| (code.as_str(), name.as_str())).collect();
        let has_owners = self.preview.is_some_and(|preview| preview.has_owners);
        let states = [
            ("true", language.say("Ready to use", "Gleich benutzbar")),
            ("false", language.say("Disabled at first", "Zunächst deaktiviert")),
        ];
        html! {
            div.pair {
                (field("type", language.say("Format", "Format"), "", None, &choice("type", &formats, format)))
                (field("realm", "Realm", "", None, &choice("realm", &realms, realm)))
                (field("enable", language.say("The tokens are", "Die Token sind"), "", None, &choice("enable", &states, if *enable { "true" } else { "false" })))
                @if has_owners {
                    (field("owners", language.say("Users in the file", "Benutzer in der Datei"), "", None, &choice("owners", &[
                        ("as-written", language.say("get their tokens", "bekommen ihre Token")),
                        ("without-domain", language.say("the same, without what follows the @", "ebenso, ohne das hinter dem @")),
                        ("ignored", language.say("are ignored, and PINs too", "werden übergangen, auch PINs")),
                    ], owners)))
                }
            }
            @if self.is_forgotten {
                p { button.button name="action" value="preview" { (language.say("Look again", "Noch einmal ansehen")) } }
            }
        }
    }
}

fn count(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

/// Where files are dropped or chosen.
fn drop(language: Language) -> Markup {
    html! {
        div.drop {
            (Icon::Import)
            label for="file" {
                b { (language.say("Choose the file that came with your tokens", "Wählen Sie die Datei, die mit Ihren Token kam")) }
                " " span.soft { (language.say("or drop it anywhere on this page", "oder legen Sie sie irgendwo auf dieser Seite ab")) }
            }
            p.soft.small { (language.say("CSV, PSKC, XML of SafeNet, Aladdin or Feitian, DAT, day passwords",
                "CSV, PSKC, XML von SafeNet, Aladdin oder Feitian, DAT, Tagespasswörter")) }
            input type="file" name="file" id="file" required;
        }
    }
}

/// What opens a PSKC file. It stands beside the preview, which never has a secret in it.
fn protection(language: Language) -> Markup {
    let secret = |name: &str| html! { input.input type="password" name=(name) id=(name) autocomplete="off"; };
    html! {
        div.pair.protection {
            (field("pskc_type", language.say("The file is protected", "Die Datei ist geschützt"), "", None, &choice("pskc_type", &[
                ("plain", language.say("by nothing", "durch nichts")),
                ("password", language.say("by a password", "durch ein Passwort")),
                ("key", language.say("by a key", "durch einen Schlüssel")),
            ], "plain")))
            div.by-password { (field("pskc_password", language.say("Password", "Passwort"), "", None, &secret("pskc_password"))) }
            div.by-key { (field("pskc_preshared", language.say("Key, in hexadecimal digits", "Schlüssel, hexadezimal"), "", None, &secret("pskc_preshared"))) }
        }
    }
}

/// How far the import is. The script fills it in.
fn progress(language: Language) -> Markup {
    html! {
        div.progress #progress role="status" hidden
            data-words=(language.say("{done} of {total}, about {left} s left", "{done} von {total}, noch etwa {left} s"))
            data-broken=(language.say("The import broke off. Press the button again: what is done stays as it is.",
                "Der Import brach ab. Drücken Sie den Knopf noch einmal: Was fertig ist, bleibt, wie es ist.")) {
            progress aria-label=(language.say("Import", "Import")) {}
            p {}
            p.soft { (language.say("You can leave this page, the import goes on.", "Sie können die Seite verlassen, der Import läuft weiter.")) }
        }
    }
}

/// What only some files need.
fn details(language: Language) -> Markup {
    let encodings = [
        ("", "Unicode"),
        ("windows-1252", language.say("Windows (ANSI)", "Windows (ANSI)")),
        ("macintosh", language.say("Old Macs", "Alte Macs")),
    ];
    let hashes =
        [("", language.say("By its length", "Nach seiner Länge")), ("sha1", "SHA-1"), ("sha256", "SHA-256")];
    html! {
        details {
            summary { (language.say("For unusual files", "Für ungewöhnliche Dateien")) }
            div.pair {
                (field("encoding", language.say("Saved as", "Gespeichert als"), "", None, &choice("encoding", &encodings, "")))
                (field("startdate", language.say("First day of the counters", "Erster Tag der Zähler"), "eToken, SafeWord", None, &text("startdate", "date", "")))
                (field("aladdin_hashlib", language.say("Hash of the secret", "Hash des Schlüssels"), "SafeNet, Aladdin", None, &choice("aladdin_hashlib", &hashes, "")))
            }
        }
    }
}

/// A reason in the words of the language, if it has any for it.
fn reason(language: Language, text: &str) -> Markup {
    let german = REASONS.iter().find(|(english, _)| *english == text).map(|(_, german)| *german);
    match (language, german) {
        (Language::German, Some(german)) => html! { (german) },
        (Language::German, None) => html! { span lang="en" { (text) } },
        (Language::English, _) => html! { (text) },
    }
}

/// The lines that are left out.
fn troubles(language: Language, troubles: &[(usize, String)]) -> Markup {
    let more = troubles.len().saturating_sub(TROUBLES_MAX);
    html! {
        @if !troubles.is_empty() {
            section {
                h2 { (language.say("Cannot be read", "Nicht lesbar")) }
                ul.lines.card {
                    @for (line, problem) in troubles.iter().take(TROUBLES_MAX) {
                        li { (say!(language, "Line {line}: ", "Zeile {line}: ")) (reason(language, problem)) }
                    }
                    @if more > 0 { li.soft { (say!(language, "and {more} more", "und {more} weitere")) } }
                }
            }
        }
    }
}

/// The first tokens as they were understood.
fn samples(language: Language, samples: &[Sample]) -> Markup {
    let codes = |sample: &Sample| {
        let Sample { digits, step, hash, .. } = sample;
        let digits = digits.map(|digits| say!(language, "{digits} digits", "{digits} Ziffern"));
        let step = step.map(|step| say!(language, "every {step} s", "alle {step} s"));
        let hash = Some(hash.to_uppercase()).filter(|hash| !hash.is_empty());
        [digits, step, hash].into_iter().flatten().collect::<Vec<_>>().join(", ")
    };
    let has_users = samples.iter().any(|sample| !sample.user.is_empty() || sample.has_pin);
    html! {
        @if !samples.is_empty() {
            section {
                h2 { (language.say("The first ones, as they were understood", "Die ersten, wie sie verstanden wurden")) }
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
                                td { (TokenTypeLabel::of(&sample.token_type, &sample.serial).show(language)) }
                                td { (codes(sample)) }
                                @if has_users {
                                    td { (sample.user) }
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

/// What an import has done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Done {
    /// Tokens that are new.
    pub(crate) created: u64,
    /// Tokens that got another secret.
    pub(crate) replaced: u64,
    /// Tokens that were here already.
    pub(crate) unchanged: u64,
    /// The first lines that were left out.
    pub(crate) lines: Vec<u64>,
    /// How many were left out.
    pub(crate) left_out: u64,
}

impl Done {
    /// The page, with what to do next.
    pub(crate) fn show(&self, language: Language) -> Markup {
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
                "{0} were here already and stay as they are.",
                "{0} waren schon da und bleiben, wie sie sind.",
                number(self.unchanged)
            ));
        }
        if self.left_out > 0 {
            let lines: Vec<String> = self.lines.iter().map(ToString::to_string).collect();
            let more = if self.left_out > count(lines.len()) { " …" } else { "" };
            text.push(say!(
                language,
                "{0} were left out: line {1}{more}.",
                "{0} wurden ausgelassen: Zeile {1}{more}.",
                number(self.left_out),
                lines.join(", ")
            ));
        }
        if imported > 0 {
            text.push(
                language
                    .say(
                        "Those without an owner lie in stock until somebody gets them.",
                        "Die ohne Besitzer liegen im Lager, bis jemand sie bekommt.",
                    )
                    .to_owned(),
            );
        }
        let buttons = html! {
            (button("main", "/manage/tokens?show=stock", None, language.say("Tokens in stock", "Token im Lager")))
            (button("", "/manage/tokens/import", Some(Icon::Import), language.say("Import another file", "Weitere Datei importieren")))
        };
        let tone = match (imported + self.unchanged, self.left_out) {
            (0, _) => Tone::Stop,
            (_, 0) => Tone::Good,
            _ => Tone::Warn,
        };
        html! {
            div.work.person {
                div.head { h1 { (language.say("Import tokens", "Token importieren")) } }
                (Note { tone, title: &title, text: &text.join(" "), buttons: Some(buttons) }.answer())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(language: Language, preview: &Preview) -> String {
        let choices = Choices { format: "oathcsv".to_owned(), enable: true, ..Choices::default() };
        let import = Import {
            choices: &choices,
            realms: &[(String::new(), "–".to_owned()), ("office".to_owned(), "office".to_owned())],
            file: "order.csv",
            problem: None,
            preview: Some(preview),
            is_forgotten: false,
            csrf: "c",
        };
        import.show(language).0
    }

    #[test]
    fn a_preview_counts_and_names_what_it_leaves_out() {
        let preview = Preview {
            fresh: 1487,
            unchanged: 11,
            troubles: vec![(17, "no key".to_owned()), (230, "odd".to_owned())],
            ..Preview::default()
        };
        let english = page(Language::English, &preview);
        for text in [
            "1,500 tokens in order.csv",
            "1,487 new · 11 here already, unchanged · 2 cannot be read",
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
    fn nothing_new_has_no_button() {
        let preview = Preview { unchanged: 3, ..Preview::default() };
        assert!(!page(Language::English, &preview).contains("value=\"import\""));
    }

    #[test]
    fn the_result_says_what_is_next() {
        let done = Done { created: 1, unchanged: 2, lines: vec![4, 9], left_out: 3, ..Done::default() };
        let text = done.show(Language::English).0;
        for part in ["1 token imported", "2 were here already", "line 4, 9 …", "Tokens in stock"] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}
