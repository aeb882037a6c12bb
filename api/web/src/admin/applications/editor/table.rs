//! The form's fields, which are named after the parameters of `/system/setApplication`.

use maud::html;
use tessera_api_http::language::Language;
use tessera_api_ops::applications::{claimed_groups_text, group_reference, replies_text};
use tessera_core::configuration::Configuration;
use tessera_core::configuration::application::is_second_factor;
use tessera_core::decide::system::applications::{ApplicationEntry, format_last_day};
use tessera_core::record::{
    ApplicationKind, ApplicationV1, FirstFactor, OidcClientV1, OidcOptionsV1, TokenType,
};
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use crate::admin::applications::labels::{kind_label, warning};
use crate::admin::applications::oidc;
use crate::admin::forms::Control::{Checkboxes, Choice, Date, Lines, List, Text};
use crate::admin::forms::{Control, Field, Group};
use crate::components::group_picker::GroupPicker;
use crate::components::token::type_label;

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
        if !self.is_connected() || self.kind() == ApplicationKind::Oidc {
            let claimed = self.record().map(claimed_groups_text).unwrap_or_default();
            let client = self.record().and_then(|record| record.connection.oidc.clone());
            // A new client learns nothing about its users that the administrator has not chosen.
            let options = OidcOptionsV1 { omits_email: true, ..OidcOptionsV1::default() };
            let client = client.unwrap_or_else(|| OidcClientV1 { options, ..OidcClientV1::default() });
            groups.extend(oidc::fields(self.language, &client, claimed));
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

    pub(super) fn realms(&self) -> impl Iterator<Item = &'a str> {
        self.configuration.realms.keys().map(|realm| realm.as_str()).filter(|realm| *realm != ADMIN_REALM)
    }

    fn record(&self) -> Option<&'a ApplicationV1> {
        self.stored.map(|entry| &*entry.application.record)
    }

    fn kind(&self) -> ApplicationKind {
        self.record().map_or(ApplicationKind::Radius, |record| record.kind)
    }

    fn connection(&self) -> Group<'a> {
        let say = |english, german| self.language.say(english, german);
        let name = match self.stored {
            Some(entry) => Field::hidden("name", entry.application.name.as_str()),
            None => Field::new("name", "Name", Text).values(self.adopted_client).help(say(
                "Without spaces, such as vpn. Users see this name until you set a title.",
                "Ohne Leerzeichen, etwa vpn. Benutzer sehen diesen Namen, bis Sie einen Titel festlegen.",
            )),
        };
        let kinds = ApplicationKind::ALL.map(|kind| (kind.name(), kind_label(self.language, kind)));
        let control = if self.is_connected() { Control::Hidden } else { Choice(kinds.into()) };
        let mut fields =
            vec![name, Field::new("type", say("Type", "Typ"), control).value(self.kind().name())];
        if let Some(client) = self.adopted_client {
            let after = html! { p { (say("The device keeps its addresses and shared secret.", "Das Gerät behält seine Adressen und sein Shared Secret.")) } };
            fields.push(Field { after, ..Field::hidden("radius_clients", client) });
        } else if self
            .stored
            .is_none_or(|entry| !entry.application.record.is_radius() || entry.radius_clients.len() <= 1)
        {
            // The addresses of several RADIUS clients are edited with each client.
            let after = html! {
                span.help.for-radius { (say("The device’s IP addresses or networks, such as 192.0.2.10, 10.1.0.0/16",
                    "IP-Adressen oder Netze des Geräts, etwa 192.0.2.10, 10.1.0.0/16")) }
                span.help.for-http { (say("Leave empty, unless a client cannot send a key.", "Leer lassen, außer ein Client kann keinen Schlüssel senden.")) }
            };
            let addresses = self.stored.map(|entry| entry.addresses().join(", "));
            let field = Field::new("address", say("Addresses", "Adressen"), Text).values(addresses);
            fields.push(Field {
                after,
                class: "addresses",
                is_main: self.kind() != ApplicationKind::Oidc,
                ..field
            });
        }
        Group::new(fields)
    }

    fn users(&self) -> Group<'a> {
        let say = |english, german| self.language.say(english, german);
        let clients = &self.configuration.radius_clients;
        let adopted = clients.iter().find(|client| Some(client.name.as_str()) == self.adopted_client);
        let realm = self.record().map(|record| record.realm.clone());
        let realm = realm
            .or_else(|| adopted?.record.realm.clone())
            .or_else(|| self.configuration.settings.default_realm());
        let realm = realm.map(|realm| realm.to_string()).filter(|realm| realm != ADMIN_REALM);
        let stored = self.record().into_iter();
        let groups = Field::new(
            "groups",
            say("Allowed groups", "Erlaubte Gruppen"),
            List(say("Another group", "Weitere Gruppe")),
        )
        .values(stored.flat_map(|record| record.groups.iter().map(|group| group_reference(record, group))))
        .help(say(
            "Without a group, all users in the realm may log in.",
            "Ohne Gruppe dürfen sich alle Benutzer des Realms anmelden.",
        ));
        let after = self.picker.suggestions(self.language, "known-groups", false);
        let realms = Choice(self.realms().map(|realm| (realm, realm)).collect());
        let fields = [
            Field::new("realm", "Realm", realms).values(realm).main(),
            Field { suggestions: "known-groups", after, ..groups },
        ];
        Group::new(fields).class("question own-rules")
    }

    fn first_factor(&self) -> Group<'a> {
        let say = |english, german| self.language.say(english, german);
        let label = |factor| match factor {
            FirstFactor::Password => say("Directory password", "Passwort aus dem Verzeichnis"),
            FirstFactor::Pin => say("Token PIN", "Token-PIN"),
            FirstFactor::Application => say("Checked by the application", "Prüft die Anwendung selbst"),
        };
        let after = html! {
            div.for-trusted {
                (warning(say("Tessera then accepts the code alone. Choose this only if the application checks a password, SSH key or certificate first.",
                    "Tessera akzeptiert dann den Code allein. Wählen Sie das nur, wenn die Anwendung vorher Passwort, SSH-Schlüssel oder Zertifikat prüft.")))
            }
        };
        let options = Choice(FirstFactor::ALL.map(|factor| (factor.name(), label(factor))).into());
        let stored = self.record().map(|record| record.first_factor).unwrap_or_default();
        let field =
            Field::new("first_factor", say("First factor", "Erster Faktor"), options).value(stored.name());
        Group::new([Field { after, ..field }]).class("question first-factor")
    }

    fn methods(&self) -> Group<'a> {
        let say = |english, german| self.language.say(english, german);
        let stored = self.record().and_then(|record| record.methods.as_deref()).unwrap_or_default();
        // The stored methods come first, so that saving keeps their order.
        let is_offered = |method: &&TokenType| self.kind().can_carry(**method) && is_second_factor(**method);
        let others = TokenType::ALL.iter().filter(is_offered).filter(|method| !stored.contains(method));
        let options =
            stored.iter().chain(others).map(|method| (method.name(), type_label(self.language, *method)));
        let field = Field::new("methods", "", Checkboxes(options.collect()))
            .values(stored.iter().map(|method| method.name()))
            .help(say(
                "If you select none, every second factor is allowed.",
                "Ohne Auswahl ist jeder zweite Faktor erlaubt.",
            ));
        let title = say("Allow only certain methods", "Nur bestimmte Methoden erlauben");
        Group::new([field]).class("methods").collapsible(title, !stored.is_empty())
    }

    fn wording(&self) -> Group<'a> {
        let say = |english, german| self.language.say(english, german);
        let stored = self.record().map(|record| &record.wording);
        let title = Field::new("title", say("Title", "Titel"), Text)
            .values(stored.map(|wording| &*wording.title))
            .help(say(
                "What users see instead of the name, such as Office VPN",
                "Was Benutzer statt des Namens sehen, etwa Büro-VPN",
            ));
        let instructions = Field::new("instructions", say("Instructions", "Anleitung"), Text)
            .values(stored.map(|wording| &*wording.instructions))
            .help(say(
                "One sentence in the portal that tells users what to type",
                "Ein Satz im Portal, der erklärt, was einzugeben ist",
            ));
        Group::new([title, instructions])
    }

    fn further_rules(&self) -> Group<'a> {
        let (say, record) = (|english, german| self.language.say(english, german), self.record());
        let prompt = Control::either(
            say("Typed after the first factor", "Direkt nach dem ersten Faktor"),
            say("Also in a separate prompt", "Auch in einer eigenen Abfrage"),
        );
        let mut fields = vec![
            Field::new("otp_prompt", say("One-time password", "Einmalpasswort"), prompt)
                .on(record.is_some_and(|record| record.prompts_for_otp)),
            Field::new("grace_until", say("Admit unenrolled users until", "Benutzer ohne Token zulassen bis"), Date)
                .values(record.and_then(|record| record.grace_until).map(format_last_day))
                .help(say(
                    "Until the end of this day (UTC), users who never had a second factor need only the first. Leave empty to reject them.",
                    "Bis zum Ende dieses Tages (UTC) genügt der erste Faktor, wenn jemand noch nie einen zweiten hatte. Leer lassen, um sie abzulehnen.",
                )),
            Field::new("replies", say("Reply attributes", "Antwortattribute"), Lines).values(record.map(replies_text)).help(say(
                "One line per group, such as “admins: Filter-Id=full”. Use * for all users.",
                "Eine Zeile pro Gruppe, etwa „admins: Filter-Id=full“. * steht für alle Benutzer.",
            )),
        ];
        fields.retain(|field| self.kind() == ApplicationKind::Radius || field.name != "replies");
        Group::new(fields.into_iter().filter(|_| self.kind() != ApplicationKind::Oidc))
    }
}
