//! `/manage/doctor`: the findings of `/system/doctor`, each with its fix.

use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::decide::system::doctor::{AffectedObject, Finding};

use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let (language, title) = (ctx.language, Tab::Doctor.name(ctx.language));
    let content = html! {
        div.work.person.settings {
            div.head { h1 { (title) } }
            (Tab::Doctor.links(language))
            (summary(language, &findings))
            @if !findings.is_empty() {
                ul.card.findings { @for finding in &findings { (item(language, finding, url(&ctx, finding).as_deref())) } }
            }
        }
    };
    Ok(ctx.page_with_flash(&call, title, &content))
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

fn summary(language: Language, findings: &[Finding]) -> Html {
    let (tone, title, text) = if findings.iter().any(Finding::is_serious) {
        let text = language.say(msg::doctor_serious_finding_means_second);
        (Tone::Error, say!(language, doctor_fix_serious_findings_first), text)
    } else if findings.is_empty() {
        let text = language.say(msg::doctor_policies_settings_administrators_radius);
        (Tone::Success, say!(language, common_no_weaknesses_found), text)
    } else {
        let text = language.say(msg::doctor_warning_risk_may_choose);
        (Tone::Warn, say!(language, doctor_nothing_serious_found), text)
    };
    Note::new(tone, &title, text).banner()
}

pub(crate) fn severity_badge(language: Language, finding: &Finding) -> Html {
    match finding.is_serious() {
        true => StatusStyle::Error.badge(&language.say(msg::doctor_serious)),
        false => StatusStyle::Warn.badge(&language.say(msg::common_warning)),
    }
}

fn item(language: Language, finding: &Finding, address: Option<&str>) -> Html {
    html! {
        li {
            p.about {
                (severity_badge(language, finding))
                span.code.soft { (finding.code) }
                @if let Some(address) = address { a href=(address) { (language.say(msg::doctor_view_details)) } }
            }
            h3 { (language.localize(&finding.message)) }
            p {
                @for (position, piece) in language.localize(&finding.fix).split('`').enumerate() {
                    @if position.is_multiple_of(2) { (piece) } @else { code { (piece) } }
                }
            }
            @if let Some(command) = &finding.command { pre { code { (command) } } }
        }
    }
}
