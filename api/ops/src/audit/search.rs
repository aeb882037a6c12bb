//! The choices of the audit search form.

use tessera_api_http::language::Language;
use tessera_api_http::page::encoded;

/// Which rows are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Show {
    /// All.
    #[default]
    All,
    /// What was refused.
    Refused,
    /// What administrators have changed.
    Changes,
    /// Logins, of administrators too.
    Logins,
}

impl Show {
    /// All of them, in the order of the page.
    pub const ALL: [Self; 4] = [Self::All, Self::Refused, Self::Changes, Self::Logins];

    /// Its value in addresses.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::All => "",
            Self::Refused => "refused",
            Self::Changes => "changes",
            Self::Logins => "logins",
        }
    }

    /// Its label.
    pub const fn name(self, language: Language) -> &'static str {
        match self {
            Self::All => language.say("All", "Alle"),
            Self::Refused => language.say("Refused", "Abgelehnt"),
            Self::Changes => language.say("Changes by administrators", "Änderungen durch Administratoren"),
            Self::Logins => language.say("Logins", "Anmeldungen"),
        }
    }
}

/// The time that is looked at.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Time {
    /// All of it.
    #[default]
    Any,
    /// Since midnight.
    Today,
    /// The last 7 days.
    Week,
    /// The last 30 days.
    Month,
    /// From one day to another.
    Days,
}

impl Time {
    /// All of them, in the order of the page.
    pub const ALL: [Self; 5] = [Self::Any, Self::Today, Self::Week, Self::Month, Self::Days];

    /// Its value in addresses.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::Any => "",
            Self::Today => "today",
            Self::Week => "7",
            Self::Month => "30",
            Self::Days => "days",
        }
    }

    /// Its label.
    pub const fn name(self, language: Language) -> &'static str {
        match self {
            Self::Any => language.say("Any time", "Jederzeit"),
            Self::Today => language.say("Today", "Heute"),
            Self::Week => language.say("7 days", "7 Tage"),
            Self::Month => language.say("30 days", "30 Tage"),
            Self::Days => language.say("From … to …", "Von … bis …"),
        }
    }
}

/// What is looked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search {
    /// A login, a serial, an address, an action.
    pub text: String,
    /// Which rows.
    pub show: Show,
    /// When they were written.
    pub time: Time,
    /// The first day, `2026-11-21`; may be empty.
    pub from: String,
    /// The last day, as `from`.
    pub to: String,
    /// Whether rows are wanted that only say that somebody looked at something.
    pub looked: bool,
}

impl Search {
    /// The search in an address, with other rows.
    pub fn query(&self, show: Show) -> String {
        let looked = if self.looked { "true" } else { "" };
        let all = [
            ("q", self.text.as_str()),
            ("show", show.code()),
            ("time", self.time.code()),
            ("from", &self.from),
            ("to", &self.to),
            ("looked", looked),
        ];
        let sent = all.into_iter().filter(|(_, value)| !value.is_empty());
        sent.map(|(name, value)| format!("{name}={}&", encoded(value))).collect()
    }
}
