//! Messages for problems with a member or its copy of the data. The cluster status and the cluster page show them too.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::MemberProblem;

use super::{AffectedObject, Description, names};

pub(super) fn describe(language: Language, node: u64, problem: &MemberProblem) -> Description {
    let command = match problem {
        MemberProblem::Quarantined => Some(format!("sudo tessera setup token --replace {node}")),
        MemberProblem::Diverged => Some("tessera cluster compare".to_owned()),
        MemberProblem::Behind
        | MemberProblem::RolledBack
        | MemberProblem::AddressUnconfirmed(_)
        | MemberProblem::CannotRestart(_)
        | MemberProblem::HttpsFiles(_)
        | MemberProblem::Cloned(_) => None,
    };
    let (message, fix) = (message(language, node, problem), fix(language, problem).to_owned());
    Description { object: AffectedObject::Node, names: names(&[node]), message, fix, command }
}

fn message(language: Language, node: u64, problem: &MemberProblem) -> String {
    match problem {
        MemberProblem::Quarantined => say!(
            language,
            "Node {node} is quarantined and serves no requests, because its data differed from the majority's.",
            "Knoten {node} ist in Quarantäne und bearbeitet keine Anfragen, weil seine Daten von der Mehrheit abwichen."
        ),
        MemberProblem::Diverged => say!(
            language,
            "The data of node {node} differs from another node's, and it still serves requests.",
            "Die Daten von Knoten {node} weichen von denen eines anderen ab, und er bearbeitet weiter Anfragen."
        ),
        MemberProblem::Behind => say!(
            language,
            "Node {node} has not caught up with the leader, so it adds no fault tolerance.",
            "Knoten {node} ist gegenüber dem Leader im Rückstand und bietet daher keine Redundanz."
        ),
        MemberProblem::RolledBack => say!(
            language,
            "Node {node} lost writes that it had acknowledged: its data directory was rolled back, or its disk ignores fsync.",
            "Knoten {node} hat bestätigte Änderungen verloren: Sein Datenverzeichnis wurde zurückgesetzt, oder seine \
             Festplatte ignoriert fsync."
        ),
        MemberProblem::CannotRestart(cause) => say!(
            language,
            "Node {node} could not restart: {cause}.",
            "Knoten {node} könnte nicht neu starten: {cause}."
        ),
        MemberProblem::HttpsFiles(cause) => say!(
            language,
            "Node {node} cannot use its HTTPS certificate files, so clients will not trust it after a restart: {cause}.",
            "Knoten {node} kann seine HTTPS-Zertifikatsdateien nicht verwenden, daher vertrauen ihm Clients nach einem Neustart nicht: {cause}."
        ),
        MemberProblem::Cloned(addresses) => say!(
            language,
            "Two machines have answered as node {node} in the last minute: {addresses}.",
            "In der letzten Minute haben zwei Maschinen als Knoten {node} geantwortet: {addresses}."
        ),
        MemberProblem::AddressUnconfirmed(address) => say!(
            language,
            "Node {node} advertises {address}, but the leader has not reached it there.",
            "Knoten {node} meldet die Adresse {address}, aber der Leader hat ihn dort nicht erreicht."
        ),
    }
}

const fn fix(language: Language, problem: &MemberProblem) -> &'static str {
    match problem {
        MemberProblem::Quarantined => language.say(
            "Check its hardware and replace the node. Keep its data directory for analysis.",
            "Prüfen Sie die Hardware und ersetzen Sie den Knoten. Bewahren Sie sein Datenverzeichnis zur Analyse auf.",
        ),
        MemberProblem::Diverged => language.say(
            "Find the node that differs from the rest, stop it and replace it. Keep its data directory for analysis.",
            "Stoppen und ersetzen Sie den Knoten, der von allen anderen abweicht. Bewahren Sie sein Datenverzeichnis \
             zur Analyse auf.",
        ),
        MemberProblem::Behind => language.say(
            "If this persists, check its disk and the network from the leader.",
            "Falls das anhält, prüfen Sie seine Festplatte und die Netzwerkverbindung vom Leader.",
        ),
        MemberProblem::RolledBack => language.say(
            "The leader sends the writes again. Check the disk, and never restore a node from a copy or a VM snapshot.",
            "Der Leader sendet die Änderungen erneut. Prüfen Sie die Festplatte, und stellen Sie Knoten nie aus einer \
             Kopie oder einem VM-Snapshot wieder her.",
        ),
        MemberProblem::CannotRestart(_) => language.say(
            "Repair the file before you restart any node. `tessera server --check-config` checks it, if run as the service's user.",
            "Reparieren Sie die Datei, bevor Sie einen Knoten neu starten. `tessera server --check-config` prüft sie, als Dienstbenutzer ausgeführt.",
        ),
        MemberProblem::HttpsFiles(_) => language.say(
            "Install a valid certificate and its key, with owner `tessera` and mode 0600. With certbot, use the manual's deploy hook.",
            "Installieren Sie ein gültiges Zertifikat und seinen Schlüssel mit Besitzer `tessera` und Modus 0600. Nutzen Sie mit certbot den Deploy-Hook des Handbuchs.",
        ),
        MemberProblem::Cloned(_) => language.say(
            "Turn the copy off and wipe it. It can be either machine, because it takes over while the original is down. A new machine must join with its own ID.",
            "Schalten Sie die Kopie ab und löschen Sie ihre Daten. Sie kann jede der beiden sein, denn sie übernimmt, wenn das Original ausfällt. Eine neue Maschine muss mit eigener ID beitreten.",
        ),
        MemberProblem::AddressUnconfirmed(_) => language.say(
            "Check cluster.advertise on that node, DNS and the firewall.",
            "Prüfen Sie cluster.advertise auf diesem Knoten, DNS und die Firewall.",
        ),
    }
}
