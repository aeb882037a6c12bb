//! The form of a RADIUS client. Its fields are named after the parameters of `/system/setRadiusClient`.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::Reply;
use tessera_api_http::say;
use tessera_api_ops::radius_clients::read;
use tessera_core::configuration::application::Application;
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::system::radius_clients::SetRadiusClient;
use tessera_core::record::ApplicationKind;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::secret::SecretText;

use super::connection::{radius_settings, secret_page};
use super::{LIST_URL, task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::handler::extract_refusal;
use crate::components::form::{checkbox, dropdown, password_input, problem_text, verbatim_input};
use crate::components::{Form, button, field, hidden_input};

/// Edits a client of an application, or adds one that follows LinOTP's rules.
pub(super) async fn page(
    call: &mut Call,
    ctx: &AdminContext,
    stored: Option<(&Application, &RadiusClientEntry)>,
) -> Result<Reply, Failure> {
    let (language, (application, client)) = (ctx.language, stored.unzip());
    let page = application.map_or_else(|| LIST_URL.to_owned(), |application| url(application.name.as_str()));
    let mut problem = None;
    if call.params.has("action") {
        let name = call.params.text("name").unwrap_or_default().trim().to_owned();
        match save(call, stored.is_none()).await {
            Ok(Some(secret)) => {
                let settings = radius_settings(call, language, false);
                return Ok(secret_page(ctx, ApplicationKind::Radius, &name, &secret, &settings, &page));
            }
            Ok(None) => {
                return Ok(Flash { action: "save", subject: &name, count: 1 }.redirect_to(call, &page));
            }
            Err(failure) => problem = Some(problem_text(&extract_refusal(failure)?)),
        }
    }
    let title = match client {
        Some(client) => say!(language, "Edit {}", "{} bearbeiten", client.name),
        None => say!(language, "New RADIUS client", "Neuer RADIUS-Client"),
    };
    let has_realm = application.is_none_or(|application| application.record.is_linotp());
    let content = html! {
        (hidden_input("ask", "client"))
        @if let Some(problem) = problem { p.problem role="alert" { (problem) } }
        (fields(call, language, client, has_realm))
        div.buttons {
            button.button.main name="action" value="save" { (language.say("Save", "Speichern")) }
            (button("", &page, None, language.say("Cancel", "Abbrechen")))
        }
    };
    Ok(task_page(ctx, &title, &Form { action: &page, csrf: &ctx.csrf }.wrap("question", &content)))
}

/// Returns the secret if it was generated.
async fn save(call: &mut Call, is_new: bool) -> Result<Option<SecretText>, Failure> {
    let form = read(&mut call.params)?;
    let request = SetRadiusClient {
        is_new: Some(is_new),
        // Trim the secret, because a password field hides any whitespace that was pasted along with it.
        secret: form.secret.as_ref().map(|secret| secret.expose().trim().into()),
        allows_unsigned: form.allows_unsigned.or(Some(false)),
        records_accounting: form.records_accounting.or(Some(false)),
        ..form
    };
    call.run_as_action("system/setRadiusClient", request).await
}

/// Shows the submitted values, or else the stored ones.
fn fields(call: &Call, language: Language, client: Option<&RadiusClientEntry>, has_realm: bool) -> Html {
    let say = |english, german| language.say(english, german);
    let (params, is_submitted) = (&call.params, call.params.has("action"));
    let text = |name: &str, stored: Option<&str>, label: &str, help: &str| {
        let value = if is_submitted { params.text(name) } else { stored };
        field(name, label, help, None, &verbatim_input(name, value.unwrap_or_default()))
    };
    let flag = |name: &str, stored: bool, label: &str| {
        checkbox(name, "1", if is_submitted { params.is_set(name) } else { stored }, label)
    };
    let stored_realm = client.and_then(|client| Some(client.record.realm.as_ref()?.as_str()));
    let realm = if is_submitted { params.text("realm") } else { stored_realm }.unwrap_or_default();
    let configuration = call.shared.node.configuration();
    let names = configuration.realms.keys().map(|name| name.as_str()).filter(|name| *name != ADMIN_REALM);
    let mut realms =
        vec![("", say("From the username, or the default realm", "Aus Benutzername, sonst Standard"))];
    realms.extend(names.map(|name| (name, name)));
    // If the client's realm was deleted, still list it, so that saving does not silently switch to "any realm".
    if realms.iter().all(|(name, _)| *name != realm) {
        realms.push((realm, realm));
    }
    let secret_help = match client {
        Some(_) => {
            say("Leave empty to keep the current secret.", "Leer lassen, um das bisherige zu behalten.")
        }
        None => say("Leave empty to generate one.", "Leer lassen, um eines zu erzeugen."),
    };
    html! {
        @if let Some(client) = client {
            (hidden_input("id", client.name.as_str())) (hidden_input("name", client.name.as_str()))
        } @else {
            p.soft {
                (say("Policies alone govern a client added here, so a token without a PIN may be enough to log in. ",
                    "Für einen hier angelegten Client gelten nur die Richtlinien; ein Token ohne PIN kann also zur Anmeldung genügen. "))
                a href={ (LIST_URL) "?ask=create" } { (say("Add an application to require two factors.", "Eine Anwendung verlangt zwei Faktoren.")) }
            }
            (text("name", None, "Name", say("A name without spaces, such as office-vpn. Shown in the audit log.", "Ein Name ohne Leerzeichen, etwa buero-vpn. Erscheint im Audit-Log.")))
        }
        (text("address", client.map(|client| client.addresses().join(", ")).as_deref(), say("Addresses", "Adressen"),
            say("Source IP addresses or networks, such as 192.0.2.10, 10.1.0.0/16", "IP-Adressen oder Netze des Clients, etwa 192.0.2.10, 10.1.0.0/16")))
        (text("nas_identifier", client.and_then(|client| client.options.nas_identifier.as_deref()), "NAS-Identifier",
            say("Only needed if several clients share an address.", "Nur nötig, wenn mehrere Clients dieselbe Adresse haben.")))
        @if has_realm { (field("realm", "Realm", "", None, &dropdown("realm", &realms, realm))) }
        (field("secret", say("Shared secret", "Shared Secret"), secret_help, None, &password_input("secret")))
        (text("certificate", client.and_then(RadiusClientEntry::certificate), say("Certificate hostname", "Hostname im Zertifikat"),
            say("Only for RADIUS over TLS, instead of a secret.", "Nur für RADIUS über TLS, statt eines Shared Secrets.")))
        (flag("allow_unsigned", client.is_some_and(|client| client.record.allows_unsigned),
            say("Allow requests without a Message-Authenticator (legacy devices)", "Anfragen ohne Message-Authenticator erlauben (ältere Geräte)")))
        (flag("record_accounting", client.is_some_and(|client| client.options.records_accounting),
            say("Record sessions in the audit log (accounting)", "Sitzungen im Audit-Log protokollieren (Accounting)")))
    }
}
