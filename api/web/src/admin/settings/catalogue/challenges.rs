//! Settings for messages and challenges.

use tessera_texts::{Label, msg};

use super::{Group, setting};

pub(super) const CHALLENGES: Group = Group {
    id: "messages",
    names: msg::setting_messages_and_challenges,
    description: Label::EMPTY,
    settings: &[
        setting(
            "DefaultChallengeValidityTime",
            msg::setting_challenge_lifetime_seconds,
            msg::setting_how_long_user_complete,
        )
        .details("`<Type>ChallengeValidityTime` overrides it for one token type."),
        setting(
            "EmailChallengeValidityTime",
            msg::setting_email_challenge_lifetime_seconds,
            msg::setting_leave_empty_use_general,
        ),
        setting(
            "SmsChallengeValidityTime",
            msg::setting_sms_challenge_lifetime_seconds,
            msg::setting_leave_empty_use_general,
        ),
        setting(
            "Ocra2ChallengeValidityTime",
            msg::setting_ocra2_challenge_lifetime_seconds,
            msg::setting_leave_empty_use_general,
        ),
        setting(
            "Ocra2MaxChallengeRequests",
            msg::setting_failed_attempts_per_ocra2,
            msg::setting_once_limit_exceeded_new,
        ),
        setting("QRChallengeValidityTime", msg::setting_qr_challenge_lifetime_seconds, Label::EMPTY),
        setting("QRMaxChallenges", msg::setting_failed_attempts_per_qr, Label::EMPTY),
        setting("QRTokenOtpLen", msg::setting_qr_token_code_length, Label::EMPTY),
        setting("PushChallengeValidityTime", msg::setting_push_challenge_lifetime_seconds, Label::EMPTY),
        setting("PushMaxChallenges", msg::setting_failed_attempts_per_push, Label::EMPTY),
        setting("FIDO2ChallengeValidityTime", msg::setting_passkey_challenge_lifetime_seconds, Label::EMPTY),
        setting("SMSProviderTimeout", msg::setting_sms_code_lifetime_seconds, Label::EMPTY),
        setting(
            "SMSBlockingTimeout",
            msg::setting_sms_resend_delay_seconds,
            msg::setting_users_who_retry_sooner,
        ),
        setting("EmailBlockingTimeout", msg::setting_email_resend_delay_seconds, Label::EMPTY),
        setting("VoiceBlockingTimeout", msg::setting_voice_call_retry_delay, Label::EMPTY),
        setting(
            "TransactionIdLength",
            msg::setting_transaction_id_length,
            msg::setting_reduce_only_for_legacy,
        ),
    ],
};
