//! The self-service settings that are available before sign-in.

use std::str;

use crate::decide::login::passkey::{BeginPasskey, PasskeyChallenge};
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::decide::selfservice::rights::{allows, waives_factor};
use crate::decision::unless_refused;
use crate::policy::catalogue::enrollment::{AUTOASSIGNMENT, AUTOENROLLMENT};
use crate::policy::catalogue::selfservice::{
    FOOTER_TEXT, HELPDESK_TEXT, IMPRINT_URL, MFA_3_FIELDS, PRIVACY_NOTICE_URL,
};

/// `userservice/pre_context`: returns the settings for the login page.
#[derive(Clone, Copy, Debug)]
pub struct GetLoginPageInfo;

/// Settings that depend on the client's address but not on the user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoginPageInfo {
    /// The `site_name` setting, if configured.
    pub site: Option<String>,
    pub default_realm: Option<RealmName>,
    /// The realms to choose from; `None` unless `selfservice.realmbox` is on.
    pub realms: Option<Vec<RealmName>>,
    /// Whether users who have a token need it to sign in.
    pub requires_mfa: bool,
    /// Whether the `mfa_3_fields` policy is set.
    pub has_code_field: bool,
    pub auto_assigns: bool,
    pub auto_enrolls: bool,
    pub footer: Option<Box<str>>,
    pub imprint: Option<Box<str>>,
    pub privacy_notice: Option<Box<str>>,
    pub helpdesk: Option<Box<str>>,
    /// A challenge for usernameless sign-in, if passkeys are configured.
    pub passkey: Option<PasskeyChallenge>,
}

impl Request for GetLoginPageInfo {
    type Reply = LoginPageInfo;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<LoginPageInfo, Stop> {
        let passkey = unless_refused(BeginPasskey::default().decide(cx))?;
        Ok(LoginPageInfo { passkey, ..LoginPageInfo::load(cx)? })
    }
}

impl LoginPageInfo {
    pub(super) fn load(cx: &mut Context<'_>) -> Result<Self, Stop> {
        let (configuration, any_user) = (cx.view.configuration(), PolicyTarget::default());
        let settings = &configuration.settings;
        let realms = configuration.realms.keys().filter(|name| name.as_str() != ADMIN_REALM);
        Ok(Self {
            site: settings
                .text("site_name")
                .map(str::trim)
                .filter(|name| !name.is_empty())
                .map(str::to_owned),
            default_realm: settings.default_realm(),
            realms: settings.shows_realm_selector().then(|| realms.cloned().collect()),
            requires_mfa: !waives_factor(cx, any_user)?,
            has_code_field: allows(cx, any_user, MFA_3_FIELDS.name)?,
            // LinOTP reads these two policy actions from the `selfservice` scope here, although it enforces them in the
            // `enrollment` scope.
            auto_assigns: allows(cx, any_user, AUTOASSIGNMENT.name)?,
            auto_enrolls: allows(cx, any_user, AUTOENROLLMENT.name)?,
            footer: value(cx, &FOOTER_TEXT, any_user)?,
            imprint: value(cx, &IMPRINT_URL, any_user)?,
            privacy_notice: value(cx, &PRIVACY_NOTICE_URL, any_user)?,
            helpdesk: value(cx, &HELPDESK_TEXT, any_user)?,
            passkey: None,
        })
    }
}
