//! Renders the portal's home page: account status, sign-in methods and troubleshooting links.

use maud::{Html, html};
use tessera_api_http::say;
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::record::TokenType;

use crate::components::{Icon, Note, Tone};
use crate::selfservice::layout::{Layout, PortalPage, Viewer, invitation_note};
use crate::selfservice::token::view::TokenCard;
use crate::selfservice::{enroll, troubleshooting};

/// Warn when no more than this many recovery codes remain.
const LOW_CODES_THRESHOLD: usize = 2;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Home<'a> {
    pub(crate) name: &'a str,
    pub(crate) methods: &'a [TokenCard],
    pub(crate) next_steps: &'a Html,
    pub(crate) enrollable_types: &'a [&'a str],
    pub(crate) may_block: bool,
    /// The user's phone tokens, which can be replaced when switching to a new phone.
    pub(crate) phones: &'a [TokenCard],
    pub(crate) has_invitation: bool,
    pub(crate) may_resync: bool,
    pub(crate) may_set_pin: bool,
    pub(crate) shows_activity: bool,
}

impl Home<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let (title, lead) = self.headline(viewer);
        let has_help = self.may_block
            || !self.phones.is_empty()
            || self.may_resync
            || self.may_set_pin
            || self.shows_activity;
        let body = html! {
            (self.few_codes_left_warning(viewer))
            @if self.methods.is_empty() && self.has_invitation { div.block { (invitation_note(viewer)) } }
            @if self.methods.is_empty() { (enroll::view::type_list(viewer, self.enrollable_types)) } @else {
                section.block {
                    div.head {
                        h2 { (viewer.say("Your sign-in methods", "Ihre Methoden")) }
                        @if !self.enrollable_types.is_empty() { a.button.main href="/selfservice/new" { (Icon::Plus) (viewer.say("Add another", "Hinzufügen")) } }
                    }
                    ul.card { @for method in self.methods { (method.list_item(viewer, &buttons(viewer, method))) } }
                }
            }
            (self.next_steps)
            @if has_help { section.block { h2 { (viewer.say("Need help?", "Brauchen Sie Hilfe?")) } ul.offers { (self.help_links(viewer)) } } }
        };
        PortalPage::new(Layout::Home, &title, lead, body)
    }

    fn headline(&self, viewer: Viewer<'_>) -> (String, &'static str) {
        let (language, name) = (viewer.language, self.name);
        let helpdesk = viewer.say(
            "Your help desk can set up a sign-in method for you.",
            "Ihr Helpdesk kann eine Anmeldemethode für Sie einrichten.",
        );
        let or_helpdesk = |text| if self.enrollable_types.is_empty() { helpdesk } else { text };
        match self.methods.iter().filter(|method| method.state == State::Ready).count() {
            0 if self.methods.is_empty() => (
                say!(language, "Protect your account, {name}", "Schützen Sie Ihr Konto"),
                or_helpdesk(viewer.say("Choose how to verify your identity. It only takes a minute.", "Wählen Sie, wie Sie Anmeldungen bestätigen. Das dauert eine Minute.")),
            ),
            0 => (
                say!(language, "You cannot sign in at the moment, {name}", "Sie können sich im Moment nicht anmelden"),
                viewer.say("None of your sign-in methods is available. If the options below don’t help, contact your help desk.", "Keine Ihrer Anmeldemethoden ist verfügbar. Wenn hier nichts hilft, wenden Sie sich an Ihren Helpdesk."),
            ),
            _ if self.has_lost_phone() => (
                say!(language, "Replace your lost phone, {name}", "Ersetzen Sie Ihr verlorenes Handy"),
                viewer.say("Set up a new one, or delete the methods that you reported as lost.", "Richten Sie ein neues ein oder löschen Sie die als verloren gemeldeten Methoden."),
            ),
            1 => (
                say!(language, "You have one sign-in method, {name}", "Sie haben nur eine Anmeldemethode"),
                match self.enrollable_types {
                    [] => viewer.say("If you lose it, contact your help desk.", "Wenn Sie sie verlieren, wenden Sie sich an Ihren Helpdesk."),
                    _ => viewer.say("Add a second one so you aren’t locked out if you lose your phone.", "Fügen Sie eine zweite hinzu, für den Fall, dass Sie Ihr Handy verlieren."),
                },
            ),
            _ => (
                say!(language, "You are well protected, {name}", "Sie sind gut geschützt"),
                viewer.say(
                    "You have more than one sign-in method. If you lose one, you can use another.",
                    "Sie haben mehrere Anmeldemethoden. Wenn Sie eine verlieren, können Sie eine andere verwenden.",
                ),
            ),
        }
    }

    fn has_lost_phone(&self) -> bool {
        self.phones.iter().any(|method| method.state == State::Lost)
    }

    fn few_codes_left_warning(&self, viewer: Viewer<'_>) -> Html {
        let is_running_low = self
            .methods
            .iter()
            .filter_map(|method| method.codes_left)
            .max()
            .is_some_and(|left| left <= LOW_CODES_THRESHOLD);
        let renew = html! { a.button href="/selfservice/new/tan" { (viewer.say("Get new ones…", "Neue erzeugen…")) } };
        let title = viewer.say("Your recovery codes are running out", "Ihre Notfallcodes gehen zur Neige");
        let note = Note {
            tone: Tone::Warn,
            title,
            text: "",
            buttons: self.enrollable_types.contains(&"tan").then_some(renew),
        };
        html! { @if is_running_low { div.block { (note.inline()) } } }
    }

    fn help_links(&self, viewer: Viewer<'_>) -> Html {
        let label = |name: [&'static str; 2], hint: [&'static str; 2]| {
            (viewer.say(name[0], name[1]), viewer.say(hint[0], hint[1]))
        };
        let lost = label(
            ["I lost my phone", "Mein Handy ist weg"],
            ["Disable it and set up a replacement", "Deaktivieren und ersetzen"],
        );
        let moved = label(
            ["I have a new phone", "Ich habe ein neues Handy"],
            ["Switch over in about a minute", "Aufs neue Handy wechseln"],
        );
        let refused = label(
            ["My codes don’t work", "Meine Codes werden abgelehnt"],
            ["Resync your app or token", "App oder Token synchronisieren"],
        );
        let pin = label(
            ["Change my PIN", "Meine PIN ändern"],
            ["The PIN you enter before the code", "Wird vor dem Code eingegeben"],
        );
        let activity = label(
            ["Recent activity", "Letzte Aktivitäten"],
            ["Review your sign-ins and changes", "Ihre letzten Anmeldungen"],
        );
        html! {
            @if self.may_block { (viewer.menu_item("/selfservice/lost", None, Icon::Phone, lost)) }
            @match self.phones {
                [] => {}
                [only] if self.methods.iter().all(|method| method.token_type != TokenType::Fido2.name()) => (viewer.menu_item(&troubleshooting::view::replacement_url(only), Some("begin"), Icon::Swap, moved)),
                _ => (viewer.menu_item("/selfservice/moved", None, Icon::Swap, moved)),
            }
            @if self.may_resync { (viewer.menu_item("/selfservice/refused", None, Icon::Warning, refused)) }
            @if self.may_set_pin { (viewer.menu_item("/selfservice/pin", None, Icon::Lock, pin)) }
            @if self.shows_activity { (viewer.menu_item("/selfservice/history", None, Icon::Lines, activity)) }
        }
    }
}

fn buttons(viewer: Viewer<'_>, method: &TokenCard) -> Html {
    let name = method.name(viewer.language);
    let verb = if method.state == State::Pending {
        viewer.say("Finish", "Abschließen")
    } else {
        viewer.say("Test", "Testen")
    };
    html! {
        @if method.may_verify { (viewer.form(&method.verify_url(viewer.flow), "ask", "", &html! { button.button.bare aria-label={ (verb) ": " (name) } { (verb) } })) }
        a.button.round href=(method.url()) aria-label=(say!(viewer.language, "Manage {name}", "{name} verwalten")) { (Icon::More) }
    }
}
