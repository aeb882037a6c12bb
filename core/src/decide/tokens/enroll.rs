//! `admin/init`: enrolls or re-enrolls a token.

use crate::token::init::Init;

use crate::decide::directory::subject;
use crate::decide::directory::user::{KnownUser, identify_user, queue_key};
use crate::decide::enrollment::draft::{EnrolledToken, finish_at_counter, load_draft};
use crate::decide::enrollment::pending::require_verification;
use crate::decide::enrollment::policies::{
    EnrollmentScope, PinStorage, app_labels, check_owner_limits, check_realm_limits, random_pin, stored_pin,
};
use crate::decide::prelude::*;
use crate::decide::rights::{GrantedRealms, require_enroll_permission};
use crate::decide::usage::limits::scope_paths;
use crate::policy::catalogue::enrollment::VERIFY_ENROLLMENT;
use crate::record::InfoValue;
use crate::token::{TokenDraft, serial};

/// Maximum description length in characters. Longer descriptions are truncated.
pub const DESCRIPTION_LEN_MAX: usize = 80;
const ROLLOUT_SCOPE: &str = r#"{"path":["userservice"]}"#;

impl Request for Init {
    type Reply = EnrolledToken;

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&self.user, self.serial.as_deref()))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<EnrolledToken, Stop> {
        let token_type = self.audited_type(cx)?;
        let resets_counter = self.reset_counter || cx.view.configuration().settings.init_resets_counter();
        cx.intent = if resets_counter { Intent::CounterReset } else { Intent::Enrollment };
        let identified = identify_user(cx, &self.user)?;
        let serial = self.serial(cx, token_type)?;
        cx.audit.serial = serial.as_str().into();
        let existing = cx.view.token(&serial);
        let granted =
            require_enroll_permission(cx, token_type, &self.user, &identified, existing.as_deref())?;
        self.enroll(cx, (&serial, token_type), identified.into_new_owner()?.as_ref(), &granted)
    }
}

impl Init {
    /// Enrolls a token for a user. The caller must check permissions and that any given serial is unused.
    pub(crate) fn enroll_for_user(
        &self,
        cx: &mut Context<'_>,
        user: &KnownUser,
    ) -> Result<EnrolledToken, Stop> {
        let token_type = self.audited_type(cx)?;
        let serial = match self.serial.as_deref() {
            Some(given) => serial::parse(given)?,
            None => serial::generate(&mut cx.view, &mut cx.random, token_type, self.prefix.as_deref())?,
        };
        cx.audit.serial = serial.as_str().into();
        self.enroll(cx, (&serial, token_type), Some(user), &GrantedRealms::Everywhere)
    }

    /// Returns the requested type, and writes it to the audit row.
    pub(crate) fn audited_type(&self, cx: &mut Context<'_>) -> Result<TokenType, Refusal> {
        let token_type = self.requested_type()?;
        cx.audit.token_type = token_type.stored_name().into();
        Ok(token_type)
    }

    fn enroll(
        &self,
        cx: &mut Context<'_>,
        (serial, token_type): (&Serial, TokenType),
        user: Option<&KnownUser>,
        granted: &GrantedRealms,
    ) -> Result<EnrolledToken, Stop> {
        let (existing, rules) = (cx.view.token(serial), token_type.rules());
        let mut draft = load_draft(cx, token_type, serial)?;
        if existing.is_some() && rules.completes_enrollment(self) {
            rules.enroll(cx, self, &mut draft)?;
        } else {
            self.set_up(cx, &mut draft, user, (granted, existing.as_deref()))?;
        }
        cx.audit.success = true;
        finish_at_counter(
            cx,
            draft,
            self.counter.filter(|_| token_type == TokenType::Hmac && !self.seed.generate),
        )
    }

    /// Sets the owner, realms, PIN and type-specific data.
    fn set_up(
        &self,
        cx: &mut Context<'_>,
        draft: &mut TokenDraft,
        user: Option<&KnownUser>,
        (granted, existing): (&GrantedRealms, Option<&TokenV1>),
    ) -> Result<(), Stop> {
        let (serial, token_type) = (draft.serial.clone(), draft.token.token_type);
        let policy_scope = EnrollmentScope::new(cx, user, &self.user);
        self.set_common_fields(&mut draft.token)?;
        draft.token.realms = self.realms(cx, user, granted, existing);
        self.set_pin(cx, &policy_scope, &serial, &mut draft.token)?;
        if self.needs_verification(cx, token_type, &policy_scope)? {
            require_verification(&mut draft.token);
        }
        check_owner_limits(cx, &policy_scope, &BTreeMap::from([(serial.clone(), token_type)]))?;
        if draft.token.active {
            check_realm_limits(cx, &policy_scope, &BTreeSet::from([serial.clone()]), &draft.token.realms)?;
        }
        if let Some(user) = user {
            draft.token.owner = Some(user.owner.clone());
            subject::follow_assignment(cx, user);
        }
        (draft.issuer, draft.account) = app_labels(cx, &policy_scope, &serial, &draft.token.description)?;
        token_type.rules().enroll(cx, self, draft)
    }

    pub(crate) fn requested_type(&self) -> Result<TokenType, Refusal> {
        let name = self.token_type.as_deref().filter(|name| !name.is_empty()).unwrap_or("hmac");
        TokenType::find(name).ok_or_else(|| Refusal::UnknownTokenType(name.to_owned()))
    }

    fn serial(&self, cx: &mut Context<'_>, token_type: TokenType) -> Result<Serial, Stop> {
        if let Some(given) = self.serial.as_deref().filter(|serial| !serial.is_empty()) {
            return Ok(serial::parse(given)?);
        }
        if let Some(found) = token_type.rules().find_serial(cx, self)? {
            return Ok(found);
        }
        Ok(serial::generate(&mut cx.view, &mut cx.random, token_type, self.prefix.as_deref())?)
    }

    /// Returns true if the token must stay disabled until the user enters a valid OTP. Never true for token types that
    /// require a challenge.
    fn needs_verification(
        &self,
        cx: &mut Context<'_>,
        token_type: TokenType,
        policy_scope: &EnrollmentScope,
    ) -> Result<bool, Stop> {
        if !token_type.rules().profile().supports_otp_lookup {
            return Ok(false);
        }
        Ok(self.verify == Some(true) || policy_scope.first_value(cx, &VERIFY_ENROLLMENT)?.unwrap_or(false))
    }

    /// Sets the given PIN, or a random one if a policy requires it.
    fn set_pin(
        &self,
        cx: &mut Context<'_>,
        policy_scope: &EnrollmentScope,
        serial: &Serial,
        token: &mut TokenV1,
    ) -> Result<(), Stop> {
        let random = random_pin(cx, policy_scope)?;
        if let Some(pin) = random.as_ref().or(self.pin.as_ref()) {
            let storage = PinStorage { reversible: self.encrypt_pin, realms: &token.realms };
            token.pin = stored_pin(cx, policy_scope, serial, pin, storage)?;
        }
        Ok(())
    }

    /// Sets the fields common to all types: description, scope and enabled state.
    pub(crate) fn set_common_fields(&self, token: &mut TokenV1) -> Result<(), Stop> {
        if let Some(description) = &self.description {
            token.description = truncate_description(description);
        }
        if let Some(active) = self.enable {
            token.active = active;
        }
        let given = self.scope.as_deref().filter(|scope| !scope.is_empty());
        if let Some(scope) = given.or_else(|| self.rollout.then_some(ROLLOUT_SCOPE)) {
            let paths = scope_paths(scope)
                .map_err(|error| Refusal::Invalid(error.to_string().into()).about("scope"))?;
            token.info.insert("scope".into(), InfoValue::Json(scope.into()));
            let is_rollout = paths.iter().any(|path| matches!(path.as_str(), "userservice" | "validate"));
            if is_rollout && self.description.is_none() {
                token.description = "rollout token".into();
            }
        }
        Ok(())
    }

    /// Returns the token's new realms: the realm in which the user was found, or else the requested one.
    ///
    /// Other realms that share the resolver are excluded, so that the token does not affect their administrators,
    /// limits or logins. An unknown realm is ignored, as in `admin/tokenrealm`. A token with neither owner nor realm
    /// goes into the realms in which the administrator may enroll. An assigned token keeps its realms by default.
    fn realms(
        &self,
        cx: &mut Context<'_>,
        user: Option<&KnownUser>,
        granted: &GrantedRealms,
        stored: Option<&TokenV1>,
    ) -> Vec<RealmName> {
        if let Some(user) = user {
            return vec![user.realm.clone()];
        }
        let configuration = cx.view.configuration();
        let requested = self.user.realm().map(|name| configuration.canonical_realm(name));
        if let Some(requested) = requested.filter(|requested| configuration.realms.contains_key(requested)) {
            return vec![requested];
        }
        if let Some(assigned) = stored.filter(|token| token.owner.is_some()) {
            return assigned.realms.clone();
        }
        let existing = configuration.realms.keys().filter(|_| *granted != GrantedRealms::Everywhere);
        existing.filter(|realm| granted.has_realm(realm)).cloned().collect()
    }
}

pub(crate) fn truncate_description(description: &str) -> Box<str> {
    description.chars().take(DESCRIPTION_LEN_MAX).collect::<String>().into()
}
