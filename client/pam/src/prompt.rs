//! Turns a challenge into a terminal prompt.

use tessera_client::Challenge;

/// PAM allows 512 bytes per message; the remainder is reserved for the text this module appends.
const MESSAGE_BYTES_MAX: usize = 400;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Prompt {
    pub(crate) text: String,
    /// Whether an empty response means "wait for push approval".
    pub(crate) awaits_push: bool,
}

impl Prompt {
    /// Builds the prompt, or returns `None` if every token needs a browser or a QR code.
    ///
    /// Push tokens also get a prompt rather than an info message: sshd withholds info messages until the next
    /// prompt, and the user needs to see which button to press.
    pub(crate) fn for_challenge(challenge: &Challenge) -> Option<Self> {
        let tokens = challenge.tokens.values().chain(challenge.tokens.is_empty().then_some(challenge));
        let (mut lines, mut awaits_push) = (Vec::new(), false);
        for token in tokens {
            let field = |name: &str| token.extra.get(name).and_then(|value| value.as_str());
            let token_type =
                field("linotp_forward_tokentype").unwrap_or(&token.token_type).to_ascii_lowercase();
            let line = match token_type.as_str() {
                "fido2" | "u2f" | "qr" => continue,
                _ if field("enrollment_url").is_some() => continue,
                "ocra2" => format!("Response to challenge {}", field("challenge").unwrap_or_default()),
                _ => token.message.clone(),
            };
            awaits_push |= token_type == "push";
            let line = line.replace(char::is_control, " ").trim_end_matches([' ', ':', '.']).to_owned();
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        let mut text = lines.join("\nor: ");
        text.truncate(text.floor_char_boundary(MESSAGE_BYTES_MAX));
        text.push_str(if awaits_push { "\nThen press Enter: " } else { ": " });
        (!lines.is_empty()).then_some(Self { text, awaits_push })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(tokens: &[(&str, &str)]) -> Option<String> {
        let tokens = tokens.iter().enumerate().map(|(serial, &(token_type, message))| {
            (
                serial.to_string(),
                Challenge { token_type: token_type.into(), message: message.into(), ..Challenge::default() },
            )
        });
        Prompt::for_challenge(&Challenge { tokens: tokens.collect(), ..Challenge::default() })
            .map(|prompt| prompt.text)
    }

    #[test]
    fn lists_each_usable_method_once() {
        let tokens =
            [("HMAC", "Your code: "), ("TOTP", "Your code: "), ("fido2", "Touch it"), ("push", "Press B")];
        assert_eq!(text(&tokens).unwrap(), "Your code\nor: Press B\nThen press Enter: ");
        assert_eq!(text(&[("qr", "lseqr://chal/AQ"), ("fido2", "Touch it")]), None);
    }

    #[test]
    fn strips_control_characters_and_fits_the_pam_limit() {
        assert_eq!(text(&[("sms", "a\x1b[2J\0b")]).unwrap(), "a [2J b: ");
        assert!(text(&[("push", &"€".repeat(1000))]).unwrap().len() < 512);
    }
}
