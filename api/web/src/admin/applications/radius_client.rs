//! The form of a RADIUS client. Its fields are named after the parameters of `/system/setRadiusClient`.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::Reply;
use tessera_api_http::say;
use tessera_api_ops::radius_clients::read;
use tessera_core::configuration::Configuration;
use tessera_core::configuration::application::Application;
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::system::radius_clients::SetRadiusClient;
use tessera_core::record::{ApplicationKind, Key};
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::secret::SecretText;

use super::connection::{radius_settings, secret_page};
use super::{LIST_URL, task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Control::{Checkbox, Choice, Secret, Text};
use crate::admin::forms::{Editor, Field, Group};
use crate::components::form::{dialog_buttons, url_encode};
use crate::components::hidden_input;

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
        Some(client) => say!(language, "Edit {}", "{} bearbeiten", client.name),
        None => say!(language, "New RADIUS client", "Neuer RADIUS-Client"),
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
                (language.say("Policies alone govern a client added here, so a token without a PIN may be enough to log in. ",
                    "Für einen hier angelegten Client gelten nur die Richtlinien; ein Token ohne PIN kann also zur Anmeldung genügen. "))
                a href={ (LIST_URL) "?ask=create" } { (language.say("Add an application to require two factors.", "Eine Anwendung verlangt zwei Faktoren.")) }
            }
        }
        (editor.fields(&table))
        (dialog_buttons(language, "main", "save", language.say("Save", "Speichern"), &page))
    };
    Ok(task_page(ctx, &title, &editor.form(&page, "question", &content)))
}

/// Returns the secret if it was generated.
async fn save(call: &mut Call, editor: &Editor, is_new: bool) -> Result<Option<SecretText>, Failure> {
    let form = read(&mut call.params)?;
    // Trim the secret, because a password field hides any whitespace that was pasted along with it.
    let secret = form.secret.as_ref().map(|secret| secret.expose().trim().into());
    let records = vec![Key::RadiusClient(form.name.trim().into())];
    let request = SetRadiusClient { is_new: Some(is_new), secret, ..form };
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
    let say = |english, german| language.say(english, german);
    let names = configuration.realms.keys().map(|name| name.as_str()).filter(|name| *name != ADMIN_REALM);
    let mut realms =
        vec![("", say("From the username, or the default realm", "Aus Benutzername, sonst Standard"))];
    realms.extend(names.map(|name| (name, name)));
    let (name, secret_help) = match client {
        Some(client) => (
            Field::hidden("name", client.name.as_str()),
            say("Leave empty to keep the current secret.", "Leer lassen, um das bisherige zu behalten."),
        ),
        None => (
            Field::new("name", "Name", Text).help(say(
                "A name without spaces, such as office-vpn. Shown in the audit log.",
                "Ein Name ohne Leerzeichen, etwa buero-vpn. Erscheint im Audit-Log.",
            )),
            say("Leave empty to generate one.", "Leer lassen, um eines zu erzeugen."),
        ),
    };
    let unsigned = say(
        "Allow requests without a Message-Authenticator (legacy devices)",
        "Anfragen ohne Message-Authenticator erlauben (ältere Geräte)",
    );
    let accounting = say(
        "Record sessions in the audit log (accounting)",
        "Sitzungen im Audit-Log protokollieren (Accounting)",
    );
    let fields = [
        name,
        Field::new("address", say("Addresses", "Adressen"), Text)
            .values(client.map(|client| client.addresses().join(", ")))
            .help(say(
                "Source IP addresses or networks, such as 192.0.2.10, 10.1.0.0/16",
                "IP-Adressen oder Netze des Clients, etwa 192.0.2.10, 10.1.0.0/16",
            )),
        Field::new("nas_identifier", "NAS-Identifier", Text)
            .values(client.and_then(|client| client.options.nas_identifier.as_deref()))
            .help(say(
                "Only needed if several clients share an address.",
                "Nur nötig, wenn mehrere Clients dieselbe Adresse haben.",
            )),
        Field::new("realm", "Realm", Choice(realms))
            .values(client.and_then(|client| Some(client.record.realm.as_ref()?.as_str()))),
        Field::new("secret", say("Shared secret", "Shared Secret"), Secret).help(secret_help),
        Field::new("certificate", say("Certificate hostname", "Hostname im Zertifikat"), Text)
            .values(client.and_then(RadiusClientEntry::certificate))
            .help(say(
                "Only for RADIUS over TLS, instead of a secret.",
                "Nur für RADIUS über TLS, statt eines Shared Secrets.",
            )),
        Field::new("allow_unsigned", unsigned, Checkbox)
            .on(client.is_some_and(|client| client.record.allows_unsigned)),
        Field::new("record_accounting", accounting, Checkbox)
            .on(client.is_some_and(|client| client.options.records_accounting)),
    ];
    Group::new(fields.into_iter().filter(|field| has_realm || field.name != "realm"))
}
