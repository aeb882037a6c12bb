//! Verifies the slow PIN and password hashes that came from another server.

use tessera_core::algo::foreign_hash::{CryptScheme, ForeignHash};
use tessera_core::secret::SecretText;

use crate::admin_password;
use crate::password::{HashSource, PASSWORD_BYTES_MAX, check_hash};

pub(crate) fn verify(foreign: &ForeignHash, password: &SecretText) -> bool {
    let ForeignHash::Crypt { hash, pepper } = foreign else {
        return foreign.verify_if_fast(password.expose()) == Some(true);
    };
    // PBKDF2 ignores trailing NUL bytes, so a different password could match and then replace the hash.
    if password.expose().len() > PASSWORD_BYTES_MAX || password.expose().contains('\0') {
        return false;
    }
    let input = SecretText::new([pepper.expose(), password.expose()].concat());
    match CryptScheme::parse(hash.expose()) {
        Ok(CryptScheme::Argon2) => admin_password::verify(hash, &input),
        Ok(CryptScheme::Pbkdf2(parsed)) => parsed.verify(input.expose().as_bytes()),
        Ok(CryptScheme::ShaCrypt | CryptScheme::Bcrypt) => {
            check_hash(HashSource::Database, hash.expose(), input.expose().as_bytes()).is_match()
        }
        Err(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hashes of `pepperpïn` from passlib and, for bcrypt, from the Python package `bcrypt`.
    const HASHES: [&str; 8] = [
        "$argon2id$v=19$m=64,t=2,p=4$KUUIgVDKubeWkjKmtJYyJg$EStuRfq3E+rX2/MdeXS0W/TvGM7/YnYUcHyEpVmUL54",
        "$argon2i$v=19$m=64,t=2,p=4$wliLUSqFcM5Zaw3hPCdEiA$ExYcU6kMq7Lbocmel8SfL034YxVehIuxHvpg+ztKA1s",
        "$pbkdf2$1000$JuQcQyjFWGsNgXAOoZRyrg$MReGy4odsv92a4Hgr.fmFqCWZ6s",
        "$pbkdf2-sha256$1000$dS6FUOpdS2kNodTau3fO2Q$C2Snvki5.3TEaIFhEPsBDTedGei5iBngTp9WDhoHNg8",
        "$pbkdf2-sha512$1000$KcWYEyLEuNfamzPGeC9FKA$lJ7bPzo.l0HWBBzrpx/X1XiPnKv/BxKXgxZBy9jqoaItjQtJmAaLT5J.8d233pZRv7lxiFtaodPNv8IwdctkEg",
        "$5$rounds=1000$C3QNKhF3bOuFKcTz$YD9hgSQVFc6ZZVdDyjE1pDmrAjVgit4fgbjwuEyCf12",
        "$6$rounds=1000$te7L8ctTA.TlUH58$nm7pC/hw2p32WipCwiehWpuDX3z.xAI1Teo32O15BfNgqIN/4VMvfghZvGbGwgHC6EBbjGmNKHy2HbX5oz7Vp0",
        "$2b$04$7IDFRvZvfcWQ129i2nFJPOPVRJQNW4Wx7n9dSAd8WbP/przL3S6WG",
    ];

    #[test]
    fn hashes_of_other_programs_are_verified() {
        for text in HASHES {
            let hash = ForeignHash::Crypt { hash: text.into(), pepper: "pepper".into() };
            assert!(verify(&hash, &"pïn".into()), "{text}");
            for wrong in ["pin", "", "pepperpïn", "pïn\0", text] {
                assert!(!verify(&hash, &wrong.into()), "{text} {wrong}");
            }
        }
    }
}
