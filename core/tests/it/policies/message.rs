//! Tests how policies select the provider, recipient and text of OTP messages.

use std::collections::BTreeMap;

use tessera_core::configuration::Configuration;
use tessera_core::context::{Context, Request};
use tessera_core::decide::directory::user::{UserParams, UserResolution, identify_user};
use tessera_core::decide::messages::compose::{
    Recipient, address, mail_text, may_trigger_sms, policies_using_provider, providers, should_send_next_sms,
    sms_text,
};
use tessera_core::decision::{Refusal, Stop};
use tessera_core::message::Providers;
use tessera_core::message::template::{Mail, MessageValues};
use tessera_core::record::{Channel, InfoValue, Key};
use tessera_core::secret::SecretText;
use tessera_core::user::{ProviderName, RealmName, Serial};

use super::cases;
use super::site::{HOTP_CODES, Site, policy_with_action};

/// A message to the owner of a token, triggered by a request with these parameters.
struct Message<'a> {
    channel: Channel,
    user: &'a str,
    serial: &'a str,
    options: &'a [(&'a str, &'a str)],
    /// The phone number or email address stored in the token.
    stored: &'a str,
}

impl<'a> Message<'a> {
    const fn new(channel: Channel, user: &'a str, serial: &'a str) -> Self {
        Self { channel, user, serial, options: &[], stored: "12345" }
    }
}

#[derive(Debug)]
struct ComposedMessage {
    providers: Result<Vec<String>, String>,
    to: String,
    sms: String,
    mail: Mail,
    can_trigger: bool,
    auto_sms: bool,
}

impl Request for Message<'_> {
    type Reply = ComposedMessage;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ComposedMessage, Stop> {
        let user = match identify_user(cx, &UserParams::login(self.user))? {
            UserResolution::Known(user) => Some(user),
            UserResolution::NoUser
            | UserResolution::Unknown(_)
            | UserResolution::Ambiguous(_)
            | UserResolution::Unavailable(..) => None,
        };
        let token = cx.view.token(&Serial::from(self.serial)).ok_or(Refusal::NoSelection)?;
        let recipient = Recipient::resolve(cx, user.as_ref(), &token)?;
        let chosen = match providers(cx, self.channel, &recipient) {
            Ok(names) => Ok(names.iter().map(ToString::to_string).collect()),
            Err(Stop::Refuse(refusal)) => Err(refusal.to_string()),
            Err(stop) => return Err(stop),
        };
        let otp = SecretText::from(HOTP_CODES[1]);
        let values = MessageValues { otp: &otp, serial: self.serial, transaction: "12345" };
        let options: BTreeMap<String, String> =
            self.options.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
        let mut addressed = (*token).clone();
        addressed.info.insert("to".into(), InfoValue::Text(self.stored.into()));
        Ok(ComposedMessage {
            providers: chosen,
            to: address(cx, self.channel, &recipient, &addressed, "to")?,
            sms: sms_text(cx, &recipient, &options)?.fill(values).expose().to_owned(),
            mail: mail_text(cx, &recipient)?.fill(values, None),
            can_trigger: may_trigger_sms(cx, &token)?,
            auto_sms: should_send_next_sms(cx, user.as_ref())?,
        })
    }
}

impl Site {
    #[track_caller]
    fn message(&mut self, channel: Channel, user: &str, options: &[(&str, &str)]) -> ComposedMessage {
        let serial = token_of(user);
        self.state.run(&Message { options, ..Message::new(channel, user, &serial) }).unwrap()
    }

    /// Returns the SMS providers selected for this user.
    #[track_caller]
    fn sms_providers(&mut self, user: &str) -> String {
        self.message(Channel::Sms, user, &[])
            .providers
            .map_or_else(|_| String::new(), |names| names.join(" "))
    }

    /// Returns the email provider selected for hans.
    #[track_caller]
    fn email_provider(&mut self) -> String {
        let message = self.message(Channel::Email, "hans", &[]);
        message.providers.map_or_else(|_| String::new(), |names| names.join(" "))
    }

    #[track_caller]
    fn sms_message_text(&mut self, options: &[(&str, &str)]) -> String {
        self.message(Channel::Sms, "hans", options).sms
    }

    #[track_caller]
    fn mail(&mut self, user: &str) -> (String, String) {
        let Mail { subject, body } = self.message(Channel::Email, user, &[]).mail;
        (subject.expose().to_owned(), body.expose().to_owned())
    }

    #[track_caller]
    fn destination(&mut self, channel: Channel, user: &str) -> String {
        self.message(channel, user, &[]).to
    }

    #[track_caller]
    fn is_auto_sms_enabled(&mut self, user: &str) -> bool {
        self.message(Channel::Sms, user, &[]).auto_sms
    }

    /// Gives hans, eva and max the tokens S1, S2 and S3, respectively.
    fn with_phones(&mut self) -> &mut Self {
        for channel in ["sms", "email"] {
            for name in ["A", "B", "C"] {
                self.add_provider(channel, name);
            }
        }
        for (user, realm) in [("hans", ""), ("eva", ""), ("max", "r2")] {
            let serial = token_of(user);
            self.enroll(&serial, "1234", user, realm);
        }
        self
    }
}

fn token_of(user: &str) -> String {
    match user.split('@').next() {
        Some("eva") => "S2",
        Some("max") => "S3",
        _ => "S1",
    }
    .to_owned()
}

cases! {
    default_provider_and_token_destination_apply_without_a_policy(site) {
        assert_eq!(site.with_phones().sms_providers("hans"), "A");
        assert_eq!(site.sms_message_text(&[]), "287082");
        assert_eq!(site.destination(Channel::Sms, "hans"), "12345");
        assert_eq!(site.mail("hans"), ("Your OTP".to_owned(), "287082".to_owned()));
    }

    the_most_specific_policy_chooses_the_provider(site) {
        site.with_phones().policy(policy_with_action("sms_provider=A").name("A")).policy(policy_with_action("sms_provider=B").name("B").realm("r1"));
        site.policy(policy_with_action("sms_provider=C").name("C").user("hans"));
        assert_eq!((site.sms_providers("hans").as_str(), site.sms_providers("eva").as_str()), ("C", "B"));
    }

    the_provider_may_depend_on_the_client(site) {
        site.with_phones().policy(policy_with_action("sms_provider=B").client("10.1.0.0/16"));
        assert_eq!(site.with_client("10.1.0.5").sms_providers("hans"), "B");
        assert_eq!(site.with_client("10.2.0.5").sms_providers("hans"), "A");
    }

    unknown_providers_are_skipped(site) {
        assert_eq!(site.with_phones().policy(policy_with_action("sms_provider=NOPE B")).sms_providers("hans"), "B");
        assert!(site.state.last_audit().info.contains("sms provider 'NOPE' not found"));
    }

    unknown_provider_does_not_fall_back_to_the_default(site) {
        site.with_phones().policy(policy_with_action("sms_provider=NOPE"));
        assert!(site.message(Channel::Sms, "hans", &[]).providers.is_err());
    }

    first_provider_replaces_a_deleted_default(_site) {
        assert_eq!(Providers::default().default_provider(), None);
        let names = ["b", "a"].map(ProviderName::from).into_iter().collect();
        let deleted = Providers { names, configured_default: Some(ProviderName::from("gone")) };
        assert_eq!(deleted.default_provider(), Some(&ProviderName::from("a")));
    }

    active_policies_that_name_a_provider_are_found(site) {
        site.policy(policy_with_action("sms_provider=A B").name("list")).policy(policy_with_action("sms_provider=B").name("off").inactive());
        site.policy(policy_with_action("email_provider=B").name("mail"));
        let notify = policy_with_action("enrollment=email::B").scope("notification").name("notify");
        site.policy(notify.user("*").client("*"));
        let policies = Configuration::load(&site.state).policies;
        let with_provider = |channel, provider| {
            let names = policies_using_provider(&policies, channel, provider);
            names.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        assert_eq!(with_provider(Channel::Sms, "B"), ["list"]);
        assert_eq!(with_provider(Channel::Email, "B"), ["mail", "notify"]);
        assert!(with_provider(Channel::Voice, "B").is_empty() && with_provider(Channel::Sms, "C").is_empty());
    }

    unassigned_token_uses_its_first_realms_policies(site) {
        site.with_phones().enroll("S1", "1234", "", "r2");
        site.state.change_token("S1", |token| token.owner = None);
        site.state.change_token("S1", |token| token.realms = ["r2", "r1"].map(RealmName::from).to_vec());
        site.policy(policy_with_action("sms_provider=B").realm("r2").user("eva")).policy(policy_with_action("sms_provider=C").name("C").realm("r1"));
        assert_eq!(site.sms_providers(""), "B");
    }

    a_policy_chooses_the_mail_provider(site) {
        assert_eq!(site.with_phones().email_provider(), "A");
        assert_eq!(site.policy(policy_with_action("email_provider=B")).email_provider(), "B");
        assert_eq!(site.policy(policy_with_action("email_provider=B").user("eva")).email_provider(), "A");
    }

    email_provider_accepts_a_list(site) {
        assert_eq!(site.with_phones().policy(policy_with_action("email_provider=B nosuch A")).email_provider(), "B A");
    }

    next_sms_is_sent_only_with_autosms(site) {
        site.with_phones();
        assert!(!site.is_auto_sms_enabled("hans"));
        for (policy, hans, eva, max) in [
            (policy_with_action("autosms"), true, true, true),
            (policy_with_action("autosms").user("").client(""), true, true, true),
            (policy_with_action("autosms").user("hans"), true, false, false),
            (policy_with_action("autosms").realm("r2"), false, false, true),
            (policy_with_action("autosms").client("172.16.200.0/24"), false, false, false),
            (policy_with_action("autosms").client("127.0.0.0/8"), true, true, true),
            (policy_with_action("autosms=false"), false, false, false),
            (policy_with_action("!autosms"), false, false, false),
        ] {
            site.policy(policy);
            let follows = ["hans", "eva", "max@r2"].map(|user| site.is_auto_sms_enabled(user));
            assert_eq!(follows, [hans, eva, max], "{policy:?}");
        }
    }

    an_unquoted_text_ends_at_the_comma(site) {
        site.with_phones().invalid_policy(policy_with_action("smstext=Hello, your otp is <otp>"));
        assert_eq!(site.sms_message_text(&[]), "287082 Hello");
    }

    data_parameter_overrides_message_parameter_as_sms_text(site) {
        site.with_phones();
        assert_eq!(site.sms_message_text(&[("message", "m")]), "287082 m");
        assert_eq!(site.sms_message_text(&[("data", "d"), ("message", "m")]), "287082 d");
    }

    sms_text_is_enforced_only_for_matching_users(site) {
        site.with_phones().policy(policy_with_action("smstext=A <otp>").user("hans"));
        site.policy(policy_with_action("enforce_smstext").name("E").user("eva"));
        assert_eq!(site.sms_message_text(&[("data", "x")]), "287082 x");
        assert_eq!(site.message(Channel::Sms, "eva", &[("data", "x")]).sms, "287082");
    }

    an_sms_text_for_the_realm_beats_a_general_one(site) {
        site.with_phones().policy(policy_with_action("smstext=A <otp>").name("A"));
        site.policy(policy_with_action("smstext=B <otp>").name("B").realm("r1"));
        assert_eq!(site.sms_message_text(&[]), "B 287082");
        assert_eq!(site.message(Channel::Sms, "max@r2", &[]).sms, "A 287082");
    }

    sms_text_can_be_restricted_by_client(site) {
        site.with_phones().policy(policy_with_action("smstext=A <otp>").client("10.1.0.0/16"));
        assert_eq!(site.sms_message_text(&[]), "287082");
        assert_eq!(site.with_client("10.1.0.5").sms_message_text(&[]), "A 287082");
    }

    an_sms_can_be_triggered_only_in_the_realms_of_the_policy(site) {
        let text = [("challenge", "OTP <otp> submitted!")];
        let before = site.with_phones().message(Channel::Sms, "hans", &text);
        assert_eq!((before.sms.as_str(), before.can_trigger), ("OTP 287082 submitted!", false));
        site.state.change_token("S1", |token| token.realms = ["r2", "r1"].map(RealmName::from).to_vec());
        site.policy(policy_with_action("trigger_sms").realm("r1"));
        assert!(site.message(Channel::Sms, "hans", &text).can_trigger);
        site.policy(policy_with_action("trigger_sms").realm("r12"));
        assert!(!site.message(Channel::Sms, "hans", &text).can_trigger);
    }

    a_long_text_with_special_characters_is_sent_unchanged(site) {
        let text = format!("<otp> {}", "a&b=ü ".repeat(66));
        assert_eq!(site.with_phones().sms_message_text(&[("data", &text)]), text.replace("<otp>", "287082"));
    }

    non_matching_policy_does_not_change_the_phone_number(site) {
        site.with_phones();
        site.add_user("res1", "ida", &[("mobile", "+49 170 333")]);
        for (policy, user) in [
            (policy_with_action("sms_dynamic_mobile_number").user("hans"), "ida"),
            (policy_with_action("sms_dynamic_mobile_number").realm("r2"), "hans"),
            (policy_with_action("sms_dynamic_mobile_number").client("10.0.0.0/8"), "hans"),
        ] {
            assert_eq!(site.policy(policy).destination(Channel::Sms, user), "12345", "{policy:?}");
        }
    }

    an_unowned_token_uses_its_own_number(site) {
        site.enroll("S1", "1234", "", "r1");
        assert_eq!(site.policy(policy_with_action("sms_dynamic_mobile_number")).destination(Channel::Sms, ""), "12345");
    }

    token_number_is_used_again_without_the_policy(site) {
        site.with_phones().policy(policy_with_action("sms_dynamic_mobile_number"));
        site.state.delete(Key::Policy("P".into()));
        assert_eq!(site.destination(Channel::Sms, "hans"), "12345");
    }

    a_policy_sends_the_mail_to_the_users_address(site) {
        assert_eq!(site.with_phones().destination(Channel::Email, "hans"), "12345");
        assert_eq!(site.policy(policy_with_action("dynamic_email_address")).destination(Channel::Email, "hans"), "hans@example.org");
    }

    a_policy_calls_the_users_number(site) {
        site.with_phones().add_provider("voice", "A");
        for (action, number) in [("voice_dynamic_mobile_number", "+49 170 111"), ("!voice_dynamic_mobile_number", "12345")] {
            assert_eq!(site.policy(policy_with_action(action)).destination(Channel::Voice, "hans"), number);
        }
    }

    token_address_is_the_fallback(site) {
        site.with_phones().policy(policy_with_action("dynamic_email_address"));
        assert_eq!(site.destination(Channel::Email, "eva"), "12345");
        let message = Message { stored: " ", ..Message::new(Channel::Email, "eva", "S2") };
        assert!(site.state.run(&message).is_err());
    }

    email_template_expands_user_attributes(site) {
        site.add_user("res1", "ida", &[("givenname", "Ida"), ("surname", "Groß")]);
        site.enroll("S1", "1234", "ida", "");
        site.policy(policy_with_action("emailtext=\"Dear ${givenname} ${surname}, <otp>\""));
        assert_eq!(site.mail("ida").1, "Dear Ida Groß, 287082");
    }

    a_mail_text_for_the_realm_beats_a_general_one(site) {
        site.with_phones().policy(policy_with_action("emailtext=A <otp>").name("A"));
        site.policy(policy_with_action("emailtext=B <otp>").name("B").realm("r1"));
        assert_eq!((site.mail("hans").1.as_str(), site.mail("max@r2").1.as_str()), ("B 287082", "A 287082"));
    }

    subject_and_text_may_come_from_two_policies(site) {
        site.with_phones().policy(policy_with_action("emailsubject=S").name("S").user("hans"));
        site.policy(policy_with_action("emailtext=T <otp>").name("T").realm("r1"));
        assert_eq!(site.mail("eva"), ("Your OTP".to_owned(), "T 287082".to_owned()));
        assert_eq!(site.mail("hans").0, "S");
    }

    unassigned_token_gets_the_default_mail_text(site) {
        site.enroll("S1", "1234", "", "r1");
        site.policy(policy_with_action("emailtext=T <otp>, emailsubject=S"));
        assert_eq!(site.mail(""), ("Your OTP".to_owned(), "287082".to_owned()));
    }
}

#[test]
fn a_policy_chooses_the_provider() {
    for (policy, expected) in [
        (policy_with_action("sms_provider=B"), "B"),
        (policy_with_action("sms_provider=B").user("eva"), "A"),
        (policy_with_action("sms_provider=  B   C ,"), "B C"),
    ] {
        let mut site = Site::new();
        assert_eq!(site.with_phones().policy(policy).sms_providers("hans"), expected, "{policy:?}");
    }
}

#[test]
fn sms_template_expands_otp_and_serial() {
    for (action, expected) in [
        ("smstext=Your OTP <otp> for your token <serial>", "Your OTP 287082 for your token S1"),
        ("smstext=\"Hello, your otp is <otp>\"", "Hello, your otp is 287082"),
        ("smstext=<otp> <otp>", "287082 287082"),
        // If the text has no `<otp>` placeholder, the OTP is prepended.
        ("smstext=Login code", "287082 Login code"),
        ("smstext=<serial>", "287082 S1"),
    ] {
        let mut site = Site::new();
        assert_eq!(site.with_phones().policy(policy_with_action(action)).sms_message_text(&[]), expected);
    }
}

#[test]
fn request_data_replaces_the_sms_text_unless_it_is_enforced() {
    for (action, option, expected) in [
        ("smstext=A <otp>", ("data", "Pay <otp> now"), "Pay 287082 now"),
        ("smstext=A <otp>", ("data", ""), "287082"),
        ("smstext=A <otp>, enforce_smstext", ("data", "Pay <otp> now"), "A 287082"),
        ("enforce_smstext", ("data", "x"), "287082"),
        ("smstext=A <otp>, trigger_sms", ("challenge", "OTP <otp> submitted!"), "A 287082"),
    ] {
        let mut site = Site::new();
        assert_eq!(
            site.with_phones().policy(policy_with_action(action)).sms_message_text(&[option]),
            expected,
            "{action} {option:?}"
        );
    }
}

#[test]
fn dynamic_recipient_requires_a_policy_and_a_user_attribute() {
    for (policy, channel, user, expected) in [
        (policy_with_action("sms_dynamic_mobile_number"), Channel::Sms, "hans", "+49 170 111"),
        (policy_with_action("sms_dynamic_mobile_number"), Channel::Sms, "eva", "12345"),
        (policy_with_action("dynamic_email_address").realm("r2"), Channel::Email, "hans", "12345"),
        (policy_with_action("dynamic_email_address=false"), Channel::Email, "hans", "12345"),
    ] {
        let mut site = Site::new();
        assert_eq!(site.with_phones().policy(policy).destination(channel, user), expected, "{policy:?}");
    }
}

#[test]
fn email_template_expands_otp_and_serial() {
    for (action, subject, body) in [
        ("emailtext=Your OTP <otp> for your token <serial>", "Your OTP", "Your OTP 287082 for your token S1"),
        ("emailtext=Code:", "Your OTP", "Code:287082"),
        ("emailsubject=Your OTP for your token <serial>", "Your OTP for your token S1", "287082"),
        ("emailsubject=<otp>", "287082", "287082"),
        // Unknown attributes and expressions stay as written.
        ("emailtext=\"${nosuch} <otp>\"", "Your OTP", "${nosuch} 287082"),
        ("emailtext=\"${1+1} <otp>\"", "Your OTP", "${1+1} 287082"),
    ] {
        let mut site = Site::new();
        assert_eq!(
            site.with_phones().policy(policy_with_action(action)).mail("hans"),
            (subject.to_owned(), body.to_owned())
        );
    }
}
