//! Renders a QR code with Unicode block characters.

use qrcode::{Color, EcLevel, QrCode};

/// Width of the blank border around the QR code, in modules, as required by ISO/IEC 18004.
const QUIET_ZONE: usize = 4;
/// Forces black on white regardless of the terminal theme, because many scanners cannot read inverted QR codes.
const BLACK_ON_WHITE: &str = "\u{1b}[30;107m";
const RESET_COLORS: &str = "\u{1b}[0m";

/// Renders the QR code with two rows of modules per line of text. Returns `None` if it is wider than `width`.
pub(super) fn render_lines(text: &str, width: usize) -> Option<Vec<String>> {
    // The lowest error correction level gives the smallest symbol, and is enough on a screen.
    let code = QrCode::with_error_correction_level(text, EcLevel::L).ok()?;
    let (size, side) = (code.width(), code.width() + 2 * QUIET_ZONE);
    let modules = code.to_colors();
    let is_dark = |x: usize, y: usize| {
        let module_index = |at: usize| at.checked_sub(QUIET_ZONE).filter(|at| *at < size);
        let index = module_index(x).zip(module_index(y)).map(|(x, y)| y * size + x);
        index.and_then(|index| modules.get(index)) == Some(&Color::Dark)
    };
    let line = |y: usize| {
        let cells = (0..side).map(|x| match (is_dark(x, y), is_dark(x, y + 1)) {
            (true, true) => '█',
            (true, false) => '▀',
            (false, true) => '▄',
            (false, false) => ' ',
        });
        format!("{BLACK_ON_WHITE}{}{RESET_COLORS}", cells.collect::<String>())
    };
    (side <= width).then(|| (0..side).step_by(2).map(line).collect())
}
