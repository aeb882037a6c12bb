//! `POST /admin/init`: enrolment.

use std::iter;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_core::decide::tokens::enroll::Enrolled;
use tessera_core::decide::tokens::first_code::FirstCode;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::token::init::CardPins;
use tessera_core::token::init::{Init, OcraParams, SeedSource, Shown, UpstreamParams};
use tessera_core::token::ocra2::callback::CallbackWish;

use crate::call::Call;
use crate::describe::{
    Anything, Content, Doc, Kind, ONE_SERIAL, Param, QR, USER, may, must, value, value_with,
};
use crate::error::Failure;
use crate::params::{Params, invalid};
use crate::reply::{self, Members, QrForm, Reply, image_tag, qr_reply, svg_uri};

/// Widths of the images beside seed and URL, in pixels.
const SEED_WIDTH: u32 = 200;
pub(crate) const URL_WIDTH: u32 = 250;

#[derive(Serialize, JsonSchema)]
struct Displayed {
    order: &'static str,
    description: &'static str,
    value: String,
    img: String,
    /// The same code as a data URI of an SVG, which LinOTP does not have.
    svg: String,
}

#[derive(Serialize, JsonSchema)]
struct Detail<'a> {
    serial: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    otpkey: Option<Displayed>,
    #[serde(skip_serializing_if = "Option::is_none")]
    enrollment_url: Option<&'a Displayed>,
    #[serde(skip_serializing_if = "Option::is_none")]
    googleurl: Option<&'a Displayed>,
    #[serde(flatten)]
    of_type: Members<Member<'a>>,
}

/// What only single token types return.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum Member<'a> {
    Text(&'a str),
    Code(Displayed),
    Pairing(Pairing<'a>),
    Json(Anything),
}

/// What a phone is paired by; here LinOTP writes the place as a number.
#[derive(Serialize, JsonSchema)]
struct Pairing<'a> {
    order: u8,
    description: &'static str,
    value: &'a str,
    img: String,
    svg: String,
}

const COMMON: &[Param] = &[
    may("type", Kind::Text, "token type, `hmac` if not given"),
    may("serial", Kind::Text, "serial number, made if not given"),
    may("prefix", Kind::Text, "how a made serial number begins"),
    may("description", Kind::Text, "description"),
    may("pin", Kind::Secret, "the PIN in front of the OTP"),
    may("encryptpin", Kind::Flag, "whether the PIN can be shown again"),
    may("enable", Kind::Flag, "whether the token can be used at once; true if not given"),
    may("verify", Kind::Flag, "whether the token counts only from its first right OTP on (`/admin/verify`)"),
    may("scope", Kind::Text, "JSON text with the paths the token is for"),
    may("rollout", Kind::Text, "if present, the token is for the self-service only"),
];
const SEED: &[Param] = &[
    may("otpkey", Kind::Secret, "the seed in hexadecimal; the password of type `pw`"),
    may("genkey", Kind::OneOf(&["0", "1"]), "1 makes a seed"),
    may("otplen", Kind::Number, "digits of an OTP"),
    may("hashlib", Kind::OneOf(&["sha1", "sha256", "sha512"]), "hash function"),
    may("timeStep", Kind::Number, "seconds between OTPs"),
    may("timeWindow", Kind::Number, "how far a login looks, in seconds"),
    may("timeShift", Kind::Text, "seconds the token's clock is ahead"),
];
/// What only single token types take.
const BY_TYPE: &[Param] = &[
    may("onetime", Kind::Text, "`pw` and `spass`: if present, good for one login"),
    may("otppin", Kind::Secret, "`motp`: the PIN typed into the device"),
    may("ocrapin", Kind::Secret, "`ocra2`: the PIN typed into the device"),
    may("public_uid", Kind::Text, "`yubikey`: what it types in front of each OTP; empty if nothing"),
    may("ocrasuite", Kind::Text, "`ocra2`: its suite"),
    may("sharedsecret", Kind::Text, "`ocra2`: if present, the first step of the roll-out"),
    may("activationcode", Kind::Secret, "`ocra2`: the second step of the roll-out"),
    may("message", Kind::Text, "`ocra2`: text of the challenge of the second step"),
    may("no_callback", Kind::Text, "`ocra2`: if present, the challenge names no address to answer to"),
    may("callback.id", Kind::Text, "`ocra2`: which address the challenge names"),
    may("callback.user", Kind::Text, "`ocra2`: user name for that address"),
    may("callback.password", Kind::Secret, "`ocra2`: password for that address"),
    may("forward.serial", Kind::Text, "`forward`: the token that decides"),
    may("yubico.tokenid", Kind::Text, "`yubico`: the first 12 characters it types"),
    may("phone", Kind::Text, "`sms` and `voice`: where OTPs are sent to"),
    may("email_address", Kind::Text, "`email`: where OTPs are sent to"),
    may(
        "attestationResponse",
        Kind::Text,
        "`fido2`: the second step, what the browser has returned, as JSON",
    ),
    may("phase", Kind::OneOf(&["registration1", "registration2"]), "`u2f`: the step"),
    may("appid", Kind::Text, "`u2f`: the application, instead of that of a policy"),
    may("userpin", Kind::Secret, "`hmac` on a smart card: the user's PIN of the card, kept with the token"),
    may("sopin", Kind::Secret, "`hmac` on a smart card: the PIN of its security officer"),
];

const UPSTREAM: &[Param] = &[
    may("remote.server", Kind::Text, "`remote`: URL of the server that checks the OTPs, or several"),
    may("remote.path", Kind::Text, "`remote`: path behind the URL, instead of that of the call"),
    may("remote.serial", Kind::Text, "`remote`: the token there"),
    may("remote.user", Kind::Text, "`remote`: the user there; the one who logs in, if neither is given"),
    may("remote.realm", Kind::Text, "`remote`: the user's realm there"),
    may("remote.resConf", Kind::Text, "`remote`: the user's resolver there"),
    may("remote.local_checkpin", Kind::Flag, "`remote`: the PIN is checked here, unless false"),
    may("radius.server", Kind::Text, "`radius`: `host` or `host:port`"),
    may("radius.user", Kind::Text, "`radius`: the user there"),
    may("radius.secret", Kind::Secret, "`radius`: the secret shared with the server"),
    may("radius.local_checkpin", Kind::Flag, "`radius`: the PIN is checked there, unless true"),
];

pub(crate) const INIT: Doc = Doc::new(
    "Enrols a token.",
    &[value_with::<bool, Detail<'_>>(), Content::Other("image/png"), Content::Other("text/html")],
)
.notes("The token of an existing serial number is initialised again; it has to be of the same type.")
.takes(&[COMMON, USER, SEED, BY_TYPE, UPSTREAM, QR]);

pub(crate) async fn init(mut call: Call) -> Result<Reply, Failure> {
    let request = read(&mut call)?;
    let form = ReplyForm::read(&call.params)?;
    Ok(form.reply(&call.run(request).await?))
}

/// Whether the reply is to be a QR code, and how it looks then.
pub(crate) struct ReplyForm {
    qr: Option<QrForm>,
    width: Option<u32>,
    alt: Option<String>,
}

impl ReplyForm {
    pub(crate) fn read(params: &Params) -> Result<Self, Refusal> {
        // An empty `qr` counts here as well.
        Ok(Self {
            qr: params.text("qr").map(QrForm::parse),
            width: params.number("width")?,
            alt: params.owned("alt"),
        })
    }

    pub(crate) fn reply(&self, enrolled: &Enrolled) -> Reply {
        match (self.qr, url_of(enrolled)) {
            (Some(form), Some(url)) => {
                qr_reply(form, url.expose(), self.width, self.alt.as_deref(), &texts(enrolled))
            }
            _ => json(enrolled),
        }
    }
}

pub(crate) const VERIFY: Doc =
    Doc::new("Checks the first OTP of a new token, which counts from then on.", &[value::<bool>()])
        .notes("For tokens that were enrolled with `verify`. The OTP is spent. Not a call of LinOTP.")
        .takes(&[ONE_SERIAL, &[must("otp", Kind::Secret, "what the device shows, without PIN")]]);

pub(crate) async fn verify(mut call: Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp").ok_or(Refusal::MissingParameter("otp"))?;
    Ok(reply::value(call.run(FirstCode { serial: call.params.owned("serial"), otp }).await?))
}

/// The details as texts, for a page.
pub(crate) fn texts(enrolled: &Enrolled) -> Vec<(String, String)> {
    let url = enrolled.otpauth_url.as_ref();
    let of_all = [("otpkey", enrolled.seed_text.as_ref()), ("enrollment_url", url), ("googleurl", url)];
    let of_type = enrolled.detail.iter().map(|(name, shown)| match shown {
        Shown::Text(text) | Shown::Code(text) => (*name, text.expose()),
        Shown::Json(text) | Shown::Pairing(_, _, text) => (*name, text.as_str()),
    });
    let of_all = of_all.into_iter().filter_map(|(name, text)| Some((name, text?.expose())));
    let shown = of_all.chain(of_type).map(|(name, text)| (name.to_owned(), text.to_owned()));
    iter::once(("serial".to_owned(), enrolled.serial.to_string())).chain(shown).collect()
}

pub(crate) fn json(enrolled: &Enrolled) -> Reply {
    let url = enrolled.otpauth_url.as_ref().map(|url| code("OTPAuth Url", url));
    let detail = Detail {
        serial: enrolled.serial.as_str(),
        otpkey: enrolled.seed_text.as_ref().map(seed),
        enrollment_url: url.as_ref(),
        googleurl: url.as_ref(),
        of_type: Members(
            enrolled.detail.iter().map(|(name, shown)| ((*name).to_owned(), member(shown))).collect(),
        ),
    };
    reply::success(true, 1, Some(detail))
}

fn member(shown: &Shown) -> Member<'_> {
    match shown {
        Shown::Text(text) => Member::Text(text.expose()),
        // Only roll-outs of `ocra2` show one.
        Shown::Code(url) => Member::Code(code("URL for OCRA2 token", url)),
        Shown::Pairing(order, description, text) => Member::Pairing(Pairing {
            order: *order,
            description,
            value: text,
            img: image_tag(text, Some(URL_WIDTH), None),
            svg: svg_uri(text),
        }),
        Shown::Json(text) => Member::Json(serde_json::from_str(text).unwrap_or_default()),
    }
}

/// A URL with its QR code.
fn code(description: &'static str, url: &SecretText) -> Displayed {
    let img = image_tag(url.expose(), Some(URL_WIDTH), None);
    Displayed { order: "0", description, value: url.expose().to_owned(), img, svg: svg_uri(url.expose()) }
}

/// What the `qr` reply form encodes.
pub(crate) fn url_of(enrolled: &Enrolled) -> Option<&SecretText> {
    let code = enrolled.detail.iter().find_map(|(name, shown)| match shown {
        Shown::Code(url) => Some(url),
        Shown::Text(url) => Some(url).filter(|_| *name == "pairing_url"),
        Shown::Json(_) | Shown::Pairing(..) => None,
    });
    enrolled.otpauth_url.as_ref().or(code)
}

/// The seed; its image encodes it without the `seed://`.
fn seed(text: &SecretText) -> Displayed {
    let bare = text.expose().strip_prefix("seed://").unwrap_or(text.expose());
    Displayed {
        order: "1",
        description: "OTP seed",
        value: format!("seed://{bare}"),
        img: image_tag(bare, Some(SEED_WIDTH), None),
        svg: svg_uri(bare),
    }
}

pub(crate) fn read(call: &mut Call) -> Result<Init, Refusal> {
    let user = call.user();
    let given = call.params.take_secret("otpkey").filter(|seed| !seed.expose().is_empty());
    let pin = call.params.take_secret("pin");
    let device_pin = call.params.take_secret("otppin").or_else(|| call.params.take_secret("ocrapin"));
    let card_pins =
        CardPins { user: call.params.take_secret("userpin"), officer: call.params.take_secret("sopin") };
    let activation_code = call.params.take_secret("activationcode").filter(|code| !code.expose().is_empty());
    let params = &call.params;
    Ok(Init {
        token_type: params.owned("type"),
        serial: params.owned("serial"),
        prefix: params.owned("prefix"),
        seed: SeedSource { given, generate: generate(params)? },
        otplen: params.number("otplen")?,
        hashlib: params.owned("hashlib"),
        pin,
        encrypt_pin: params.is_set("encryptpin"),
        user,
        description: params.text("description").map(str::to_owned),
        enable: params.flag("enable")?,
        scope: params.owned("scope"),
        verify: params.flag("verify")?,
        rollout: params.has("rollout"),
        time_step: params.number("timeStep")?,
        time_window: params.number("timeWindow")?,
        time_shift: params.number("timeShift")?,
        once: params.has("onetime"),
        device_pin,
        card_pins,
        public_uid: params.text("public_uid").map(str::to_owned),
        ocra: OcraParams {
            suite: params.owned("ocrasuite"),
            shared_secret: params.has("sharedsecret"),
            activation_code,
            message: params.owned("message"),
            callback: CallbackWish {
                suppressed: params.has("no_callback"),
                id: params.owned("callback.id"),
                user: params.owned("callback.user"),
                password: params.owned("callback.password").map(SecretText::new),
            },
        },
        forward_serial: params.owned("forward.serial"),
        yubico_id: params.owned("yubico.tokenid"),
        phone: params.owned("phone"),
        email_address: params.owned("email_address"),
        remote: remote(params)?,
        radius: radius(params)?,
        phase: params.owned("phase"),
        app_id: params.owned("appid"),
        attestation: params.owned("attestationResponse"),
    })
}

fn remote(params: &Params) -> Result<UpstreamParams, Refusal> {
    Ok(UpstreamParams {
        server: params.owned("remote.server"),
        path: params.owned("remote.path"),
        user: params.owned("remote.user"),
        serial: params.owned("remote.serial"),
        realm: params.owned("remote.realm"),
        res_conf: params.owned("remote.resConf"),
        checks_pin: params.flag("remote.local_checkpin")?,
        secret: None,
    })
}

fn radius(params: &Params) -> Result<UpstreamParams, Refusal> {
    Ok(UpstreamParams {
        server: params.owned("radius.server"),
        user: params.owned("radius.user"),
        secret: params.owned("radius.secret").map(SecretText::new),
        checks_pin: params.flag("radius.local_checkpin")?,
        ..UpstreamParams::default()
    })
}

fn generate(params: &Params) -> Result<bool, Refusal> {
    match params.filled("genkey").map(str::trim) {
        None | Some("0") => Ok(false),
        Some("1") => Ok(true),
        Some(_) => Err(invalid("genkey", "it can be 0 or 1")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use tessera_core::user::Serial;

    use super::*;
    use crate::params::{BodyKind, decode};

    fn body(enrolled: &Enrolled) -> Value {
        serde_json::from_slice(&json(enrolled).body).unwrap()
    }

    #[test]
    fn seed_and_url_are_shown_with_images() {
        let url = "otpauth://hotp/LinOTP:A1?secret=GEZDGNBVGY3TQOJQ&counter=0&issuer=LinOTP";
        let value = body(&Enrolled {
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
    fn a_token_without_seed_shows_its_serial_only() {
        let value = body(&Enrolled {
            serial: Serial::from("S"),
            seed_text: None,
            otpauth_url: None,
            detail: Vec::new(),
        });
        assert_eq!(value["detail"], serde_json::json!({"serial": "S"}));
    }

    #[test]
    fn roll_out_shows_texts_and_a_code() {
        let url = "lseqr://init?sh=00&os=OCRA-1%3AHOTP-SHA256-6%3AC-QA64&se=S";
        let value = body(&Enrolled {
            serial: Serial::from("S"),
            seed_text: None,
            otpauth_url: None,
            detail: vec![("sharedsecret", Shown::Text("00".into())), ("ocraurl", Shown::Code(url.into()))],
        });
        assert_eq!(
            value["detail"],
            serde_json::json!({"serial": "S", "sharedsecret": "00", "ocraurl": {
                "order": "0", "description": "URL for OCRA2 token", "value": url,
                "img": image_tag(url, Some(250), None), "svg": svg_uri(url)}})
        );
    }

    #[test]
    fn genkey_is_0_or_1() {
        let wish = |query: &str| generate(&decode(Some(query), BodyKind::None, b"").unwrap());
        assert_eq!((wish(""), wish("genkey=0"), wish("genkey=1")), (Ok(false), Ok(false), Ok(true)));
        assert!(wish("genkey=2").is_err() && wish("genkey=true").is_err());
    }
}
