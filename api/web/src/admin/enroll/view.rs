//! A new token: what it is, whom it is for, and the first right code.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::form::{choice, encoded, text};
use crate::components::{Form, Icon, field, hidden};

/// What can be set up here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum EnrollMethod {
    /// An app that shows a code every 30 seconds.
    #[default]
    App,
    /// A device from stock.
    Stock,
    /// SMS.
    Sms,
    /// E-mail.
    Email,
    /// A phone call.
    Voice,
    /// A YubiKey whose seed is known.
    Yubikey,
    /// A YubiKey that Yubico's server checks.
    Yubico,
    /// An app that counts logins.
    Counter,
    /// An mOTP app.
    Motp,
    /// A password.
    Password,
    /// Nothing but the PIN.
    PinOnly,
    /// A password that changes every day.
    DayPassword,
    /// An app that signs what it is asked.
    Ocra,
    /// The codes of another token.
    Forward,
    /// Another server with this interface.
    Remote,
    /// A RADIUS server.
    Radius,
    /// A phone that asks.
    Push,
    /// A phone that reads codes.
    Qr,
    /// A passkey or security key.
    Passkey,
    /// Codes on paper.
    Codes,
}

impl EnrollMethod {
    /// The ways that most people want.
    const FREQUENT: [Self; 6] = [Self::App, Self::Stock, Self::Push, Self::Passkey, Self::Sms, Self::Codes];
    /// The others.
    const OTHERS: [Self; 14] = [
        Self::Email,
        Self::Yubikey,
        Self::Qr,
        Self::Counter,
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

    /// The type of token, as calls name it; `stock` for tokens that exist.
    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::App => "totp",
            Self::Stock => "stock",
            Self::Sms => "sms",
            Self::Email => "email",
            Self::Voice => "voice",
            Self::Yubikey => "yubikey",
            Self::Yubico => "yubico",
            Self::Counter => "hmac",
            Self::Motp => "motp",
            Self::Password => "pw",
            Self::PinOnly => "spass",
            Self::DayPassword => "dpw",
            Self::Ocra => "ocra2",
            Self::Forward => "forward",
            Self::Remote => "remote",
            Self::Radius => "radius",
            Self::Push => "push",
            Self::Qr => "qr",
            Self::Passkey => "fido2",
            Self::Codes => "tan",
        }
    }

    /// The way with this code.
    pub(crate) fn of(code: &str) -> Self {
        let mut all = Self::FREQUENT.into_iter().chain(Self::OTHERS);
        all.find(|way| way.code() == code).unwrap_or_default()
    }

    const fn name(self, language: Language) -> &'static str {
        match self {
            Self::App => language.say("Authenticator app", "Authenticator-App"),
            Self::Stock => language.say("Hardware token", "Hardware-Token"),
            Self::Sms => "SMS",
            Self::Email => language.say("E-mail", "E-Mail"),
            Self::Voice => language.say("Phone call", "Anruf"),
            Self::Yubikey => "YubiKey",
            Self::Yubico => language.say("YubiKey, checked by Yubico", "YubiKey, von Yubico geprüft"),
            Self::Counter => language.say("App that counts (HOTP)", "App, die zählt (HOTP)"),
            Self::Motp => "mOTP",
            Self::Password => language.say("Password", "Passwort"),
            Self::PinOnly => language.say("PIN only", "Nur PIN"),
            Self::DayPassword => language.say("Day password", "Tagespasswort"),
            Self::Ocra => language.say("Signing app (OCRA2)", "Signatur-App (OCRA2)"),
            Self::Forward => language.say("Another token’s code", "Code eines anderen Tokens"),
            Self::Remote => language.say("Another server", "Anderer Server"),
            Self::Radius => language.say("RADIUS server", "RADIUS-Server"),
            Self::Push => language.say("Phone that asks", "Handy, das fragt"),
            Self::Qr => language.say("Phone that scans", "Handy, das scannt"),
            Self::Passkey => language.say("Security key", "Sicherheitsschlüssel"),
            Self::Codes => language.say("Recovery codes", "Notfallcodes"),
        }
    }

    /// Whether the token shows codes that can be tried out at once.
    pub(crate) const fn has_code(self) -> bool {
        matches!(self, Self::App | Self::Counter)
    }
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct EnrollForm<'a> {
    /// What is set up.
    pub(crate) way: EnrollMethod,
    /// The owner's name, if it is known who gets the token.
    pub(crate) name: &'a str,
    /// The owner's login.
    pub(crate) login: &'a str,
    /// The owner's realm.
    pub(crate) realm: &'a str,
    /// Realms to choose from.
    pub(crate) realms: &'a [String],
    /// The serial number that the token will have. So a form that is sent twice makes one token.
    pub(crate) serial: &'a str,
    /// The owner's phone number or address.
    pub(crate) target: &'a str,
    /// Serial numbers of tokens without owner.
    pub(crate) stock: &'a [String],
    /// Why it did not work.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl EnrollForm<'_> {
    fn user(&self) -> String {
        if self.login.is_empty() { String::new() } else { format!("{}@{}", self.login, self.realm) }
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let title = match self.name {
            "" => language.say("New token", "Neues Token").to_owned(),
            name => say!(language, "New token for {name}", "Neues Token für {name}"),
        };
        html! {
            div.work.person {
                header.head { h1 { (title) } }
                nav.chips.ways aria-label=(language.say("Kind of token", "Art des Tokens")) {
                    @for way in EnrollMethod::FREQUENT { (self.way(language, way)) }
                    details open[EnrollMethod::OTHERS.contains(&self.way)] {
                        summary.chip { (language.say("More", "Mehr")) }
                        @for way in EnrollMethod::OTHERS { (self.way(language, way)) }
                    }
                }
                (Form { action: "/manage/tokens/new", csrf: self.csrf }.around("card door enrol", &self.fields(language)))
            }
        }
    }

    fn way(&self, language: Language, way: EnrollMethod) -> Markup {
        let address = format!("/manage/tokens/new?type={}&user={}", way.code(), encoded(&self.user()));
        html! { a.chip href=(address) aria-current=[(way == self.way).then_some("true")] { (way.name(language)) } }
    }

    fn fields(&self, language: Language) -> Markup {
        let (action, verb) = match self.way {
            EnrollMethod::App | EnrollMethod::Counter => {
                ("create", language.say("Show the code", "Code zeigen"))
            }
            EnrollMethod::Stock => ("assign", language.say("Assign", "Zuweisen")),
            EnrollMethod::Sms
            | EnrollMethod::Email
            | EnrollMethod::Voice
            | EnrollMethod::Yubikey
            | EnrollMethod::Yubico
            | EnrollMethod::Motp
            | EnrollMethod::Password
            | EnrollMethod::PinOnly
            | EnrollMethod::DayPassword
            | EnrollMethod::Ocra
            | EnrollMethod::Forward
            | EnrollMethod::Remote
            | EnrollMethod::Push
            | EnrollMethod::Qr
            | EnrollMethod::Passkey
            | EnrollMethod::Codes
            | EnrollMethod::Radius => ("create", language.say("Set up", "Einrichten")),
        };
        let has_pin = !matches!(self.way, EnrollMethod::Stock);
        html! {
            @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
            (hidden("type", self.way.code()))
            (self.owner(language))
            (self.special(language))
            @if has_pin {
                details open[self.way == EnrollMethod::PinOnly] {
                    summary { (language.say("PIN and description", "PIN und Beschreibung")) }
                    (field("pin", "PIN", language.say("Typed in front of the code. Empty: none.", "Vor dem Code einzugeben. Leer: keine."), None,
                        &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password"; }))
                    (field("description", language.say("Description", "Beschreibung"), language.say("For example: iPhone", "Zum Beispiel: iPhone"), None, &text("description", "text", "")))
                    (field("serial", language.say("Serial", "Seriennummer"), "", None, &text("serial", "text", self.serial)))
                }
            }
            div.buttons {
                button.button.main name="action" value=(action) { (verb) }
                @if matches!(self.way, EnrollMethod::App | EnrollMethod::Counter | EnrollMethod::Push | EnrollMethod::Qr | EnrollMethod::Passkey) {
                    button.button name="action" value="invite" { (language.say("Send a link instead", "Stattdessen Link senden")) }
                }
            }
        }
    }

    fn owner(&self, language: Language) -> Markup {
        if !self.login.is_empty() {
            return html! { (hidden("user", self.login)) (hidden("realm", self.realm)) };
        }
        let realms: Vec<(&str, &str)> =
            self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())).collect();
        html! {
            div.pair {
                (field("user", language.say("For whom? (login)", "Für wen? (Login)"), language.say("Empty: for the stock", "Leer: fürs Lager"), None,
                    &html! { input.input name="user" id="user" autocomplete="off" autocapitalize="none" spellcheck="false" autofocus; }))
                (field("realm", "Realm", "", None, &choice("realm", &realms, self.realm)))
            }
        }
    }

    /// What only this way needs.
    fn special(&self, language: Language) -> Markup {
        match self.way {
            EnrollMethod::App => html! {
                p.soft { (language.say("Google Authenticator, Microsoft Authenticator, Aegis, 2FAS: any app will do.", "Google Authenticator, Microsoft Authenticator, Aegis, 2FAS: jede App ist recht.")) }
                (device(language, true))
            },
            EnrollMethod::Counter => html! {
                p.soft { (language.say("For apps and devices that show the next code at the press of a button.", "Für Apps und Geräte, die den nächsten Code auf Knopfdruck zeigen.")) }
                (device(language, false))
            },
            EnrollMethod::Stock => self.stock_item(language),
            EnrollMethod::Sms | EnrollMethod::Voice => html! {
                (line("phone", language.say("Phone number", "Telefonnummer"), "", self.target))
                (hidden("genkey", "1"))
            },
            EnrollMethod::Email => html! {
                (line("email_address", language.say("E-mail address", "E-Mail-Adresse"), "", self.target))
                (hidden("genkey", "1"))
            },
            EnrollMethod::Yubikey => html! {
                (secret("otpkey", language.say("Secret key (hexadecimal)", "Geheimer Schlüssel (hexadezimal)"), language.say("From the file that the YubiKey Manager writes. Many keys at once: Import, or the command tessera token program-yubikeys.", "Aus der Datei, die der YubiKey Manager schreibt. Viele auf einmal: Importieren, oder der Befehl tessera token program-yubikeys.")))
                (line("public_uid", language.say("Public identity", "Öffentliche Kennung"), language.say("What it types in front of every code; empty if nothing", "Was er vor jeden Code setzt; leer, wenn nichts"), ""))
            },
            EnrollMethod::Yubico => line(
                "yubico.tokenid",
                language.say("First 12 characters it types", "Die ersten 12 Zeichen, die er tippt"),
                "",
                "",
            ),
            EnrollMethod::Motp => html! {
                (secret("otpkey", language.say("Secret of the app", "Geheimnis der App"), language.say("16 or 32 hexadecimal digits", "16 oder 32 hexadezimale Ziffern")))
                (secret("otppin", language.say("PIN of the app", "PIN der App"), ""))
            },
            EnrollMethod::Password => secret("otpkey", language.say("Password", "Passwort"), ""),
            EnrollMethod::PinOnly => {
                html! { p.soft { (language.say("Whoever knows the PIN gets in. Good for tests and emergencies only.", "Wer die PIN kennt, kommt hinein. Nur für Tests und Notfälle gut.")) } }
            }
            EnrollMethod::DayPassword => secret("otpkey", language.say("Secret", "Geheimnis"), ""),
            EnrollMethod::Ocra => html! {
                (line("ocrasuite", language.say("Suite", "Suite"), "OCRA-1:HOTP-SHA256-8:QN08", ""))
                (hidden("genkey", "1"))
                (hidden("sharedsecret", "1"))
            },
            EnrollMethod::Forward => line(
                "forward.serial",
                language.say("Serial of the token that decides", "Seriennummer des Tokens, das entscheidet"),
                "",
                "",
            ),
            EnrollMethod::Remote => remote(language),
            EnrollMethod::Radius => radius(language),
            EnrollMethod::Push => html! {
                p.soft { (language.say("The phone asks whether it is its owner who logs in. For the privacyIDEA Authenticator or LinOTP’s app, as a policy says.", "Das Handy fragt, ob sich wirklich sein Besitzer anmeldet. Mit dem privacyIDEA Authenticator oder der App von LinOTP, je nach Regel.")) }
            },
            EnrollMethod::Qr => html! {
                p.soft { (language.say("The phone scans a code at each login and shows another one. It needs no network.", "Das Handy scannt bei jeder Anmeldung einen Code und zeigt einen anderen. Es braucht kein Netz.")) }
            },
            EnrollMethod::Passkey => html! {
                p.soft { (language.say("A key that is plugged into this computer, to be handed over. People add the passkey of their own phone themselves.", "Ein Schlüssel, der in diesem Computer steckt und dann übergeben wird. Den Passkey des eigenen Handys fügen die Leute selbst hinzu.")) }
            },
            EnrollMethod::Codes => html! {
                p.soft { (language.say("Ten codes on paper, each good once.", "Zehn Codes auf Papier, jeder gilt einmal.")) }
            },
        }
    }

    fn stock_item(&self, language: Language) -> Markup {
        let input = html! {
            input.input name="serial" id="serial" list="stock" autocomplete="off" autocapitalize="none" spellcheck="false" required
                value=(self.stock.first().filter(|_| self.stock.len() == 1).map_or("", String::as_str));
            datalist #stock { @for serial in self.stock { option value=(serial) {} } }
        };
        let help = language.say(
            "It stands on the back. A code that it shows will do, too.",
            "Sie steht auf der Rückseite. Ein Code, den es zeigt, geht auch.",
        );
        field("serial", language.say("Serial", "Seriennummer"), help, None, &input)
    }
}

fn line(name: &str, label: &str, help: &str, value: &str) -> Markup {
    field(name, label, help, None, &text(name, "text", value))
}

fn secret(name: &str, label: &str, help: &str) -> Markup {
    let input = html! { input.input type="password" name=(name) id=(name) autocomplete="off"; };
    field(name, label, help, None, &input)
}

/// What is different for some devices: a key that they have already, and the form of their codes.
fn device(language: Language, has_clock: bool) -> Markup {
    let usual = language.say("As usual", "Wie üblich");
    html! {
        details {
            summary { (language.say("For certain devices", "Für bestimmte Geräte")) }
            (secret("otpkey", language.say("Its key, if it has one already", "Sein Schlüssel, falls es schon einen hat"),
                language.say("Hexadecimal. Empty: a new one is made.", "Hexadezimal. Leer: Ein neuer wird gemacht.")))
            div.pair {
                (field("otplen", language.say("Digits of a code", "Ziffern eines Codes"), "", None,
                    &choice("otplen", &[("", usual), ("6", "6"), ("8", "8")], "")))
                (field("hashlib", "Hash", "", None,
                    &choice("hashlib", &[("", usual), ("sha1", "SHA-1"), ("sha256", "SHA-256"), ("sha512", "SHA-512")], "")))
                @if has_clock {
                    (field("timeStep", language.say("Seconds between codes", "Sekunden zwischen Codes"), "", None,
                        &choice("timeStep", &[("", usual), ("30", "30"), ("60", "60")], "")))
                }
            }
        }
    }
}

/// Another server with this interface that checks the codes.
fn remote(language: Language) -> Markup {
    html! {
        (line("remote.server", language.say("Address of the server", "Adresse des Servers"), "https://otp.example.com", ""))
        (line("remote.serial", language.say("Serial of the token there", "Seriennummer des Tokens dort"), language.say("Or the user, below", "Oder der Benutzer, unten"), ""))
        (line("remote.user", language.say("User there", "Benutzer dort"), "", ""))
        (line("remote.realm", language.say("Realm there", "Realm dort"), "", ""))
    }
}

/// A RADIUS server that checks the codes.
fn radius(language: Language) -> Markup {
    html! {
        (line("radius.server", "Server", "radius.example.com:1812", ""))
        (line("radius.user", language.say("User there", "Benutzer dort"), "", ""))
        (secret("radius.secret", language.say("Shared secret", "Gemeinsames Geheimnis"), ""))
    }
}

/// A new seed on its way to the phone. It is in this reply only.
#[derive(Clone, Copy)]
// Not `Debug`: it holds a seed.
pub(crate) struct Scan<'a> {
    /// Serial number.
    pub(crate) serial: &'a str,
    /// The owner's name; may be empty.
    pub(crate) name: &'a str,
    /// The code to scan, as an image in an address (`data:`).
    pub(crate) image: &'a str,
    /// What the code says, for a phone that shows this page.
    pub(crate) url: &'a str,
    /// The key to type instead, in groups.
    pub(crate) key: &'a str,
    /// Digits of a code.
    pub(crate) digits: u32,
    /// Where to go on.
    pub(crate) back: &'a str,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Scan<'_> {
    const fn confirm(&self) -> Confirm<'_> {
        let Self { serial, digits, back, csrf, .. } = *self;
        Confirm { serial, digits, back, problem: None, csrf }
    }

    /// The code to scan, and the field for the first code.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                header.head {
                    h1 {
                        @if self.name.is_empty() { (language.say("Set up the phone", "Das Handy einrichten")) }
                        @else { (say!(language, "Set up the phone of {0}", "Das Handy von {0} einrichten", self.name)) }
                    }
                }
                ol.steps {
                    li.card.step {
                        div.text {
                            h2 { (language.say("Add the account to the app", "Das Konto zur App hinzufügen")) }
                            p.soft { (language.say("Choose “add” or “+” in the app, then point the camera here.", "In der App „Hinzufügen“ oder „+“ wählen, dann die Kamera hierher halten.")) }
                            details data-secret {
                                summary { (language.say("I cannot scan it", "Das lässt sich nicht scannen")) }
                                p { (language.say("Type this key into the app: ", "Diesen Schlüssel in die App eingeben: ")) span.code { (self.key) } }
                                p { a href=(self.url) { (language.say("Open the app on this device", "Die App auf diesem Gerät öffnen")) } }
                            }
                        }
                        img.qr data-secret src=(self.image) alt=(language.say("Code to scan", "Code zum Scannen"));
                    }
                    li.card.step { (self.confirm().show(language)) }
                }
                p.soft.small { (language.say("The token counts as soon as the code is right. Until then nothing has changed.", "Das Token zählt, sobald der Code stimmt. Bis dahin hat sich nichts geändert.")) }
            }
        }
    }
}

/// The field for the first code of a token. It stays on the page until the code is right.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Confirm<'a> {
    /// Serial number.
    pub(crate) serial: &'a str,
    /// Digits of a code.
    pub(crate) digits: u32,
    /// Where to go on.
    pub(crate) back: &'a str,
    /// Why the last code was refused.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Confirm<'_> {
    /// The field on a page of its own, for browsers without scripts. The seed is not shown again.
    pub(crate) fn page(&self, language: Language) -> Markup {
        html! { div.work.person { div.card.step { (self.show(language)) } } }
    }

    fn show(&self, language: Language) -> Markup {
        let Self { serial, digits, back, problem, csrf } = self;
        html! {
            form.text #confirm method="post" action="/manage/tokens/new" data-part="confirm" {
                (hidden("csrf_token", csrf))
                (hidden("action", "confirm"))
                (hidden("serial", serial))
                (hidden("back", back))
                (hidden("digits", &digits.to_string()))
                h2 { label for="code" { (language.say("Enter the code the app shows", "Den Code eingeben, den die App zeigt")) } }
                @if let Some(problem) = problem { p.problem role="alert" { (problem) } }
                @else { p.soft { (language.say("It is checked as soon as it is complete.", "Er wird geprüft, sobald er vollständig ist.")) } }
                div.try {
                    input.input.digits #code name="otp" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) required autofocus;
                    button.button.main { (language.say("Finish", "Fertig")) }
                }
            }
        }
    }
}

/// What a type shows once: names and texts.
pub(crate) fn shown_once(language: Language, serial: &str, texts: &[(String, String)], back: &str) -> Markup {
    html! {
        div.work.person {
            header.head { h1 { (say!(language, "{serial} is set up", "{serial} ist eingerichtet")) } }
            p.soft { (language.say("This is shown only now.", "Das wird nur jetzt angezeigt.")) }
            dl.facts data-secret { @for (name, text) in texts { dt { (name) } dd.code { (text) } } }
            p { a.button.main href=(back) { (Icon::Check) (language.say("Done", "Fertig")) } }
        }
    }
}
