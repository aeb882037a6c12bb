//! What is wrong with a user store, and what helps.

use tessera_api_http::language::Language;
use tessera_api_http::say;

/// Why a user store does not give its people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ResolverProblem {
    /// Account or password are refused.
    Account,
    /// It wants an account.
    Anonymous,
    /// The stored password would go to another server or account.
    PasswordAgain,
    /// The certificate is from an authority that the nodes do not know.
    Authority,
    /// The certificate is for these names.
    OtherName(Vec<String>),
    /// The certificate is too old, or too new.
    Expired,
    /// The certificate is not accepted for another reason.
    Certificate,
    /// It cannot encrypt.
    Encryption,
    /// There is no such name.
    UnknownHost,
    /// Nobody listens there.
    Refused,
    /// No answer comes.
    Silent,
    /// There is no such place in the directory.
    Base,
    /// There is no such database.
    Database,
    /// There is no such table, or it lacks columns.
    Table,
    /// There is no such file.
    File,
    /// The file may not be read.
    Unreadable,
    /// The file has no line in the format.
    Lines,
    /// Something else.
    Other,
}

impl ResolverProblem {
    /// What is wrong, and what helps.
    pub(crate) fn words(&self, language: Language) -> (&'static str, String) {
        let Advice { title, help } = match self {
            Self::OtherName(names) if !names.is_empty() => {
                let names = names.join(", ");
                let help = say!(
                    language,
                    "Use a name that it has as the address of the server: {names}",
                    "Verwenden Sie einen Namen, den es hat, als Adresse des Servers: {names}"
                );
                return (language.say(NAMELESS.title[0], NAMELESS.title[1]), help);
            }
            Self::OtherName(_) => NAMELESS,
            Self::Account => ACCOUNT,
            Self::Anonymous => ANONYMOUS,
            Self::PasswordAgain => PASSWORD_AGAIN,
            Self::Authority => AUTHORITY,
            Self::Expired => EXPIRED,
            Self::Certificate => CERTIFICATE,
            Self::Encryption => ENCRYPTION,
            Self::UnknownHost => UNKNOWN_HOST,
            Self::Refused => REFUSED,
            Self::Silent => SILENT,
            Self::Base => BASE,
            Self::Database => DATABASE,
            Self::Table => TABLE,
            Self::File => FILE,
            Self::Unreadable => UNREADABLE,
            Self::Lines => LINES,
            Self::Other => OTHER,
        };
        (language.say(title[0], title[1]), language.say(help[0], help[1]).to_owned())
    }
}

/// What is wrong, and what helps, in English and German.
struct Advice {
    title: [&'static str; 2],
    help: [&'static str; 2],
}

const ACCOUNT: Advice = Advice {
    title: ["Account or password is not right", "Konto oder Passwort stimmen nicht"],
    help: [
        "Type both again. The account may also be locked or expired.",
        "Geben Sie beide noch einmal ein. Das Konto kann auch gesperrt oder abgelaufen sein.",
    ],
};
const ANONYMOUS: Advice = Advice {
    title: ["It answers nobody without an account", "Ohne Konto antwortet es niemandem"],
    help: [
        "Name an account that may read there, and its password.",
        "Nennen Sie ein Konto, das dort lesen darf, und sein Passwort.",
    ],
};
const PASSWORD_AGAIN: Advice = Advice {
    title: ["The password is needed again", "Das Passwort wird noch einmal gebraucht"],
    help: [
        "It would go to another server or account than before. Type it below “Account”.",
        "Es ginge an einen anderen Server oder ein anderes Konto als bisher. Geben Sie es unter „Konto“ ein.",
    ],
};
const AUTHORITY: Advice = Advice {
    title: [
        "Nobody here knows who issued its certificate",
        "Niemand hier kennt den Aussteller des Zertifikats",
    ],
    help: [
        "Open “Encryption” and paste the certificate of that authority.",
        "Öffnen Sie „Verschlüsselung“ und fügen Sie das Zertifikat dieser Stelle ein.",
    ],
};
const EXPIRED: Advice = Advice {
    title: ["The certificate is not valid today", "Das Zertifikat gilt heute nicht"],
    help: [
        "The server needs a new one. If it has one, compare the clocks.",
        "Der Server braucht ein neues. Falls er eines hat, vergleichen Sie die Uhren.",
    ],
};
const CERTIFICATE: Advice = Advice {
    title: ["The certificate is not accepted", "Das Zertifikat wird nicht angenommen"],
    help: [
        "The server needs one that is issued to it and is no authority itself.",
        "Der Server braucht eines, das auf ihn ausgestellt und selbst keine Zertifizierungsstelle ist.",
    ],
};
const ENCRYPTION: Advice = Advice {
    title: ["It cannot encrypt the connection", "Es kann die Verbindung nicht verschlüsseln"],
    help: [
        "Try ldaps:// in front of its name. Without encryption, passwords can be read on the way.",
        "Versuchen Sie ldaps:// vor dem Namen. Ohne Verschlüsselung lassen sich Passwörter unterwegs mitlesen.",
    ],
};
const UNKNOWN_HOST: Advice = Advice {
    title: ["There is no server of this name", "Einen Server dieses Namens gibt es nicht"],
    help: [
        "Compare the name. The nodes may also ask another name server than you.",
        "Vergleichen Sie den Namen. Vielleicht fragen die Knoten auch einen anderen Nameserver als Sie.",
    ],
};
const REFUSED: Advice = Advice {
    title: ["Nobody listens at this address", "An dieser Adresse hört niemand zu"],
    help: [
        "Compare server and port, and look whether the service runs.",
        "Vergleichen Sie Server und Port und sehen Sie nach, ob der Dienst läuft.",
    ],
};
const SILENT: Advice = Advice {
    title: ["No answer comes", "Es kommt keine Antwort"],
    help: [
        "Most often there is a firewall between the nodes and the server.",
        "Meist steht eine Firewall zwischen den Knoten und dem Server.",
    ],
};
const BASE: Advice = Advice {
    title: ["There is no such place in the directory", "Diese Stelle gibt es im Verzeichnis nicht"],
    help: [
        "Correct where in it the people are, such as dc=corp,dc=example.",
        "Berichtigen Sie, wo darin die Personen sind, zum Beispiel dc=corp,dc=example.",
    ],
};
const DATABASE: Advice = Advice {
    title: ["There is no such database", "Diese Datenbank gibt es nicht"],
    help: [
        "Compare its name. The account may also lack the right to open it.",
        "Vergleichen Sie den Namen. Vielleicht darf das Konto sie auch nicht öffnen.",
    ],
};
const TABLE: Advice = Advice {
    title: ["The table does not fit", "Die Tabelle passt nicht"],
    help: [
        "Compare the name of the table, and the columns under “Columns and limits”.",
        "Vergleichen Sie den Namen der Tabelle und die Spalten unter „Spalten und Grenzen“.",
    ],
};
const FILE: Advice = Advice {
    title: ["There is no such file on this node", "Diese Datei gibt es auf diesem Knoten nicht"],
    help: [
        "It has to be on every node under this name. Or import the people, then no node needs it.",
        "Sie muss auf jedem Knoten unter diesem Namen liegen. Oder importieren Sie die Personen, dann braucht sie kein Knoten.",
    ],
};
const UNREADABLE: Advice = Advice {
    title: ["The service may not read this file", "Der Dienst darf diese Datei nicht lesen"],
    help: [
        "Give the account that Tessera runs as the right to read it.",
        "Geben Sie dem Konto, unter dem Tessera läuft, das Recht dazu.",
    ],
};
const LINES: Advice = Advice {
    title: ["There is nobody in this file", "In dieser Datei ist niemand"],
    help: [
        "Its lines have to look like those of /etc/passwd: login:hash:id:…",
        "Ihre Zeilen müssen aussehen wie die von /etc/passwd: login:hash:id:…",
    ],
};
const NAMELESS: Advice = Advice {
    title: ["The certificate is for another name", "Das Zertifikat gilt für einen anderen Namen"],
    help: [
        "It names no server at all. Give the server a certificate with its name among the alternative names.",
        "Es nennt gar keinen Server. Geben Sie dem Server ein Zertifikat mit seinem Namen unter den alternativen Namen.",
    ],
};
const OTHER: Advice = Advice {
    title: ["That did not work", "Das ging nicht"],
    help: ["Below is what was said about it.", "Darunter steht, was dazu gesagt wurde."],
};
