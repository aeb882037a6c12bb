//! `/manage/messages`: message providers.

use std::ops::ControlFlow;

use serde_json::Value;
use tessera_core::decide::system::provider::{
    DelProvider, ListProviders, ListedProvider, ProviderParams, SetDefaultProvider, SetProvider,
    TestProvider, TestProviderDraft, config_warnings,
};
use tessera_core::decision::facts::ProviderTest;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::{Channel, Key};

use super::fields::classes;
use super::form::{FormValues, Provider, TestResult};
use super::form_mapping::{self, Draft};
use super::view::{self, config, kind, url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, page_with_confirmation};
use crate::components::item_url::item_name;
use crate::layout::Section;
use crate::prelude::*;

/// Default provider timeout in seconds.
const DEFAULT_TIMEOUT: &str = "5";

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Messages).await?;
    let providers = call.run_as_action("system/getProvider", ListProviders).await?;
    let title = Section::Messages.name(ctx.language);
    Ok(ctx.page_with_flash(&call, title, &view::render(&ctx, &providers)))
}

/// `ANY /manage/messages/{type}/{name}`.
pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    if call.params.has("action") {
        AdminContext::open(&call, Section::Messages).await?.require_permission("system/write")?;
    }
    let (editor, channel) = (Editor::open(&call), channel(&call)?);
    let name = item_name(&call, "name");
    let mut all = call.run_as_action("system/getProvider", ListProviders).await?;
    all.retain(|provider| provider.channel == channel);
    let is_only = all.len() == 1;
    let found = all.into_iter().find(|provider| provider.name.as_str() == name);
    let missing =
        || Refusal::NotFound(text!(provider_channel_provider_name_not, channel = channel.name(), name));
    let stored = found.ok_or_else(missing)?;
    let kind = kind(&stored).ok_or_else(|| invalid_param("class", "not supported by this version"))?;
    ProviderContext { channel, kind, name, is_only_provider: is_only, stored: Some(stored) }
        .respond(call, editor)
        .await
}

/// `ANY /manage/messages/{type}/new`.
pub(crate) async fn create(call: Call) -> Result<Reply, Failure> {
    AdminContext::open(&call, Section::Messages).await?.require_permission("system/write")?;
    let channel = channel(&call)?;
    let all = classes(channel);
    let requested = call.params.text("kind").unwrap_or_default();
    let kind = all.iter().find(|kind| kind.name() == requested).or(all.first());
    let kind = *kind.ok_or_else(|| invalid_param("type", "no provider class supports this type"))?;
    let name = call.params.text("name").unwrap_or_default().trim().to_owned();
    let editor = Editor::open(&call);
    ProviderContext { channel, kind, name, is_only_provider: false, stored: None }.respond(call, editor).await
}

fn channel(call: &Call) -> Result<Channel, Refusal> {
    let code = call.path_param("type");
    Channel::named(code)
        .ok_or_else(|| invalid_param("type", format!("'{code}' is not one of sms, email, voice, push")))
}

struct ProviderContext {
    channel: Channel,
    kind: ProviderClass,
    name: String,
    is_only_provider: bool,
    /// The stored provider, or `None` for a new provider.
    stored: Option<ListedProvider>,
}

impl ProviderContext {
    async fn respond(self, mut call: Call, mut editor: Editor) -> Result<Reply, Failure> {
        // If the form has no settings, the action applies to the stored provider.
        let has_settings = !editor.action().is_empty() && call.params.has("config");
        let draft = has_settings.then(|| Draft::read(self.kind, &call.params));
        let mut test_result = None;
        match Box::pin(self.run_action(&mut call, &editor, draft.as_ref())).await {
            Ok(ControlFlow::Break(reply)) => return Ok(reply),
            Ok(ControlFlow::Continue(result)) => test_result = result,
            Err(failure) => editor.refuse(failure)?,
        }
        editor.refusal =
            editor.refusal.map(|refusal| self.reworded(refusal, draft.as_ref(), editor.language));
        let form = draft.map(|draft| draft.redisplay(&self.initial_config())).or_else(|| self.form());
        self.page(&call, &editor, form.as_ref(), test_result.as_ref()).await
    }

    fn reworded(&self, refusal: Refusal, draft: Option<&Draft>, language: Language) -> Refusal {
        if let Refusal::InvalidParameter { name, problem } = &refusal
            && name == "config"
            && draft.is_some_and(|draft| !draft.is_raw_edit)
        {
            return Refusal::Invalid(problem.clone());
        }
        if self.stored.is_none() && refusal.is_stale() {
            return Refusal::invalid("name", language.say(msg::provider_provider_with_name_already));
        }
        refusal
    }

    fn initial_config(&self) -> Value {
        match &self.stored {
            Some(stored) => config(stored).unwrap_or_default(),
            None => form_mapping::default_config(self.kind),
        }
    }

    /// Returns the initial form values, or `None` if the provider is password-protected.
    fn form(&self) -> Option<FormValues> {
        let is_protected = self.stored.as_ref().is_some_and(|stored| stored.view.config.is_none());
        (!is_protected).then(|| form_mapping::form(self.kind, &self.initial_config()))
    }

    fn params(&self) -> ProviderParams {
        ProviderParams {
            channel: Some(self.channel.name().to_owned()),
            name: Some(self.name.clone()),
            managed: None,
        }
    }

    async fn run_action(
        &self,
        call: &mut Call,
        editor: &Editor,
        draft: Option<&Draft>,
    ) -> Result<ControlFlow<Reply, Option<TestResult>>, Failure> {
        let managed = call.params.take_secret("managed");
        let (page, action) = (url(self.channel, &self.name), editor.action());
        let redirect =
            |keyword, page: &str| ControlFlow::Break(Flash::new(keyword, &self.name).redirect_to(call, page));
        match (action, draft) {
            ("", _) => Ok(ControlFlow::Continue(None)),
            ("save", Some(draft)) => {
                let definition = self.definition(call, draft)?;
                if let Some(key) = form_mapping::missing_setting(self.kind, &draft.config) {
                    return Err(Refusal::MissingParameter(key).into());
                }
                let record = Key::Provider(self.channel, self.name.as_str().into());
                let mut submission = editor.submission(definition, vec![record], self.stored.is_none());
                // The request would replace a provider of that name, but every stored one is newer than revision 0.
                submission.revision.get_or_insert(0);
                call.run_as_action("system/setProvider", submission).await?;
                Ok(redirect(if self.stored.is_some() { "save" } else { "create" }, &page))
            }
            ("test", draft) => {
                let to = call.params.get_owned("to").filter(|to| !to.trim().is_empty());
                let is_send_test = to.is_some();
                let ProviderTest { problem, response } = match draft {
                    Some(draft) => {
                        let request = TestProviderDraft { provider: self.definition(call, draft)?, to };
                        call.run_as_action("system/testProvider", request).await?
                    }
                    None => {
                        let request = TestProvider { params: self.params(), to };
                        call.run_as_action("system/testProvider", request).await?
                    }
                };
                Ok(ControlFlow::Continue(Some(TestResult { problem, response, is_send_test })))
            }
            ("default", _) => {
                call.run_as_action("system/setDefaultProvider", SetDefaultProvider(self.params())).await??;
                Ok(redirect("default", &page))
            }
            ("remove", _) => {
                let request = DelProvider(ProviderParams { managed, ..self.params() });
                call.run_as_action("system/delProvider", request).await??;
                Ok(redirect("remove", "/manage/messages"))
            }
            _ => Err(Refusal::Invalid(text!(common_unknown_action_action, action)).into()),
        }
    }

    fn definition(&self, call: &Call, draft: &Draft) -> Result<SetProvider, Refusal> {
        if let Some(problem) = &draft.problem {
            return Err(problem.clone());
        }
        let class = self.stored.as_ref().map_or(self.kind.name(), |stored| stored.view.class.as_str());
        // In a form, a new warning points to a typo that the administrator can correct at once.
        let stored = self.stored.as_ref().and_then(|stored| stored.view.config.as_deref());
        let earlier = config_warnings(class, stored.unwrap_or_default());
        if let Some(problem) =
            config_warnings(class, &draft.config).into_iter().find(|new| !earlier.contains(new))
        {
            return Err(Refusal::invalid("config", problem));
        }
        Ok(SetProvider {
            params: self.params(),
            class: Some(class.to_owned()),
            timeout: call.params.get_owned("timeout").or_else(|| Some(DEFAULT_TIMEOUT.to_owned())),
            config: Some(SecretText::new(draft.config.clone())),
            default: false,
        })
    }

    async fn page(
        &self,
        call: &Call,
        editor: &Editor,
        form: Option<&FormValues>,
        test_result: Option<&TestResult>,
    ) -> Result<Reply, Failure> {
        let ctx = AdminContext::open(call, Section::Messages).await?;
        let page = Provider {
            channel: self.channel,
            kind: self.kind,
            name: &self.name,
            is_new: self.stored.is_none(),
            is_default: self.stored.as_ref().is_some_and(|stored| stored.view.is_default),
            is_only_provider: self.is_only_provider,
            used_by: self.stored.as_ref().map_or(&[], |stored| &stored.used_by),
            form,
            timeout: self.stored.as_ref().map_or(DEFAULT_TIMEOUT, |stored| &stored.view.timeout),
            editor,
            test_result,
            confirm_removal: call.params.text("ask") == Some("remove"),
            ctx: &ctx,
        };
        let content = (page.title(), &page.render());
        Ok(page_with_confirmation(call, &ctx, content, &self.name, &page.table()))
    }
}
