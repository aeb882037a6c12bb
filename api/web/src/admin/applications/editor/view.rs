//! Renders the form with its preview.

use maud::{Html, html};
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::applications::ApplicationWarning;
use tessera_texts::{msg, say};

use super::table::Table;
use crate::admin::applications::labels::warnings;
use crate::admin::applications::{LIST_URL, url};
use crate::admin::forms::Editor;
use crate::components::{Note, Tone, button, cancel_button, hidden_input, impact};
use crate::layout::Section;

pub(super) struct EditorPage<'a> {
    pub(super) editor: &'a Editor,
    pub(super) table: Table<'a>,
    pub(super) impact: Option<Impact>,
    pub(super) warnings: Vec<ApplicationWarning>,
}

impl EditorPage<'_> {
    pub(super) fn title(&self) -> String {
        let language = self.editor.language;
        match (self.table.stored, self.table.adopted_client) {
            (Some(entry), _) => say!(language, app_edit_name, name = entry.application.name),
            (None, Some(client)) => {
                say!(language, app_give_client_own_rules, client)
            }
            (None, None) => say!(language, app_new_application),
        }
    }

    pub(super) fn render(&self) -> Html {
        let Self { editor, table, .. } = self;
        let say = |text| editor.language.say(text);
        if table.has_rules() && table.realms().next().is_none() {
            let add = button("main", Section::Resolvers.url(), None, say(msg::common_add_resolver));
            return Note {
                tone: Tone::Info,
                title: say(msg::app_connect_user_directory_first),
                text: say(msg::app_application_needs_realm_with),
                buttons: Some(add),
            }
            .inline();
        }
        let (page, ask) = match table.stored {
            Some(entry) => (url(entry.application.name.as_str()), "edit"),
            None => (LIST_URL.to_owned(), "create"),
        };
        let must_preview = table.adopted_client.is_some() && self.impact.is_none();
        let save = html! { button.button.main name="action" value="save" { (say(msg::common_save)) } };
        let groups = table.groups();
        let content = html! {
            // Pressing Enter in a field activates the form's first button.
            button.hidden name="action" value=(if must_preview { "preview" } else { "save" }) tabindex="-1" aria-hidden="true" {}
            (hidden_input("ask", ask))
            (editor.not_saved(&groups, &format!("{page}?ask={ask}")))
            (warnings(editor.language, &self.warnings))
            @if let Some(found) = &self.impact { (impact::confirmation(editor.language, found, &save)) }
            (editor.fields(&groups))
            div.buttons {
                @if !must_preview { (save) }
                @if table.is_connected() {
                    button.button.main[must_preview] name="action" value="preview" { (say(msg::app_show_impact)) }
                }
                (cancel_button(editor.language, &page))
            }
        };
        editor.form(&page, "question", &content)
    }
}
