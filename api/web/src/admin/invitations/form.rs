//! Renders the form that starts an invitation job.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::rollout::invitations::{EMAILS_PER_MINUTE_MAX, REMINDERS_MAX, VALID_DAYS_MAX};
use tessera_core::decide::rollout::method_check::MethodProblem;
use tessera_core::decide::rollout::user_list::{UserFilter, UserStatusPage};
use tessera_core::decide::user_status::UserStatus;
use tessera_core::decision::Refusal;
use tessera_core::record::{InvitationOptionsV1, TokenType};
use tessera_core::user::RealmName;

use super::view::{method_name, parent_links};
use crate::admin::user_list::view::{
    filter_query, group_input, group_suggestions, list_url, resolver_warnings,
};
use crate::components::form::problem_text;
use crate::components::{Form, Note, Tone, button, field, hidden_input};

pub(super) const OFFERED_TYPES: [TokenType; 5] =
    [TokenType::Totp, TokenType::Fido2, TokenType::Push, TokenType::Qr, TokenType::Hmac];

pub(super) struct Method {
    pub(super) token_type: TokenType,
    /// An error means that the method could not be checked.
    pub(super) problem: Result<Option<MethodProblem>, Refusal>,
}

impl Method {
    const fn is_unavailable(&self) -> bool {
        matches!(self.problem, Ok(Some(_)))
    }

    fn remark(&self, language: Language) -> Option<String> {
        let name = method_name(language, self.token_type);
        let reason = match self.problem.as_ref().map(Option::as_ref).transpose()? {
            Err(refusal) => {
                let cause = problem_text(refusal);
                return Some(say!(language, "{name} could not be checked: {cause}", "{name} konnte nicht geprüft werden: {cause}"));
            }
            Ok(MethodProblem::Enrollment(refusal)) => &problem_text(refusal),
            Ok(MethodProblem::NotAccepted(application)) => &say!(language, "{application} does not accept it.", "{application} akzeptiert diese Methode nicht."),
            Ok(MethodProblem::NoApplication) => language.say("No application of this realm accepts it.", "Keine Anwendung dieses Realms akzeptiert diese Methode."),
            Ok(MethodProblem::NoPasskeyDomain) => language.say(
                "Passkeys need a domain. Turn on self-service with a public URL that has one.",
                "Passkeys benötigen eine Domain. Aktivieren Sie den Self-Service mit einer entsprechenden öffentlichen URL."),
            Ok(MethodProblem::NoPushService) => language.say(
                "Choose the privacyIDEA Authenticator in a policy, or set up the push service of LinOTP’s app.",
                "Wählen Sie per Richtlinie den privacyIDEA Authenticator, oder richten Sie den Push-Dienst der LinOTP-App ein."),
        };
        Some(say!(language, "{name} is not available. {reason}", "{name} ist nicht verfügbar. {reason}"))
    }
}

pub(super) struct InvitationForm<'a> {
    pub(super) filter: &'a UserFilter,
    /// The realms in which the administrator may invite users.
    pub(super) realms: &'a [&'a RealmName],
    pub(super) recipients: &'a UserStatusPage,
    pub(super) methods: &'a [Method],
    pub(super) options: InvitationOptionsV1,
    pub(super) has_public_url: bool,
    pub(super) has_email_provider: bool,
    pub(super) has_linotp_callers: bool,
    pub(super) may_configure: bool,
    pub(super) problem: Option<&'a str>,
    pub(super) csrf: &'a str,
}

impl InvitationForm<'_> {
    fn email_count(&self) -> u64 {
        self.recipients.total.saturating_sub(self.recipients.without_email)
    }

    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.invitations {
                div { (parent_links(language)) h1 { (language.say("Invite users", "Benutzer einladen")) } }
                @if self.realms.len() > 1 {
                    nav.chips aria-label="Realms" {
                        @for realm in self.realms {
                            @let filter = UserFilter { realm: realm.to_string(), ..self.filter.clone() };
                            a.chip href={ "/manage/invitations/new?" (filter_query(&filter)) }
                                aria-current=[(filter.realm == self.filter.realm).then_some("true")] { (filter.realm) }
                        }
                    }
                }
                @if let Some(text) = self.problem {
                    (Note { tone: Tone::Error, title: language.say("No invitations were sent", "Es wurden keine Einladungen gesendet"), text, buttons: None }.inline())
                }
                (resolver_warnings(language, self.recipients))
                (self.missing_configuration(language))
                (self.group_form(language))
                (self.summary(language))
                @if !self.methods.is_empty() && self.methods.iter().all(Method::is_unavailable) {
                    (self.no_method(language))
                } @else if self.has_public_url && self.has_email_provider && self.email_count() > 0 {
                    (Form { action: "/manage/invitations/new", csrf: self.csrf }.wrap("question", &self.fields(language)))
                }
            }
        }
    }

    fn group_form(&self, language: Language) -> Html {
        let UserFilter { realm, group, search } = self.filter;
        html! {
            @if !self.recipients.groups.is_empty() || !group.is_empty() {
                form.filters action="/manage/invitations/new" {
                    (hidden_input("realm", realm)) (hidden_input("q", search))
                    (group_input(language, group))
                    (group_suggestions(self.recipients))
                }
            }
        }
    }

    fn no_method(&self, language: Language) -> Html {
        let users = list_url(self.filter, Some(UserStatus::NotEnrolled));
        let note = Note {
            tone: Tone::Warn,
            title: language.say("No method can be set up by invitation", "Keine Methode lässt sich per Einladung einrichten"),
            text: language.say(
                "Remove one of the obstacles below, or add a token on each user’s page.",
                "Beheben Sie eine der folgenden Ursachen, oder fügen Sie auf der Seite jedes Benutzers ein Token hinzu."),
            buttons: Some(button("", &users, None, language.say("Show the users", "Benutzer anzeigen"))),
        };
        html! {
            (note.inline())
            @for remark in self.methods.iter().filter_map(|method| method.remark(language)) { p.soft { (remark) } }
        }
    }

    fn missing_configuration(&self, language: Language) -> Html {
        let note = |title, url, label| {
            let text = if self.may_configure {
                ""
            } else {
                language.say(
                    "Ask an Owner to set this up.",
                    "Bitten Sie einen Administrator mit allen Rechten, dies einzurichten.",
                )
            };
            Note {
                tone: Tone::Warn,
                title,
                text,
                buttons: self.may_configure.then(|| button("", url, None, label)),
            }
            .inline()
        };
        html! {
            @if !self.has_public_url {
                (note(language.say("Enrollment links need a public URL", "Einrichtungslinks benötigen eine öffentliche URL"),
                    "/manage/self-service", language.say("Set the public URL", "Öffentliche URL festlegen")))
            }
            @if !self.has_email_provider {
                (note(language.say("Invitations need a mail server", "Einladungen benötigen einen Mailserver"),
                    "/manage/messages/email/new", language.say("Add a mail server", "Mailserver hinzufügen")))
            }
        }
    }

    fn summary(&self, language: Language) -> Html {
        let UserFilter { realm, group, search } = self.filter;
        html! {
            p { (language.say(
                "Each user receives a personal link that works once. Users who already have a token or a valid link are left out.",
                "Jeder Benutzer erhält einen persönlichen, einmal verwendbaren Link. Benutzer mit einem Token oder einem gültigen Link werden ausgelassen.")) }
            dl.facts {
                dt { "Realm" } dd { (realm) }
                @if !group.is_empty() { dt { (language.say("Group", "Gruppe")) } dd { (group) } }
                @if !search.is_empty() { dt { (language.say("Search", "Suche")) } dd { (search) } }
                dt { (language.say("Not enrolled", "Nicht eingerichtet")) }
                dd {
                    (language.number(self.recipients.total)) " · "
                    a href=(list_url(self.filter, Some(UserStatus::NotEnrolled))) { (language.say("View or filter", "Ansehen oder filtern")) }
                }
                @if self.recipients.without_email > 0 {
                    dt { (language.say("Without an email address", "Ohne E-Mail-Adresse")) } dd { (language.number(self.recipients.without_email)) }
                }
            }
        }
    }

    fn fields(&self, language: Language) -> Html {
        let number = |name: &str, label: &str, help: &str, [value, min, max]: [u32; 3]| {
            field(
                name,
                label,
                help,
                None,
                &html! { input.input type="number" name=(name) id=(name) value=(value) min=(min) max=(max) required; },
            )
        };
        let (options, count) = (self.options, language.number(self.email_count()));
        let types = html! {
            select.input name="type" id="type" required {
                @for method in self.methods {
                    @let (token_type, is_unavailable) = (&method.token_type, method.is_unavailable());
                    option value=(token_type.name()) disabled[is_unavailable] selected[!is_unavailable && *token_type == options.token_type] {
                        (method_name(language, *token_type))
                    }
                }
            }
        };
        html! {
            (hidden_input("realm", &self.filter.realm)) (hidden_input("group", &self.filter.group)) (hidden_input("q", &self.filter.search))
            div.pair {
                (field("type", language.say("Method", "Methode"), "", None, &types))
                (number("valid_days", language.say("Link lifetime in days", "Gültigkeit des Links in Tagen"), "", [options.valid_days, 1, VALID_DAYS_MAX]))
            }
            @for remark in self.methods.iter().filter_map(|method| method.remark(language)) { p.soft.small { (remark) } }
            div.pair {
                (number("reminders", language.say("Reminders", "Erinnerungen"),
                    language.say("Sent only while a link is unused and valid.", "Nur solange ein Link unbenutzt und gültig ist."), [options.reminders, 0, REMINDERS_MAX]))
                (number("reminder_days", language.say("Days between reminders", "Tage zwischen Erinnerungen"), "", [options.reminder_interval_days, 1, VALID_DAYS_MAX]))
            }
            (number("rate", language.say("Emails per minute", "E-Mails pro Minute"),
                language.say("Stay below your mail server's sending limit.", "Bleiben Sie unter dem Sendelimit Ihres Mailservers."), [options.emails_per_minute, 1, EMAILS_PER_MINUTE_MAX]))
            @if self.has_linotp_callers {
                p.soft { (language.say(
                    "At applications with LinOTP’s rules, the code alone logs a user in, unless the token gets a PIN or a policy requires the password.",
                    "Bei Anwendungen mit den Regeln von LinOTP genügt der Code allein, sofern das Token keine PIN erhält und keine Richtlinie das Passwort verlangt.")) }
            }
            div.buttons {
                button.button.main name="action" value="start" {
                    @if self.email_count() == 1 { (language.say("Send 1 invitation", "1 Einladung senden")) }
                    @else { (say!(language, "Send {count} invitations", "{count} Einladungen senden")) }
                }
                @if self.may_configure { (button("bare", "/manage/branding/mail/invitation", None, language.say("Preview or edit the email", "E-Mail ansehen oder bearbeiten"))) }
            }
        }
    }
}
