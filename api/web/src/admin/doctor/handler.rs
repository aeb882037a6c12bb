//! `/manage/doctor`: shows the findings of `/system/doctor`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_api_ops::doctor::{Description, Object, describe};
use tessera_core::decide::system::doctor::Severity;

use super::view::{self, Doctor};
use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::components::form::encoded;
use crate::layout::Section;

/// `GET /manage/doctor`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let shown = findings.iter().map(|finding| {
        let description = describe(finding, ctx.language);
        view::Finding {
            code: finding.code(),
            is_serious: finding.severity() == Severity::Serious,
            address: address(&ctx, &description),
            message: description.message,
            fix: description.fix,
            command: description.command,
        }
    });
    let page = Doctor { findings: &shown.collect::<Vec<_>>() };
    Ok(ctx.answer(&call, Tab::Doctor.name(ctx.language), &page.show(ctx.language)))
}

/// Returns the URL of the affected object, if the administrator may view it.
fn address(ctx: &AdminContext, description: &Description) -> Option<String> {
    let name = encoded(description.names.first().map_or("", String::as_str));
    match description.object {
        Object::Setting => Some(format!("{}?q={name}", Tab::Settings.address())),
        Object::Policy => Some(format!("{}/{name}", Section::Policies.address())),
        Object::Administrator => Some(Tab::Administrators.address().to_owned()),
        Object::Resolver => Some(format!("{}/{name}", Section::Stores.address())),
        Object::RadiusClient => Some(Tab::Radius.address().to_owned()),
        Object::Token => {
            (!description.names.is_empty()).then(|| format!("{}/{name}", Section::Tokens.address()))
        }
        Object::Node | Object::Cluster => {
            ctx.may("cluster/read").then(|| Section::Cluster.address().to_owned())
        }
    }
}
