//! What Tessera says to people: pages, emails, the doctor's findings and refusals.
//!
//! Each language is one [Fluent](https://projectfluent.org) file in `locales`. The build fails if a file lacks a message, or
//! if code names a message or variable that does not exist.
//!
//! ```
//! use tessera_texts::{Language, msg, say, text};
//!
//! assert_eq!(Language::De.say(msg::common_cancel), "Abbrechen");
//! assert_eq!(say!(Language::En, common_token_count, count = 1200), "1,200 tokens");
//! // Where the reader is not known yet:
//! assert_eq!(Language::De.localize(&text!(common_token_count, count = 1)), "1 Token");
//! ```

mod language;
mod text;

#[expect(non_upper_case_globals, non_camel_case_types, reason = "the names are those in the Fluent files")]
#[allow(missing_debug_implementations, clippy::all, reason = "generated")]
mod catalogue {
    pub(crate) struct File {
        pub(crate) code: &'static str,
        /// The texts without variables, by [`crate::Label`].
        pub(crate) labels: &'static [&'static str],
        /// The Fluent source of the others.
        pub(crate) templates: &'static str,
    }

    include!(concat!(env!("OUT_DIR"), "/catalogue.rs"));
}

pub use self::catalogue::{Language, msg, variables};
pub use self::text::{Label, Text, Variable};
