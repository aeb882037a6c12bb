//! The parts of the pages and the form that only SAML applications have.

use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::record::{NameIdKind, OidcClientV1, SamlAttribute, SamlServiceV1};
use tessera_core::saml::metadata::provider;
use tessera_core::time::UnixMillis;
use tessera_proto::SamlCertificate;

use super::oidc::claim_facts;
use crate::admin::forms::Control::{Choice, Lines, Text};
use crate::admin::forms::{Field, Group};
use crate::components::loaded::Loaded;
use crate::prelude::*;

const fn name_id_label(language: Language, kind: NameIdKind) -> &'static str {
    language.say(match kind {
        NameIdKind::Login => msg::saml_name_id_login,
        NameIdKind::Email => msg::saml_name_id_email,
        NameIdKind::Persistent => msg::saml_name_id_persistent,
    })
}

/// Renders rows of a description list.
pub(super) fn facts(language: Language, client: &OidcClientV1, service: &SamlServiceV1) -> Html {
    html! {
        dt { (language.say(msg::saml_entity_id)) } dd.code { (service.entity_id) }
        @for url in &client.redirect_uris { dt { (language.say(msg::saml_acs_url)) } dd.code { (url) } }
        dt { "NameID" } dd { (name_id_label(language, service.name_id)) }
        (claim_facts(language, client, msg::app_sent_application))
    }
}

pub(super) fn service_settings(language: Language, entry: &ApplicationEntry) -> Html {
    let application = &entry.application;
    let Some((client, service)) = application.saml() else {
        return Html::default();
    };
    let is_sent = |attribute: &SamlAttribute| match attribute {
        SamlAttribute::Email => !client.options.omits_email,
        SamlAttribute::Groups => {
            client.options.claimed_groups.as_ref().is_none_or(|groups| !groups.is_empty())
        }
        SamlAttribute::Username
        | SamlAttribute::Name
        | SamlAttribute::GivenName
        | SamlAttribute::FamilyName => true,
    };
    let names =
        SamlAttribute::ALL.into_iter().filter(is_sent).filter_map(|attribute| service.name_of(attribute));
    html! {
        dl.facts {
            @if let Some(own) = entry.issuer.as_ref().map(|url| provider(url, application.name.as_str())) {
                dt { (language.say(msg::saml_own_entity_id)) } dd.code { a href=(own.entity_id) download="tessera.xml" { (own.entity_id) } }
                dt { (language.say(msg::saml_sso_url)) } dd.code { (own.sso_url) }
                dt { (language.say(msg::saml_logout_url)) } dd.code { (own.logout_url) }
                dt { (language.say(msg::saml_link)) } dd.code { (own.link) }
            }
            dt { (language.say(msg::saml_attributes)) } dd.code { (names.collect::<Vec<_>>().join(", ")) }
        }
    }
}

pub(super) fn certificates(language: Language, certificates: &Loaded<Vec<SamlCertificate>>) -> Html {
    certificates.render(language, |all| {
        html! {
            @for SamlCertificate { id, signs, expires, pem, .. } in all {
                @let day = UnixMillis::from_seconds(*expires).format("%F");
                details {
                    summary {
                        @if *signs { (say!(language, saml_certificate_signs, id, day)) }
                        @else { (say!(language, saml_certificate_published, id, day)) }
                    }
                    pre.code { (pem) }
                }
            }
        }
    })
}

pub(super) fn fields(language: Language, client: &OidcClientV1, service: &SamlServiceV1) -> Group<'static> {
    let say = |text| language.say(text);
    let name_ids = Choice(NameIdKind::ALL.map(|kind| (kind.name(), name_id_label(language, kind))).into());
    let fields = [
        Field::new("entity_id", say(msg::saml_entity_id), Text).value(service.entity_id.to_string()).main(),
        Field::new("acs_urls", say(msg::saml_acs_urls), Lines)
            .value(client.redirect_uris.join("\n"))
            .help(say(msg::saml_acs_urls_help)),
        Field::new("metadata", say(msg::saml_metadata), Lines).help(say(msg::saml_metadata_help)),
        Field::new("name_id", "NameID", name_ids).value(service.name_id.name()),
        Field::new("attributes", say(msg::saml_attribute_names), Lines)
            .value(service.renamings().join("\n"))
            .help(say(msg::saml_attribute_names_help)),
    ];
    Group::new(fields).class("question for-saml")
}
