//! `/manage/doctor`: shows the findings of `/system/doctor`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::decide::system::doctor::{AffectedObject, Finding};

use super::view;
use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::components::url_encode;
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let page = view::page(ctx.language, &findings, |finding| url(&ctx, finding));
    Ok(ctx.page_with_flash(&call, Tab::Doctor.name(ctx.language), &page))
}

/// Returns the URL of the affected object, if the administrator may view it.
fn url(ctx: &AdminContext, finding: &Finding) -> Option<String> {
    let name = url_encode(finding.names.first().map_or("", String::as_str));
    match finding.object {
        AffectedObject::Setting => Some(format!("{}?q={name}", Tab::Settings.url())),
        AffectedObject::Policy => Some(format!("{}/{name}", Section::Policies.url())),
        AffectedObject::Administrator => Some(Tab::Administrators.url().to_owned()),
        AffectedObject::Resolver => Some(format!("{}/{name}", Section::Resolvers.url())),
        AffectedObject::Application | AffectedObject::RadiusClient => {
            Some(Section::Applications.url().to_owned())
        }
        AffectedObject::Realm => Some(Section::Policies.url().to_owned()),
        AffectedObject::Provider => Some(Section::Messages.url().to_owned()),
        AffectedObject::Token => {
            (!finding.names.is_empty()).then(|| format!("{}/{name}", Section::Tokens.url()))
        }
        AffectedObject::Cluster if finding.code == "leavers_halted" => Some("/manage/leavers".to_owned()),
        AffectedObject::Node | AffectedObject::Cluster => {
            ctx.has_right("cluster/read").then(|| Section::Cluster.url().to_owned())
        }
    }
}
