//! The form's fields, which are named after the parameters of `/system/setApplication`.

use tessera_api_ops::applications::{claimed_groups_text, group_reference, replies_text};
use tessera_core::configuration::Configuration;
use tessera_core::configuration::application::{USUAL_METHODS, can_carry, is_second_factor};
use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::record::{ApplicationKind, ApplicationV1, FirstFactor, OidcClientV1, OidcOptionsV1};
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::settings::format_duration;

use crate::admin::applications::labels::{kind_label, warning};
use crate::admin::applications::{oidc, saml};
use crate::admin::forms::Control::{self, Checkboxes, Choice, Date, Lines, List, Text};
use crate::admin::forms::{Field, Group};
use crate::components::token::type_label;
use crate::components::{GroupPicker, user_realms};
use crate::prelude::*;

pub(crate) struct Table<'a> {
    pub(crate) language: Language,
    pub(crate) configuration: &'a Configuration,
    pub(crate) stored: Option<&'a ApplicationEntry>,
    /// The RADIUS client that a new application takes over.
    pub(crate) adopted_client: Option<&'a str>,
    pub(crate) picker: GroupPicker,
}

impl<'a> Table<'a> {
    /// A new application has the fields of all types, and the style sheet hides those of the others.
    pub(crate) fn groups(&self) -> Vec<Group<'a>> {
        let mut groups = vec![self.connection()];
        if !self.is_connected() || self.kind().is_web() {
            let claimed = self.record().map(claimed_groups_text).unwrap_or_default();
            let client = self.record().and_then(|record| record.connection.oidc.clone());
            // A new client learns nothing about its users that the administrator has not chosen.
            let options = OidcOptionsV1 { omits_email: true, ..OidcOptionsV1::default() };
            let client = client.unwrap_or_else(|| OidcClientV1 { options, ..OidcClientV1::default() });
            let service = self.record().and_then(|record| record.saml.clone()).unwrap_or_default();
            let shows = |kind| !self.is_connected() || self.kind() == kind;
            groups.extend(shows(ApplicationKind::Oidc).then(|| oidc::redirect_uris(self.language, &client)));
            groups
                .extend(shows(ApplicationKind::Saml).then(|| saml::fields(self.language, &client, &service)));
            groups.push(oidc::claims(self.language, &client, claimed));
            groups.extend(shows(ApplicationKind::Oidc).then(|| oidc::options(self.language, &client)));
        }
        if self.has_rules() {
            groups.extend([self.users(), self.first_factor()]);
        }
        if self.has_rules() && self.is_connected() {
            groups.extend([self.methods(), self.further_rules(), self.wording()]);
        }
        groups
    }

    /// Returns true if people may already log in through the connection. The form then offers every rule.
    pub(super) const fn is_connected(&self) -> bool {
        self.stored.is_some() || self.adopted_client.is_some()
    }

    pub(super) fn has_rules(&self) -> bool {
        self.kind() != ApplicationKind::Linotp
    }

    fn record(&self) -> Option<&'a ApplicationV1> {
        self.stored.map(|entry| &*entry.application.record)
    }

    fn kind(&self) -> ApplicationKind {
        self.record().map_or(ApplicationKind::Radius, |record| record.kind)
    }

    fn connection(&self) -> Group<'a> {
        let say = |text| self.language.say(text);
        let name = match self.stored {
            Some(entry) => Field::hidden("name", entry.application.name.as_str()),
            None => Field::new("name", say(msg::common_name), Text)
                .values(self.adopted_client)
                .help(say(msg::app_without_spaces_such_as)),
        };
        let kinds = ApplicationKind::ALL.map(|kind| (kind.name(), kind_label(self.language, kind)));
        let control = if self.is_connected() { Control::Hidden } else { Choice(kinds.into()) };
        let mut fields =
            vec![name, Field::new("type", say(msg::common_type), control).value(self.kind().name())];
        if let Some(client) = self.adopted_client {
            let after = html! { p { (say(msg::app_device_keeps_addresses_and)) } };
            fields.push(Field { after, ..Field::hidden("radius_clients", client) });
        } else if self
            .stored
            .is_none_or(|entry| !entry.application.record.is_radius() || entry.radius_clients.len() <= 1)
        {
            // The addresses of several RADIUS clients are edited with each client.
            let after = html! {
                span.help.for-radius { (say(msg::app_devices_ip_addresses_or)) }
                span.help.for-http { (say(msg::app_leave_empty_unless_client)) }
            };
            let addresses = self.stored.map(|entry| entry.addresses().join(", "));
            let field = Field::new("address", say(msg::common_addresses), Text).values(addresses);
            fields.push(Field { after, class: "addresses", is_main: !self.kind().is_web(), ..field });
        }
        Group::new(fields)
    }

    fn users(&self) -> Group<'a> {
        let say = |text| self.language.say(text);
        let clients = &self.configuration.radius_clients;
        let adopted = clients.iter().find(|client| Some(client.name.as_str()) == self.adopted_client);
        let realm = self.record().map(|record| record.realm.clone());
        let realm = realm
            .or_else(|| adopted?.record.realm.clone())
            .or_else(|| self.configuration.settings.default_realm());
        let realm = realm.map(|realm| realm.to_string()).filter(|realm| realm != ADMIN_REALM);
        let stored = self.record().into_iter();
        let groups = Field::new("groups", say(msg::app_allowed_groups), List(say(msg::app_another_group)))
            .values(
                stored.flat_map(|record| record.groups.iter().map(|group| group_reference(record, group))),
            )
            .help(say(msg::app_without_group_all_users));
        let after = self.picker.suggestions(self.language, "known-groups", false);
        let realms = Choice(user_realms(self.configuration).map(|realm| (realm, realm)).collect());
        let fields = [
            Field::new("realm", say(msg::common_realm), realms).values(realm).main(),
            Field { suggestions: "known-groups", after, ..groups },
        ];
        Group::new(fields).class("question own-rules")
    }

    fn first_factor(&self) -> Group<'a> {
        let say = |text| self.language.say(text);
        let label = |factor| match factor {
            FirstFactor::Password => say(msg::app_directory_password),
            FirstFactor::Pin => say(msg::app_token_pin),
            FirstFactor::Application => say(msg::app_checked_by_application),
        };
        let after = html! {
            div.for-trusted {
                (warning(say(msg::app_tessera_then_accepts_code)))
            }
        };
        let options = Choice(FirstFactor::ALL.map(|factor| (factor.name(), label(factor))).into());
        let stored = self.record().map(|record| record.first_factor).unwrap_or_default();
        let field = Field::new("first_factor", say(msg::app_first_factor), options).value(stored.name());
        Group::new([Field { after, ..field }]).class("question first-factor")
    }

    fn methods(&self) -> Group<'a> {
        let say = |text| self.language.say(text);
        let stored = self.record().and_then(|record| record.methods.as_deref()).unwrap_or_default();
        // The stored methods come first, so that saving keeps their order.
        let is_offered = |method: &&TokenType| can_carry(self.kind(), **method) && is_second_factor(**method);
        let others = TokenType::ALL.iter().filter(is_offered).filter(|method| !stored.contains(method));
        let (main, further): (Vec<_>, Vec<_>) = stored.iter().chain(others).partition(|method| {
            // Hardware tokens are usual too, but nobody enrolls them by their type.
            let is_usual =
                USUAL_METHODS.contains(method) || matches!(method, TokenType::Hmac | TokenType::Yubikey);
            is_usual || stored.contains(method) || self.configuration.has_linotp_callers()
        });
        let options = |methods: Vec<&TokenType>| {
            methods.into_iter().map(|method| (method.name(), type_label(self.language, *method))).collect()
        };
        let further = (!further.is_empty()).then(|| (self.language, options(further)));
        let field = Field::new("methods", "", Checkboxes(options(main), further))
            .values(stored.iter().map(|method| method.name()))
            .help(say(msg::app_if_select_none_every));
        let title = say(msg::app_allow_only_certain_methods);
        Group::new([field]).class("methods").collapsible(title, !stored.is_empty())
    }

    fn wording(&self) -> Group<'a> {
        let say = |text| self.language.say(text);
        let stored = self.record();
        let title = Field::new("title", say(msg::app_title), Text)
            .values(stored.map(|record| &*record.title))
            .help(say(msg::app_what_users_see_instead));
        let instructions = Field::new("instructions", say(msg::app_instructions), Text)
            .values(stored.map(|record| &*record.instructions))
            .help(say(msg::app_one_sentence_in_portal));
        Group::new([title, instructions])
    }

    fn further_rules(&self) -> Group<'a> {
        let (say, record) = (|text| self.language.say(text), self.record());
        if self.kind().is_web() {
            let period =
                record.and_then(|record| record.remember).map(|seconds| format_duration(seconds.into()));
            let field = Field::new("remember", say(msg::app_remember), Text).values(period);
            return Group::new([field.help(say(msg::app_remember_help))]);
        }
        let prompt =
            Control::either(say(msg::app_typed_after_first_factor), say(msg::app_also_in_separate_prompt));
        let mut fields = vec![
            Field::new("otp_prompt", say(msg::app_one_time_password), prompt)
                .on(record.is_some_and(|record| record.prompts_for_otp)),
            Field::new("push_wait", say(msg::app_push_wait), Text)
                .values(record.and_then(|record| record.push_wait).map(|seconds| format!("{seconds}s")))
                .help(say(msg::app_push_wait_help)),
            Field::new("grace_until", say(msg::app_admit_unenrolled_users_until), Date)
                .values(record.and_then(|record| record.grace_until).map(|end| end.format("%F")))
                .help(say(msg::app_until_end_day_utc)),
            Field::new("replies", say(msg::app_reply_attributes), Lines)
                .values(record.map(replies_text))
                .help(say(msg::app_one_line_per_group)),
        ];
        fields.retain(|field| self.kind() == ApplicationKind::Radius || field.name != "replies");
        Group::new(fields)
    }
}
