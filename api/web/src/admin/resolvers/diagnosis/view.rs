//! Titles and troubleshooting advice for resolver errors.

use tessera_api_http::language::Language;
use tessera_api_http::say;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ResolverProblem {
    InvalidCredentials,
    AnonymousBindDenied,
    /// The server or account changed, so the stored password must not be reused.
    PasswordRequired,
    UnknownCa,
    /// The certificate is only valid for these names.
    HostnameMismatch(Vec<String>),
    /// The certificate has expired or is not yet valid.
    Expired,
    Certificate,
    Encryption,
    UnknownHost,
    ConnectionRefused,
    Timeout,
    BaseDnNotFound,
    Database,
    /// The table or one of its columns is missing.
    Table,
    File,
    Unreadable,
    NoValidLines,
    Other,
}

impl ResolverProblem {
    pub(crate) fn advice(&self, language: Language) -> (&'static str, String) {
        let Advice { title, help } = match self {
            Self::HostnameMismatch(names) if !names.is_empty() => {
                let names = names.join(", ");
                let help = say!(
                    language,
                    "Connect using one of the hostnames in the certificate: {names}",
                    "Verwenden Sie einen der Hostnamen aus dem Zertifikat: {names}"
                );
                return (language.say(HOSTNAME_MISMATCH.title[0], HOSTNAME_MISMATCH.title[1]), help);
            }
            Self::HostnameMismatch(_) => HOSTNAME_MISMATCH,
            Self::InvalidCredentials => INVALID_CREDENTIALS,
            Self::AnonymousBindDenied => ANONYMOUS,
            Self::PasswordRequired => PASSWORD_REQUIRED,
            Self::UnknownCa => UNKNOWN_CA,
            Self::Expired => EXPIRED,
            Self::Certificate => CERTIFICATE,
            Self::Encryption => ENCRYPTION,
            Self::UnknownHost => UNKNOWN_HOST,
            Self::ConnectionRefused => REFUSED,
            Self::Timeout => TIMEOUT,
            Self::BaseDnNotFound => BASE_DN_NOT_FOUND,
            Self::Database => DATABASE,
            Self::Table => TABLE,
            Self::File => FILE,
            Self::Unreadable => UNREADABLE,
            Self::NoValidLines => NO_VALID_LINES,
            Self::Other => OTHER,
        };
        (language.say(title[0], title[1]), language.say(help[0], help[1]).to_owned())
    }
}

struct Advice {
    title: [&'static str; 2],
    help: [&'static str; 2],
}

const INVALID_CREDENTIALS: Advice = Advice {
    title: ["Invalid credentials", "Ungültige Zugangsdaten"],
    help: [
        "Check the account and password. The account may also be locked or expired.",
        "Prüfen Sie Konto und Passwort. Das Konto kann auch gesperrt oder abgelaufen sein.",
    ],
};
const ANONYMOUS: Advice = Advice {
    title: ["Anonymous bind is not allowed", "Anonymer Bind ist nicht erlaubt"],
    help: [
        "Enter the bind DN and password of an account with read access.",
        "Geben Sie Bind-DN und Passwort eines Kontos mit Lesezugriff ein.",
    ],
};
const PASSWORD_REQUIRED: Advice = Advice {
    title: ["Enter the password again", "Passwort erneut eingeben"],
    help: [
        "The server or account has changed, so the stored password is not reused. Enter it under “Service account”.",
        "Server oder Konto wurden geändert, daher wird das gespeicherte Passwort nicht verwendet. Geben Sie es \
         unter „Dienstkonto“ ein.",
    ],
};
const UNKNOWN_CA: Advice = Advice {
    title: ["The certificate was issued by an unknown CA", "Das Zertifikat stammt von einer unbekannten CA"],
    help: [
        "Open “Encryption” and paste the CA certificate.",
        "Öffnen Sie „Verschlüsselung“ und fügen Sie das CA-Zertifikat ein.",
    ],
};
const EXPIRED: Advice = Advice {
    title: [
        "The certificate has expired or is not yet valid",
        "Das Zertifikat ist abgelaufen oder noch nicht gültig",
    ],
    help: [
        "Renew the server’s certificate. If it is current, check the system clocks.",
        "Erneuern Sie das Zertifikat des Servers. Ist es aktuell, prüfen Sie die Systemzeit.",
    ],
};
const CERTIFICATE: Advice = Advice {
    title: ["Invalid certificate", "Ungültiges Zertifikat"],
    help: [
        "The server needs its own server certificate, not a CA certificate.",
        "Der Server braucht ein eigenes Server-Zertifikat, kein CA-Zertifikat.",
    ],
};
const ENCRYPTION: Advice = Advice {
    title: ["TLS connection failed", "TLS-Fehler"],
    help: [
        "Try prefixing the hostname with ldaps://. Without TLS, passwords are sent in plain text.",
        "Versuchen Sie ldaps:// vor dem Hostnamen. Ohne TLS werden Passwörter im Klartext übertragen.",
    ],
};
const UNKNOWN_HOST: Advice = Advice {
    title: ["Host not found", "Host nicht gefunden"],
    help: [
        "Check the hostname. The nodes may use a different DNS server than your computer.",
        "Prüfen Sie den Hostnamen. Die Knoten nutzen möglicherweise einen anderen DNS-Server als Ihr Computer.",
    ],
};
const REFUSED: Advice = Advice {
    title: ["Connection refused", "Verbindung abgelehnt"],
    help: [
        "Check the hostname and port, and that the service is running.",
        "Prüfen Sie Hostname und Port und ob der Dienst läuft.",
    ],
};
const TIMEOUT: Advice = Advice {
    title: ["Connection timed out", "Timeout der Verbindung"],
    help: [
        "A firewall may be blocking traffic between the nodes and the server.",
        "Möglicherweise blockiert eine Firewall die Verbindung zwischen den Knoten und dem Server.",
    ],
};
const BASE_DN_NOT_FOUND: Advice = Advice {
    title: ["Base DN not found", "Basis-DN nicht gefunden"],
    help: [
        "Check the base DN. It should look like dc=corp,dc=example.",
        "Prüfen Sie den Basis-DN, zum Beispiel dc=corp,dc=example.",
    ],
};
const DATABASE: Advice = Advice {
    title: ["Database not found", "Datenbank nicht gefunden"],
    help: [
        "Check the database name, and that the account has access to it.",
        "Prüfen Sie den Namen der Datenbank und ob das Konto darauf zugreifen darf.",
    ],
};
const TABLE: Advice = Advice {
    title: ["Table or column not found", "Tabelle oder Spalte nicht gefunden"],
    help: [
        "Check the table name and the column mapping under “Columns and limits”.",
        "Prüfen Sie den Namen der Tabelle und die Zuordnung unter „Spalten und Limits“.",
    ],
};
const FILE: Advice = Advice {
    title: ["File not found on this node", "Datei auf diesem Knoten nicht gefunden"],
    help: [
        "The file must exist at this path on every node. Alternatively, import the users.",
        "Die Datei muss auf jedem Knoten unter diesem Pfad liegen. Alternativ können Sie die Benutzer importieren.",
    ],
};
const UNREADABLE: Advice = Advice {
    title: ["No permission to read the file", "Kein Lesezugriff auf die Datei"],
    help: [
        "Grant read access to the account that runs Tessera.",
        "Geben Sie dem Konto, unter dem Tessera läuft, Lesezugriff.",
    ],
};
const NO_VALID_LINES: Advice = Advice {
    title: ["The file contains no users", "Die Datei enthält keine Benutzer"],
    help: [
        "Each line must use the /etc/passwd format: login:hash:id:…",
        "Jede Zeile muss dem Format von /etc/passwd folgen: login:hash:id:…",
    ],
};
const HOSTNAME_MISMATCH: Advice = Advice {
    title: ["The certificate does not match the hostname", "Das Zertifikat passt nicht zum Hostnamen"],
    help: [
        "The certificate contains no hostnames. Issue one with the server’s hostname as a subject alternative name \
         (SAN).",
        "Das Zertifikat enthält keinen Hostnamen. Stellen Sie eines mit dem Hostnamen als Subject Alternative Name \
         (SAN) aus.",
    ],
};
const OTHER: Advice = Advice {
    title: ["The action failed", "Aktion fehlgeschlagen"],
    help: ["See the error message below.", "Details stehen in der folgenden Meldung."],
};
