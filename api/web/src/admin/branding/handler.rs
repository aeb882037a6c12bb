//! `/manage/branding`: the organization's name, logo, accent colour and banner.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::system::settings::SettingChange;
use tessera_core::settings::branding::accent::Colour;
use tessera_core::settings::branding::logo::{Logo, LogoError};
use tessera_core::settings::branding::mail::{MailKind, MailTemplate};
use tessera_core::settings::branding::{ACCENT_KEY, BANNER_KEY, LOGO_KEY, NAME_KEY};
use tessera_texts::msg;

use super::setting_field::{SettingField, save, stored_value};
use super::view::BrandingPage;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::brand::Brand;
use crate::layout::Section;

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
    let page = BrandingPage { ctx: &ctx, fields: &fields, has_logo, logo_error, mails };
    Ok(ctx.page_with_flash(&call, title, &page.render()))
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
