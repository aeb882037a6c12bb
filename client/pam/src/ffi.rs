//! The libpam interface: the module's entry points and its calls into libpam.

use std::ffi::{CStr, CString, c_char, c_int};

use libc::{LOG_DEBUG, LOG_ERR, LOG_NOTICE};
use pam::constants::{
    PAM_DISALLOW_NULL_AUTHTOK, PAM_PROMPT_ECHO_OFF, PAM_PROMPT_ECHO_ON, PamFlag, PamResultCode,
};
use pam::conv::Conv;
use pam::items::{AuthTok, Item, RHost};
use pam::module::{PamHandle, PamHooks};
use zeroize::Zeroizing;

use crate::Failure;
use crate::host::{self, CancellationGuard};
use crate::input::Input;
use crate::login::{self, Application};
use crate::options::Options;

#[link(name = "pam")]
unsafe extern "C" {
    fn pam_syslog(handle: *const PamHandle, priority: c_int, format: *const c_char, ...);
}

struct Module;
pam::pam_hooks!(Module);

impl PamHooks for Module {
    fn sm_authenticate(handle: &mut PamHandle, arguments: Vec<&CStr>, flags: PamFlag) -> PamResultCode {
        let _cancellation = CancellationGuard::new();
        let Ok(user) = handle.get_user(None) else { return PamResultCode::PAM_USER_UNKNOWN };
        let disallow_empty = flags & PAM_DISALLOW_NULL_AUTHTOK != 0;
        let options = Options::parse(arguments.iter().map(|argument| argument.to_string_lossy()))
            .map(|options| Options { disallow_empty, ..options });
        let debug = options.as_ref().is_ok_and(|options| options.debug);
        let (code, priority, text) = match options.and_then(|options| login::run(handle, &options, &user)) {
            Ok(()) if !debug => return PamResultCode::PAM_SUCCESS,
            Ok(()) => (PamResultCode::PAM_SUCCESS, LOG_DEBUG, "login accepted".to_owned()),
            Err(Failure::Rejected(reason)) => (PamResultCode::PAM_AUTH_ERR, LOG_NOTICE, reason),
            Err(Failure::Unavailable(reason)) => {
                (PamResultCode::PAM_AUTHINFO_UNAVAIL, LOG_ERR, format!("cluster unavailable: {reason}"))
            }
            Err(Failure::Misconfigured(reason)) => (PamResultCode::PAM_SERVICE_ERR, LOG_ERR, reason),
        };
        let line =
            CString::new(format!("user {user:?}: {text}").replace(char::is_control, " ")).unwrap_or_default();
        // Reserve any closed standard descriptors first. The C library keeps its syslog socket open, so the socket must
        // not take one of their numbers.
        let _stdio = host::reserve_closed_stdio();
        // SAFETY: libpam passed us this handle, and the format consumes one string, which outlives the call.
        unsafe { pam_syslog(handle, priority, c"%s".as_ptr(), line.as_ptr()) };
        code
    }

    /// The module has no credentials to set, but must report success: a PAM stack fails if no module succeeds.
    fn sm_setcred(_: &mut PamHandle, _: Vec<&CStr>, _: PamFlag) -> PamResultCode {
        PamResultCode::PAM_SUCCESS
    }
}

impl Application for PamHandle {
    fn ask(&self, prompt: &str, echo: bool) -> Result<Input, Failure> {
        let style = if echo { PAM_PROMPT_ECHO_ON } else { PAM_PROMPT_ECHO_OFF };
        let conversation = self.get_item::<Conv<'_>>().ok().flatten();
        let answer = conversation.and_then(|conversation| conversation.send(style, prompt).ok()?);
        Ok(answer.ok_or_else(|| Failure::rejected("no response to the prompt"))?.as_bytes().to_vec().into())
    }

    fn password(&self) -> Option<Input> {
        Some(self.get_item::<AuthTok<'_>>().ok()??.as_bytes().to_vec().into())
    }

    fn remote_host(&self) -> Option<String> {
        Some(self.get_item::<RHost<'_>>().ok()??.0.to_string_lossy().into_owned())
    }

    fn set_password(&mut self, password: &[u8]) -> Result<(), Failure> {
        let c_string = Zeroizing::new([password, b"\0"].concat());
        // SAFETY: the bytes are NUL-terminated and outlive the item, which libpam copies.
        let item = unsafe { AuthTok::from_raw(c_string.as_ptr().cast()) };
        self.set_item_str(item)
            .map_err(|_| Failure::rejected("failed to store the password for later modules"))
    }
}
