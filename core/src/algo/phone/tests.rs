//! End-to-end tests with fixed keys and random values.
//!
//! The expected strings were computed with libsodium and an independent EAX implementation. `bytes(0x20)` returns 32
//! consecutive byte values starting at 0x20.

use super::qr::{PairedPhone, QrContent};
use super::*;
use crate::text::base64url;

const QR_PAIRING: &str = "lseqr://pair/AgIXAAAAAAAAAAOhB7_zzhC-HXDdGOdLwJln5NYwm6UNXx3chmQSVTG4TFNRUjAwMDFBQkNEAGh0dHBzOi8vb3RwLmV4YW1wbGUuY29tL3ZhbGlkYXRlL3BhaXIACA";
const QR_PAIRING_RESPONSE: &str = "AQAAAAB5pjHu3hv5yY8SAyzerdDnoHk5j8eGuIzIRuyJr4WlGiYmcz29z1yWUm8btG1Hv_xmETitnXyvlxuQ6i8jay4Rs-q7iMOo05KM_zPpKelQB31--5RUl16ljpCOTmiJRHrQBew";
const QR_PAIRING_CHALLENGE: &str = "lseqr://chal/AQcAAABnXdV07XeJMQs9LnaB83kLRmx3OxUh_s82V3lYNx6lL9i1cF4WxlAYoo1G71b8Xr4lCpSAKNPDOdrGk0QXZ8agZ2udXX1Vgqi0qynizfuZ5oVYShaiA4952HFipmfC9L2z4CYczgjjPw3jcfEJMGRjZk1NEKWbBSX6meuaq1BNNcFdDsn0DOZtPlwfYIwLBvo";
const QR_FREE_TEXT_CHALLENGE: &str = "lseqr://chal/AQcAAABJPoL8dEZKWSaIF2I9IFPF644sxKmItP7heexrAQ1THXSVZn2_t4o6x1cE3krHqppZCjmlBdTpymqkzExTOknDGkw7jse763XQnMXTjZRxQHPe6ivOuZxqhNcbskUVsN0kZmAxoScxVm7PKWls42-Olpgp";
const QR_FIRST_RESPONSE: &str = "v4soUg-56Ka-47AQnlmnA2K963NHHDgsfhVxSzwprxY";
const QR_FREE_TEXT_RESPONSE: &str = "xMYmrOhEEp1fiKF6w4XaRDMTnoYh-9abx4mPGkkwSGs";
const PUSH_PAIRING: &str = "lseqr://pair/AgQHAAAAAAAAAAOhB7_zzhC-HXDdGOdLwJln5NYwm6UNXx3chmQSVTG4S0lQVDAwMDFBQkNEAGh0dHBzOi8vb3RwLmV4YW1wbGUuY29tL3ZhbGlkYXRlL3BhaXIA";
const PUSH_PAIRING_RESPONSE: &str = "AQAAAAB5pjHu3hv5yY8SAyzerdDnoHk5j8eGuIzIRuyJr4WlGiAocz2903BeZRj__kxbe9RoHeSHYnLgKFc5mgaeFd998gU7h0CvyZOK_zPpKelQB31--zMTbDA5EFAf8MR68XCDxLwVdwowiFI618RDcJuFyiDP401KfAVCS-ngziPIQtjdvC57js1SwdF7hjKuCHWjNrJuld1bw4Wbt7VspDdH0XAwZQPxzIGytEOt";
const PUSH_FIRST_CHALLENGE: &str = "lseqr://push/AgkAAABgWnJdKkrf7rGinhft1iHBt1k-6M28RKxsSrbi-AXSPHV1n4Rsh6wSbWvxxw3lJfau8ACG7byzsyUU7C8OBu1r9AJIUg3DW_yBZQFhCk1V19zyn7xu7qzjGhm-r6-raWLvTh72xnspK8TdX1iWozaghf0pDJ1iT9OviywAnvhskXg029Z1i4TnhGo9mPYcmojFXu_gQfuZlV8BHlThpu3WNtsZff9QiG6Rl2RGejLswd0A";
const PUSH_LOGIN: &str = "lseqr://push/AgkAAADcLMox6OQ7vZHf9-R1zKM0frR4EH1b12WrpK5KMMNdRA230JxNNSMPVQrkCzaKTzA3zmKXaY0Tq26EH-UQ_wt7Y1-GmMBoWLpe9AopnpyCEJKILVg6AnNxHfQNefufGJmkPxJScF6tzM9riGZ4SdwlXne1VxVyCly8HDSx6aAeUCHunZXBvrbMs5j-__vKnzDNXO7XWY9MR5mp9N6esn3GeETWrpTt61Ys1rGkbSUIXzn1zv9Pri3lN6YF";
const FIRST_ACCEPT: &str =
    "aO-aGlDZ6momQ-gWVqLcnErmaKqXEDuKpgZmsLMrBYowXFIvozcf2wyak81ygURuQEbTZkIhV2QKhUkLMQoSAg";
const FIRST_DENY_SIGNATURE: &str =
    "5Vp8ULi4ujJAcza_Blyr-5LC3ElMW0kOWpsFFkZs8LrzdSgcnkcnqEVFumxI5kE4Ci3-WEOLX1Cd4Ljojz_4Cg";
const LOGIN_ACCEPT_SIGNATURE: &str =
    "Ac9gSBL1_jJ_OXn-CFvTV4PIz61kS_YRryL-lQcFcHsmkZWFifNjM-egXS4bxFYNlBWZUzb89VU9TEXwnq_aDQ";
const LOGIN_DENY: &str =
    "_rcfNrpBWB0AkUQkIX1AGgTpRXugi-kVGwr3dXNa3RQnSjVkeg4z3tfcVUA0fKmEBTCA1NzeEzqAUQLLnOGaAA";

const PAIR_URL: &str = "https://otp.example.com/validate/pair";
const CHECK_URL: &str = "https://otp.example.com/validate/check_t";
const ACCEPT_URL: &str = "https://otp.example.com/validate/accept_transaction";

fn bytes(from: u8) -> [u8; 32] {
    std::array::from_fn(|at| from + u8::try_from(at).unwrap())
}

fn server() -> ServerKey {
    ServerKey::new(&bytes(0)).unwrap()
}

fn qr_pairing() -> Pairing<'static> {
    Pairing {
        kind: PhoneTokenType::Qr,
        partition: 0,
        serial: "LSQR0001ABCD",
        callback_url: Some(PAIR_URL),
        callback_sms: None,
        digits: Some(8),
    }
}

#[test]
fn a_qr_token_is_paired() {
    assert_eq!(qr_pairing().url("lseqr", &server(), false).unwrap(), QR_PAIRING);
    assert_eq!(partition_of(QR_PAIRING_RESPONSE), Ok(0));
    let paired = PairingResponse::open(QR_PAIRING_RESPONSE, &server()).unwrap();
    let public_key = keys::derive_public_key(bytes(0x20));
    let (serial, login, address) = ("LSQR0001ABCD".to_owned(), String::new(), String::new());
    assert_eq!(
        paired,
        PairingResponse { kind: PhoneTokenType::Qr, token_id: 7, public_key, serial, login, address }
    );
}

#[test]
fn qr_challenges_match_vectors() {
    let public_key = keys::derive_public_key(bytes(0x20));
    let phone = PairedPhone { token_id: 7, public_key: &public_key };
    let mut question = QrChallenge {
        content: QrContent::Pairing("LSQR0001ABCD"),
        transaction: transaction_number("12345678901234567").unwrap(),
        callback_url: Some(CHECK_URL),
        callback_sms: None,
    };
    let first = question.encrypt("lseqr", &server(), phone, bytes(0x60)).unwrap();
    assert_eq!(
        (first.url.as_str(), base64url::encode(&first.answer).as_str()),
        (QR_PAIRING_CHALLENGE, QR_FIRST_RESPONSE)
    );
    assert_eq!((tan(&first.answer, 8).as_str(), tan(&first.answer, 6).as_str()), ("55758307", "758307"));
    question.content = QrContent::FreeText("Transfer 10 EUR");
    question.transaction = transaction_number("12345678901234.02").unwrap();
    let free = question.encrypt("lseqr", &server(), phone, bytes(0x80)).unwrap();
    assert_eq!(
        (free.url.as_str(), base64url::encode(&free.answer).as_str()),
        (QR_FREE_TEXT_CHALLENGE, QR_FREE_TEXT_RESPONSE)
    );
    assert_eq!(tan(&free.answer, 8), "59634138");
}

#[test]
fn push_pairing_and_challenges_match_vectors() {
    let pairing =
        Pairing { kind: PhoneTokenType::Push, serial: "KIPT0001ABCD", digits: None, ..qr_pairing() };
    assert_eq!(pairing.url("lseqr", &server(), false).unwrap(), PUSH_PAIRING);
    let paired = PairingResponse::open(PUSH_PAIRING_RESPONSE, &server()).unwrap();
    let phone = ServerKey::new(&bytes(0x20)).unwrap();
    assert_eq!((paired.token_id, paired.public_key), (9, *phone.public_key()));
    assert_eq!((paired.serial.as_str(), paired.address.as_str()), ("KIPT0001ABCD", "DEADBEEF"));
    let mut challenge = PushChallenge {
        request: PushContent::Pairing("KIPT0001ABCD"),
        transaction: transaction_number("12345678901234567").unwrap(),
        now: 1_700_000_000,
        callback_url: ACCEPT_URL,
    };
    let login = PushContent::Login { login: "alice", host: "vpn.example.com" };
    let cases = [
        (
            challenge.request,
            "12345678901234567",
            0xa0,
            PUSH_FIRST_CHALLENGE,
            FIRST_ACCEPT,
            FIRST_DENY_SIGNATURE,
        ),
        (login, "12345678901234568", 0xc0, PUSH_LOGIN, LOGIN_ACCEPT_SIGNATURE, LOGIN_DENY),
    ];
    for (request, transaction, random, expected, accept, deny) in cases {
        (challenge.request, challenge.transaction) = (request, transaction_number(transaction).unwrap());
        let (url, signed) =
            challenge.url("lseqr", &server(), (9, phone.public_key()), bytes(random)).unwrap();
        assert_eq!(url, expected);
        let signatures = [(accept, Decision::Accept), (deny, Decision::Deny)];
        for (signature, decision) in signatures {
            let signature = base64url::decode(signature).unwrap();
            let other = if decision == Decision::Accept { Decision::Deny } else { Decision::Accept };
            assert!(verify_decision(phone.public_key(), &signed, decision, &signature));
            assert!(!verify_decision(phone.public_key(), &signed, other, &signature));
            assert!(!verify_decision(&bytes(1), &signed, decision, &signature));
        }
    }
}

#[test]
fn rejects_invalid_pairing_responses() {
    let other = ServerKey::new(&bytes(1)).unwrap();
    assert_eq!(PairingResponse::open(QR_PAIRING_RESPONSE, &other), Err(PhoneError::Decryption));
    let mut changed = base64url::decode(PUSH_PAIRING_RESPONSE).unwrap();
    changed[60] ^= 1;
    assert_eq!(PairingResponse::open(&base64url::encode(&changed), &server()), Err(PhoneError::Decryption));
    // A low-order public key yields a predictable shared secret.
    let mut weak = base64url::decode(QR_PAIRING_RESPONSE).unwrap();
    weak[5..37].fill(0);
    assert_eq!(PairingResponse::open(&base64url::encode(&weak), &server()), Err(PhoneError::Key));
    for bad in ["", "AQ", &"A".repeat(100_000), "ü", &QR_PAIRING_RESPONSE[..60]] {
        assert!(PairingResponse::open(bad, &server()).is_err(), "{}", bad.len());
    }
}

#[test]
fn rejects_values_the_app_cannot_handle() {
    let long = "x".repeat(512);
    let pairing = Pairing { callback_url: Some(&long), ..qr_pairing() };
    assert_eq!(pairing.url("lseqr", &server(), false), Err(PhoneError::TooLong("the callback URL")));
    assert_eq!(transaction_number("x"), None);
    assert_eq!(transaction_number("1.2"), None);
}

/// Checks that no encrypted payload makes the parser panic or return an invalid serial.
mod property {
    use aes::Aes128;
    use eax::aead::{Aead as _, KeyInit as _, Payload};
    use eax::{Eax, Nonce};
    use proptest::prelude::*;
    use sha2::{Digest as _, Sha256};

    use super::*;
    use crate::algo::phone::keys::derive_public_key;

    /// Encrypts a pairing response as a phone would, following the format description.
    fn encrypt_pairing_response(inner: &[u8]) -> String {
        let point = derive_public_key(bytes(0x40));
        let key_material = Sha256::digest(*server().shared_secret(&point).unwrap());
        let cipher = Eax::<Aes128>::new(&<[u8; 16]>::try_from(&key_material[..16]).unwrap().into());
        let nonce = Nonce::from(<[u8; 16]>::try_from(&key_material[16..]).unwrap());
        let head = [1, 0, 0, 0, 0];
        let body = cipher.encrypt(&nonce, Payload { msg: inner, aad: &head }).unwrap();
        base64url::encode(&[&head[..], &point, &body].concat())
    }

    proptest! {
        #[test]
        fn arbitrary_payloads_do_not_panic(inner in proptest::collection::vec(any::<u8>(), 0..300), kind in 0..5_u8) {
            let mut inner = inner;
            if let Some(first) = inner.first_mut() {
                *first = kind;
            }
            if let Ok(paired) = PairingResponse::open(&encrypt_pairing_response(&inner), &server()) {
                prop_assert!(!paired.serial.is_empty() && paired.serial.len() <= 63);
            }
            let _ = partition_of(&base64url::encode(&inner));
        }
    }
}
