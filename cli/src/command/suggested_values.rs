//! A clap value parser for enumerations that a newer server may extend.

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};

/// A value parser that accepts any value, but lists the values known to this version in the help text and in shell
/// completions.
#[derive(Clone, Debug)]
pub(super) struct SuggestedValues(pub(super) fn() -> Vec<&'static str>);

impl TypedValueParser for SuggestedValues {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &std::ffi::OsStr,
    ) -> Result<String, clap::Error> {
        StringValueParser::new().parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new((self.0)().into_iter().map(PossibleValue::new)))
    }
}
