//! The logo, which is stored as a `data:` URL.

use data_encoding::BASE64;
use quick_xml::events::Event;
use tessera_texts::{Text, text};

pub const LOGO_KIB_MAX: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Logo {
    /// Detected from the content, because file names and declared types are often wrong.
    pub media_type: &'static str,
    pub bytes: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(self))]
pub enum LogoError {
    TooLarge,
    UnknownFormat,
    NotDataUrl,
}

impl From<&LogoError> for Text {
    fn from(error: &LogoError) -> Self {
        match error {
            LogoError::TooLarge => text!(error_logo_larger_than_logo, logo_kib_max = LOGO_KIB_MAX),
            LogoError::UnknownFormat => text!(error_logo_not_png_jpeg),
            LogoError::NotDataUrl => text!(error_expected_url_form_data),
        }
    }
}

impl Logo {
    pub fn from_file(bytes: Vec<u8>) -> Result<Self, LogoError> {
        if bytes.len() > LOGO_KIB_MAX * 1024 {
            return Err(LogoError::TooLarge);
        }
        let media_type = match bytes.as_slice() {
            [0x89, b'P', b'N', b'G', ..] => "image/png",
            [0xff, 0xd8, 0xff, ..] => "image/jpeg",
            [b'G', b'I', b'F', b'8', ..] => "image/gif",
            [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => "image/webp",
            other if is_svg(other) => "image/svg+xml",
            _ => return Err(LogoError::UnknownFormat),
        };
        Ok(Self { media_type, bytes })
    }

    pub fn from_data_url(url: &str) -> Result<Self, LogoError> {
        let parts = url.trim().strip_prefix("data:").and_then(|rest| rest.split_once(";base64,"));
        let (_, data) = parts.ok_or(LogoError::NotDataUrl)?;
        // Ignore whitespace, because the `base64` command wraps its output.
        let data: Vec<u8> = data.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
        Self::from_file(BASE64.decode(&data).ok().ok_or(LogoError::NotDataUrl)?)
    }

    #[must_use]
    pub fn to_data_url(&self) -> String {
        format!("data:{};base64,{}", self.media_type, BASE64.encode(&self.bytes))
    }
}

/// Returns true if the root element is `svg`.
fn is_svg(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    let mut reader = quick_xml::Reader::from_str(&text);
    loop {
        match reader.read_event() {
            Ok(Event::Start(root) | Event::Empty(root)) => return root.local_name().as_ref() == "svg",
            Ok(Event::Eof) | Err(_) => return false,
            Ok(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_determines_the_media_type() {
        let exported_svg = "\u{feff}<?xml version=\"1.0\"?>\r\n<!-- Generator -->\r\n\
                            <!DOCTYPE svg [<!ENTITY ns \"http://www.w3.org/2000/svg\">]><svg xmlns=\"&ns;\"/>";
        for (file, expected) in [
            (&b"\x89PNG\r\n\x1a\n"[..], Ok("image/png")),
            (b"\xff\xd8\xff\xe1", Ok("image/jpeg")),
            (b"RIFF\0\0\0\0WEBPVP8 ", Ok("image/webp")),
            (exported_svg.as_bytes(), Ok("image/svg+xml")),
            (b"<html><svg/></html>", Err(LogoError::UnknownFormat)),
            (b"%PDF-1.7", Err(LogoError::UnknownFormat)),
            (b"", Err(LogoError::UnknownFormat)),
        ] {
            assert_eq!(Logo::from_file(file.to_vec()).map(|logo| logo.media_type), expected, "{file:?}");
        }
        let mislabelled = Logo::from_data_url("data:text/html;base64,R0lG\nODlh").unwrap();
        assert_eq!(mislabelled.to_data_url(), "data:image/gif;base64,R0lGODlh");
        assert_eq!(Logo::from_data_url("https://example.com/logo.png"), Err(LogoError::NotDataUrl));
    }
}
