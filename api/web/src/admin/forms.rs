//! The form that edits stored configuration, generated from a table of fields.
//!
//! A page lists its [`Field`]s with their stored values, and names them after the parameters of the API call. An
//! [`Editor`] then keeps what was typed, shows refusals, and submits the change so that it applies once and never over
//! a newer one. Add a new form to `api/web-tests/forms.test.js`.

mod field;

use std::collections::BTreeMap;

use tessera_core::context::Request;
use tessera_core::decide::system::submission::{REVISION, Submission};
use tessera_core::record::Key;

use self::field::{Frame, Shown};
use super::context::AdminContext;
use super::flash::{self, Flash, session_csrf};
use crate::components::{Form, refusal_of};
use crate::layout::Notice;
use crate::prelude::*;

pub(crate) use self::field::{ADD_ROW, Control, Field, Group, switch_value};

pub(crate) struct Editor {
    pub(crate) language: Language,
    csrf: String,
    /// What the browser has sent. An empty value was cleared, and a missing one was not on the form.
    typed: BTreeMap<String, Vec<SecretText>>,
    /// The configuration's revision when the form was first shown. It survives previews and refusals.
    revision: u64,
    /// Whether the browser keeps its fields, and with them the secrets.
    is_partial: bool,
    pub(crate) refusal: Option<Refusal>,
}

impl Editor {
    /// Call this before reading the stored values, so that none of them is older than the form's revision.
    pub(crate) fn open(call: &Call) -> Self {
        // A link must not preset weaker rules.
        let names = call.params.iter().filter(|_| call.page_request.is_post);
        let values = |name| call.params.list(name).into_iter().map(SecretText::new).collect();
        Self {
            language: call.page_request.language,
            csrf: session_csrf(call).to_owned(),
            typed: names.map(|(name, _)| (name.to_owned(), values(name))).collect(),
            // A form that does not say when it was opened may be of any age.
            revision: match call.page_request.is_post {
                true => call.params.text(REVISION).and_then(|text| text.parse().ok()).unwrap_or(0),
                false => call.shared.node.configuration().revision.0,
            },
            is_partial: call.page_request.is_fragment,
            refusal: None,
        }
    }

    /// Returns the value of the button that was pressed, or an empty string.
    pub(crate) fn action(&self) -> &str {
        self.typed.get("action").and_then(|values| values.first()).map_or("", SecretText::expose)
    }

    /// Wraps the request that saves the form. It fails if one of `records` has changed since the form was opened.
    /// A request that adds something must itself fail if the name is taken.
    pub(crate) fn submission<R: Request>(
        &self,
        request: R,
        records: Vec<Key>,
        is_new: bool,
    ) -> Submission<R> {
        let typed = self
            .typed
            .iter()
            .map(|(name, values)| (name, values.iter().map(SecretText::expose).collect::<Vec<_>>()));
        let content = format!("{} {records:?} {:?}", self.csrf, typed.collect::<Vec<_>>());
        Submission {
            request,
            content: SecretText::new(content),
            records,
            covers_configuration: false,
            revision: (!is_new).then_some(self.revision),
            generated_secret: |_| None,
        }
    }

    /// Like [`Self::submission`], for a form that writes policies. It fails if anything has been configured since.
    pub(crate) fn policy_submission<R: Request>(&self, request: R) -> Submission<R> {
        Submission { covers_configuration: true, ..self.submission(request, Vec::new(), false) }
    }

    /// Keeps a refusal to show it with the form. Other failures are passed on, because their outcome is unknown.
    pub(crate) fn refuse(&mut self, failure: Failure) -> Result<(), Failure> {
        self.refusal = Some(refusal_of(failure)?);
        Ok(())
    }

    pub(crate) fn is_stale(&self) -> bool {
        self.refusal.as_ref().is_some_and(Refusal::is_stale)
    }

    pub(crate) fn form(&self, url: &str, class: &str, content: &Html) -> Html {
        let content = html! { (hidden_input(REVISION, &self.revision.to_string())) (content) };
        Form { action: url, csrf: &self.csrf }.wrap(class, &content)
    }

    pub(crate) fn fields(&self, table: &[Group<'_>]) -> Html {
        html! {
            @for group in table.iter().filter(|group| !group.fields.is_empty()) {
                @let shown: Vec<_> = group.fields.iter().map(|field| self.shown(field)).collect();
                @let fields = html! { div.(group.class) { @for field in &shown { (field.render(self.language)) } } };
                @match group.frame {
                    Frame::None => (fields),
                    Frame::Legend(title) => fieldset.step { legend { (title) } (fields) },
                    Frame::Summary { title, is_open } => {
                        details open[is_open || shown.iter().any(Shown::needs_attention)] { summary.label { (title) } (fields) }
                    }
                }
            }
        }
    }

    /// Renders only the control, for a page that has its own layout.
    pub(crate) fn input(&self, field: &Field<'_>, problem: Option<&str>) -> Html {
        Shown { problem: problem.map(str::to_owned), ..self.shown(field) }.input()
    }

    fn shown<'a>(&'a self, field: &'a Field<'a>) -> Shown<'a> {
        let typed = self.typed.get(field.name).filter(|_| field.shows_input);
        let typed: Option<Vec<&str>> = typed.map(|values| values.iter().map(SecretText::expose).collect());
        let mut shown = Shown::new(field, typed, self.action() == ADD_ROW);
        shown.lost_secret &= !self.is_partial;
        shown.problem = self.problem_of(field);
        shown
    }

    fn problem_of(&self, field: &Field<'_>) -> Option<String> {
        let refusal = self.refusal.as_ref().filter(|refusal| refusal.parameter() == Some(field.name))?;
        Some(
            if let Refusal::InvalidParameter { problem, .. } | Refusal::UnusableParameter { problem, .. } =
                refusal
            {
                self.language.localize(problem)
            } else if matches!(refusal, Refusal::MissingParameter(_)) {
                self.language.say(msg::form_must_not_empty).to_owned()
            } else {
                self.language.localize(&refusal.into())
            },
        )
    }

    /// Renders the refusal, if any, under `title`. `url` shows the form with the stored values.
    pub(crate) fn alert(&self, title: &str, table: &[Group<'_>], url: &str) -> Html {
        let (Some(refusal), language) = (&self.refusal, self.language) else { return Html::default() };
        let mut labelled =
            table.iter().flat_map(|group| &group.fields).filter(|field| !field.label.is_empty());
        let text = match labelled.find_map(|field| Some((field.label, self.problem_of(field)?))) {
            _ if self.is_stale() => language.say(msg::form_what_form_shows_changed).to_owned(),
            Some((label, problem)) => format!("{label}: {problem}"),
            None => problem_text(language, refusal),
        };
        let reload = || button("", url, None, language.say(msg::form_load_current_values));
        let note = Note { tone: Tone::Error, title, text: &text, buttons: self.is_stale().then(reload) };
        html! { div role="alert" { (note.inline()) } }
    }

    pub(crate) fn not_saved(&self, table: &[Group<'_>], url: &str) -> Html {
        self.alert(self.language.say(msg::form_not_saved), table, url)
    }
}

/// Returns the field that dates a handwritten form. Call this before reading the values that the form shows.
pub(crate) fn revision_input(call: &Call) -> Html {
    hidden_input(REVISION, &call.shared.node.configuration().revision.0.to_string())
}

/// Renders a page with its flash message. If that confirms saving `name`, it adds the main values of `stored`.
pub(crate) fn page_with_confirmation(
    call: &Call,
    ctx: &AdminContext,
    (title, content): (&str, &Html),
    name: &str,
    stored: &[Group<'_>],
) -> Reply {
    let flash =
        Flash::read(call).filter(|flash| matches!(flash.action, "create" | "save") && flash.subject == name);
    let Some((saved, _)) = flash.and_then(|flash| flash::message(ctx.language, &ctx.csrf, &flash)) else {
        return ctx.page_with_flash(call, title, content);
    };
    let values =
        stored.iter().flat_map(|group| &group.fields).filter_map(|field| field.summary(ctx.language));
    let text = std::iter::once(saved).chain(values).collect::<Vec<_>>().join(" · ");
    ctx.page(title, content, Some(Notice { tone: Tone::Success, text: &text, undo: None }))
}

#[cfg(test)]
impl Editor {
    pub(crate) fn with_input(typed: &[(&str, &str)]) -> Self {
        Self {
            language: Language::En,
            csrf: "c".to_owned(),
            typed: typed.iter().map(|(name, value)| ((*name).to_owned(), vec![(*value).into()])).collect(),
            revision: 1,
            is_partial: false,
            refusal: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_input_over_stored_values_but_never_a_secret() {
        let text = |name| Field::new(name, name, Control::Text).value("stored");
        let table =
            [Group::new([text("cleared"), text("absent"), Field::new("key", "Key", Control::Secret)])];
        let page = Editor::with_input(&[("cleared", ""), ("key", "geheim")]).fields(&table).into_string();
        assert!(
            page.contains(r#"id="cleared" value="""#) && page.contains(r#"id="absent" value="stored""#),
            "{page}"
        );
        assert!(!page.contains("geheim") && page.contains("Enter it again"), "{page}");
    }
}
