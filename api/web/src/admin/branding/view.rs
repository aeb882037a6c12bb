//! Renders the branding form and the list of email templates.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::message::template::Mail;
use tessera_core::settings::branding::logo::{LOGO_KIB_MAX, LogoError};
use tessera_core::settings::branding::mail::MailKind;

use super::mail::view::{mail_name, mail_url};
use super::setting_field::SettingField;
use crate::admin::settings::view::Tab;
use crate::components::form::checkbox;
use crate::components::{Icon, field, hidden_input};

#[derive(Clone, Debug)]
pub(super) struct BrandingPage<'a> {
    /// Name, accent colour and banner.
    pub(super) fields: &'a [SettingField; 3],
    pub(super) has_logo: bool,
    pub(super) logo_error: Option<LogoError>,
    pub(super) mails: &'a [(MailKind, Mail)],
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

pub(super) const fn invalid_colour(language: Language) -> &'static str {
    language.say("Enter a colour such as #0b6e4f.", "Geben Sie eine Farbe wie #0b6e4f ein.")
}

impl BrandingPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Branding.name(language)) } }
                (Tab::Branding.links(language))
                div.halves {
                    section {
                        div.head { h2 { (language.say("Appearance", "Aussehen")) } }
                        (self.form(language))
                    }
                    section {
                        div.head { h2 { (language.say("Email templates", "E-Mail-Vorlagen")) } }
                        ul.card.items {
                            @for (kind, mail) in self.mails {
                                li {
                                    (Icon::Envelope)
                                    div {
                                        h3 { a href=(mail_url(*kind)) { (mail_name(language, *kind)) } }
                                        p.soft { (mail.subject.expose()) }
                                    }
                                }
                            }
                        }
                    }
                }
            }
        }
    }

    fn form(&self, language: Language) -> Html {
        let [name, accent, banner] = self.fields;
        let line = |setting: &SettingField, label, help| {
            field(&setting.key, label, help, setting.problem.as_deref(), &setting.text_input())
        };
        html! {
            form.card.ask method="post" action=(Tab::Branding.url()) enctype="multipart/form-data" {
                (hidden_input("csrf_token", self.csrf))
                fieldset.question disabled[!self.may_write] {
                    @if self.logo_error.is_some() || self.fields.iter().any(|field| field.problem.is_some()) {
                        p.problem role="alert" { (language.say("Your changes were not saved.", "Ihre Änderungen wurden nicht gespeichert.")) }
                    }
                    (line(name, language.say("Organization name", "Name der Organisation"), language.say(
                        "Shown in the portal, in emails and, for new tokens, in authenticator apps.",
                        "Erscheint im Portal, in E-Mails und bei neuen Token in der Authenticator-App.")))
                    (self.logo_field(language))
                    (line(accent, language.say("Accent colour", "Akzentfarbe"), language.say(
                        "For buttons and links, such as #0b6e4f. It is darkened or lightened where text would be hard to read.",
                        "Für Schaltflächen und Links, etwa #0b6e4f. Sie wird abgedunkelt oder aufgehellt, wo Text sonst schwer lesbar wäre.")))
                    (line(banner, "Banner", language.say(
                        "Optional text at the top of every page, including the sign-in pages.",
                        "Optionaler Text oben auf jeder Seite, auch vor der Anmeldung.")))
                    @if self.may_write { div.buttons { button.button.main { (language.say("Save", "Speichern")) } } }
                }
            }
        }
    }

    fn logo_field(&self, language: Language) -> Html {
        let help = say!(
            language,
            "PNG, JPEG, GIF, WebP or SVG, up to {LOGO_KIB_MAX} KiB. Shown on a white background.",
            "PNG, JPEG, GIF, WebP oder SVG, bis {LOGO_KIB_MAX} KiB. Erscheint auf weißem Grund."
        );
        let problem = self.logo_error.map(|error| match error {
            LogoError::TooLarge => language.say(
                "This file is too large. Scale the image down to a height of about 100 pixels.",
                "Die Datei ist zu groß. Verkleinern Sie das Bild auf etwa 100 Pixel Höhe.",
            ),
            LogoError::UnknownFormat | LogoError::NotDataUrl => {
                language.say("This file format is not supported.", "Die Datei hat keines dieser Formate.")
            }
        });
        let input = html! {
            input.input #logo type="file" name="logo" accept=".png,.jpg,.jpeg,.gif,.webp,.svg" aria-describedby="logo-help";
        };
        html! {
            (field("logo", "Logo", &help, problem, &input))
            @if self.has_logo { (checkbox("remove_logo", "1", false, language.say("Remove the logo", "Logo entfernen"))) }
        }
    }
}
