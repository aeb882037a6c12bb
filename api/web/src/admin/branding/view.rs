//! Renders the branding form and the list of email templates.

use maud::{Html, html};
use tessera_core::message::template::Mail;
use tessera_core::settings::branding::logo::{LOGO_KIB_MAX, LogoError};
use tessera_core::settings::branding::mail::MailKind;
use tessera_texts::{msg, say};

use super::mail::{mail_name, mail_url};
use super::setting_field::SettingField;
use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::components::{Icon, checkbox, field, hidden_input};

pub(super) struct BrandingPage<'a> {
    /// Name, accent colour and banner.
    pub(super) fields: &'a [SettingField; 3],
    pub(super) has_logo: bool,
    pub(super) logo_error: Option<LogoError>,
    pub(super) mails: &'a [(MailKind, Mail)],
    pub(super) ctx: &'a AdminContext,
}

impl BrandingPage<'_> {
    pub(super) fn render(&self) -> Html {
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Branding.name(self.ctx.language)) } }
                (Tab::Branding.links(self.ctx.language))
                div.halves {
                    section {
                        div.head { h2 { (self.ctx.say(msg::branding_appearance)) } }
                        (self.form())
                    }
                    section {
                        div.head { h2 { (self.ctx.say(msg::branding_email_templates)) } }
                        ul.card.items {
                            @for (kind, mail) in self.mails {
                                li {
                                    (Icon::Envelope)
                                    div {
                                        h3 { a href=(mail_url(*kind)) { (mail_name(self.ctx.language, *kind)) } }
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

    fn form(&self) -> Html {
        let [name, accent, banner] = self.fields;
        let line = |setting: &SettingField, label, help| {
            field(&setting.key, label, help, setting.problem.as_deref(), &setting.text_input())
        };
        html! {
            form.card.ask method="post" action=(Tab::Branding.url()) enctype="multipart/form-data" {
                (hidden_input("csrf_token", &self.ctx.csrf))
                fieldset.question disabled[!self.ctx.may_write()] {
                    @if self.logo_error.is_some() || self.fields.iter().any(|field| field.problem.is_some()) {
                        p.problem role="alert" { (self.ctx.say(msg::branding_changes_not_saved)) }
                    }
                    (line(name, self.ctx.say(msg::common_organization_name), self.ctx.say(msg::branding_shown_in_portal_in)))
                    (self.logo_field())
                    (line(accent, self.ctx.say(msg::branding_accent_colour), self.ctx.say(msg::branding_for_buttons_and_links)))
                    (line(banner, self.ctx.say(msg::branding_banner), self.ctx.say(msg::branding_optional_text_at_top)))
                    @if self.ctx.may_write() { div.buttons { button.button.main { (self.ctx.say(msg::common_save)) } } }
                }
            }
        }
    }

    fn logo_field(&self) -> Html {
        let help = say!(self.ctx.language, branding_png_jpeg_gif_webp, logo_kib_max = LOGO_KIB_MAX);
        let problem = self.logo_error.map(|error| match error {
            LogoError::TooLarge => self.ctx.say(msg::branding_file_too_large_scale),
            LogoError::UnknownFormat | LogoError::NotDataUrl => {
                self.ctx.say(msg::branding_file_format_not_supported)
            }
        });
        let input = html! {
            input.input #logo type="file" name="logo" accept=".png,.jpg,.jpeg,.gif,.webp,.svg" aria-describedby="logo-help";
        };
        html! {
            (field("logo", self.ctx.say(msg::branding_logo), &help, problem, &input))
            @if self.has_logo { (checkbox("remove_logo", "1", false, self.ctx.say(msg::branding_remove_logo))) }
        }
    }
}
