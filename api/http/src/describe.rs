//! Describes endpoints for `/openapi.json`. The description stands next to the handler, and the route table asks for it, so no
//! endpoint lacks one:
//!
//! ```ignore
//! pub(crate) const TOTP_LOOKUP: Doc = Doc::new("Finds when a TOTP token shows an OTP.", &[value::<bool>()])
//!     .takes(&[&[must("serial", Text, "the token"), may("window", Text, "how far to look, `24h`")]]);
//! ```
//!
//! The shape of a reply is derived from the type that is serialized (`#[derive(Serialize, JsonSchema)]`). A debug build
//! panics when a handler reads a parameter that its description does not name.

use schemars::{JsonSchema, Schema, SchemaGenerator};

/// Makes the schema of a type.
pub type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// What an endpoint does, takes and returns.
#[derive(Clone, Copy, Debug)]
pub struct Doc {
    /// One sentence.
    pub summary: &'static str,
    /// Further notes; may be empty.
    pub notes: &'static str,
    /// Its parameters, in groups.
    pub params: &'static [&'static [Param]],
    /// What parameters of any other name mean, if anything.
    pub others: Option<&'static str>,
    /// The forms of the reply with status 200 and with those of `statuses`.
    pub replies: &'static [Content],
    /// Further statuses, besides those that every endpoint can return.
    pub statuses: &'static [(u16, &'static str)],
    /// Whether a client may repeat the request under an `Idempotency-Key`.
    pub repeatable: bool,
}

/// A parameter.
#[derive(Clone, Copy, Debug)]
pub struct Param {
    pub name: &'static str,
    pub kind: ParamType,
    pub place: ParamLocation,
    pub required: bool,
    pub about: &'static str,
}

/// Where a parameter stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParamLocation {
    /// In the query string, the form or the JSON object.
    Sent,
    /// In the path.
    Path,
}

/// What a parameter's value is.
#[derive(Clone, Copy, Debug)]
pub enum ParamType {
    /// Any text.
    Text,
    /// A password, a PIN, a seed, an OTP.
    Secret,
    /// A whole number from 0.
    Number,
    /// `true` or `false` (also `1`, `yes`, `0`, `no`).
    Flag,
    /// One of these words.
    OneOf(&'static [&'static str]),
    /// One text, or several as `name[]`.
    List,
    /// An uploaded file.
    File,
}

/// A form of the reply.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    /// LinOTP's envelope.
    Envelope {
        /// `result.value`.
        value: SchemaOf,
        /// `detail`, where there can be one.
        detail: Option<SchemaOf>,
    },
    /// The envelope with `status` and `value` both false.
    Neither,
    /// A streamed list of these.
    Streamed(SchemaOf),
    /// The envelope with an error, from a call that everybody may make. All others can answer so anyway.
    Failure,
    /// JSON without envelope.
    Bare(SchemaOf),
    /// The same under another media type.
    BareAs(&'static str, SchemaOf),
    /// Something else, of this media type.
    Other(&'static str),
}

impl Doc {
    /// A description: a sentence, and the forms of the reply.
    pub const fn new(summary: &'static str, replies: &'static [Content]) -> Self {
        Self { summary, notes: "", params: &[], others: None, replies, statuses: &[], repeatable: false }
    }

    /// Adds groups of parameters.
    #[must_use]
    pub const fn takes(mut self, params: &'static [&'static [Param]]) -> Self {
        self.params = params;
        self
    }

    /// Accepts parameters of any other name.
    #[must_use]
    pub const fn others(mut self, about: &'static str) -> Self {
        self.others = Some(about);
        self
    }

    /// Adds notes to the summary.
    #[must_use]
    pub const fn notes(mut self, notes: &'static str) -> Self {
        self.notes = notes;
        self
    }

    /// Adds statuses of its own: number, and when it is sent.
    #[must_use]
    pub const fn statuses(mut self, statuses: &'static [(u16, &'static str)]) -> Self {
        self.statuses = statuses;
        self
    }

    /// Accepts an `Idempotency-Key`.
    #[must_use]
    pub const fn repeatable(mut self) -> Self {
        self.repeatable = true;
        self
    }

    pub fn all(&self) -> impl Iterator<Item = &'static Param> {
        self.params.iter().copied().flatten()
    }

    /// Whether the description names a parameter, ignoring case.
    pub fn names(&self, name: &str) -> bool {
        self.others.is_some() || self.all().any(|param| param.name.eq_ignore_ascii_case(name))
    }
}

/// A parameter that must be sent.
pub const fn required(name: &'static str, kind: ParamType, about: &'static str) -> Param {
    Param { name, kind, place: ParamLocation::Sent, required: true, about }
}

/// A parameter that may be sent.
pub const fn optional(name: &'static str, kind: ParamType, about: &'static str) -> Param {
    Param { name, kind, place: ParamLocation::Sent, required: false, about }
}

/// An element of the path, `{name}` in the route.
pub const fn at(name: &'static str, about: &'static str) -> Param {
    Param { name, kind: ParamType::Text, place: ParamLocation::Path, required: true, about }
}

/// The envelope with this as `result.value`.
pub const fn value<T: JsonSchema>() -> Content {
    Content::Envelope { value: SchemaGenerator::subschema_for::<T>, detail: None }
}

/// The envelope with `result.value` and, at times, a `detail`.
pub const fn value_with<T: JsonSchema, D: JsonSchema>() -> Content {
    Content::Envelope {
        value: SchemaGenerator::subschema_for::<T>,
        detail: Some(SchemaGenerator::subschema_for::<D>),
    }
}

/// A streamed list.
pub const fn streamed<T: JsonSchema>() -> Content {
    Content::Streamed(SchemaGenerator::subschema_for::<T>)
}

/// JSON without envelope.
pub const fn bare<T: JsonSchema>() -> Content {
    Content::Bare(SchemaGenerator::subschema_for::<T>)
}

/// JSON of another media type.
pub const fn bare_as<T: JsonSchema>(media: &'static str) -> Content {
    Content::BareAs(media, SchemaGenerator::subschema_for::<T>)
}

/// Selects a user.
pub const USER: &[Param] = &[
    optional("user", ParamType::Text, "login name; `name@realm` is split unless `realm` is given"),
    optional("realm", ParamType::Text, "realm of the user; the default realm if there is none"),
    optional("resConf", ParamType::Text, "only this resolver of the realm"),
];

/// Selects tokens together with [`USER`].
pub const SERIAL: &[Param] =
    &[optional("serial", ParamType::Text, "serial number of a token; `*` stands for any characters")];

/// Selects one token.
pub const ONE_SERIAL: &[Param] = &[required("serial", ParamType::Text, "serial number of the token")];

/// Names a challenge.
pub const TRANSACTION: &[Param] = &[
    optional("transactionid", ParamType::Text, "transaction of the challenge"),
    optional("state", ParamType::Text, "the same; it wins when both are given"),
    optional("transaction_id", ParamType::Text, "the same, if neither is given"),
];

/// The page of a streamed list.
pub const PAGE: &[Param] = &[
    optional("page", ParamType::Number, "page of the list, from 0; everything without it"),
    optional("rp", ParamType::Number, "records per page, 16 if not given"),
];

/// Asks for a code as an image.
pub const QR: &[Param] = &[
    optional("qr", ParamType::Text, "`png` for an image, `html`, `img` or `embed` for HTML with one"),
    optional("width", ParamType::Number, "width of the image in HTML"),
    optional("alt", ParamType::Text, "alternative text of the image in HTML"),
];

/// For what has no fixed shape.
pub type Anything = serde_json::Value;
