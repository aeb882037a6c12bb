//! `/admin/init`, `verify` and `invite`: enrollment.

use tessera_api_http::reply::{QR_WIDTH, QrOptions, image_tag, svg_uri};
use tessera_api_ops::enroll_params::{detail_pairs, read, read_common};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::enrollment::link::Invitation;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decide::tokens::verify_enrollment::VerifyEnrollment;
use tessera_core::token::init::EnrollmentDetail;
use tessera_proto as proto;

use crate::prelude::*;

/// The width of the seed's QR code, in pixels.
const SEED_QR_CODE_WIDTH: u32 = 200;

#[derive(Serialize, JsonSchema)]
struct QrImage {
    order: &'static str,
    description: &'static str,
    value: String,
    img: String,
    /// The same QR code as an SVG data URI. Tessera extension.
    svg: String,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "EnrollmentDetail")]
struct Detail<'a> {
    serial: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    otpkey: Option<QrImage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    enrollment_url: Option<&'a QrImage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    googleurl: Option<&'a QrImage>,
    #[serde(flatten)]
    type_fields: Members<Member<'a>>,
}

/// A field specific to the token type.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "EnrollmentField")]
enum Member<'a> {
    Text(&'a str),
    Code(QrImage),
    Pairing(Pairing<'a>),
    Json(#[schemars(with = "AnyJson")] Value),
}

/// Phone pairing data. As in LinOTP, `order` is a number here.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PairingQrImage")]
struct Pairing<'a> {
    order: u8,
    description: &'static str,
    value: &'a str,
    img: String,
    svg: String,
}

const INIT_PARAMS: &[Param] = &[
    optional("type", Text, "token type (default: `hmac`)"),
    optional("serial", Text, "serial number; generated if omitted"),
    optional(
        "enable",
        Flag,
        "enable or disable the token; by default, a new token is enabled and an existing one keeps its status",
    ),
    optional("verify", Flag, "keep the token pending until its first OTP is verified (`/admin/verify`)"),
    optional("otpkey", Secret, "the seed in hex, or the password for type `pw`"),
    optional("genkey", OneOf(&["0", "1"]), "set to 1 to generate a seed"),
];
/// What [`read_common`] reads, besides the user and the type.
const SHARED_PARAMS: &[Param] = &[
    optional("prefix", Text, "prefix for a generated serial number"),
    optional("description", Text, "description"),
    optional("pin", Secret, "the PIN entered before the OTP"),
    optional("encryptpin", Flag, "store the PIN encrypted so that it can be retrieved"),
    optional("scope", Text, "paths for which the token is valid, as JSON"),
    optional("rollout", Text, "if present, the token is valid only for self-service"),
    optional("otplen", Number, "OTP length"),
    optional("hashlib", OneOf(&["sha1", "sha256", "sha512"]), "hash function"),
    optional("timeStep", Number, "seconds between OTPs"),
    optional("timeWindow", Number, "validation window in seconds"),
    optional("timeShift", Text, "token clock offset in seconds"),
];
/// Parameters specific to a token type.
const TYPE_PARAMS: &[Param] = &[
    optional(
        "counter",
        Number,
        "`hmac` with `otpkey`: the device's next counter (default: 0); used OTPs stay used",
    ),
    optional("reset_counter", Flag, "make the used OTPs of `otpkey` valid again, which is audited"),
    optional("onetime", Text, "`pw` and `spass`: if present, valid for a single login"),
    optional("otppin", Secret, "`motp`: the PIN typed into the device"),
    optional("ocrapin", Secret, "`ocra2`: the PIN typed into the device"),
    optional("public_uid", Text, "`yubikey`: the public ID that precedes each OTP; empty if there is none"),
    optional("ocrasuite", Text, "`ocra2`: the OCRA suite"),
    optional("sharedsecret", Text, "`ocra2`: if present, runs the first rollout step"),
    optional("activationcode", Secret, "`ocra2`: activation code for the second rollout step"),
    optional("message", Text, "`ocra2`: challenge text for the second step"),
    optional("no_callback", Text, "`ocra2`: if present, omits the callback URL from the challenge"),
    optional("callback.id", Text, "`ocra2`: selects the callback URL"),
    optional("callback.user", Text, "`ocra2`: username for the callback URL"),
    optional("callback.password", Secret, "`ocra2`: password for the callback URL"),
    optional("forward.serial", Text, "`forward`: serial number of the target token"),
    optional("yubico.tokenid", Text, "`yubico`: the first 12 characters of an OTP"),
    optional("phone", Text, "`sms` and `voice`: phone number to send OTPs to"),
    optional("email_address", Text, "`email`: address to send OTPs to"),
    optional("attestationResponse", Text, "`fido2`, second step: the browser's response, as JSON"),
    optional("phase", OneOf(&["registration1", "registration2"]), "`u2f`: registration step"),
    optional("appid", Text, "`u2f`: application ID; overrides the policy"),
    optional("userpin", Secret, "`hmac` on a smart card: the card's user PIN, stored with the token"),
    optional("sopin", Secret, "`hmac` on a smart card: the security officer PIN"),
];

const UPSTREAM_PARAMS: &[Param] = &[
    optional("remote.server", Text, "`remote`: one or more URLs of the validation server"),
    optional(
        "remote.path",
        Text,
        "`remote`: path to append to the URL; defaults to `/validate/check_s` with `remote.serial`, and `/validate/check` with `remote.user`",
    ),
    optional("remote.serial", Text, "`remote`: serial number on the remote server"),
    optional(
        "remote.user",
        Text,
        "`remote`: remote username; defaults to the user logging in, unless `remote.serial` is set",
    ),
    optional("remote.realm", Text, "`remote`: realm on the remote server"),
    optional("remote.resConf", Text, "`remote`: resolver on the remote server"),
    optional("remote.local_checkpin", Flag, "`remote`: check the PIN locally (default: true)"),
    optional("radius.server", Text, "`radius`: `host` or `host:port`"),
    optional("radius.user", Text, "`radius`: user on the RADIUS server"),
    optional("radius.secret", Secret, "`radius`: the shared secret for the server"),
    optional(
        "radius.allow_unsigned",
        Flag,
        "`radius`: accept replies without a Message-Authenticator. Tessera extension",
    ),
    optional("radius.local_checkpin", Flag, "`radius`: check the PIN locally (default: false)"),
];

pub(crate) const INIT: Doc = Doc::new(
    "Enrolls a token.",
    &[
        value_with_required_detail::<bool, Detail<'_>>(),
        Content::Other("image/png"),
        Content::Other("text/html"),
    ],
)
.notes(
    "If the serial number exists, that token is reinitialised. Its type must match. `timeWindow` is \
     stored but has no effect.\n\n\
     A `fido2` token takes two calls. The first, with `user`, returns `detail.registerrequest` for \
     `PublicKeyCredential.parseCreationOptionsFromJSON` and `navigator.credentials.create`, and may \
     be repeated. The token stays disabled until a second call sends the same `serial` and the \
     browser's JSON as `attestationResponse`.\n\n\
     A `u2f` token takes `phase=registration1`, which returns `detail.registerrequest`, and then \
     `phase=registration2` with the same `serial` and `pin` and the key's response as `otpkey`.",
)
.with_params(&[INIT_PARAMS, USER, SHARED_PARAMS, TYPE_PARAMS, UPSTREAM_PARAMS, QR_PARAMS])
.differs_from_linotp(
    "`enable` takes a boolean. A generated `hmac` seed is as long as its hash. The `userpin` and \
     `sopin` of an eToken NG-OTP are stored with the token. The error for a missing TOTP seed names \
     the right parameter.\n\n\
     `type=pw` with an empty `otpkey` is error 905: use `spass` for a token that needs only a PIN. A \
     pairing URL that leads to the wrong endpoint is rejected. Colons are removed from the issuer \
     and label in `otpauth` URLs.",
);

pub(crate) async fn init(mut call: Call) -> Result<Reply, Failure> {
    let mut request = read(&mut call)?;
    request.counter = call.params.number("counter")?;
    request.reset_counter = call.params.flag("reset_counter")?.unwrap_or(false);
    let form = ReplyFormat::read(&call.params)?;
    let warnings = super::owner::unknown_realm_warnings(&call, call.params.text("realm"));
    Ok(form.reply(&call.run(request).await?).with_warnings(warnings))
}

/// Options for returning the reply as a QR code.
pub(crate) struct ReplyFormat(Option<QrOptions>);

impl ReplyFormat {
    pub(crate) fn read(params: &Params) -> Result<Self, Refusal> {
        // Unlike in `/validate/check`, an empty `qr` parameter also requests a QR code.
        let (width, alt) = (params.number("width")?, params.get_owned("alt"));
        Ok(Self(params.text("qr").map(|form| QrOptions { form: form.to_owned(), width, alt })))
    }

    pub(crate) fn reply(&self, enrolled: &EnrolledToken) -> Reply {
        match (&self.0, qr_url(enrolled)) {
            (Some(qr), Some(url)) => qr.reply(url.expose(), None, &detail_pairs(enrolled)),
            _ => enrollment_json(enrolled),
        }
    }
}

pub(crate) const VERIFY: Doc =
    Doc::new("Verifies the first OTP of a new token and activates the token.", &[value::<bool>()])
        .notes("For tokens enrolled with `verify`. Consumes the OTP. Tessera extension.")
        .with_params(&[ONE_SERIAL, &[required("otp", Secret, "the OTP, without the PIN")]])
        .strict();

pub(crate) async fn verify(mut call: Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp").ok_or(Refusal::MissingParameter("otp"))?;
    Ok(reply::value(call.run(VerifyEnrollment { serial: call.params.get_owned("serial"), otp }).await?))
}

pub(crate) fn enrollment_json(enrolled: &EnrolledToken) -> Reply {
    let url = enrolled.otpauth_url.as_ref().map(|url| qr_image("OTPAuth Url", url));
    let detail = Detail {
        serial: enrolled.serial.as_str(),
        otpkey: enrolled.seed_text.as_ref().map(seed_qr_image),
        enrollment_url: url.as_ref(),
        googleurl: url.as_ref(),
        type_fields: Members(
            enrolled.detail.iter().map(|(name, value)| ((*name).to_owned(), detail_field(value))).collect(),
        ),
    };
    reply::success(true, 1, Some(detail))
}

fn detail_field(detail: &EnrollmentDetail) -> Member<'_> {
    match detail {
        EnrollmentDetail::Text(text) => Member::Text(text.expose()),
        // Only `ocra2` rollouts return this.
        EnrollmentDetail::Code(url) => Member::Code(qr_image("URL for OCRA2 token", url)),
        EnrollmentDetail::Pairing(order, description, text) => Member::Pairing(Pairing {
            order: *order,
            description,
            value: text,
            img: image_tag(text, Some(QR_WIDTH), None),
            svg: svg_uri(text),
        }),
        EnrollmentDetail::Json(text) => Member::Json(serde_json::from_str(text).unwrap_or_default()),
    }
}

fn qr_image(description: &'static str, url: &SecretText) -> QrImage {
    let img = image_tag(url.expose(), Some(QR_WIDTH), None);
    QrImage { order: "0", description, value: url.expose().to_owned(), img, svg: svg_uri(url.expose()) }
}

/// Returns the URL to encode in a `qr` reply.
pub(crate) fn qr_url(enrolled: &EnrolledToken) -> Option<&SecretText> {
    let code = enrolled.detail.iter().find_map(|(name, value)| match value {
        EnrollmentDetail::Code(url) => Some(url),
        EnrollmentDetail::Text(url) => (*name == "pairing_url").then_some(url),
        EnrollmentDetail::Json(_) | EnrollmentDetail::Pairing(..) => None,
    });
    enrolled.otpauth_url.as_ref().or(code)
}

/// Renders the seed. The QR code omits the `seed://` prefix.
fn seed_qr_image(text: &SecretText) -> QrImage {
    let bare = text.expose().strip_prefix("seed://").unwrap_or(text.expose());
    QrImage {
        order: "1",
        description: "OTP seed",
        value: format!("seed://{bare}"),
        img: image_tag(bare, Some(SEED_QR_CODE_WIDTH), None),
        svg: svg_uri(bare),
    }
}

pub(crate) fn token_link(Invitation { serial, link, expires_at, sent_to }: &Invitation) -> proto::TokenLink {
    proto::TokenLink {
        serial: serial.to_string(),
        link: link.expose().into(),
        expires: timestamp(*expires_at),
        sent_to: sent_to.as_deref().map(str::to_owned),
    }
}

pub(crate) const INVITE: Doc = Doc::new("Creates a token for a user and a one-time link to set it up.", &[value::<proto::TokenLink>()])
    .notes("Requires permission to enroll this token type and, except for administrators, the `selfservice.url` setting. Revokes the user's previous link. Tessera extension.")
    .with_params(&[
        USER,
        SHARED_PARAMS,
        &[
            optional("genkey", OneOf(&["1"]), "may be left out, because the seed is always generated"),
            optional("type", OneOf(&["totp", "hmac", "fido2", "push", "qr"]), "token type (default: `totp`)"),
            optional("send", Flag, "whether to send the link by email (default: true)"),
        ],
    ])
    .strict();

pub(crate) async fn invite(mut call: Call) -> Result<Reply, Failure> {
    let mut token = read_common(&mut call)?;
    // `/admin/init` takes a misspelled value for false, as LinOTP does.
    token.encrypt_pin = call.params.flag("encryptpin")?.unwrap_or(false);
    let request = Invite { token, send_email: call.params.flag("send")?.unwrap_or(true) };
    Ok(reply::value(token_link(&call.run(request).await?)))
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};
    use tessera_api_ops::enroll_params::parse_genkey;
    use tessera_core::user::Serial;

    use super::*;

    fn body(enrolled: &EnrolledToken) -> Value {
        serde_json::from_slice(&enrollment_json(enrolled).body).unwrap()
    }

    #[test]
    fn seed_and_url_are_shown_with_images() {
        let url = "otpauth://hotp/LinOTP:A1?secret=GEZDGNBVGY3TQOJQ&counter=0&issuer=LinOTP";
        let value = body(&EnrolledToken {
            serial: Serial::from("A1"),
            seed_text: Some("seed://3132".into()),
            otpauth_url: Some(url.into()),
            detail: Vec::new(),
        });
        assert_eq!((&value["id"], &value["result"]["value"]), (&Value::from(1), &Value::from(true)));
        let detail = &value["detail"];
        assert_eq!(detail["serial"], "A1");
        assert_eq!(detail["otpkey"]["value"], "seed://3132");
        assert_eq!((&detail["otpkey"]["order"], &detail["googleurl"]["order"]), (&"1".into(), &"0".into()));
        assert_eq!(detail["otpkey"]["description"], "OTP seed");
        assert_eq!(detail["googleurl"]["description"], "OTPAuth Url");
        assert_eq!(detail["googleurl"]["value"], url);
        assert_eq!(detail["googleurl"], detail["enrollment_url"]);
        let img = |key: &str| detail[key]["img"].as_str().unwrap().to_owned();
        assert!(
            img("otpkey").starts_with("<img id=\"challenge_qrcode\" width=200 src=\"data:image/png;base64,")
        );
        assert!(img("googleurl").starts_with("<img id=\"challenge_qrcode\" width=250 src="));
        assert_eq!(img("otpkey"), image_tag("3132", Some(200), None));
        assert!(detail["googleurl"]["svg"].as_str().unwrap().starts_with("data:image/svg+xml;base64,"));
    }

    #[test]
    fn seedless_token_returns_only_its_serial() {
        let value = body(&EnrolledToken {
            serial: Serial::from("S"),
            seed_text: None,
            otpauth_url: None,
            detail: Vec::new(),
        });
        assert_eq!(value["detail"], json!({"serial": "S"}));
    }

    #[test]
    fn rollout_returns_strings_and_qr_code() {
        let url = "lseqr://init?sh=00&os=OCRA-1%3AHOTP-SHA256-6%3AC-QA64&se=S";
        let value = body(&EnrolledToken {
            serial: Serial::from("S"),
            seed_text: None,
            otpauth_url: None,
            detail: vec![
                ("sharedsecret", EnrollmentDetail::Text("00".into())),
                ("ocraurl", EnrollmentDetail::Code(url.into())),
            ],
        });
        assert_eq!(
            value["detail"],
            json!({"serial": "S", "sharedsecret": "00", "ocraurl": {
                "order": "0", "description": "URL for OCRA2 token", "value": url,
                "img": image_tag(url, Some(250), None), "svg": svg_uri(url)}})
        );
    }

    #[test]
    fn genkey_is_0_or_1() {
        let parse = |query: &str| parse_genkey(&decode(Some(query), BodyKind::None, b"").unwrap());
        assert_eq!((parse(""), parse("genkey=0"), parse("genkey=1")), (Ok(false), Ok(false), Ok(true)));
        assert!(parse("genkey=2").is_err() && parse("genkey=true").is_err());
    }
}
