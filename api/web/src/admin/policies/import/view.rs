//! Renders the policy import form and its preview.

use maud::{Html, html};
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::policy::{LostRights, PolicyWriters};
use tessera_texts::{Language, msg, say};

use crate::admin::policies::dry_run::policy_editors_note;
use crate::admin::policies::lost_rights;
use crate::admin::policies::model::Policy;
use crate::admin::policies::view::{IMPORT_PATH, POLICIES_PATH};
use crate::components::{Form, alert, button, dialog_buttons, hidden_input, impact};

#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub(crate) policy: Policy,
    /// Name, stored value and imported value of each changed field. Empty for new policies.
    pub(crate) differences: Vec<(&'static str, String, String)>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Preview {
    pub(crate) created: Vec<Change>,
    pub(crate) changed: Vec<Change>,
    pub(crate) unchanged: usize,
    pub(crate) lost: LostRights,
    pub(crate) impact: Option<Impact>,
    /// The administrators who could edit policies after the import.
    pub(crate) writers: Option<PolicyWriters>,
    /// The file, with its secrets encrypted.
    pub(crate) file: String,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Import<'a> {
    pub(crate) preview: Option<&'a Preview>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) revision: &'a Html,
    pub(crate) csrf: &'a str,
}

impl Import<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.rule {
                h1 { (language.say(msg::policy_import_policies)) }
                (alert(self.problem))
                @match self.preview { Some(preview) => (self.preview(language, preview)), None => (self.upload_form(language)) }
            }
        }
    }

    fn upload_form(&self, language: Language) -> Html {
        html! {
            p { (language.say(msg::policy_choose_policy_file_exported)) }
            form.question method="post" action=(IMPORT_PATH) enctype="multipart/form-data" {
                (hidden_input("csrf_token", self.csrf))
                input.input type="file" name="file" required aria-label=(language.say(msg::common_file));
                (dialog_buttons(language, "main", "preview", language.say(msg::policy_preview_changes), POLICIES_PATH))
            }
        }
    }

    fn preview(&self, language: Language, preview: &Preview) -> Html {
        let Preview { created, changed, unchanged, writers, file, lost, impact } = preview;
        let count = created.len() + changed.len();
        let form = Form { action: IMPORT_PATH, csrf: self.csrf };
        let send = html! {
            (hidden_input("text", file)) (self.revision)
            button.button.main name="action" value="import" {
                (say!(language, policy_import_count_policies, count))
            }
        };
        html! {
            p { (say!(language, policy_count_new_changed, count = created.len(), changed = changed.len(), unchanged)) }
            (list(language, language.say(msg::policy_new), created))
            (list(language, language.say(msg::policy_changed), changed))
            @if let Some(found) = impact { (impact::render(language, found)) }
            (lost_rights::warning(language, lost))
            @if let Some(writers) = writers.as_ref().filter(|writers| !writers.includes_caller) { (policy_editors_note(language, writers)) }
            div.buttons {
                @if count > 0 && !writers.as_ref().is_some_and(PolicyWriters::is_empty) { (form.wrap("", &send)) }
                (button("", IMPORT_PATH, None, language.say(msg::policy_choose_another_file)))
            }
        }
    }
}

fn list(language: Language, title: &str, changes: &[Change]) -> Html {
    html! {
        @if !changes.is_empty() {
            section {
                h2 { (title) }
                ul.card.lines {
                    @for Change { policy, differences: texts } in changes {
                        li {
                            b { (policy.title(language)) } " " span.soft { (policy.conditions_summary(language)) } " " span.code.soft {
                                (policy.name) }
                            @for (name, before, after) in texts {
                                p.small { span.code.soft { (name) ": " } del.code { (before) } " → " ins.code { (after) } }
                            }
                        }
                    }
                }
            }
        }
    }
}
