//! Settings for the audit log, time, the API and the cluster.

use super::{Group, Input, setting};

pub(super) const AUDIT_LOG: Group = Group {
    id: "trail",
    names: ["Audit log", "Audit-Log"],
    description: ["", ""],
    settings: &[
        setting(
            "audit.retention_days",
            ["Retention (days)", "Aufbewahrung (Tage)"],
            ["Use 0 to keep events indefinitely.", "0 bedeutet unbegrenzt."],
        )
        .details("Older rows are removed about once an hour."),
        setting(
            "audit.retention_rows",
            ["Maximum number of events", "Maximale Anzahl der Ereignisse"],
            [
                "Use 0 for no limit. Ten million events take 3 to 4.5 GB.",
                "0 bedeutet unbegrenzt. Zehn Millionen Ereignisse belegen 3 bis 4,5 GB.",
            ],
        )
        .details("The log may exceed the limit by a tenth."),
    ],
};

pub(super) const UNDO: Group = Group {
    id: "token-changes",
    names: ["Restoring tokens", "Token wiederherstellen"],
    description: ["", ""],
    settings: &[
        setting(
            "undo.retention_days",
            ["Days to keep token changes", "Token-Änderungen aufbewahren (Tage)"],
            [
                "Applies to new changes. Use 0 to keep nothing.",
                "Gilt für neue Änderungen. Bei 0 wird nichts aufbewahrt.",
            ],
        ),
        setting(
            "undo.max_changes",
            ["Maximum number of kept changes", "Maximale Anzahl aufbewahrter Änderungen"],
            ["Further changes are permanent.", "Weitere Änderungen sind endgültig."],
        )
        .details("Use 0 to keep nothing."),
    ],
};

pub(super) const TIME: Group = Group {
    id: "time",
    names: ["Time and language", "Zeit und Sprache"],
    description: [
        "Administrators choose their own language at the bottom of the sidebar.",
        "Die Sprache wählen Sie unten in der Navigation.",
    ],
    settings: &[setting(
        "policy_time_zone",
        ["Time zone", "Zeitzone"],
        [
            "Used for times in policies. Pages use the browser’s zone if it is known.",
            "Gilt für Zeiten in Richtlinien. Die Seiten verwenden die Zone des Browsers, sofern sie \
             bekannt ist.",
        ],
    )
    .input(Input::Zone)
    .details(
        "Use an IANA name such as `Europe/Berlin` for daylight saving time. `UTC+1` is one hour ahead \
         of UTC. The zone database is built in, so if a country changes its rules before you upgrade, \
         set a POSIX rule such as `CET-1CEST,M3.5.0,M10.5.0/3`.",
    )],
};

pub(super) const POLICIES_AND_API: Group = Group {
    id: "programs",
    names: ["Policies and API", "Richtlinien und API"],
    description: ["", ""],
    settings: &[
        setting(
            "linotpGetotp.active",
            ["Allow retrieving future codes", "Abruf künftiger Codes erlauben"],
            [
                "For printed lists. Administrators also need permission from a policy.",
                "Für gedruckte Listen. Administratoren brauchen zudem eine Berechtigung per Richtlinie.",
            ],
        ),
        setting(
            "pagesize",
            ["API page size", "Seitengröße der API"],
            [
                "Tokens per page, unless the request specifies a size.",
                "Token pro Seite, sofern die Anfrage nichts anderes angibt.",
            ],
        ),
        setting(
            "errors",
            ["Errors returned as HTTP status codes", "Fehler als HTTP-Status"],
            [
                "Comma-separated error numbers, for requests that set httperror. Leave empty for all.",
                "Fehlernummern für Anfragen mit httperror, durch Kommas getrennt. Leer lassen für alle.",
            ],
        ),
        setting(
            "license.public_key",
            ["Subscription public key", "Öffentlicher Schlüssel für Subskriptionen"],
            ["PEM format. Used to verify subscription files.", "PEM-Format. Dient zur Prüfung der Signatur."],
        )
        .input(Input::Lines),
    ],
};

pub(super) const CLUSTER: Group = Group {
    id: "cluster",
    names: ["Cluster", "Cluster"],
    description: [
        "Automatic promotion and removal of nodes.",
        "Knoten automatisch hochstufen und entfernen.",
    ],
    settings: &[
        setting(
            "autopilot.leader_zone",
            ["Preferred leader zone", "Bevorzugte Zone des Leaders"],
            [
                "Leadership moves to a healthy voter with this node.zone. Leave empty for any zone.",
                "Ein fehlerfreier Knoten mit dieser node.zone wird Leader. Leer: keine Vorgabe.",
            ],
        )
        .details(
            "Leadership moves once that node has been healthy for 20 seconds, even after a manual transfer. \
             While the zone is down, any node can lead.",
        ),
        setting(
            "autopilot.promote_after",
            ["Promote new nodes to voters after", "Stimmrecht für neue Knoten nach"],
            [
                "How long a new node must be in sync before promotion.",
                "So lange muss ein Knoten zuvor synchron sein.",
            ],
        )
        .details("A node is in sync while it is reachable and fewer than 100 log entries behind."),
        setting(
            "autopilot.remove_dead_after",
            ["Remove dead nodes after", "Ausgefallene Knoten entfernen nach"],
            [
                "Removal is permanent. Use 0 to never remove nodes.",
                "Das Entfernen ist endgültig. 0 bedeutet nie.",
            ],
        )
        .details("A node is removed only if a majority of the remaining voters is reachable."),
        setting(
            "autopilot.voters_min",
            ["Minimum voters after removal", "Mindestzahl verbleibender Knoten"],
            ["", ""],
        )
        .details("An unreachable node is removed automatically only if at least this many voters remain."),
    ],
};
