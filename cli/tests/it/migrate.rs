//! `tessera migrate`, against databases that LinOTP and privacyIDEA wrote. The prefixes number the acceptance cases.

mod fixture;
mod reading;
mod servers;
mod switching;
mod transfer;
