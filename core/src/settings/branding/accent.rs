//! The accent colour of the web pages.

use data_encoding::HEXLOWER_PERMISSIVE as HEX;

/// An sRGB colour: red, green and blue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display("#{}", HEX.encode(_0))]
pub struct Colour(pub [u8; 3]);

impl Colour {
    /// Parses `#rrggbb` or `#rgb`. The `#` is optional.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let digits = match *text.strip_prefix('#').unwrap_or(text).as_bytes() {
            [red, green, blue] => [red, red, green, green, blue, blue],
            ref digits => digits.try_into().ok()?,
        };
        HEX.decode(&digits).ok()?.try_into().ok().map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_only_hexadecimal_colours() {
        for text in ["#ff8800", " FF8800 ", "#f80"] {
            assert_eq!(Colour::parse(text), Some(Colour([255, 136, 0])), "{text}");
        }
        for text in ["", "red", "#ff88", "#ff880000", "äää", "#f80;}"] {
            assert_eq!(Colour::parse(text), None, "{text}");
        }
    }
}
