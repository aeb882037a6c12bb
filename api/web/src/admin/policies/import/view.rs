//! Importing a file of policies: first what it would change, then the change.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::policy::Writers;

use crate::admin::policies::dry_run::writers_note;
use crate::admin::policies::view::{ADDRESS, IMPORT, Policy};
use crate::components::{Form, button, hidden};

/// What the import does to a policy.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    /// The policy as the file has it.
    pub(crate) policy: Policy,
    /// The texts that change: their names, the stored one, and the one in the file. Empty for new policies.
    pub(crate) texts: Vec<(&'static str, String, String)>,
}

/// What a file would do.
#[derive(Clone, Debug, Default)]
pub(crate) struct Preview {
    /// New policies.
    pub(crate) created: Vec<Change>,
    /// Policies that change.
    pub(crate) changed: Vec<Change>,
    /// How many are here already.
    pub(crate) unchanged: usize,
    /// Who could change policies then.
    pub(crate) writers: Option<Writers>,
    /// The file, with its secrets sealed.
    pub(crate) file: String,
}

/// The page.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Import<'a> {
    /// What a chosen file would do.
    pub(crate) preview: Option<&'a Preview>,
    /// Why it cannot be imported.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Import<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.rule {
                h1 { (language.say("Import policies", "Richtlinien importieren")) }
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                @match self.preview { Some(preview) => (self.preview(language, preview)), None => (self.choose(language)) }
            }
        }
    }

    fn choose(&self, language: Language) -> Markup {
        html! {
            p { (language.say("A file as LinOTP and Tessera export it. You see first what changes.",
                "Eine Datei, wie LinOTP und Tessera sie exportieren. Sie sehen zuerst, was sich ändert.")) }
            form.question method="post" action=(IMPORT) enctype="multipart/form-data" {
                (hidden("csrf_token", self.csrf))
                input.input type="file" name="file" required aria-label=(language.say("File", "Datei"));
                div.buttons {
                    button.button.main name="action" value="preview" { (language.say("Show what it changes",
                        "Zeigen, was sie ändert")) }
                    (button("", ADDRESS, None, language.say("Cancel", "Abbrechen")))
                }
            }
        }
    }

    fn preview(&self, language: Language, preview: &Preview) -> Markup {
        let Preview { created, changed, unchanged, writers, file } = preview;
        let count = created.len() + changed.len();
        let form = Form { action: IMPORT, csrf: self.csrf };
        let send = html! {
            (hidden("text", file))
            button.button.main name="action" value="import" {
                @if count == 1 { (language.say("Import 1 policy", "1 Richtlinie importieren")) }
                @else { (say!(language, "Import {count} policies", "{count} Richtlinien importieren")) }
            }
        };
        html! {
            p { (say!(language, "{0} new · {1} changed · {unchanged} are here already, unchanged",
                "{0} neu · {1} geändert · {unchanged} sind schon da, unverändert", created.len(), changed.len())) }
            (list(language, language.say("New", "Neu"), created))
            (list(language, language.say("Changed", "Geändert"), changed))
            @if let Some(writers) = writers.as_ref().filter(|writers| !writers.caller) { (writers_note(language, writers)) }
            div.buttons {
                @if count > 0 && !writers.as_ref().is_some_and(Writers::is_nobody) { (form.around("", &send)) }
                (button("", IMPORT, None, language.say("Another file", "Andere Datei")))
            }
        }
    }
}

fn list(language: Language, title: &str, changes: &[Change]) -> Markup {
    html! {
        @if !changes.is_empty() {
            section {
                h2 { (title) }
                ul.card.lines {
                    @for Change { policy, texts } in changes {
                        li {
                            b { (policy.title(language)) } " " span.soft { (policy.whom(language)) } " " span.code.soft {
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
