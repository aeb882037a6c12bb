//! The child process that loads a PKCS#11 module for one operation, and the messages on its pipes.
//!
//! The mechanism is `CKM_AES_CBC`, because tokens differ in whether they offer GCM and in who chooses its IV. A data
//! key is exactly two blocks, so there is no padding, and the key file's own GCM tag detects any modification.

use std::io::{self, Read, Write};

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, KeyType, ObjectClass};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::Slot;
use cryptoki::types::AuthPin;
use data_encoding::BASE64;
use tessera_core::named_enum;
use zeroize::Zeroizing;

/// The argument that makes the program call [`run_helper`].
pub const HELPER_FLAG: &str = "--pkcs11-helper";
/// Marks the reply among whatever else the module prints.
const REPLY_PREFIX: &str = "tessera-reply ";
const REQUEST_BYTES_MAX: u64 = 64 * 1024;

named_enum! {
    #[derive(Clone, Copy)]
    pub(super) enum Operation {
        Encrypt = "encrypt",
        Decrypt = "decrypt",
    }
}

pub(super) struct Request<'a> {
    pub(super) operation: Operation,
    pub(super) module: &'a str,
    pub(super) token_label: &'a str,
    pub(super) key_label: &'a str,
    pub(super) pin: &'a str,
    pub(super) iv: [u8; 16],
    pub(super) data: &'a [u8],
}

pub(super) enum Failure {
    PinRejected,
    Other(String),
}

type Reply = Result<Zeroizing<Vec<u8>>, Failure>;

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        if let Error::LibraryLoading(cause) = &error {
            return Self::Other(format!("failed to load the PKCS#11 module: {cause}"));
        }
        let Error::Pkcs11(code, function) = &error else { return Self::Other(error.to_string()) };
        if matches!(code, RvError::PinIncorrect | RvError::PinInvalid | RvError::PinLenRange) {
            return Self::PinRejected;
        }
        // The crate's own messages are whole paragraphs of the specification.
        Self::Other(format!("the PKCS#11 call C_{function:?} failed with {code:?}"))
    }
}

/// Reads one request, performs it and writes the reply.
pub fn run_helper(input: &mut dyn Read, output: &mut dyn Write) -> io::Result<()> {
    let mut bytes = Zeroizing::new(Vec::new());
    input.take(REQUEST_BYTES_MAX).read_to_end(&mut bytes)?;
    let request = Request::decode(&bytes).ok_or_else(|| io::Error::other("malformed request"))?;
    let (kind, content) = match request.perform() {
        Ok(data) => ("ok", BASE64.encode(data.as_slice())),
        Err(Failure::PinRejected) => ("pin", String::new()),
        Err(Failure::Other(message)) => ("error", message.replace(char::is_control, " ")),
    };
    writeln!(output, "\n{REPLY_PREFIX}{kind} {content}")?;
    output.flush()
}

pub(super) fn parse_reply(output: &[u8]) -> Option<Reply> {
    let line =
        output.split(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(REPLY_PREFIX.as_bytes()))?;
    match std::str::from_utf8(line).ok()?.split_once(' ')? {
        ("ok", data) => Some(Ok(Zeroizing::new(BASE64.decode(data.as_bytes()).ok()?))),
        ("pin", _) => Some(Err(Failure::PinRejected)),
        ("error", message) => Some(Err(Failure::Other(message.to_owned()))),
        _ => None,
    }
}

impl<'a> Request<'a> {
    /// Returns the IV, five NUL-terminated strings and the data.
    pub(super) fn encode(&self) -> Zeroizing<Vec<u8>> {
        let operation = self.operation.name();
        let fields = Zeroizing::new(
            [operation, self.module, self.token_label, self.key_label, self.pin, ""].join("\0"),
        );
        Zeroizing::new([self.iv.as_slice(), fields.as_bytes(), self.data].concat())
    }

    fn decode(bytes: &'a [u8]) -> Option<Self> {
        let (iv, rest) = bytes.split_first_chunk()?;
        let mut fields = rest.splitn(6, |byte| *byte == 0);
        let mut text = || std::str::from_utf8(fields.next()?).ok();
        let operation = Operation::named(text()?)?;
        let (module, token_label, key_label, pin) = (text()?, text()?, text()?, text()?);
        Some(Self { operation, module, token_label, key_label, pin, iv: *iv, data: fields.next()? })
    }

    fn perform(&self) -> Reply {
        let library = Pkcs11::new(self.module)?;
        library.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK))?;
        let reply = self.find_token(&library).and_then(|slot| {
            // Write-protected tokens offer only read-only sessions, and some versions of AWS CloudHSM only read-write
            // ones. CloudHSM's error code is generic, so any failure leads to the second attempt.
            let session = library
                .open_ro_session(slot)
                .or_else(|error| library.open_rw_session(slot).or(Err(error)))?;
            self.use_key(&session)
        });
        // This only releases a network HSM's connection early; a failure does not affect the reply.
        let _ = library.finalize();
        reply
    }

    fn find_token(&self, library: &Pkcs11) -> Result<Slot, Failure> {
        // An unrelated token that cannot be read must not hide ours.
        let slots = library.get_slots_with_token()?.into_iter();
        let tokens = slots.filter_map(|slot| Some((slot, library.get_token_info(slot).ok()?)));
        let matching: Vec<_> = tokens.filter(|(_, info)| info.label() == self.token_label).collect();
        let problem = match matching.as_slice() {
            [] => "was not found; check that the HSM is connected and that this user may access it",
            [(_, info)] if info.user_pin_locked() => "is locked after too many wrong PINs",
            [(_, info)] if info.user_pin_final_try() => {
                "would lock after one more wrong PIN; log in with the vendor's tool to reset its counter"
            }
            [(slot, _)] => return Ok(*slot),
            _ => "is ambiguous: several tokens have that label",
        };
        Err(Failure::Other(format!("the PKCS#11 token '{}' {problem}", self.token_label)))
    }

    fn use_key(&self, session: &Session) -> Reply {
        match session.login(UserType::User, Some(&AuthPin::from(self.pin))) {
            Ok(()) | Err(Error::Pkcs11(RvError::UserAlreadyLoggedIn, _)) => {}
            Err(error) => return Err(error.into()),
        }
        let keys = session.find_objects(&[
            Attribute::Class(ObjectClass::SECRET_KEY),
            Attribute::KeyType(KeyType::AES),
            Attribute::Label(self.key_label.into()),
        ])?;
        let &[key] = keys.as_slice() else {
            let found = if keys.is_empty() { "no AES key" } else { "several AES keys" };
            return Err(Failure::Other(format!(
                "the PKCS#11 token '{}' has {found} with the label '{}'",
                self.token_label, self.key_label
            )));
        };
        let mechanism = Mechanism::AesCbc(self.iv);
        Ok(Zeroizing::new(match self.operation {
            Operation::Encrypt => session.encrypt(&mechanism, key, self.data)?,
            Operation::Decrypt => session.decrypt(&mechanism, key, self.data)?,
        }))
    }
}
