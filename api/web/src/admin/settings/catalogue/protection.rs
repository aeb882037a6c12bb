//! Settings for familiar networks and against password spraying.

use tessera_core::settings::protection::{BLOCK_SPRAYING, FAMILIAR_NETWORKS, GATEWAYS, SPRAYING_USERS};

use super::{Group, Input, setting};

pub(crate) const PROTECTION: Group = Group {
    id: "protection",
    names: ["Attack protection", "Angriffsschutz"],
    description: ["", ""],
    settings: &[
        setting(
            FAMILIAR_NETWORKS,
            [
                "Count failures from unfamiliar networks separately",
                "Fehlversuche aus fremden Netzen getrennt zählen",
            ],
            [
                "During an attack, users can still log in from networks they have used before.",
                "Während eines Angriffs können sich Benutzer weiter aus vertrauten Netzen anmelden.",
            ],
        ),
        setting(
            BLOCK_SPRAYING,
            ["Block password spraying", "Password Spraying blockieren"],
            [
                "Blocks an address whose logins fail for many users.",
                "Blockiert eine Adresse, deren Anmeldungen für viele Benutzer fehlschlagen.",
            ],
        ),
        setting(
            SPRAYING_USERS,
            ["Spraying threshold", "Schwelle für Spraying"],
            [
                "The number of different users with a failed login.",
                "Die Anzahl verschiedener Benutzer mit einem Fehlversuch.",
            ],
        ),
        setting(
            "protection.spraying_window",
            ["Spraying window", "Zeitfenster für Spraying"],
            [
                "How long a failure counts. At most 7 days.",
                "So lange zählt ein Fehlversuch. Höchstens 7 Tage.",
            ],
        ),
        setting(
            "protection.block_time",
            ["Block duration", "Dauer der Blockierung"],
            ["At most 7 days.", "Höchstens 7 Tage."],
        ),
        setting(
            GATEWAYS,
            ["Trusted gateways", "Vertrauenswürdige Gateways"],
            [
                "PAM hosts and applications that may report a user’s address. They are never blocked.",
                "PAM-Hosts und Anwendungen, die Benutzeradressen melden dürfen. Sie werden nie blockiert.",
            ],
        )
        .input(Input::Networks)
        .details("They send the address in the `calling_station_id` parameter."),
    ],
};
