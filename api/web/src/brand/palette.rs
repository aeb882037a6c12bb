//! Derives readable shades from any accent colour, for the light and the dark scheme.

#![expect(
    clippy::float_arithmetic,
    reason = "WCAG defines contrast in real numbers, and no result is replicated"
)]

use tessera_core::settings::branding::accent::Colour;

const WHITE: Colour = Colour([255; 3]);
const BLACK: Colour = Colour([0; 3]);
/// `--surface` of the dark scheme in `tokens.css`.
const DARK_SURFACE: Colour = Colour([0x1c, 0x1f, 0x23]);
/// No background in the light theme is darker than this colour.
const DARKEST_LIGHT_BACKGROUND: Colour = Colour([0xea; 3]);
/// No background of the dark scheme is lighter than this colour.
const LIGHTEST_DARK_BACKGROUND: Colour = Colour([0x3a; 3]);
/// Minimum contrast ratio for text (WCAG 2.2, success criterion 1.4.3).
const TEXT_CONTRAST: f64 = 4.5;
/// WCAG 2.2, success criterion 1.4.11.
const SHAPE_CONTRAST: f64 = 3.0;

struct Shades {
    text: Colour,
    /// The background of buttons, whose text is white.
    fill: Colour,
    /// The background of selected items.
    tint: Colour,
}

impl Shades {
    fn light(accent: Colour) -> Self {
        Self {
            text: with_contrast(accent, BLACK, DARKEST_LIGHT_BACKGROUND, TEXT_CONTRAST),
            fill: with_contrast(accent, BLACK, WHITE, TEXT_CONTRAST),
            tint: mix(WHITE, accent, 8),
        }
    }

    fn dark(accent: Colour) -> Self {
        let visible = with_contrast(accent, WHITE, DARK_SURFACE, SHAPE_CONTRAST);
        let fill = with_contrast(visible, BLACK, WHITE, TEXT_CONTRAST);
        Self {
            text: with_contrast(accent, WHITE, LIGHTEST_DARK_BACKGROUND, TEXT_CONTRAST),
            fill,
            tint: mix(DARK_SURFACE, fill, 20),
        }
    }

    fn rule(&self) -> String {
        let Self { text, fill, tint } = self;
        let hover = mix(*fill, BLACK, 15);
        format!(
            ":root {{ --lapis: {text}; --lapis-fill: {fill}; --lapis-fill-hover: {hover}; --lapis-wash: {tint}; }}"
        )
    }
}

/// Returns styles that override the accent colours of `tokens.css`.
pub(super) fn stylesheet(accent: Colour) -> String {
    let (light, dark) = (Shades::light(accent).rule(), Shades::dark(accent).rule());
    // Browsers without `light-dark()` always get the light scheme.
    format!(
        "{light}\n@supports (color: light-dark(red, red)) {{ @media (prefers-color-scheme: dark) {{ {dark} }} }}\n"
    )
}

/// Moves `colour` towards `limit` just far enough to reach the `required` contrast with `other`.
fn with_contrast(colour: Colour, limit: Colour, other: Colour, required: f64) -> Colour {
    let mut candidates = (0..100).map(|percent| mix(colour, limit, percent));
    candidates.find(|candidate| contrast(*candidate, other) >= required).unwrap_or(limit)
}

fn mix(mut base: Colour, added: Colour, percent: u16) -> Colour {
    for (channel, added) in base.0.iter_mut().zip(added.0) {
        let sum = u16::from(*channel) * (100 - percent) + u16::from(added) * percent;
        *channel = u8::try_from((sum + 50) / 100).unwrap_or(u8::MAX);
    }
    base
}

/// Returns the contrast ratio as WCAG defines it, from 1 to 21.
fn contrast(first: Colour, second: Colour) -> f64 {
    let (first, second) = (luminance(first) + 0.05, luminance(second) + 0.05);
    first.max(second) / first.min(second)
}

fn luminance(colour: Colour) -> f64 {
    let [red, green, blue] = colour.0.map(|channel| {
        let value = f64::from(channel) / 255.0;
        if value <= 0.04045 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
    });
    0.2126 * red + 0.7152 * green + 0.0722 * blue
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `#767676` is the lightest grey that passes level AA on white.
    #[test]
    fn contrast_follows_wcag() {
        assert!((contrast(BLACK, WHITE) - 21.0).abs() < 1e-9);
        assert!(contrast(Colour([0x76; 3]), WHITE) > 4.5 && contrast(Colour([0x77; 3]), WHITE) < 4.5);
    }

    #[test]
    fn every_accent_gives_readable_shades() {
        let steps = [0, 51, 102, 153, 204, 255];
        let accents = steps.map(|red| steps.map(|green| steps.map(|blue| Colour([red, green, blue]))));
        for accent in accents.into_iter().flatten().flatten() {
            for (shades, surface) in [(Shades::light(accent), WHITE), (Shades::dark(accent), DARK_SURFACE)] {
                for (text, background) in
                    [(shades.text, surface), (shades.text, shades.tint), (WHITE, shades.fill)]
                {
                    assert!(contrast(text, background) >= 4.5, "{accent}: {text} on {background}");
                }
                assert!(contrast(shades.fill, surface) >= 3.0, "{accent}");
            }
        }
    }

    #[test]
    fn a_readable_accent_is_kept() {
        let green = Colour([0x0b, 0x6e, 0x4f]);
        assert_eq!((Shades::light(green).text, Shades::light(green).fill), (green, green));
    }
}
