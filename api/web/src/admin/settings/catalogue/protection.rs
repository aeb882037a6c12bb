//! Settings against password spraying.

use tessera_core::settings::protection::{GATEWAYS, SPRAYING_USERS};

use super::{Group, Input, setting};

pub(crate) const PROTECTION: Group = Group {
    id: "protection",
    names: ["Attack protection", "Angriffsschutz"],
    description: ["", ""],
    settings: &[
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
