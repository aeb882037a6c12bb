//! Options of the audit log search form.

use tessera_core::named_enum;
use tessera_core::text::percent::url_encode;
use tessera_texts::{Language, msg};

use super::login_filter::LoginFilter;

named_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum EventFilter {
        #[default]
        All = "",
        /// Rejected requests.
        Refused = "refused",
        /// Changes made by administrators.
        Changes = "changes",
        /// User and administrator logins.
        Logins = "logins",
    }
}

impl EventFilter {
    pub const fn label(self, language: Language) -> &'static str {
        language.say(match self {
            Self::All => msg::common_all,
            Self::Refused => msg::common_rejected,
            Self::Changes => msg::audit_changes_by_administrators,
            Self::Logins => msg::common_logins,
        })
    }
}

named_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum TimeFilter {
        #[default]
        Any = "",
        /// Since midnight.
        Today = "today",
        /// The last 7 days.
        Week = "7",
        /// The last 30 days.
        Month = "30",
        /// A custom date range.
        Custom = "days",
    }
}

impl TimeFilter {
    pub const fn label(self, language: Language) -> &'static str {
        language.say(match self {
            Self::Any => msg::audit_any_time,
            Self::Today => msg::common_today,
            Self::Week => msg::common_7_days,
            Self::Month => msg::common_30_days,
            Self::Custom => msg::audit_custom_range,
        })
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search {
    /// Free text, such as a username, serial, address or action.
    pub text: String,
    /// Selects the rows about this user, unless it is empty.
    pub owner: String,
    /// The owner's realm. If it is empty, the name says it, or else it is the default realm.
    pub owner_realm: String,
    pub events: EventFilter,
    pub time: TimeFilter,
    /// The start date, such as `2026-11-21`; may be empty.
    pub from: String,
    /// The end date (inclusive), in the same format.
    pub to: String,
    /// Whether to include read-only events.
    pub include_reads: bool,
    /// Selects the rows of this application, unless it is empty.
    pub application: String,
    /// Selects the accepted logins with this method, unless it is empty.
    pub method: String,
    pub logins: Option<LoginFilter>,
}

impl Search {
    /// Builds the query string for this search with a different event filter.
    pub fn query(&self, show: EventFilter) -> String {
        let include_reads = if self.include_reads { "true" } else { "" };
        let all = [
            ("q", self.text.as_str()),
            ("owner", &self.owner),
            ("owner_realm", &self.owner_realm),
            ("application", &self.application),
            ("method", &self.method),
            ("show", show.name()),
            ("time", self.time.name()),
            ("from", &self.from),
            ("to", &self.to),
            ("looked", include_reads),
        ];
        let non_empty = all.into_iter().filter(|(_, value)| !value.is_empty());
        let logins = self.logins.iter().flat_map(LoginFilter::params);
        let pairs = non_empty.map(|(name, value)| (name, value.to_owned())).chain(logins);
        pairs.map(|(name, value)| format!("{name}={}&", url_encode(&value))).collect()
    }
}
