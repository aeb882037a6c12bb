//! A challenge in words for a terminal.

use tessera_client::Challenge;

/// PAM allows 512 bytes; the rest is for our own words.
const MESSAGE_BYTES_MAX: usize = 400;

/// What is asked.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Prompt {
    pub(crate) text: String,
    /// Whether an empty answer means that a phone has the word.
    pub(crate) awaits_phone: bool,
}

impl Prompt {
    /// `None` if every token needs a browser or a code to scan.
    ///
    /// A phone gets a prompt too, and not a notice: sshd holds notices back until the next prompt, and the user has to see
    /// which button to press.
    pub(crate) fn of(challenge: &Challenge) -> Option<Self> {
        let tokens = challenge.tokens.values().chain(challenge.tokens.is_empty().then_some(challenge));
        let (mut lines, mut awaits_phone) = (Vec::new(), false);
        for token in tokens {
            let told = |name: &str| token.extra.get(name).and_then(|value| value.as_str());
            let token_type =
                told("linotp_forward_tokentype").unwrap_or(&token.token_type).to_ascii_lowercase();
            let line = match token_type.as_str() {
                "fido2" | "u2f" | "qr" => continue,
                _ if told("enrollment_url").is_some() => continue,
                "ocra2" => format!("Your answer to {}", told("challenge").unwrap_or_default()),
                _ => token.message.clone(),
            };
            awaits_phone |= token_type == "push";
            let line = line.replace(char::is_control, " ").trim_end_matches([' ', ':', '.']).to_owned();
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        let mut text = lines.join("\nor: ");
        text.truncate(text.floor_char_boundary(MESSAGE_BYTES_MAX));
        text.push_str(if awaits_phone { "\nThen press Enter: " } else { ": " });
        (!lines.is_empty()).then_some(Self { text, awaits_phone })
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
        Prompt::of(&Challenge { tokens: tokens.collect(), ..Challenge::default() }).map(|prompt| prompt.text)
    }

    #[test]
    fn each_way_that_a_terminal_can_take_is_named_once() {
        let tokens =
            [("HMAC", "Your code: "), ("TOTP", "Your code: "), ("fido2", "Touch it"), ("push", "Press B")];
        assert_eq!(text(&tokens).unwrap(), "Your code\nor: Press B\nThen press Enter: ");
        assert_eq!(text(&[("qr", "lseqr://chal/AQ"), ("fido2", "Touch it")]), None);
    }

    #[test]
    fn a_message_neither_steers_the_terminal_nor_exceeds_the_limit_of_pam() {
        assert_eq!(text(&[("sms", "a\x1b[2J\0b")]).unwrap(), "a [2J b: ");
        assert!(text(&[("push", &"€".repeat(1000))]).unwrap().len() < 512);
    }
}
