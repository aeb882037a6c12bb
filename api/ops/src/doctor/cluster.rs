//! Messages for findings about nodes and backups.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::{BACKUP_AGE_HOURS_MAX, Certificate};
use tessera_core::time::UnixMillis;

use super::{AffectedObject, Description, names};
use crate::cluster::node_list;

fn node_finding(nodes: &[u64], message: String, fix: &str) -> Description {
    Description {
        object: AffectedObject::Node,
        names: names(nodes),
        message,
        fix: fix.to_owned(),
        command: None,
    }
}

pub(crate) fn describe_plain_http(language: Language, nodes: &[u64]) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "Clients reach {node_names} over plain HTTP, which exposes passwords, OTPs and sessions.",
        "Clients erreichen {node_names} über unverschlüsseltes HTTP; Passwörter, OTPs und Sitzungen sind mitlesbar."
    );
    let fix = language.say(
        "Set http.certificate_file and http.private_key_file, or put a TLS proxy in front; then restart each node with an \
         https:// address in http.url.",
        "Setzen Sie http.certificate_file und http.private_key_file, oder schalten Sie einen TLS-Proxy davor; starten Sie \
         dann jeden Knoten mit einer https://-Adresse in http.url neu.",
    );
    node_finding(nodes, message, fix)
}

pub(crate) fn certificate_finding(
    language: Language,
    certificate: Certificate,
    nodes: &[u64],
    expires_at: UnixMillis,
    has_expired: bool,
) -> Description {
    let (kind, fix) = match certificate {
        Certificate::Ca => (
            language.say("CA certificate", "CA-Zertifikat"),
            language.say(
                "Issue a new CA with `tessera cert ca`, and restart all nodes with it. After a manual setup, they also \
                 need new node certificates.",
                "Erzeugen Sie mit `tessera cert ca` eine neue CA, und starten Sie alle Knoten damit neu. Nach einer \
                 manuellen Einrichtung brauchen sie auch neue Knotenzertifikate.",
            ),
        ),
        Certificate::Node => (
            language.say("node certificate", "Knotenzertifikat"),
            language.say(
                "After `tessera setup`, the node renews it and logs any failure. Otherwise issue a new certificate with \
                 `tessera cert node`, then restart the node with it.",
                "Nach `tessera setup` erneuert der Knoten es selbst und protokolliert Fehler. Andernfalls erzeugen Sie mit \
                 `tessera cert node` ein neues Zertifikat und starten den Knoten damit neu.",
            ),
        ),
        Certificate::Https => (
            language.say("HTTPS certificate", "HTTPS-Zertifikat"),
            language.say(
                "Replace the files in http.certificate_file and http.private_key_file; the node loads them without a restart.",
                "Ersetzen Sie die Dateien in http.certificate_file und http.private_key_file; der Knoten lädt sie ohne \
                 Neustart.",
            ),
        ),
    };
    let (listed, date) = (node_list(language, nodes), expires_at.format("%F"));
    let message = match has_expired {
        true => say!(
            language,
            "The {kind} of {listed} expired on {date}.",
            "Das {kind} von {listed} ist am {date} abgelaufen."
        ),
        false => {
            say!(
                language,
                "The {kind} of {listed} expires on {date}.",
                "Das {kind} von {listed} läuft am {date} ab."
            )
        }
    };
    node_finding(nodes, message, fix)
}

pub(crate) fn describe_unreadable_key_file(language: Language, nodes: &[u64]) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "The cluster key file cannot be loaded on {node_names}. Logins still work, but a restart would fail.",
        "Die Schlüsseldatei lässt sich auf {node_names} nicht laden. Anmeldungen funktionieren weiter, aber ein \
         Neustart würde fehlschlagen."
    );
    let fix = language.say(
        "The node's log gives the cause. Restore the file, or the node's access to the HSM or KMS.",
        "Das Log des Knotens nennt die Ursache. Stellen Sie die Datei oder den Zugriff auf das HSM oder KMS wieder her.",
    );
    node_finding(nodes, message, fix)
}

pub(crate) fn describe_issuers(language: Language, nodes: &[u64], other: u64) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "The HTTPS certificate on {node_names} has another issuer than that on node {other}, so clients may be unable to fail over.",
        "Das HTTPS-Zertifikat auf {node_names} hat einen anderen Aussteller als das auf Knoten {other}. Clients können daher womöglich nicht ausweichen."
    );
    let fix = language.say(
        "Install a certificate from the same CA on every node, in `http.certificate_file` and `http.private_key_file`.",
        "Installieren Sie auf jedem Knoten ein Zertifikat derselben CA, in `http.certificate_file` und `http.private_key_file`.",
    );
    node_finding(nodes, message, fix)
}

pub(crate) fn describe_node_key(language: Language, key: &str, nodes: &[u64], other: u64) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "`{key}` on {node_names} differs from that on node {other}, so a request's result depends on the node that gets it.",
        "`{key}` auf {node_names} weicht von Knoten {other} ab. Das Ergebnis einer Anfrage hängt daher vom Knoten ab."
    );
    let fix = language.say(
        "Set the same value in `node.toml` on every node, and restart the nodes that you changed.",
        "Setzen Sie in `node.toml` auf jedem Knoten denselben Wert und starten Sie die geänderten Knoten neu.",
    );
    node_finding(nodes, message, fix)
}

pub(crate) fn describe_plain_key_file(language: Language, nodes: &[u64]) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "The cluster key is stored unencrypted on {node_names}, although the cluster uses an HSM or KMS.",
        "Der Clusterschlüssel liegt auf {node_names} unverschlüsselt, obwohl der Cluster ein HSM oder KMS verwendet."
    );
    let fix = language.say(
        "On each of these nodes, configure [key_wrap] and run `tessera key wrap`. Then rotate the key.",
        "Konfigurieren Sie auf jedem dieser Knoten [key_wrap] und führen Sie `tessera key wrap` aus. Wechseln Sie \
         danach den Schlüssel.",
    );
    node_finding(nodes, message, fix)
}

pub(crate) fn describe_keys_without_node(
    language: Language,
    node: u64,
    at: UnixMillis,
    client: &str,
) -> Description {
    let at = at.format("%F %H:%M");
    let message = say!(
        language,
        "The cluster key and the CA key were sent to {client} at {at} UTC, but node {node} has not joined.",
        "Clusterschlüssel und CA-Schlüssel wurden an {client} gesendet ({at} UTC), aber Knoten {node} ist nicht beigetreten."
    );
    let fix = language.say(
        "If the machine is yours, start its node. Otherwise remove the node, replace the cluster CA, and then rotate the \
         cluster key.",
        "Wenn es Ihr Rechner ist, starten Sie den Knoten. Andernfalls entfernen Sie den Knoten, ersetzen Sie die \
         Cluster-CA und wechseln Sie danach den Clusterschlüssel.",
    );
    node_finding(&[node], message, fix)
}

pub(crate) fn backup_finding(language: Language, last: Option<UnixMillis>) -> Description {
    let message = match last.map(|at| at.format("%F")) {
        Some(date) => say!(
            language,
            "The last verified backup was taken on {date}, more than {BACKUP_AGE_HOURS_MAX} hours ago.",
            "Die letzte geprüfte Sicherung ist vom {date} und damit älter als {BACKUP_AGE_HOURS_MAX} Stunden."
        ),
        None => {
            say!(language, "The cluster has no verified backup.", "Der Cluster hat keine geprüfte Sicherung.")
        }
    };
    let fix = language.say(
        "Run `sudo tessera backup enable`, or check `journalctl -u tessera-backup` if you already have. Without the \
         Debian or RPM package, generate a key with `tessera backup new-key backup.key` and take a backup every day.",
        "Führen Sie `sudo tessera backup enable` aus oder prüfen Sie, falls schon geschehen, `journalctl -u tessera-backup`. \
         Ohne das Debian- oder RPM-Paket erzeugen Sie mit `tessera backup new-key backup.key` einen Schlüssel und sichern täglich.",
    );
    let command = Some("tessera backup create . --keep 14 --backup-key backup.key".to_owned());
    Description { object: AffectedObject::Cluster, names: Vec::new(), message, fix: fix.to_owned(), command }
}

pub(crate) fn describe_lost_backup_nodes(language: Language, nodes: &[u64]) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "Scheduled backups may have stopped, because they depend on an unreachable or removed node: {node_names}.",
        "Die geplanten Sicherungen laufen womöglich nicht mehr, weil sie von einem unerreichbaren oder entfernten \
         Knoten abhängen: {node_names}."
    );
    let fix = language.say(
        "On a running node, run `sudo tessera backup enable --backup-key FILE` with your copy of the backup key.",
        "Führen Sie auf einem laufenden Knoten `sudo tessera backup enable --backup-key DATEI` mit Ihrer Kopie des \
         Sicherungsschlüssels aus.",
    );
    node_finding(nodes, message, fix)
}

pub(crate) fn describe_no_spare_voter(language: Language, voters: usize, unreachable: &[u64]) -> Description {
    if !unreachable.is_empty() {
        let (reachable, listed) =
            (voters.saturating_sub(unreachable.len()), node_list(language, unreachable));
        let message = say!(
            language,
            "{reachable} of {voters} voters are reachable, so the cluster cannot tolerate another failure. Unreachable: {listed}.",
            "{reachable} von {voters} stimmberechtigten Knoten sind erreichbar, es darf also kein weiterer ausfallen. \
             Nicht erreichbar: {listed}."
        );
        return node_finding(unreachable, message, restart_advice(language));
    }
    if voters >= 3 {
        let message = say!(
            language,
            "Not all of the {voters} voters are healthy, so the cluster cannot tolerate another failure.",
            "Nicht alle {voters} stimmberechtigten Knoten sind intakt, es darf also kein weiterer ausfallen."
        );
        let fix = language.say(
            "Repair the nodes that `tessera cluster status` warns about.",
            "Reparieren Sie die Knoten, vor denen `tessera cluster status` warnt.",
        );
        return Description { object: AffectedObject::Cluster, ..node_finding(&[], message, fix) };
    }
    let message = say!(
        language,
        "The cluster has no redundancy (voters: {voters}). If a voter fails, quorum is lost and all logins stop.",
        "Der Cluster hat keine Redundanz (stimmberechtigte Knoten: {voters}). Bei einem Ausfall geht das \
         Quorum verloren und Anmeldungen sind nicht mehr möglich."
    );
    let fix = language.say(
        "Add nodes until there are three. `tessera setup token` prints a join command; on Kubernetes, raise `replicas`.",
        "Fügen Sie Knoten hinzu, bis es drei sind. `tessera setup token` gibt den Befehl dafür aus; unter Kubernetes \
         erhöhen Sie `replicas`.",
    );
    Description {
        object: AffectedObject::Cluster,
        names: Vec::new(),
        message,
        fix: fix.to_owned(),
        command: None,
    }
}

pub(crate) fn describe_unreachable_nodes(language: Language, nodes: &[u64]) -> Description {
    let node_names = node_list(language, nodes);
    let message = say!(
        language,
        "Failed to reach {node_names}; those certificates were not checked.",
        "Keine Antwort von {node_names}; die Zertifikate wurden dort nicht geprüft."
    );
    node_finding(nodes, message, restart_advice(language))
}

const fn restart_advice(language: Language) -> &'static str {
    language.say(
        "Restart each unreachable node. If it is gone for good, replace it with `tessera setup token --replace ID`, or \
         after a manual setup with `tessera cluster replace ID`.",
        "Starten Sie die nicht erreichbaren Knoten neu. Ersetzen Sie verlorene Knoten mit `tessera setup token --replace \
         ID`, nach einer manuellen Einrichtung mit `tessera cluster replace ID`.",
    )
}
