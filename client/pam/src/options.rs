//! The module's arguments: those of LinOTP's modules, several URLs, and a time limit.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use crate::Failure;

/// Longer than an election takes, and than a node waits for a majority.
const TIMEOUT: Duration = Duration::from_secs(10);
const TIMEOUT_SECONDS: RangeInclusive<u8> = 1..=120;
const OTP_LENGTH: usize = 6;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Options {
    /// Base URLs.
    pub(crate) urls: Vec<String>,
    pub(crate) realm: Option<String>,
    pub(crate) resolver: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) ca_folder: Option<PathBuf>,
    pub(crate) takes_any_certificate: bool,
    pub(crate) takes_any_name: bool,
    pub(crate) prompt: String,
    pub(crate) uses_first_pass: bool,
    /// How many characters at the end of the first password are the OTP; 0 for all.
    pub(crate) otp_lengths: Vec<usize>,
    pub(crate) hides_answers: bool,
    pub(crate) timeout: Duration,
    pub(crate) debug: bool,
}

impl Options {
    /// An unknown option is an error: with a misspelt `realm` or `CA_file` the wrong party would decide.
    pub(crate) fn read(arguments: impl Iterator<Item = impl AsRef<str>>) -> Result<Self, Failure> {
        let mut options = Self {
            prompt: "Your OTP: ".to_owned(),
            otp_lengths: vec![OTP_LENGTH],
            timeout: TIMEOUT,
            ..Self::default()
        };
        for argument in arguments {
            let argument = argument.as_ref();
            let (name, value) =
                argument.split_once('=').map_or((argument, None), |(name, value)| (name, Some(value)));
            options
                .set(name, value)
                .map_err(|problem| Failure::Misconfigured(format!("option {name}: {problem}")))?;
        }
        if options.urls.is_empty() {
            return Err(Failure::Misconfigured("option url is missing".to_owned()));
        }
        Ok(options)
    }

    fn set(&mut self, name: &str, value: Option<&str>) -> Result<(), &'static str> {
        let text = || value.ok_or("it needs a value, with no blanks beside the =");
        let filled = || text().map(|text| (!text.is_empty()).then(|| text.to_owned()));
        let list =
            || text().map(|text| text.split([',', ';']).map(str::trim).filter(|item| !item.is_empty()));
        let switch = || if value.is_none() { Ok(true) } else { Err("it takes no value") };
        match name.to_ascii_lowercase().as_str() {
            "url" => self.urls.extend(list()?.map(base_url)),
            "realm" => self.realm = filled()?,
            "resconf" => self.resolver = filled()?,
            "ca_file" => self.ca_file = Some(text()?.into()),
            "ca_path" => self.ca_folder = Some(text()?.into()),
            "nosslcertverify" => self.takes_any_certificate = switch()?,
            "nosslhostnameverify" => self.takes_any_name = switch()?,
            "prompt" => self.prompt = text()?.replace('_', " "),
            "use_first_pass" => self.uses_first_pass = switch()?,
            "tokenlength" => {
                let lengths = list()?.map(|length| length.parse().ok()).collect::<Option<Vec<_>>>();
                self.otp_lengths =
                    lengths.filter(|lengths| !lengths.is_empty()).ok_or("expected numbers, such as 6,8")?;
            }
            "hide_otp_input" => self.hides_answers = switch()?,
            "timeout" => {
                let seconds = text()?.parse().ok().filter(|seconds| TIMEOUT_SECONDS.contains(seconds));
                self.timeout = Duration::from_secs(seconds.ok_or("expected 1 to 120 seconds")?.into());
            }
            "debug" => self.debug = switch()?,
            _ => return Err("there is no such option"),
        }
        Ok(())
    }
}

/// LinOTP's modules are given the URL of the call.
fn base_url(url: &str) -> String {
    let url = url.trim_end_matches('/');
    ["/validate/simplecheck", "/validate/check"]
        .iter()
        .find_map(|call| url.strip_suffix(call))
        .unwrap_or(url)
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_for_linotps_module_is_understood() {
        let line = "url=https://a/otp/validate/simplecheck URL=https://b/,https://c realm=office resConf= CA_file=/ca.pem \
                    CA_path=/cas nosslhostnameverify prompt=Your_code: use_first_pass tokenlength=6;8 hide_otp_input debug";
        let wanted = Options {
            urls: ["https://a/otp", "https://b", "https://c"].map(str::to_owned).into(),
            realm: Some("office".to_owned()),
            resolver: None,
            ca_file: Some("/ca.pem".into()),
            ca_folder: Some("/cas".into()),
            takes_any_certificate: false,
            takes_any_name: true,
            prompt: "Your code:".to_owned(),
            uses_first_pass: true,
            otp_lengths: vec![6, 8],
            hides_answers: true,
            timeout: Duration::from_secs(10),
            debug: true,
        };
        assert_eq!(Options::read(line.split(' ')), Ok(wanted));
    }

    #[test]
    fn a_mistake_is_named() {
        for (line, problem) in [
            ("realm=office", "option url is missing"),
            ("url=https://a relam=office", "option relam: there is no such option"),
            ("url = https://a", "option url: it needs a value, with no blanks beside the ="),
            ("nosslcertverify=false", "option nosslcertverify: it takes no value"),
            ("tokenlength=six", "option tokenlength: expected numbers, such as 6,8"),
            ("timeout=0", "option timeout: expected 1 to 120 seconds"),
        ] {
            assert_eq!(Options::read(line.split(' ')), Err(Failure::Misconfigured(problem.to_owned())));
        }
    }
}
