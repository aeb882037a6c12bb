//! QR codes for enrollment details and for the `qr` reply format.

use std::fmt::Write as _;

use bytes::Bytes;
use data_encoding::BASE64;
use http::header::HeaderValue;
use qrcode::types::Color;
use qrcode::{EcLevel, QrCode};

use super::{Reply, escape};

/// Width in pixels of one module (one square of the QR code).
const MODULE_PIXELS: usize = 10;
/// Quiet zone around the symbol, in modules.
const QUIET_ZONE: usize = 4;

/// Renders one scan line at one bit per pixel, where 1 is white. `None` yields a line of the quiet zone.
fn scan_line(modules: Option<&[Color]>, pixels: usize) -> Vec<u8> {
    let mut line = vec![0xff; pixels.div_ceil(8)];
    for (column, color) in modules.unwrap_or_default().iter().enumerate() {
        if *color != Color::Dark {
            continue;
        }
        for pixel in (QUIET_ZONE + column) * MODULE_PIXELS..(QUIET_ZONE + column + 1) * MODULE_PIXELS {
            if let Some(byte) = line.get_mut(pixel / 8) {
                *byte &= !(0x80 >> (pixel % 8));
            }
        }
    }
    line
}

/// Encodes a PNG with error correction level M and the smallest version that fits. Returns `None` if none does.
pub(crate) fn png(text: &str) -> Option<Vec<u8>> {
    let code = QrCode::with_error_correction_level(text, EcLevel::M).ok()?;
    let width = code.width();
    let pixels = (width + 2 * QUIET_ZONE) * MODULE_PIXELS;
    let colors = code.into_colors();
    let blank = scan_line(None, pixels).repeat(QUIET_ZONE * MODULE_PIXELS);
    let mut data = blank.clone();
    for row in colors.chunks(width) {
        data.extend(scan_line(Some(row), pixels).repeat(MODULE_PIXELS));
    }
    data.extend(blank);
    let side = u32::try_from(pixels).ok()?;
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, side, side);
    encoder.set_color(png::ColorType::Grayscale);
    encoder.set_depth(png::BitDepth::One);
    // Each row of QR modules is drawn as ten identical scan lines, so the PNG `Up` filter turns nine of those lines
    // into zeros.
    encoder.set_filter(png::Filter::Up);
    encoder.set_compression(png::Compression::Fast);
    let mut writer = encoder.write_header().ok()?;
    writer.write_image_data(&data).ok()?;
    writer.finish().ok()?;
    Some(file)
}

/// Renders a QR code as SVG, with error correction level M and one SVG unit per QR module.
fn svg(text: &str) -> Option<String> {
    let code = QrCode::with_error_correction_level(text, EcLevel::M).ok()?;
    let width = code.width();
    let side = width + 2 * QUIET_ZONE;
    let mut path = String::new();
    for (row, colors) in code.into_colors().chunks(width).enumerate() {
        let mut column = QUIET_ZONE;
        for run in colors.chunk_by(PartialEq::eq) {
            let length = run.len();
            if run.first() == Some(&Color::Dark) {
                // Writing to a String cannot fail.
                let _ = write!(path, "M{column} {}h{length}v1h-{length}z", QUIET_ZONE + row);
            }
            column += length;
        }
    }
    Some(format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {side} {side}\" shape-rendering=\"crispEdges\">\
         <path fill=\"#fff\" d=\"M0 0h{side}v{side}H0z\"/><path d=\"{path}\"/></svg>"
    ))
}

/// Returns an SVG data URI, or an empty string if the text is too long.
pub fn svg_uri(text: &str) -> String {
    let Some(svg) = svg(text) else { return String::new() };
    format!("data:image/svg+xml;base64,{}", BASE64.encode(svg.as_bytes()))
}

/// Returns an `<img>` element with an inline QR code, or an empty string if the text is too long.
pub fn image_tag(text: &str, width: Option<u32>, alt: Option<&str>) -> String {
    let Some(uri) = png_uri(text) else { return String::new() };
    let mut tag = String::from("<img id=\"challenge_qrcode\"");
    // Writing to a String cannot fail.
    if let Some(alt) = alt {
        let _ = write!(tag, " alt=\"{}\"", escape(alt));
    }
    if let Some(width) = width {
        let _ = write!(tag, " width={width}");
    }
    format!("{tag} src=\"{uri}\"/>")
}

/// Returns a PNG data URI, or `None` if the text is too long.
pub fn png_uri(text: &str) -> Option<String> {
    Some(format!("data:image/png;base64,{}", BASE64.encode(&png(text)?)))
}

/// The parameters that ask for a QR code instead of JSON.
#[derive(Debug)]
pub struct QrOptions {
    /// `png` for the file, `img` or `embed` for a bare `<img>` element, and anything else for a page.
    pub form: String,
    pub width: Option<u32>,
    pub alt: Option<String>,
}

impl QrOptions {
    /// Renders `text` as a QR code. A page also lists `details`.
    pub fn reply(&self, text: &str, default_alt: Option<&str>, details: &[(String, String)]) -> Reply {
        let image = || image_tag(text, self.width, self.alt.as_deref().or(default_alt));
        match self.form.as_str() {
            "png" => match png(text) {
                Some(file) => Reply::new(HeaderValue::from_static("image/png"), Bytes::from(file)),
                None => Reply::html(""),
            },
            "img" | "embed" => Reply::html(image()),
            _ => {
                let mut page = format!("<html><body><div>{}<ul id=\"challenge_data\">", image());
                for (key, value) in details {
                    let (key, value) = (escape(key), escape(value));
                    let _ = write!(page, "<li> {key}: <span class=\"{key}\">{value}</span> </li>");
                }
                page.push_str("</ul></div></body></html>");
                Reply::html(page)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_size_includes_the_quiet_zone() {
        // A version 1 QR code is 21 modules wide, so the image width is (21 + 2 * 4) * 10 pixels. The size is in the
        // IHDR chunk (PNG 11.2.2).
        let file = png("A").unwrap();
        assert_eq!(&file[..8], b"\x89PNG\r\n\x1a\n");
        assert_eq!(file[16..24], [290_u32.to_be_bytes(), 290_u32.to_be_bytes()].concat());
    }

    #[test]
    fn finder_pattern_is_dark_and_quiet_zone_is_white() {
        let file = png("A").unwrap();
        let mut reader = png::Decoder::new(std::io::Cursor::new(file)).read_info().unwrap();
        let mut data = vec![0; reader.output_buffer_size().unwrap()];
        let info = reader.next_frame(&mut data).unwrap();
        let pixel = |x: usize, y: usize| data[y * info.line_size + x / 8] >> (7 - x % 8) & 1;
        assert_eq!(
            (pixel(0, 0), pixel(39, 39), pixel(40, 40), pixel(109, 40), pixel(110, 40)),
            (1, 1, 0, 0, 1)
        );
        assert_eq!((pixel(50, 50), pixel(60, 60), pixel(289, 289)), (1, 0, 1));
    }

    #[test]
    fn enrollment_image_is_small() {
        let url =
            "otpauth://hotp/LinOTP:alice?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&counter=0&issuer=LinOTP";
        let length = png(url).unwrap().len();
        assert!(length < 3 * 1024, "{length} bytes");
    }

    /// The SVG's dark modules must match the symbol, and the finder pattern must start right after the border.
    #[test]
    fn svg_matches_the_qr_code() {
        let symbol = QrCode::with_error_correction_level("A", EcLevel::M).unwrap().into_colors();
        let svg = svg("A").unwrap();
        let mut modules = vec![Color::Light; 21 * 21];
        // Skip the first SVG path, which draws the background.
        for run in svg.split('M').skip(2) {
            let numbers: Vec<usize> =
                run.split([' ', 'h', 'v']).take(3).map(|n| n.parse().unwrap()).collect();
            modules[(numbers[1] - 4) * 21 + numbers[0] - 4..][..numbers[2]].fill(Color::Dark);
        }
        assert_eq!(modules, symbol);
        assert!(svg.contains("viewBox=\"0 0 29 29\"") && svg.contains("\"M4 4h7v1h-7z"), "{svg}");
        assert!(!svg.contains("M3 ") && !svg.contains("M25 "), "the border is white");
        assert_eq!(svg_uri(&"x".repeat(3000)), "");
    }

    #[test]
    fn oversized_text_yields_no_image() {
        assert_eq!(png(&"x".repeat(3000)), None);
        assert_eq!(image_tag(&"x".repeat(3000), None, None), "");
    }

    #[test]
    fn image_element_carries_width_and_escaped_alt() {
        let tag = image_tag("text", Some(200), Some("a\"b"));
        assert!(tag.starts_with(
            "<img id=\"challenge_qrcode\" alt=\"a&quot;b\" width=200 src=\"data:image/png;base64,iVBORw0KGgo"
        ));
        assert!(tag.ends_with("\"/>"));
    }

    #[test]
    fn page_lists_the_details() {
        let details = [("serial".to_owned(), "<A1>".to_owned())];
        let render = |form: &str| {
            QrOptions { form: form.to_owned(), width: None, alt: None }.reply("text", None, &details)
        };
        let reply = render("html");
        let body = std::str::from_utf8(&reply.body).unwrap();
        assert!(body.starts_with("<html><body><div><img id=\"challenge_qrcode\" src="));
        assert!(body.ends_with(
            "<ul id=\"challenge_data\"><li> serial: <span class=\"serial\">&lt;A1&gt;</span> </li></ul></div></body></html>"
        ));
        assert!(render("embed").body.starts_with(b"<img"));
        assert!(render("png").body.starts_with(b"\x89PNG"));
    }
}
