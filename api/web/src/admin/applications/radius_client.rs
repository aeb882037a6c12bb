//! The form of a RADIUS client. Its fields are named after the parameters of `/system/setRadiusClient`.

use tessera_core::configuration::Configuration;
use tessera_core::configuration::application::Application;
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::system::radius_clients::SetRadiusClient;
use tessera_core::record::{ApplicationKind, Key};

use super::connection::{radius_settings, secret_page};
use super::{LIST_URL, task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Control::{Checkbox, Choice, Secret, Text};
use crate::admin::forms::{Editor, Field, Group};
use crate::components::user_realms;
use crate::prelude::*;

/// Edits a client of an application, or adds one that follows LinOTP's rules.
pub(super) async fn page(
    call: &mut Call,
    ctx: &AdminContext,
    mut editor: Editor,
    stored: Option<(&Application, &RadiusClientEntry)>,
) -> Result<Reply, Failure> {
    let (language, (application, client)) = (ctx.language, stored.unzip());
    let page = application.map_or_else(|| LIST_URL.to_owned(), |application| url(application.name.as_str()));
    if editor.action() == "save" {
        let name = call.params.text("name").unwrap_or_default().trim().to_owned();
        match save(call, &editor, stored.is_none()).await {
            Ok(Some(secret)) => {
                let settings = radius_settings(call, language, false);
                return Ok(secret_page(ctx, ApplicationKind::Radius, &name, &secret, &settings, &page));
            }
            Ok(None) => return Ok(Flash::new("save", &name).redirect_to(call, &page)),
            Err(failure) => editor.refuse(failure)?,
        }
    }
    let title = match client {
        Some(client) => say!(language, app_edit_name, name = client.name),
        None => say!(language, app_new_radius_client),
    };
    let has_realm = application.is_none_or(|application| application.record.is_linotp());
    let (id, configuration) =
        (client.map_or("", |client| client.name.as_str()), call.shared.node.configuration());
    let table = [fields(language, &configuration, client, has_realm)];
    let content = html! {
        (hidden_input("ask", "client")) (hidden_input("id", id))
        (editor.not_saved(&table, &format!("{page}?ask=client&id={}", url_encode(id))))
        @if client.is_none() {
            p.soft {
                (language.say(msg::app_policies_alone_govern_client))
                a href={ (LIST_URL) "?ask=create" } { (language.say(msg::app_add_application_require_two)) }
            }
        }
        (editor.fields(&table))
        (dialog_buttons(language, "main", "save", language.say(msg::common_save), &page))
    };
    Ok(task_page(ctx, &title, &editor.form(&page, "question", &content)))
}

/// Returns the secret if it was generated.
async fn save(call: &mut Call, editor: &Editor, is_new: bool) -> Result<Option<SecretText>, Failure> {
    let form: SetRadiusClient = call.params.parse()?;
    // Trim the secret, because a password field hides any whitespace that was pasted along with it.
    let secret = form.secret.as_ref().map(|secret| secret.expose().trim().into());
    let records = vec![Key::RadiusClient(form.name.trim().into())];
    let request = SetRadiusClient { new: Some(is_new), secret, ..form };
    let mut submission = editor.submission(request, records, is_new);
    submission.generated_secret = Option::clone;
    Ok(call.run_as_action("system/setRadiusClient", submission).await?.secret)
}

fn fields<'a>(
    language: Language,
    configuration: &'a Configuration,
    client: Option<&RadiusClientEntry>,
    has_realm: bool,
) -> Group<'a> {
    let say = |text| language.say(text);

    let mut realms = vec![("", say(msg::app_from_username_or_default))];
    realms.extend(user_realms(configuration).map(|name| (name, name)));
    let (name, secret_help) = match client {
        Some(client) => (Field::hidden("name", client.name.as_str()), say(msg::app_leave_empty_keep_current)),
        None => (
            Field::new("name", language.say(msg::common_name), Text)
                .help(say(msg::app_name_without_spaces_such)),
            say(msg::common_leave_empty_generate_one),
        ),
    };
    let unsigned = say(msg::app_allow_requests_without_message);
    let accounting = say(msg::app_record_sessions_in_audit);
    let fields = [
        name,
        Field::new("address", say(msg::common_addresses), Text)
            .values(client.map(|client| client.addresses().join(", ")))
            .help(say(msg::app_source_ip_addresses_or)),
        Field::new("nas_identifier", "NAS-Identifier", Text)
            .values(client.and_then(|client| client.options.nas_identifier.as_deref()))
            .help(say(msg::app_only_needed_if_several)),
        Field::new("realm", language.say(msg::common_realm), Choice(realms))
            .values(client.and_then(|client| Some(client.record.realm.as_ref()?.as_str()))),
        Field::new("secret", say(msg::common_shared_secret), Secret).help(secret_help),
        Field::new("certificate", say(msg::app_certificate_hostname), Text)
            .values(client.and_then(RadiusClientEntry::certificate))
            .help(say(msg::app_only_for_radius_over)),
        Field::new("allow_unsigned", unsigned, Checkbox)
            .on(client.is_some_and(|client| client.record.allows_unsigned)),
        Field::new("record_accounting", accounting, Checkbox)
            .on(client.is_some_and(|client| client.options.records_accounting)),
    ];
    Group::new(fields.into_iter().filter(|field| has_realm || field.name != "realm"))
}
