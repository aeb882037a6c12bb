//! Parses the module's arguments. Supports the options of LinOTP's PAM modules and the common PAM options.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use crate::Failure;

/// The default timeout. It leaves enough time for a leader election, or for a node to wait for a quorum.
const TIMEOUT: Duration = Duration::from_secs(10);
const TIMEOUT_SECONDS: RangeInclusive<u8> = 1..=120;
const OTP_LENGTH: usize = 6;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Options {
    /// Base URLs of the nodes, in failover order.
    pub(crate) urls: Vec<String>,
    /// The file with the key of the application that this host belongs to.
    pub(crate) key_file: Option<PathBuf>,
    pub(crate) realm: Option<String>,
    pub(crate) resolver: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) ca_dir: Option<PathBuf>,
    pub(crate) skip_certificate_check: bool,
    pub(crate) skip_host_name_check: bool,
    pub(crate) prompt: String,
    pub(crate) use_first_pass: bool,
    pub(crate) try_first_pass: bool,
    pub(crate) forward_pass: bool,
    /// The application has passed the flag `PAM_DISALLOW_NULL_AUTHTOK`.
    pub(crate) disallow_empty: bool,
    /// Possible lengths of the OTP at the end of the first password that the user enters. A length of 0 means that the
    /// whole password is the OTP.
    pub(crate) otp_lengths: Vec<usize>,
    pub(crate) hide_otp_input: bool,
    pub(crate) timeout: Duration,
    pub(crate) debug: bool,
}

impl Options {
    /// Parses the module options. Unknown options are rejected, because ignoring a misspelled `realm` or `CA_file`
    /// would make the module use the wrong realm or trust the wrong server.
    pub(crate) fn parse(arguments: impl Iterator<Item = impl AsRef<str>>) -> Result<Self, Failure> {
        let mut options = Self { prompt: "Your OTP: ".to_owned(), timeout: TIMEOUT, ..Self::default() };
        for argument in arguments {
            let argument = argument.as_ref();
            let (name, value) =
                argument.split_once('=').map_or((argument, None), |(name, value)| (name, Some(value)));
            options
                .set(name, value)
                .map_err(|problem| Failure::Misconfigured(format!("option {name}: {problem}")))?;
        }
        if options.urls.is_empty() {
            return Err(Failure::Misconfigured("missing required option url".to_owned()));
        }
        if options.otp_lengths.is_empty() {
            options.otp_lengths.push(if options.use_first_pass { OTP_LENGTH } else { 0 });
        }
        Ok(options)
    }

    fn set(&mut self, name: &str, value: Option<&str>) -> Result<(), &'static str> {
        let text = || value.ok_or("expected a value, with no spaces around the =");
        let non_empty = || text().map(|text| (!text.is_empty()).then(|| text.to_owned()));
        let list =
            || text().map(|text| text.split([',', ';']).map(str::trim).filter(|item| !item.is_empty()));
        let flag = || if value.is_none() { Ok(true) } else { Err("does not take a value") };
        match name.to_ascii_lowercase().as_str() {
            "url" => self.urls.extend(list()?.map(base_url)),
            "key_file" => {
                // A relative path would let the caller of a program such as `su` choose the application.
                let path = Some(PathBuf::from(text()?)).filter(|path| path.is_absolute());
                self.key_file = Some(path.ok_or("expected an absolute path")?);
            }
            "realm" => self.realm = non_empty()?,
            "resconf" => self.resolver = non_empty()?,
            "ca_file" => self.ca_file = Some(text()?.into()),
            "ca_path" => self.ca_dir = Some(text()?.into()),
            "nosslcertverify" => self.skip_certificate_check = flag()?,
            "nosslhostnameverify" => self.skip_host_name_check = flag()?,
            "prompt" => self.prompt = text()?.replace('_', " "),
            "use_first_pass" => self.use_first_pass = flag()?,
            "try_first_pass" => self.try_first_pass = flag()?,
            "forward_pass" => self.forward_pass = flag()?,
            "tokenlength" => {
                let lengths = list()?.map(|length| length.parse().ok()).collect::<Option<Vec<_>>>();
                self.otp_lengths =
                    lengths.filter(|lengths| !lengths.is_empty()).ok_or("expected numbers, such as 6,8")?;
            }
            "hide_otp_input" => self.hide_otp_input = flag()?,
            "timeout" => {
                let seconds = text()?.parse().ok().filter(|seconds| TIMEOUT_SECONDS.contains(seconds));
                self.timeout = Duration::from_secs(seconds.ok_or("expected 1 to 120 seconds")?.into());
            }
            "debug" => self.debug = flag()?,
            // Ignore these options, which are common in PAM stacks. Ignoring them never grants access, whereas
            // returning an error would trigger the stack's emergency fallback rules.
            "audit" | "authtok_type" | "expose_account" | "likeauth" | "no_warn" | "nodelay" | "nullok"
            | "nullok_secure" | "quiet" | "use_authtok" | "use_mapped_pass" => {}
            _ => return Err("unknown option; see pam_tessera(8)"),
        }
        Ok(())
    }
}

/// Strips the endpoint path from a URL. URLs configured for LinOTP's PAM modules include that path.
fn base_url(url: &str) -> String {
    let url = url.trim_end_matches('/');
    ["/validate/simplecheck", "/validate/check"]
        .iter()
        .find_map(|endpoint| url.strip_suffix(endpoint))
        .unwrap_or(url)
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_a_pam_linotp_line() {
        let line = "url=https://a/otp/validate/simplecheck URL=https://b/,https://c realm=office resConf= CA_file=/ca.pem \
                    CA_path=/cas nosslhostnameverify prompt=Your_code: use_first_pass tokenlength=6;8 hide_otp_input debug";
        let expected = Options {
            urls: ["https://a/otp", "https://b", "https://c"].map(str::to_owned).into(),
            key_file: None,
            realm: Some("office".to_owned()),
            resolver: None,
            ca_file: Some("/ca.pem".into()),
            ca_dir: Some("/cas".into()),
            skip_certificate_check: false,
            skip_host_name_check: true,
            prompt: "Your code:".to_owned(),
            use_first_pass: true,
            try_first_pass: false,
            forward_pass: false,
            disallow_empty: false,
            otp_lengths: vec![6, 8],
            hide_otp_input: true,
            timeout: Duration::from_secs(10),
            debug: true,
        };
        assert_eq!(Options::parse(line.split(' ')), Ok(expected));
    }

    #[test]
    fn errors_name_the_invalid_option() {
        for (line, problem) in [
            ("realm=office", "missing required option url"),
            ("url=https://a relam=office", "option relam: unknown option; see pam_tessera(8)"),
            ("url = https://a", "option url: expected a value, with no spaces around the ="),
            ("nosslcertverify=false", "option nosslcertverify: does not take a value"),
            ("tokenlength=six", "option tokenlength: expected numbers, such as 6,8"),
            ("key_file=", "option key_file: expected an absolute path"),
            ("key_file=ssh.key", "option key_file: expected an absolute path"),
            ("timeout=0", "option timeout: expected 1 to 120 seconds"),
        ] {
            assert_eq!(Options::parse(line.split(' ')), Err(Failure::Misconfigured(problem.to_owned())));
        }
    }
}
