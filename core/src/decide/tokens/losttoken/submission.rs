//! Lets a form that is submitted again show the same temporary password, although the password is not stored.
//!
//! The password is derived from a secret of the form and a salt in the replacement's token info. Neither reveals it alone.

use data_encoding::HEXLOWER;

use crate::decide::prelude::*;
use crate::secret::random::Random;
use crate::secret::{constant_time_eq, hmac_sha256};

/// Token info key for the time of issue, the salt and a digest that recognizes the form (a Tessera extension).
pub(super) const RECEIPT_KEY: &str = "issued_by_form";

#[derive(Clone, Debug)]
pub struct Submission {
    /// When the form was shown.
    pub opened_at: UnixMillis,
    /// Known only to the submitter, and the same only if the same form is submitted with the same choices.
    pub secret: SecretText,
}

pub(super) struct Receipt {
    pub(super) text: String,
    /// The source of the password.
    pub(super) random: Random,
    pub(super) is_repeated: bool,
}

impl Submission {
    /// Returns the receipt in the `existing` replacement if this form has issued it, or else a new one.
    pub(super) fn receipt(
        &self,
        cx: &mut Context<'_>,
        existing: Option<&TokenV1>,
    ) -> Result<Receipt, Refusal> {
        let stored =
            existing.and_then(|token| token_info::text(&token.info, RECEIPT_KEY)).unwrap_or_default();
        let mut parts = stored.split(' ');
        if let (Some(Ok(issued_at)), Some(salt)) = (parts.next().map(str::parse), parts.next()) {
            let own = self.derive(UnixMillis(issued_at), salt);
            if constant_time_eq(own.text.as_bytes(), stored.as_bytes()) {
                return Ok(Receipt { is_repeated: true, ..own });
            }
            if self.opened_at.0 < issued_at {
                let problem = text!(error_replacement_issued_after_form);
                return Err(Refusal::Conflict(problem));
            }
        }
        Ok(self.derive(cx.facts.now, &HEXLOWER.encode(&cx.random.bytes::<16>())))
    }

    fn derive(&self, issued_at: UnixMillis, salt: &str) -> Receipt {
        let digest =
            |purpose: &[u8]| hmac_sha256(self.secret.expose().as_bytes(), &[purpose, salt.as_bytes()]);
        Receipt {
            text: format!("{} {salt} {}", issued_at.0, HEXLOWER.encode(&digest(b"receipt"))),
            random: Random::new(&digest(b"password")),
            is_repeated: false,
        }
    }
}
