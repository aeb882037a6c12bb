//! Validates and stores an event sink.

use tessera_proto::SetSink;

use super::not_found;
use crate::audit::event::destination::Destination;
use crate::audit::event::filter::is_known_pattern;
use crate::audit::event::webhook::{encode_secret, signing_key};
use crate::configuration::fields::proxy;
use crate::decide::prelude::*;
use crate::decide::rights::require_sink_rights;
use crate::decide::system::radius_clients::is_valid_name;
use crate::decision::ErrorKind;
use crate::record::{SinkFilterV1, SinkFormat, SinkFraming, SinkSecret, SinkV1};
use crate::secret::constant_time_eq;
use crate::settings::masking::{Syntax, mask, unmask};
use crate::text::url::Url;
use crate::user::SinkName;

/// Each sink reads and formats the audit log separately, on the leader.
const SINKS_MAX: usize = 16;
const NAME_MAX: usize = 64;
const FILTER_ENTRIES_MAX: usize = 100;
const PEM_BYTES_MAX: usize = 32 * 1024;
const HEADER_BYTES_MAX: usize = 4096;
const BATCH_SIZE_MAX: u32 = 1000;
/// About 50 kB of logins, which is within the default body limit of common web servers.
pub const DEFAULT_BATCH_SIZE: u32 = 100;

impl Request for SetSink {
    /// The generated signing secret, if any. It cannot be retrieved later.
    type Reply = Option<SecretText>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        require_sink_rights(cx)?;
        let (destination, generated) = save(self, cx)?;
        cx.audit.success = true;
        let suffix = if self.enabled == Some(false) { ", disabled" } else { "" };
        cx.note(&format!("{} at {destination}{suffix}", self.name.trim()));
        Ok(generated)
    }
}

/// Validates the sink and writes it, unless nothing changes. Sees the pending writes of the request, and leaves its
/// audit row alone. Returns the destination and the signing secret, if one was generated.
fn save(change: &SetSink, cx: &mut Context<'_>) -> Result<(Destination, Option<SecretText>), Stop> {
    let name = SinkName::from(change.name.trim());
    let stored = existing_sink(change, cx, &name)?;
    let mut sink = stored.as_deref().cloned().unwrap_or_else(default_sink);
    let is_rerouted = change_route(change, cx, &name, &mut sink)?;
    change_options(change, &mut sink, is_rerouted)?;
    change_filter(change, cx, &mut sink.filter)?;
    let destination = Destination::parse(&sink.url).map_err(|error| Refusal::invalid("url", error))?;
    // RFC 5425 prescribes octet counting for TLS.
    if sink.syslog.framing == SinkFraming::Auto && (destination.is_webhook || destination.uses_tls) {
        sink.syslog.framing = SinkFraming::OctetCounting;
    }
    if stored.as_ref().is_some_and(|stored| stored.url != sink.url || is_rerouted) {
        require_credentials_again(change, &sink)?;
    }
    for kind in SinkSecret::ALL {
        let Some(secret) = sent_secret(change, kind) else { continue };
        set_secret(cx, &name, &mut sink, kind, secret.expose().trim())?;
    }
    // Splunk checks no signatures.
    let needs_secret = destination.is_webhook
        && sink.format != SinkFormat::Splunk
        && !sink.secrets.contains_key(&SinkSecret::Signing);
    let generated = needs_secret.then(|| encode_secret(&cx.random.bytes()));
    if let Some(secret) = &generated {
        set_secret(cx, &name, &mut sink, SinkSecret::Signing, secret.expose())?;
    }
    check_options(&sink, &destination)?;
    if stored.as_deref() != Some(&sink) {
        cx.view.put(key::Sink(name), sink);
    }
    Ok((destination, generated))
}

fn existing_sink(
    change: &SetSink,
    cx: &mut Context<'_>,
    name: &SinkName,
) -> Result<Option<Arc<SinkV1>>, Refusal> {
    if !is_valid_name(name.as_str(), NAME_MAX) {
        return Err(Refusal::invalid("name", text!(error_must_1_name_max_letters, name_max = NAME_MAX)));
    }
    match (cx.view.get(&Key::Sink(name.clone())), change.new) {
        (Some(_), Some(true)) => {
            Err(Refusal::unusable(ErrorKind::Conflict, "name", text!(error_event_sink_name_already, name)))
        }
        (Some(Record::Sink(sink)), _) => Ok(Some(sink)),
        (_, Some(false)) => Err(not_found(name)),
        _ if sink_count(cx) < SINKS_MAX => Ok(None),
        _ => Err(Refusal::Conflict(text!(error_at_most_sinks_max, sinks_max = SINKS_MAX))),
    }
}

/// Sets the CA and the proxy. Returns true if either changes, because the URL may then lead to another server.
fn change_route(
    change: &SetSink,
    cx: &mut Context<'_>,
    name: &SinkName,
    sink: &mut SinkV1,
) -> Result<bool, Stop> {
    let previous = sink.clone();
    if let Some(pem) = change.ca_certificate.as_deref().map(str::trim) {
        // Browsers submit line breaks as CRLF.
        sink.ca_certificate = (!pem.is_empty()).then(|| pem.replace("\r\n", "\n").into());
    }
    if let Some(url) = &change.proxy {
        set_secret(cx, name, sink, SinkSecret::Proxy, url.expose().trim())?;
    }
    Ok(*sink != previous)
}

fn change_options(change: &SetSink, sink: &mut SinkV1, is_rerouted: bool) -> Result<(), Refusal> {
    // Like the other credentials, a secret in the URL is not kept for another server.
    let stored = if is_rerouted { "" } else { &*sink.url };
    let url = change.url.clone().unwrap_or_else(|| mask(&sink.url, Syntax::Endpoint));
    sink.url = unmask("url", url.trim(), stored, Syntax::Endpoint)?.into();
    sink.is_enabled = change.enabled.unwrap_or(sink.is_enabled);
    sink.format = change.format.unwrap_or(sink.format);
    sink.syslog.framing = change.framing.unwrap_or(sink.syslog.framing);
    sink.syslog.is_strict = change.strict_confirmation.unwrap_or(sink.syslog.is_strict);
    sink.batch_size = change.batch_size.unwrap_or(sink.batch_size);
    Ok(())
}

fn change_filter(change: &SetSink, cx: &mut Context<'_>, filter: &mut SinkFilterV1) -> Result<(), Refusal> {
    for (parameter, list) in [("types", &change.types), ("realms", &change.realms)] {
        if list.as_ref().is_some_and(|list| list.len() > FILTER_ENTRIES_MAX) {
            return Err(Refusal::invalid(
                parameter,
                text!(error_must_at_most_filter, filter_entries_max = FILTER_ENTRIES_MAX),
            ));
        }
    }
    if let Some(types) = &change.types {
        if let Some(unknown) = types.iter().find(|pattern| !is_known_pattern(pattern)) {
            let problem = text!(error_unknown_matches_no_event, unknown);
            return Err(Refusal::invalid("types", problem));
        }
        filter.types = types.iter().map(|pattern| pattern.to_ascii_lowercase().into()).collect();
    }
    if let Some(names) = &change.realms {
        let configuration = cx.view.configuration();
        let realms: Vec<_> = names.iter().map(|name| configuration.canonical_realm(name)).collect();
        for added in realms.iter().filter(|realm| !filter.realms.contains(realm)) {
            if cx.view.get(&Key::Realm(added.clone())).is_none() {
                return Err(Refusal::unusable(
                    ErrorKind::NotFound,
                    "realms",
                    text!(error_unknown_realm_added, added),
                ));
            }
        }
        filter.realms = realms;
    }
    Ok(())
}

/// Stored credentials are never sent to another server, or changing the URL would be a way to read them. This
/// includes the signing secret, because the new receiver could replay signed requests to the old one.
fn require_credentials_again(change: &SetSink, sink: &SinkV1) -> Result<(), Refusal> {
    match sink.secrets.keys().find(|kind| sent_secret(change, **kind).is_none()) {
        Some(kind) => Err(Refusal::invalid(kind.name(), text!(error_must_entered_again_or))),
        None => Ok(()),
    }
}

const fn sent_secret(change: &SetSink, kind: SinkSecret) -> Option<&SecretText> {
    match kind {
        SinkSecret::Signing => change.secret.as_ref(),
        SinkSecret::Authorization => change.authorization.as_ref(),
        SinkSecret::ClientCertificate => change.client_certificate.as_ref(),
        SinkSecret::Proxy => change.proxy.as_ref(),
    }
}

fn default_sink() -> SinkV1 {
    SinkV1 {
        url: Box::default(),
        is_enabled: true,
        format: SinkFormat::Json,
        syslog: SinkFraming::Auto.into(),
        batch_size: DEFAULT_BATCH_SIZE,
        filter: SinkFilterV1::default(),
        ca_certificate: None,
        secrets: BTreeMap::new(),
    }
}

/// Counts the sinks, including pending writes.
fn sink_count(cx: &mut Context<'_>) -> usize {
    let mut keys: BTreeSet<_> = cx.view.configuration().sinks.keys().cloned().map(key::Sink).collect();
    keys.extend(cx.view.written::<key::Sink>());
    keys.into_iter().filter(|key| cx.view.get(key).is_some()).count()
}

fn set_secret(
    cx: &mut Context<'_>,
    name: &SinkName,
    sink: &mut SinkV1,
    kind: SinkSecret,
    text: &str,
) -> Result<(), Stop> {
    if text.is_empty() {
        sink.secrets.remove(&kind);
        return Ok(());
    }
    let (is_valid, expected) = match kind {
        SinkSecret::Signing => (
            text.len() <= HEADER_BYTES_MAX && signing_key(text).is_some(),
            text!(error_must_whsec_followed_by),
        ),
        SinkSecret::Authorization => (
            text.len() <= HEADER_BYTES_MAX && text.bytes().all(|byte| matches!(byte, b' '..=b'~')),
            text!(error_must_one_line_at_most_4096),
        ),
        SinkSecret::ClientCertificate => {
            (has_certificate(text) && has_private_key(text), text!(error_must_certificate_and_private))
        }
        SinkSecret::Proxy => (is_proxy_url(text), text!(error_must_url_such_as)),
    };
    if !is_valid {
        return Err(Refusal::invalid(kind.name(), expected).into());
    }
    let (keyring, context) = (cx.facts.keyring, kind.encryption_context(name));
    let stored =
        sink.secrets.get(&kind).map(|sealed| keyring.open(Purpose::Sink, &context, sealed)).transpose()?;
    if !stored.is_some_and(|stored| constant_time_eq(&stored, text.as_bytes())) {
        sink.secrets.insert(kind, keyring.seal(Purpose::Sink, &context, text.as_bytes(), cx.random.bytes())?);
    }
    Ok(())
}

fn is_proxy_url(url: &str) -> bool {
    // An `@` in the tail shows that the credentials have ended the authority, and made the user name the host.
    url.len() <= HEADER_BYTES_MAX
        && proxy::is_plausible(url)
        && !Url::with_default_scheme(url, "http").tail.contains('@')
}

fn has_certificate(pem: &str) -> bool {
    pem.len() <= PEM_BYTES_MAX && pem.contains("-----BEGIN CERTIFICATE-----")
}

fn has_private_key(pem: &str) -> bool {
    pem.contains("PRIVATE KEY-----")
}

/// Rejects invalid options, and those that the destination would silently ignore.
fn check_options(sink: &SinkV1, destination: &Destination) -> Result<(), Refusal> {
    const SYSLOG_ONLY: &str = "can be changed only for syslog";
    const WEBHOOK_ONLY: &str = "applies only to webhooks";
    const TLS_ONLY: &str = "needs a tls:// or https:// URL";
    let &Destination { is_webhook, uses_tls, .. } = destination;
    let has = |kind| sink.secrets.contains_key(&kind);
    let is_ca_invalid =
        sink.ca_certificate.as_deref().is_some_and(|pem| !has_certificate(pem) || has_private_key(pem));
    let problems = [
        ("format", is_webhook && sink.format == SinkFormat::Cef, text!(error_must_json_or_splunk)),
        ("format", !is_webhook && sink.format == SinkFormat::Splunk, text!(error_must_json_or_cef)),
        ("framing", is_webhook && sink.syslog.framing != SinkFraming::OctetCounting, SYSLOG_ONLY.into()),
        ("strict_confirmation", is_webhook && sink.syslog.is_strict, text!(error_applies_only_syslog)),
        (
            "batch_size",
            !(1..=BATCH_SIZE_MAX).contains(&sink.batch_size),
            text!(error_must_between_1_and_1000),
        ),
        ("secret", !is_webhook && has(SinkSecret::Signing), WEBHOOK_ONLY.into()),
        ("authorization", !is_webhook && has(SinkSecret::Authorization), WEBHOOK_ONLY.into()),
        ("proxy", !is_webhook && has(SinkSecret::Proxy), WEBHOOK_ONLY.into()),
        ("client_certificate", !uses_tls && has(SinkSecret::ClientCertificate), TLS_ONLY.into()),
        ("ca_certificate", !uses_tls && sink.ca_certificate.is_some(), TLS_ONLY.into()),
        ("ca_certificate", is_ca_invalid, text!(error_must_in_pem_format)),
    ];
    match problems.into_iter().find(|(_, applies, _)| *applies) {
        Some((parameter, _, problem)) => Err(Refusal::invalid(parameter, problem)),
        None => Ok(()),
    }
}
