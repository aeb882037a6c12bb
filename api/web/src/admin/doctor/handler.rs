//! `/manage/doctor`: shows the findings of `/system/doctor`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_api_ops::doctor::{AffectedObject, Description, describe};
use tessera_core::decide::system::doctor::{Finding, Severity};

use super::view::{self, DoctorPage};
use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::components::form::url_encode;
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let views = findings.iter().map(|finding| {
        let description = describe(finding, ctx.language);
        view::Finding {
            code: finding.code(),
            is_serious: finding.severity() == Severity::Serious,
            address: if matches!(finding, Finding::LeaversHalted { .. }) {
                Some("/manage/leavers".to_owned())
            } else {
                url(&ctx, &description)
            },
            message: description.message,
            fix: description.fix,
            command: description.command,
        }
    });
    let page = DoctorPage { findings: &views.collect::<Vec<_>>() };
    Ok(ctx.page_with_flash(&call, Tab::Doctor.name(ctx.language), &page.render(ctx.language)))
}

/// Returns the URL of the affected object, if the administrator may view it.
fn url(ctx: &AdminContext, description: &Description) -> Option<String> {
    let name = url_encode(description.names.first().map_or("", String::as_str));
    match description.object {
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
            (!description.names.is_empty()).then(|| format!("{}/{name}", Section::Tokens.url()))
        }
        AffectedObject::Node | AffectedObject::Cluster => {
            ctx.has_right("cluster/read").then(|| Section::Cluster.url().to_owned())
        }
    }
}
