//! `/manage/branding`: the organization's name, logo, accent colour, banner and email templates.

pub(crate) mod mail;
mod setting_field;

use tessera_core::decide::system::settings::SettingChange;
use tessera_core::settings::branding::accent::Colour;
use tessera_core::settings::branding::logo::{LOGO_KIB_MAX, Logo, LogoError};
use tessera_core::settings::branding::mail::{MailKind, MailTemplate};
use tessera_core::settings::branding::{ACCENT_KEY, BANNER_KEY, LOGO_KEY, NAME_KEY};

use self::mail::{mail_name, mail_url};
use self::setting_field::{SettingField, save, stored_value};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::brand::Brand;
use crate::components::checkbox;
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    ctx.require_permission("system/read")?;
    let title = Tab::Branding.name(ctx.language);
    let mut fields = [NAME_KEY, ACCENT_KEY, BANNER_KEY].map(|key| SettingField::read(&call, key));
    let mut logo_error = None;
    if call.page_request.is_post {
        ctx.require_permission("system/write")?;
        let [_, accent, _] = &mut fields;
        if !accent.value.is_empty() && Colour::parse(&accent.value).is_none() {
            accent.problem = Some(ctx.say(msg::branding_enter_colour_such_as).to_owned());
        }
        match logo_change(&mut call) {
            Ok(logo) => {
                let changes = fields.iter().filter_map(|field| field.change("")).chain(logo).collect();
                if save(&call, changes, &mut fields).await? {
                    let flash = Flash::new("save", title);
                    return Ok(flash.redirect_to(&call, Tab::Branding.url()));
                }
            }
            Err(error) => logo_error = Some(error),
        }
    }
    let configuration = call.shared.node.configuration();
    let preview = |kind| (kind, MailTemplate::load(kind, |key| configuration.settings.text(key)).preview());
    let (has_logo, mails) = (Brand::load(&configuration).has_logo(), &MailKind::ALL.map(preview));
    let content = html! {
        div.work.person.settings {
            div.head { h1 { (title) } }
            (Tab::Branding.links(ctx.language))
            div.halves {
                section {
                    div.head { h2 { (ctx.say(msg::branding_appearance)) } }
                    (form(&ctx, &fields, has_logo, logo_error))
                }
                section {
                    div.head { h2 { (ctx.say(msg::branding_email_templates)) } }
                    ul.card.items {
                        @for (kind, mail) in mails {
                            li {
                                (Icon::ENVELOPE)
                                div {
                                    h3 { a href=(mail_url(*kind)) { (mail_name(ctx.language, *kind)) } }
                                    p.soft { (mail.subject.expose()) }
                                }
                            }
                        }
                    }
                }
            }
        }
    };
    Ok(ctx.page_with_flash(&call, title, &content))
}

fn logo_change(call: &mut Call) -> Result<Option<SettingChange>, LogoError> {
    // Browsers send an empty, nameless file if none was chosen.
    let file = call.params.take_file("logo").filter(|(name, bytes)| !name.is_empty() || !bytes.is_empty());
    let value = match file {
        Some((_, bytes)) => Some(Logo::from_file(bytes)?.to_data_url()),
        None if call.params.is_set("remove_logo") => None,
        None => return Ok(None),
    };
    Ok(Some(SettingChange { key: LOGO_KEY.to_owned(), expected: stored_value(call, LOGO_KEY), value }))
}

/// `fields` are the name, accent colour and banner.
fn form(
    ctx: &AdminContext,
    fields: &[SettingField; 3],
    has_logo: bool,
    logo_error: Option<LogoError>,
) -> Html {
    let [name, accent, banner] = fields;
    let line = |setting: &SettingField, label, help| {
        field(&setting.key, label, help, setting.problem.as_deref(), &setting.text_input())
    };
    html! {
        form.card.ask method="post" action=(Tab::Branding.url()) enctype="multipart/form-data" {
            (hidden_input("csrf_token", &ctx.csrf))
            fieldset.question disabled[!ctx.may_write()] {
                @if logo_error.is_some() || fields.iter().any(|field| field.problem.is_some()) {
                    p.problem role="alert" { (ctx.say(msg::branding_changes_not_saved)) }
                }
                (line(name, ctx.say(msg::common_organization_name), ctx.say(msg::branding_shown_in_portal_in)))
                (logo_field(ctx, has_logo, logo_error))
                (line(accent, ctx.say(msg::branding_accent_colour), ctx.say(msg::branding_for_buttons_and_links)))
                (line(banner, ctx.say(msg::branding_banner), ctx.say(msg::branding_optional_text_at_top)))
                @if ctx.may_write() { div.buttons { button.button.main { (ctx.say(msg::common_save)) } } }
            }
        }
    }
}

fn logo_field(ctx: &AdminContext, has_logo: bool, logo_error: Option<LogoError>) -> Html {
    let help = say!(ctx.language, branding_png_jpeg_gif_webp, logo_kib_max = LOGO_KIB_MAX);
    let problem = logo_error.map(|error| match error {
        LogoError::TooLarge => ctx.say(msg::branding_file_too_large_scale),
        LogoError::UnknownFormat | LogoError::NotDataUrl => ctx.say(msg::branding_file_format_not_supported),
    });
    let input = html! {
        input.input #logo type="file" name="logo" accept=".png,.jpg,.jpeg,.gif,.webp,.svg" aria-describedby="logo-help";
    };
    html! {
        (field("logo", ctx.say(msg::branding_logo), &help, problem, &input))
        @if has_logo { (checkbox("remove_logo", "1", false, ctx.say(msg::branding_remove_logo))) }
    }
}
