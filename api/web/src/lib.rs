//! The web pages: pure functions from data to HTML.
//!
//! A page is a function of a struct with exactly what it shows. Nothing here decides anything or knows rights: what an
//! administrator may not do is not in the input. Texts stand in English and German side by side ([`language`]), so that none
//! can be missing.
//!
//! [`frame`] has what surrounds every page, [`part`] what pages are made of, [`manage`] the pages of administrators and
//! [`selfservice`] those of users, one file each.
//!
//! Styles are in `css/`, scripts in `js/`; [`asset`] joins them. Every page works without scripts.

pub mod asset;
pub mod frame;
pub mod language;
pub mod manage;
pub mod part;
pub mod selfservice;

pub use maud::Markup;
