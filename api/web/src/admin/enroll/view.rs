//! Renders the enrollment form, the QR code and the prompt for the first code.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::form::{dropdown, text, url_encode};
use crate::components::{Form, Icon, authenticator, field, hidden_input};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum EnrollMethod {
    /// A TOTP app.
    #[default]
    App,
    /// An existing, unassigned hardware token.
    Hardware,
    Sms,
    Email,
    Voice,
    /// A YubiKey whose seed is known.
    Yubikey,
    /// A YubiKey validated by Yubico's service.
    Yubico,
    Hotp,
    Motp,
    Password,
    PinOnly,
    DayPassword,
    Ocra,
    Forward,
    /// Another LinOTP-compatible server.
    Remote,
    Radius,
    Push,
    Qr,
    Passkey,
    RecoveryCodes,
}

impl EnrollMethod {
    const COMMON: [Self; 6] =
        [Self::App, Self::Hardware, Self::Push, Self::Passkey, Self::Sms, Self::RecoveryCodes];
    const OTHER_METHODS: [Self; 14] = [
        Self::Email,
        Self::Yubikey,
        Self::Qr,
        Self::Hotp,
        Self::Yubico,
        Self::Voice,
        Self::Motp,
        Self::Password,
        Self::PinOnly,
        Self::DayPassword,
        Self::Ocra,
        Self::Forward,
        Self::Remote,
        Self::Radius,
    ];

    /// Returns the code, and the English and German name.
    const fn names(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::App => ("totp", "Authenticator app", "Authenticator-App"),
            Self::Hardware => ("stock", "Hardware token", "Hardware-Token"),
            Self::Sms => ("sms", "SMS", "SMS"),
            Self::Email => ("email", "Email", "E-Mail"),
            Self::Voice => ("voice", "Phone call", "Anruf"),
            Self::Yubikey => ("yubikey", "YubiKey", "YubiKey"),
            Self::Yubico => ("yubico", "YubiKey (YubiCloud)", "YubiKey (YubiCloud)"),
            Self::Hotp => ("hmac", "Counter-based app (HOTP)", "Zählerbasierte App (HOTP)"),
            Self::Motp => ("motp", "mOTP", "mOTP"),
            Self::Password => ("pw", "Password", "Passwort"),
            Self::PinOnly => ("spass", "PIN only", "Nur PIN"),
            Self::DayPassword => ("dpw", "Daily password", "Tagespasswort"),
            Self::Ocra => ("ocra2", "Signing app (OCRA2)", "Signatur-App (OCRA2)"),
            Self::Forward => ("forward", "Forwarding token", "Weiterleitung"),
            Self::Remote => ("remote", "Remote server", "Remote-Server"),
            Self::Radius => ("radius", "RADIUS server", "RADIUS-Server"),
            Self::Push => ("push", "Push notification", "Push-Nachricht"),
            Self::Qr => ("qr", "QR code login", "QR-Code-Anmeldung"),
            Self::Passkey => ("fido2", "Security key", "Sicherheitsschlüssel"),
            Self::RecoveryCodes => ("tan", "Recovery codes", "Notfallcodes"),
        }
    }

    /// Returns the API name of the token type, or `stock` when assigning an existing token.
    pub(crate) const fn code(self) -> &'static str {
        self.names().0
    }

    const fn name(self, language: Language) -> &'static str {
        let (_, english, german) = self.names();
        language.say(english, german)
    }

    pub(crate) fn parse(code: &str) -> Self {
        let mut all = Self::COMMON.into_iter().chain(Self::OTHER_METHODS);
        all.find(|method| method.code() == code).unwrap_or_default()
    }

    /// Returns true if the token generates codes that can be verified immediately.
    pub(crate) const fn generates_codes(self) -> bool {
        matches!(self, Self::App | Self::Hotp)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct EnrollForm<'a> {
    pub(crate) method: EnrollMethod,
    pub(crate) name: &'a str,
    pub(crate) login: &'a str,
    pub(crate) realm: &'a str,
    pub(crate) realms: &'a [String],
    /// The serial is chosen in advance, so that submitting the form twice creates only one token.
    pub(crate) serial: &'a str,
    /// The owner's phone number or email address.
    pub(crate) target: &'a str,
    pub(crate) offers_pin: bool,
    pub(crate) unassigned_serials: &'a [String],
    pub(crate) problem: Option<&'a str>,
    /// Whether a link was requested although the public URL is not set.
    pub(crate) needs_public_url: bool,
    pub(crate) csrf: &'a str,
}

impl EnrollForm<'_> {
    fn user(&self) -> String {
        if self.login.is_empty() { String::new() } else { format!("{}@{}", self.login, self.realm) }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let title = match self.name {
            "" => language.say("New token", "Neues Token").to_owned(),
            name => say!(language, "New token for {name}", "Neues Token für {name}"),
        };
        html! {
            div.work.person {
                header.head { h1 { (title) } }
                nav.chips.ways aria-label=(language.say("Token type", "Token-Typ")) {
                    @for method in EnrollMethod::COMMON { (self.method_link(language, method)) }
                    details open[EnrollMethod::OTHER_METHODS.contains(&self.method)] {
                        summary.chip { (language.say("More", "Mehr")) }
                        @for method in EnrollMethod::OTHER_METHODS {
                            @if self.offers_pin || method != EnrollMethod::PinOnly { (self.method_link(language, method)) }
                        }
                    }
                }
                (Form { action: "/manage/tokens/new", csrf: self.csrf }.wrap("card form-card enroll", &self.fields(language)))
            }
        }
    }

    fn method_link(&self, language: Language, method: EnrollMethod) -> Html {
        let address = format!("/manage/tokens/new?type={}&user={}", method.code(), url_encode(&self.user()));
        html! { a.chip href=(address) aria-current=[(method == self.method).then_some("true")] { (method.name(language)) } }
    }

    fn fields(&self, language: Language) -> Html {
        let is_new_token = self.method != EnrollMethod::Hardware;
        let (action, verb) = if self.method.generates_codes() {
            ("create", language.say("Show QR code", "QR-Code anzeigen"))
        } else if is_new_token {
            ("create", language.say("Enroll", "Ausrollen"))
        } else {
            ("assign", language.say("Assign", "Zuweisen"))
        };
        html! {
            @if self.needs_public_url {
                p.problem role="alert" {
                    (language.say("Links need the cluster’s public URL. ", "Links brauchen die öffentliche URL des Clusters. "))
                    a href="/manage/self-service" { (language.say("Set the public URL", "Öffentliche URL festlegen")) }
                }
            } @else if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
            (hidden_input("type", self.method.code()))
            (self.owner(language))
            (self.type_specific_fields(language))
            @if is_new_token {
                details open[self.method == EnrollMethod::PinOnly] {
                    @if self.offers_pin {
                        summary { (language.say("PIN and description", "PIN und Beschreibung")) }
                        (field("pin", "PIN", language.say("Optional. Entered before the code.", "Optional. Wird vor dem Code eingegeben."), None,
                            &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password"; }))
                    } @else {
                        summary { (language.say("Description and serial", "Beschreibung und Seriennummer")) }
                    }
                    (field("description", language.say("Description", "Beschreibung"), language.say("For example: iPhone", "Zum Beispiel: iPhone"), None, &text("description", "text", "")))
                    (field("serial", language.say("Serial", "Seriennummer"), "", None, &text("serial", "text", self.serial)))
                }
            }
            div.buttons {
                button.button.main name="action" value=(action) { (verb) }
                @if matches!(self.method, EnrollMethod::App | EnrollMethod::Hotp | EnrollMethod::Push | EnrollMethod::Qr | EnrollMethod::Passkey) {
                    button.button name="action" value="invite" { (language.say("Send a link instead", "Stattdessen Link senden")) }
                }
            }
        }
    }

    fn owner(&self, language: Language) -> Html {
        if !self.login.is_empty() {
            return html! { (hidden_input("user", self.login)) (hidden_input("realm", self.realm)) };
        }
        let realms: Vec<(&str, &str)> =
            self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())).collect();
        html! {
            div.pair {
                (field("user", language.say("Username", "Benutzername"), language.say("Leave empty to create an unassigned token.", "Leer lassen, um das Token nicht zuzuweisen."), None,
                    &html! { input.input name="user" id="user" autocomplete="off" autocapitalize="none" spellcheck="false" autofocus; }))
                (field("realm", "Realm", "", None, &dropdown("realm", &realms, self.realm)))
            }
        }
    }

    fn type_specific_fields(&self, language: Language) -> Html {
        match self.method {
            EnrollMethod::App => html! {
                p.soft { (language.say("An app on the phone shows a code. The next page lists suitable apps.", "Eine App auf dem Handy zeigt einen Code. Geeignete Apps nennt die nächste Seite.")) }
                (advanced_options(language, true))
            },
            EnrollMethod::Hotp => html! {
                p.soft { (language.say("For apps and devices that show the next code at the press of a button.", "Für Apps und Geräte, die den nächsten Code auf Knopfdruck zeigen.")) }
                (advanced_options(language, false))
            },
            EnrollMethod::Hardware => self.serial_field(language),
            EnrollMethod::Sms | EnrollMethod::Voice => html! {
                (text_field("phone", language.say("Phone number", "Telefonnummer"), "", self.target))
                (hidden_input("genkey", "1"))
            },
            EnrollMethod::Email => html! {
                (text_field("email_address", language.say("Email address", "E-Mail-Adresse"), "", self.target))
                (hidden_input("genkey", "1"))
            },
            EnrollMethod::Yubikey => html! {
                (secret_field("otpkey", language.say("Secret key (hexadecimal)", "Geheimer Schlüssel (hexadezimal)"), language.say("From the file written by YubiKey Manager. To add keys in bulk, use Import or run tessera token program-yubikeys.", "Aus der Datei des YubiKey Managers. Für viele Schlüssel nutzen Sie den Import oder tessera token program-yubikeys.")))
                (text_field("public_uid", language.say("Public ID", "Öffentliche Kennung"), language.say("The fixed prefix of every code, if any", "Das feste Präfix jedes Codes, falls vorhanden"), ""))
            },
            EnrollMethod::Yubico => text_field(
                "yubico.tokenid",
                language.say(
                    "Public ID (first 12 characters of a code)",
                    "Öffentliche Kennung (die ersten 12 Zeichen eines Codes)",
                ),
                "",
                "",
            ),
            EnrollMethod::Motp => html! {
                (secret_field("otpkey", language.say("App secret", "Secret der App"), language.say("16 or 32 hexadecimal digits", "16 oder 32 hexadezimale Ziffern")))
                (secret_field("otppin", language.say("App PIN", "PIN der App"), ""))
            },
            EnrollMethod::Password => secret_field("otpkey", language.say("Password", "Passwort"), ""),
            EnrollMethod::PinOnly => {
                html! { p.soft { (language.say("Anyone who knows the PIN can log in. Use only for tests and emergencies.", "Zur Anmeldung genügt die PIN. Nur für Tests und Notfälle geeignet.")) } }
            }
            EnrollMethod::DayPassword => secret_field("otpkey", language.say("Secret", "Secret"), ""),
            EnrollMethod::Ocra => html! {
                (text_field("ocrasuite", language.say("Suite", "Suite"), "OCRA-1:HOTP-SHA256-8:QN08", ""))
                (hidden_input("genkey", "1"))
                (hidden_input("sharedsecret", "1"))
            },
            EnrollMethod::Forward => text_field(
                "forward.serial",
                language.say("Target token serial", "Seriennummer des Ziel-Tokens"),
                "",
                "",
            ),
            EnrollMethod::Remote => remote_fields(language),
            EnrollMethod::Radius => radius_fields(language),
            EnrollMethod::Push => html! {
                p.soft { (language.say("The user approves each login on their phone. A policy selects either privacyIDEA Authenticator or the LinOTP app.", "Jede Anmeldung wird auf dem Handy bestätigt, je nach Richtlinie mit dem privacyIDEA Authenticator oder der LinOTP-App.")) }
            },
            EnrollMethod::Qr => html! {
                p.soft { (language.say("The user scans a QR code at each login and enters the response. The phone can be offline.", "Bei jeder Anmeldung wird ein QR-Code gescannt und die Antwort eingegeben. Das Handy darf offline sein.")) }
            },
            EnrollMethod::Passkey => html! {
                p.soft { (language.say("Register a key on this computer, then hand it to the user. Users must set up phone passkeys themselves.", "Registrieren Sie einen Schlüssel an diesem Computer und übergeben Sie ihn dann. Passkeys auf dem eigenen Handy richten Benutzer selbst ein.")) }
            },
            EnrollMethod::RecoveryCodes => html! {
                p.soft { (language.say("Ten printable single-use codes.", "Zehn Einmalcodes zum Ausdrucken.")) }
            },
        }
    }

    fn serial_field(&self, language: Language) -> Html {
        let input = html! {
            input.input name="serial" id="serial" list="stock" autocomplete="off" autocapitalize="none" spellcheck="false" required
                value=(self.unassigned_serials.first().filter(|_| self.unassigned_serials.len() == 1).map_or("", String::as_str));
            datalist #stock { @for serial in self.unassigned_serials { option value=(serial) {} } }
        };
        let help = language.say(
            "It is printed on the back. You can also enter a code from the token.",
            "Sie steht auf der Rückseite. Sie können auch einen Code des Tokens eingeben.",
        );
        field("serial", language.say("Serial", "Seriennummer"), help, None, &input)
    }
}

fn text_field(name: &str, label: &str, help: &str, value: &str) -> Html {
    field(name, label, help, None, &text(name, "text", value))
}

fn secret_field(name: &str, label: &str, help: &str) -> Html {
    let input = html! { input.input type="password" name=(name) id=(name) autocomplete="off"; };
    field(name, label, help, None, &input)
}

/// Renders the advanced options: entering an existing seed and choosing the OTP format.
fn advanced_options(language: Language, is_time_based: bool) -> Html {
    let default_label = language.say("Default", "Standard");
    html! {
        details {
            summary { (language.say("Advanced options", "Erweiterte Optionen")) }
            (secret_field("otpkey", language.say("Seed", "Seed"),
                language.say("Hexadecimal. Leave empty to generate one.", "Hexadezimal. Leer lassen, um einen zu erzeugen.")))
            div.pair {
                (field("otplen", language.say("Code length", "Code-Länge"), "", None,
                    &dropdown("otplen", &[("", default_label), ("6", "6"), ("8", "8")], "")))
                (field("hashlib", "Hash", "", None,
                    &dropdown("hashlib", &[("", default_label), ("sha1", "SHA-1"), ("sha256", "SHA-256"), ("sha512", "SHA-512")], "")))
                @if is_time_based {
                    (field("timeStep", language.say("Time step (seconds)", "Zeitschritt (Sekunden)"), "", None,
                        &dropdown("timeStep", &[("", default_label), ("30", "30"), ("60", "60")], "")))
                }
            }
            p.soft { (authenticator::parameter_warning(language)) }
        }
    }
}

fn remote_fields(language: Language) -> Html {
    html! {
        (text_field("remote.server", language.say("Server URL", "Server-URL"), "https://otp.example.com", ""))
        (text_field("remote.serial", language.say("Remote serial", "Remote-Seriennummer"), language.say("Or enter a remote user below", "Oder unten einen Benutzer angeben"), ""))
        (text_field("remote.user", language.say("Remote user", "Remote-Benutzer"), "", ""))
        (text_field("remote.realm", language.say("Remote realm", "Remote-Realm"), "", ""))
    }
}

fn radius_fields(language: Language) -> Html {
    html! {
        (text_field("radius.server", "Server", "radius.example.com:1812", ""))
        (text_field("radius.user", language.say("Remote user", "Remote-Benutzer"), "", ""))
        (secret_field("radius.secret", language.say("Shared secret", "Shared Secret"), ""))
    }
}

/// The page that shows a new seed. This is the only time that the seed is shown.
#[derive(Clone, Copy)]
// This type does not implement `Debug`, because it contains a seed.
pub(crate) struct ScanPage<'a> {
    pub(crate) serial: &'a str,
    pub(crate) name: &'a str,
    /// The QR code as a `data:` URL.
    pub(crate) image: &'a str,
    /// The QR code's content, offered as a link for use on the phone itself.
    pub(crate) url: &'a str,
    /// The key for manual entry, split into groups.
    pub(crate) key: &'a str,
    pub(crate) digits: u32,
    pub(crate) return_url: &'a str,
    pub(crate) csrf: &'a str,
}

impl ScanPage<'_> {
    const fn first_code_form(&self) -> FirstCodeForm<'_> {
        let Self { serial, digits, return_url: back, csrf, .. } = *self;
        FirstCodeForm { serial, digits, return_url: back, problem: None, csrf }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person {
                header.head {
                    h1 {
                        @if self.name.is_empty() { (language.say("Set up the phone", "Das Handy einrichten")) }
                        @else { (say!(language, "Set up the phone for {0}", "Das Handy von {0} einrichten", self.name)) }
                    }
                }
                ol.steps {
                    li.card.step {
                        div.text {
                            h2 { (language.say("Add the account to the app", "Das Konto zur App hinzufügen")) }
                            p.soft { (authenticator::suitable_apps(language, self.url)) " " (language.say("Tap “Add” or “+” in the app, then scan the QR code.", "Tippen Sie in der App auf „Hinzufügen“ oder „+“ und scannen Sie den QR-Code.")) }
                            details data-secret {
                                summary { (language.say("Can’t scan the code?", "Scannen nicht möglich?")) }
                                p { (language.say("Type this key into the app: ", "Diesen Schlüssel in die App eingeben: ")) span.code { (self.key) } }
                                (authenticator::manual_settings(language, self.url))
                                p { a href=(self.url) { (language.say("Open the app on this device", "Die App auf diesem Gerät öffnen")) } }
                            }
                        }
                        img.qr data-secret src=(self.image) alt=(language.say("QR code", "QR-Code"));
                    }
                    li.card.step { (self.first_code_form().render(language)) }
                }
                p.soft.small { (language.say("The token is activated once you enter a valid code.", "Das Token wird aktiviert, sobald Sie einen gültigen Code eingeben.")) }
            }
        }
    }
}

/// The prompt for a token's first code. It stays on the page until a valid code is entered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FirstCodeForm<'a> {
    pub(crate) serial: &'a str,
    pub(crate) digits: u32,
    pub(crate) return_url: &'a str,
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

impl FirstCodeForm<'_> {
    /// Renders the prompt as a full page for browsers without JavaScript. The seed is not shown again.
    pub(crate) fn page(&self, language: Language) -> Html {
        html! { div.work.person { div.card.step { (self.render(language)) } } }
    }

    fn render(&self, language: Language) -> Html {
        let Self { serial, digits, return_url: back, problem, csrf } = self;
        html! {
            form.text #confirm method="post" action="/manage/tokens/new" data-part="confirm" {
                (hidden_input("csrf_token", csrf))
                (hidden_input("action", "confirm"))
                (hidden_input("serial", serial))
                (hidden_input("back", back))
                (hidden_input("digits", &digits.to_string()))
                h2 { label for="code" { (language.say("Enter the code from the app", "Code aus der App eingeben")) } }
                @if let Some(problem) = problem { p.problem role="alert" { (problem) } }
                @else { p.soft { (language.say("The code is checked as soon as you finish typing.", "Der Code wird geprüft, sobald er vollständig ist.")) } }
                div.try {
                    input.input.digits #code name="otp" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) required autofocus;
                    button.button.main { (language.say("Finish", "Fertig")) }
                }
            }
        }
    }
}

pub(crate) fn one_time_secrets_page(
    language: Language,
    serial: &str,
    texts: &[(String, String)],
    back: &str,
) -> Html {
    html! {
        div.work.person {
            header.head { h1 { (say!(language, "{serial} enrolled", "{serial} ausgerollt")) } }
            p.soft { (language.say("These details will not be shown again.", "Diese Angaben werden nur einmal angezeigt.")) }
            dl.facts data-secret { @for (name, text) in texts { dt { (name) } dd.code { (text) } } }
            p { a.button.main href=(back) { (Icon::Check) (language.say("Done", "Fertig")) } }
        }
    }
}
