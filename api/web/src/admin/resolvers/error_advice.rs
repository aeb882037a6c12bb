//! Titles and troubleshooting advice for resolver errors.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::resolver::failure::FailureCause;

pub(super) const fn title(language: Language, cause: &FailureCause) -> &'static str {
    let (english, german) = match cause {
        FailureCause::EncryptionRequired => {
            ("The server requires encryption", "Der Server verlangt Verschlüsselung")
        }
        FailureCause::AnonymousBindRefused => {
            ("Anonymous bind is not allowed", "Anonymer Bind ist nicht erlaubt")
        }
        FailureCause::CredentialsRefused => ("Invalid credentials", "Ungültige Zugangsdaten"),
        FailureCause::CertificateNameMismatch(_) => {
            ("The certificate does not match the hostname", "Das Zertifikat passt nicht zum Hostnamen")
        }
        FailureCause::UnknownCertificateAuthority => {
            ("The certificate was issued by an unknown CA", "Das Zertifikat stammt von einer unbekannten CA")
        }
        FailureCause::CertificateExpired => (
            "The certificate has expired or is not yet valid",
            "Das Zertifikat ist abgelaufen oder noch nicht gültig",
        ),
        FailureCause::CertificateInvalid => ("Invalid certificate", "Ungültiges Zertifikat"),
        FailureCause::TlsFailed => ("TLS connection failed", "TLS-Fehler"),
        FailureCause::UnknownHost => ("Host not found", "Host nicht gefunden"),
        FailureCause::ConnectionRefused => ("Connection refused", "Verbindung abgelehnt"),
        FailureCause::NoResponse => ("Connection timed out", "Verbindungs-Timeout"),
        FailureCause::BaseDnNotFound => ("Base DN not found", "Basis-DN nicht gefunden"),
        FailureCause::DatabaseNotFound => ("Database not found", "Datenbank nicht gefunden"),
        FailureCause::TableNotFound => ("Table or column not found", "Tabelle oder Spalte nicht gefunden"),
        FailureCause::FileNotFound => {
            ("File not found on this node", "Datei auf diesem Knoten nicht gefunden")
        }
        FailureCause::PermissionDenied => {
            ("No permission to read the file", "Kein Lesezugriff auf die Datei")
        }
        FailureCause::NoUsableLine => ("The file contains no users", "Die Datei enthält keine Benutzer"),
        FailureCause::Other => ("The action failed", "Aktion fehlgeschlagen"),
    };
    language.say(english, german)
}

pub(super) fn advice(language: Language, cause: &FailureCause) -> String {
    if let FailureCause::CertificateNameMismatch(names) = cause
        && !names.is_empty()
    {
        let names = names.join(", ");
        return say!(
            language,
            "Connect using one of the hostnames in the certificate: {names}",
            "Verwenden Sie einen der Hostnamen aus dem Zertifikat: {names}"
        );
    }
    let (english, german) = general_advice(cause);
    language.say(english, german).to_owned()
}

const fn general_advice(cause: &FailureCause) -> (&'static str, &'static str) {
    match cause {
        FailureCause::EncryptionRequired => {
            ("Use ldaps:// or enable StartTLS.", "Verwenden Sie ldaps:// oder StartTLS.")
        }
        FailureCause::AnonymousBindRefused => (
            "Enter the bind DN and password of an account with read access.",
            "Geben Sie Bind-DN und Passwort eines Kontos mit Lesezugriff ein.",
        ),
        FailureCause::CredentialsRefused => (
            "Check the account and password. The account may also be locked or expired.",
            "Prüfen Sie Konto und Passwort. Das Konto kann auch gesperrt oder abgelaufen sein.",
        ),
        FailureCause::CertificateNameMismatch(_) => (
            "The certificate contains no hostnames. Issue one with the server’s hostname as a subject alternative name (SAN).",
            "Das Zertifikat enthält keinen Hostnamen. Stellen Sie eines mit dem Hostnamen als Subject Alternative Name (SAN) aus.",
        ),
        FailureCause::UnknownCertificateAuthority => (
            "Open “Encryption” and paste the CA certificate.",
            "Öffnen Sie „Verschlüsselung“ und fügen Sie das CA-Zertifikat ein.",
        ),
        FailureCause::CertificateExpired => (
            "Renew the server’s certificate. If it is still valid, check the system clocks.",
            "Erneuern Sie das Zertifikat des Servers. Falls es noch gültig ist, prüfen Sie die Systemzeit.",
        ),
        FailureCause::CertificateInvalid => (
            "The server needs its own server certificate, not a CA certificate.",
            "Der Server braucht ein eigenes Server-Zertifikat, kein CA-Zertifikat.",
        ),
        FailureCause::TlsFailed => (
            "Check the port. For LDAP, try prefixing the hostname with ldaps://. Without TLS, passwords are sent in plain text.",
            "Prüfen Sie den Port. Versuchen Sie bei LDAP ldaps:// vor dem Hostnamen. Ohne TLS werden Passwörter im Klartext übertragen.",
        ),
        FailureCause::UnknownHost => (
            "Check the hostname. The nodes may use a different DNS server than your computer.",
            "Prüfen Sie den Hostnamen. Die Knoten nutzen möglicherweise einen anderen DNS-Server als Ihr Computer.",
        ),
        FailureCause::ConnectionRefused => (
            "Check the hostname and port, and that the service is running.",
            "Prüfen Sie Hostname und Port und ob der Dienst läuft.",
        ),
        FailureCause::NoResponse => (
            "A firewall may be blocking traffic between the nodes and the server.",
            "Möglicherweise blockiert eine Firewall die Verbindung zwischen den Knoten und dem Server.",
        ),
        FailureCause::BaseDnNotFound => (
            "Check the base DN. It should look like dc=corp,dc=example.",
            "Prüfen Sie den Basis-DN, zum Beispiel dc=corp,dc=example.",
        ),
        FailureCause::DatabaseNotFound => (
            "Check the database name, and that the account has access to it.",
            "Prüfen Sie den Namen der Datenbank und ob das Konto darauf zugreifen darf.",
        ),
        FailureCause::TableNotFound => (
            "Check the table name and the column mapping under “Columns and limits”.",
            "Prüfen Sie den Namen der Tabelle und die Zuordnung unter „Spalten und Limits“.",
        ),
        FailureCause::FileNotFound => (
            "The file must exist at this path on every node. Alternatively, import the users.",
            "Die Datei muss auf jedem Knoten unter diesem Pfad liegen. Alternativ können Sie die Benutzer importieren.",
        ),
        FailureCause::PermissionDenied => (
            "Grant read access to the account that runs Tessera.",
            "Geben Sie dem Konto, unter dem Tessera läuft, Lesezugriff.",
        ),
        FailureCause::NoUsableLine => (
            "Each line must use the /etc/passwd format: login:hash:id:…",
            "Jede Zeile muss dem Format von /etc/passwd entsprechen: login:hash:id:…",
        ),
        FailureCause::Other => ("See the error message below.", "Details stehen in der folgenden Meldung."),
    }
}
