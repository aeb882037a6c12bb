//! German labels and help for the resolver and provider fields. The English texts are in [`tessera_core::configuration::fields`].

use tessera_api_http::language::Language;
use tessera_core::configuration::fields::Field;
use tessera_core::message::provider_class::ProviderClass;

/// Field keys, German label and German help text.
type Translation = (&'static [&'static str], &'static str, &'static str);

const CA_HELP: &str = "PEM-Format. Leer lassen, um die CAs der Knoten zu verwenden.";

const RESOLVER_TRANSLATIONS: &[Translation] = &[
    (&["fileName"], "Dateipfad", "Muss auf jedem Knoten gleich sein, etwa /etc/tessera/users"),
    (&["content"], "Dateiinhalt", "Wird im Cluster gespeichert und statt der Datei verwendet."),
    (&["LDAPURI"], "Server", "Durch Kommas getrennte URIs, etwa ldaps://dc1.example.com"),
    (&["LDAPBASE"], "Basis-DN", "Zum Beispiel dc=example,dc=com"),
    (&["BINDDN"], "Bind-DN", "Das Dienstkonto. Für anonymen Bind leer lassen."),
    (&["BINDPW"], "Bind-Passwort", ""),
    (&["LOGINNAMEATTRIBUTE"], "Attribut für den Benutzernamen", "Zum Beispiel uid oder sAMAccountName"),
    (&["LDAPFILTER"], "Benutzerfilter", "Findet einen Benutzer; %s steht für den Benutzernamen."),
    (&["LDAPSEARCHFILTER"], "Suchfilter", "Trifft auf alle Benutzer zu."),
    (&["USERINFO"], "Attribut-Zuordnung", "Ordnet Benutzerfeldern LDAP-Attribute zu."),
    (&["UIDTYPE"], "Attribut für die eindeutige ID", "Darf sich nie ändern, etwa entryUUID oder objectGUID."),
    (&["EnforceTLS"], "STARTTLS verwenden", ""),
    (&["only_trusted_certs"], "Server-Zertifikat prüfen", ""),
    (&["CACERTIFICATE"], "CA-Zertifikat", CA_HELP),
    (&["NOREFERRALS"], "Referrals ignorieren", ""),
    (&["PROXY"], "Server ist ein Proxy für Active Directory", ""),
    (&["TIMEOUT"], "Timeout", "In Sekunden."),
    (&["SIZELIMIT", "Limit"], "Maximale Trefferzahl", "0 bedeutet unbegrenzt."),
    (&["Driver"], "Datenbanktyp", ""),
    (&["Server"], "Server", "Zum Beispiel db.example.com oder db.example.com:5433"),
    (&["Port"], "Port", ""),
    (&["Database"], "Datenbank", "Bei SQLite der Dateipfad auf jedem Knoten"),
    (&["User"], "Benutzername", ""),
    (&["Password"], "Passwort", ""),
    (&["conParams"], "Verbindungsoptionen", "Zum Beispiel sslmode=disable für einen Server ohne TLS"),
    (&["Connect"], "Verbindungs-URL", "Ersetzt die einzelnen Felder. Darf das Passwort nicht enthalten."),
    (&["Table"], "Tabelle oder View der Benutzer", ""),
    (&["Map"], "Spalten-Zuordnung", "Ordnet Benutzerfeldern Spalten zu; userid und username sind Pflicht."),
    (&["Where"], "WHERE-Bedingung", "Eine SQL-Bedingung wie active = 1"),
    (&["Encoding"], "Zeichenkodierung", ""),
    (&["URL"], "Basis-URL", "Zum Beispiel https://id.example.com/scim/v2"),
    (&["USERNAME"], "Benutzername", "Für HTTP Basic. Bei einem Bearer-Token leer lassen."),
    (&["SECRET"], "Bearer-Token oder Passwort", ""),
    (
        &["CHECK_PASSWORDS"],
        "Passwörter der Benutzer prüfen",
        "Der Server muss das unterstützen. Andernfalls nutzen Benutzer Einladungslinks und eine Token-PIN.",
    ),
    (
        &["INCLUDE_GUESTS"],
        "Gäste einbeziehen",
        "Andernfalls fehlen Gäste in Listen und Masseneinladungen und können sich nicht anmelden.",
    ),
    (&["GROUP_LOOKUP"], "Gruppensuche", ""),
    (&["GROUP_NAMES"], "Gruppennamen", "Namen für Richtlinien anstelle der Anzeigenamen: vpn = Gruppen-ID"),
    (&["ATTRIBUTES"], "Attribut-Zuordnung", "Ergänzt oder ersetzt Felder, etwa description = displayName"),
    (&["PROXY_URL"], "Proxy", "Zum Beispiel http://proxy.example.com:3128"),
    (
        &["PROXY_CREDENTIALS"],
        "Proxy-Zugangsdaten",
        "Als Benutzer:Passwort. Gespeicherte Daten bleiben erhalten, bis Sie den Proxy ändern.",
    ),
    (&["TENANT"], "Verzeichnis-ID (Mandant)", "Steht in der Übersicht der App-Registrierung."),
    (&["DOMAIN"], "Standarddomäne", "Optional. Damit kann sich anna@example.com als anna anmelden."),
    (
        &["CLIENT_ID"],
        "Anwendungs-ID (Client)",
        "Benötigt die Anwendungsberechtigungen User.Read.All und GroupMember.Read.All.",
    ),
    (&["CLIENT_SECRET"], "Geheimer Clientschlüssel", ""),
    (&["GRAPH_URL"], "URL von Microsoft Graph", ""),
    (&["LOGIN_URL"], "Anmelde-URL", ""),
];

const PROVIDER: &[Translation] = &[
    (&["URL"], "Gateway-URL", "Zum Beispiel https://sms.example.com/send"),
    (&["USERNAME", "mailuser", "SMTP_USER"], "Benutzername", "Leer lassen, wenn keine Anmeldung nötig ist"),
    (&["PASSWORD", "mailpassword", "password", "SMTP_PASSWORD"], "Passwort", ""),
    (&["HEADERS"], "Header", ""),
    (&["PROXY", "proxy"], "Proxy", ""),
    (
        &["DEFAULT_COUNTRY_CODE"],
        "Standard-Ländervorwahl",
        "Wandelt nationale Nummern in internationale um. Zum Beispiel +49",
    ),
    (&["MSISDN"], "Nummern ohne Leer- und Sonderzeichen senden", ""),
    (&["SUPPRESS_PREFIX"], "Zu entfernende Vorwahl", "Zum Beispiel +49"),
    (&["SERVER_CERTIFICATE", "server_certificate"], "CA-Zertifikat", CA_HELP),
    (&["SMS_PHONENUMBER_KEY"], "Parameter für die Nummer", ""),
    (&["SMS_TEXT_KEY"], "Parameter für den Text", ""),
    (
        &["RETURN_SUCCESS"],
        "Antwort-Präfix bei Erfolg",
        "Ohne Angabe gilt jede Antwort mit Status 2xx als Erfolg.",
    ),
    (&["RETURN_FAIL"], "Antwort-Präfix bei Fehler", ""),
    (&["RETURN_SUCCESS_REGEX"], "Regex für Erfolg", ""),
    (&["RETURN_FAIL_REGEX"], "Regex für Fehler", ""),
    (&["PARAMETER"], "Weitere Parameter", ""),
    (&["HTTP_Method"], "HTTP-Methode", ""),
    (&["AUTH_TYPE", "AUTHENTICATION"], "Authentifizierung", ""),
    (&["PAYLOAD"], "JSON-Payload", "<phone> und <message> stehen für die Nummer und den Text."),
    (&["TIMEOUT"], "Timeout (Sekunden)", "Etwa 5, oder 3,30 für Verbindung und Antwort getrennt"),
    (&["mailserver", "SMTP_SERVER"], "Mailserver", "Zum Beispiel mail.example.com"),
    (&["encryption"], "Verschlüsselung", ""),
    (&["mailsender", "EMAIL_FROM"], "Absender", ""),
    (&["mailto"], "E-Mail-Adresse des Gateways", "<phone> steht für die Nummer: <phone>@sms.example.com"),
    (&["subject"], "Betreff", ""),
    (&["body"], "Text", "<otp> steht für die ganze Nachricht."),
    (&["mailserver_port", "port"], "Port", ""),
    (&["server"], "SMSC-Host", "Zum Beispiel smsc.example.com"),
    (&["system_id"], "System-ID", ""),
    (&["source_addr"], "Absender", "Eine Nummer oder ein Name, den der Betreiber erlaubt"),
    (&["system_type"], "Systemtyp", ""),
    (&["source_addr_ton"], "Typ der Absendernummer", "1: international, 5: alphanumerisch"),
    (&["source_addr_npi"], "Nummernplan des Absenders", ""),
    (&["dest_addr_ton"], "Typ der Empfängernummer", ""),
    (&["dest_addr_npi"], "Nummernplan des Empfängers", ""),
    (&["target_encoding"], "Zeichenkodierung", ""),
    (
        &["CONFIGFILE"],
        "Konfiguration von gnokii",
        "Jeder Knoten, der Anmeldungen annimmt, braucht diese Datei und ein Modem.",
    ),
    (&["SMSC"], "Nummer der SMS-Zentrale", "Standard: die Nummer auf der SIM-Karte"),
    (&["file"], "Datei", "Enthält die letzte Nachricht. Nur für Tests geeignet."),
    (&["here"], "Verzeichnis", "Standard: das Verzeichnis des Knotens"),
    (&["EMAIL_SUBJECT"], "Betreff", "Gilt, sofern keine Richtlinie den Betreff festlegt"),
    (&["use_ssl"], "TLS verwenden", ""),
    (&["SMTP_PORT"], "Port", "Standard: 587 mit STARTTLS, 465 mit TLS, sonst 25"),
    (&["TEMPLATE"], "Vorlage", "Eine vollständige E-Mail mit ${otp} oder file://otp.eml."),
    (&["HELLO_NAME"], "EHLO-Name", "Standard: der Hostname"),
    (&["server_url"], "URL des Sprachdienstes", ""),
    (&["twilioConfig.accountSid"], "Account SID bei Twilio", ""),
    (&["twilioConfig.authToken"], "Auth Token bei Twilio", ""),
    (&["twilioConfig.callerNumber"], "Absendernummer", ""),
    (&["twilioConfig.voice"], "Stimme", "Standard: alice"),
    (&["push_url"], "URL des Push-Dienstes", ""),
    (
        &["access_certificate", "CLIENT_CERTIFICATE_FILE"],
        "Client-Zertifikat und Schlüssel",
        "PEM-Text oder Pfad einer PEM-Datei auf jedem Knoten. Nur nötig, wenn der Server es verlangt.",
    ),
    (
        &["MAX_CONNECTIONS"],
        "Gleichzeitige Verbindungen pro Knoten",
        "Weitere Nachrichten warten auf eine freie Verbindung.",
    ),
    (
        &["BACKGROUND_PER_MINUTE"],
        "Einladungen und Hinweise pro Minute",
        "Lassen Sie Reserve für Codes. Wenn leer: 15 für smtp.office365.com, sonst 0 (unbegrenzt).",
    ),
    (
        &["BACKGROUND_PER_DAY"],
        "Einladungen und Hinweise pro Tag",
        "Lassen Sie Reserve für Codes. Wenn leer: 6000 für smtp.office365.com, sonst 0 (unbegrenzt).",
    ),
    (
        &["OAUTH_URL"],
        "OAuth-Token-Endpunkt",
        "Für die Anmeldung mit OAuth statt Passwort, wie Microsoft 365 sie verlangt",
    ),
    (&["OAUTH_CLIENT_ID"], "OAuth-Client-ID", ""),
    (&["OAUTH_CLIENT_SECRET"], "OAuth-Client-Secret", ""),
    (&["OAUTH_SCOPE"], "OAuth-Scope", ""),
    (&["OAUTH_PROXY"], "Proxy für den OAuth-Token-Endpunkt", ""),
    (&["API_URL"], "Basis-URL der API", ""),
    (&["ACCOUNT_SID"], "Account SID", ""),
    (&["AUTH_TOKEN"], "Auth Token", ""),
    (&["KEY_SID"], "SID des API-Schlüssels", "Geben Sie dann dessen Secret als Auth Token ein."),
    (&["KEY"], "API-Schlüssel", ""),
    (&["SECRET"], "API-Secret", ""),
    (&["FROM"], "Absender", "Eine Rufnummer oder Absenderkennung Ihres Kontos"),
];

/// Keys that have a different meaning for a REST gateway.
const REST_SMS: &[Translation] = &[
    (&["SMS_PHONENUMBER_KEY"], "Pfad zur Nummer", "Zum Beispiel to oder messages[0].to"),
    (&["SMS_TEXT_KEY"], "Pfad zum Text", "Zum Beispiel text oder messages[0].text"),
];

/// Returns the label and help text for a resolver field.
pub(crate) fn resolver(language: Language, field: &Field) -> (&'static str, &'static str) {
    translate(language, field, find(RESOLVER_TRANSLATIONS, field))
}

/// Returns the label and help text for a provider field.
pub(crate) fn provider_field_texts(
    language: Language,
    class: ProviderClass,
    field: &Field,
) -> (&'static str, &'static str) {
    let class_override = find(REST_SMS, field).filter(|_| class == ProviderClass::RestSms);
    translate(language, field, class_override.or_else(|| find(PROVIDER, field)))
}

fn find(table: &[Translation], field: &Field) -> Option<Translation> {
    table.iter().copied().find(|(keys, ..)| keys.contains(&field.key))
}

fn translate(language: Language, field: &Field, german: Option<Translation>) -> (&'static str, &'static str) {
    let Some((_, label, help)) = german else { return (field.label, field.help) };
    (language.say(field.label, label), language.say(field.help, help))
}

#[cfg(test)]
mod tests {
    use tessera_core::configuration::fields::{self, Role};
    use tessera_core::record::ResolverKind::{Entra, Ldap, Passwd, Scim, Sql};

    use super::*;

    #[test]
    fn every_field_is_translated() {
        for field in [Passwd, Ldap, Sql, Scim, Entra].into_iter().flat_map(fields::resolver::fields) {
            assert!(find(RESOLVER_TRANSLATIONS, field).is_some(), "{}", field.key);
        }
        for field in ProviderClass::all().flat_map(fields::provider::fields) {
            let is_in_encryption_menu = matches!(field.role, Some(Role::StartTls | Role::ImplicitTls));
            assert!(is_in_encryption_menu || find(PROVIDER, field).is_some(), "{}", field.key);
            let has_german_help = find(PROVIDER, field).is_some_and(|(.., help)| !help.is_empty());
            assert!(!has_german_help || !field.help.is_empty(), "{} has no English help", field.key);
        }
    }
}
