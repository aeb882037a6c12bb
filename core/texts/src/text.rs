//! Messages that are chosen before the reader's language is known.

use std::fmt;

use crate::Language;

/// A message without variables. [`crate::msg`] has all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Label(pub(crate) u16);

impl Label {
    pub const EMPTY: Self = Self(0);

    #[must_use]
    pub const fn english(self) -> &'static str {
        Language::En.say(self)
    }

    #[doc(hidden)]
    #[must_use]
    pub fn to_variable(&self) -> Text {
        (*self).into()
    }
}

/// A message with the values of its variables; see [`text!`](crate::text!). It displays and compares in English.
#[derive(Clone)]
pub struct Text(pub(crate) Content);

#[derive(Clone)]
pub(crate) enum Content {
    /// The same in every language: a name, a number, or what another system has said.
    Verbatim(String),
    Label(Label),
    Template(&'static str, Box<[(&'static str, Text)]>),
}

impl Text {
    #[doc(hidden)]
    #[must_use]
    pub fn from_template<const N: usize>(id: &'static str, values: [(&'static str, Self); N]) -> Self {
        Self(Content::Template(id, Box::new(values)))
    }

    #[doc(hidden)]
    #[must_use]
    pub fn to_variable(&self) -> Self {
        self.clone()
    }
}

/// Makes any value a variable. [`Text`] and [`Label`] have a method of the same name, which wins and keeps them translatable.
#[doc(hidden)]
pub trait Variable {
    fn to_variable(&self) -> Text;
}

impl<T: fmt::Display + ?Sized> Variable for T {
    fn to_variable(&self) -> Text {
        self.to_string().into()
    }
}

impl From<Label> for Text {
    fn from(label: Label) -> Self {
        Self(Content::Label(label))
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Self(Content::Verbatim(text))
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl Default for Text {
    fn default() -> Self {
        Label::EMPTY.into()
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&Language::En.localize(self))
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.to_string(), f)
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Self) -> bool {
        self.to_string() == other.to_string()
    }
}

impl Eq for Text {}

impl std::error::Error for Text {}

/// Returns a [`Text`]: `text!(id, name, count = tokens.len())`. A variable can be anything that displays, or another message.
#[macro_export]
macro_rules! text {
    (@value $name:ident) => { $name.to_variable() };
    (@value $name:ident $value:expr) => { ($value).to_variable() };
    ($id:ident) => { $crate::Text::from($crate::msg::$id) };
    ($id:ident $(, $name:ident $(= $value:expr)?)+ $(,)?) => {{
        #[allow(unused_imports, reason = "messages need no trait to be variables")]
        use $crate::Variable as _;
        let _ = $crate::variables::$id { $($name: ()),+ };
        $crate::Text::from_template(stringify!($id), [$((stringify!($name), $crate::text!(@value $name $($value)?))),+])
    }};
}

/// Returns a [`text!`] as a `String` in a language: `say!(language, id, name, count = tokens.len())`.
#[macro_export]
macro_rules! say {
    ($language:expr, $($message:tt)+) => { $language.localize(&$crate::text!($($message)+)) };
}
