//! Endpoint descriptions for `/openapi.json`. An operation of `tessera-proto` describes itself. Any other endpoint, such as
//! LinOTP's, has a description next to its handler, which the route table requires:
//!
//! ```ignore
//! pub(crate) const TOTP_LOOKUP: Doc = Doc::new("Looks up a TOTP code.", &[value::<bool>()])
//!     .with_params(&[ONE_SERIAL, &[optional("window", Text, "search window")]]);
//! ```
//!
//! The shape of a reply is derived from the type that is serialized (`#[derive(Serialize, JsonSchema)]`). Put it in
//! `tessera-proto` if the client reads it too. A debug build panics when a handler reads an undocumented parameter.
//!
//! A reply type's name becomes a class in generated clients, so it must be unique, make sense outside its module and
//! never change. Use `#[schemars(rename = "…")]` where the Rust name does not qualify.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

pub use tessera_proto::ParamType::{File, Flag, List, Number, OneOf, Secret, Text};
pub use tessera_proto::{Param, ParamLocation, ParamType, RequestClass};

pub type SchemaFn = fn(&mut SchemaGenerator) -> Schema;

/// An endpoint's summary, parameters and replies.
#[derive(Clone, Copy, Debug)]
pub struct Doc {
    /// A one-sentence summary.
    pub summary: &'static str,
    /// Further notes; may be empty.
    pub notes: &'static str,
    /// How the endpoint differs from LinOTP's; may be empty.
    pub linotp_differences: &'static str,
    pub params: &'static [&'static [Param]],
    /// The description of free-form parameters, if the endpoint accepts them.
    pub extra_params: Option<&'static str>,
    /// Whether a parameter that would be dropped is refused. LinOTP's clients send many that are unknown.
    pub is_strict: bool,
    /// The possible reply formats, for status 200 and for the codes in `statuses`. Generated clients take the first
    /// one that fits, so a type must come before another that has a subset of its fields.
    pub replies: &'static [Content],
    /// Statuses in addition to those that every endpoint can return.
    pub statuses: &'static [(u16, &'static str)],
    /// Whether the endpoint supports `Idempotency-Key`.
    pub idempotent: bool,
    pub class: RequestClass,
}

/// A reply format.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    /// LinOTP's envelope.
    Envelope {
        /// `result.value`.
        value: SchemaFn,
        /// `detail`, if the reply can have one.
        detail: Option<SchemaFn>,
        is_detail_required: bool,
    },
    /// The envelope with `status` and `value` both false.
    FalseStatus,
    /// A streamed list of items with this schema.
    Streamed(SchemaFn),
    /// The error envelope. Only needed for public endpoints; it is implied for all others.
    Failure,
    /// JSON without the envelope.
    BareJson(SchemaFn),
    /// JSON without the envelope, with a custom media type.
    BareWithMediaType(&'static str, SchemaFn),
    /// Any other content, by media type.
    Other(&'static str),
}

impl Doc {
    pub const fn new(summary: &'static str, replies: &'static [Content]) -> Self {
        Self {
            summary,
            notes: "",
            linotp_differences: "",
            params: &[],
            extra_params: None,
            is_strict: false,
            replies,
            statuses: &[],
            idempotent: false,
            class: RequestClass::Form,
        }
    }

    /// Adds groups of parameters.
    #[must_use]
    pub const fn with_params(self, params: &'static [&'static [Param]]) -> Self {
        Self { params, ..self }
    }

    /// Declares that the endpoint also accepts parameters with arbitrary names.
    #[must_use]
    pub const fn extra_params(self, description: &'static str) -> Self {
        Self { extra_params: Some(description), ..self }
    }

    /// Refuses parameters that would be dropped, as every administrative endpoint that Tessera adds must.
    #[must_use]
    pub const fn strict(self) -> Self {
        Self { is_strict: true, ..self }
    }

    #[must_use]
    pub const fn notes(self, notes: &'static str) -> Self {
        Self { notes, ..self }
    }

    /// Describes how the endpoint differs from LinOTP's.
    #[must_use]
    pub const fn differs_from_linotp(self, linotp_differences: &'static str) -> Self {
        Self { linotp_differences, ..self }
    }

    /// Adds endpoint-specific statuses as (code, description).
    #[must_use]
    pub const fn statuses(self, statuses: &'static [(u16, &'static str)]) -> Self {
        Self { statuses, ..self }
    }

    /// Accepts an `Idempotency-Key`.
    #[must_use]
    pub const fn idempotent(self) -> Self {
        Self { idempotent: true, ..self }
    }

    /// Marks the endpoint as accepting file uploads.
    #[must_use]
    pub const fn upload(self) -> Self {
        Self { class: RequestClass::File, ..self }
    }

    /// Uses a longer timeout, for endpoints that list all users of a resolver or queue behind other large lists.
    #[must_use]
    pub const fn listing(self) -> Self {
        Self { class: RequestClass::Listing, ..self }
    }

    pub fn all_params(&self) -> impl Iterator<Item = &'static Param> {
        self.params.iter().copied().flatten()
    }

    /// Returns true if the parameter is documented. Case-insensitive.
    pub fn has_param(&self, name: &str) -> bool {
        self.extra_params.is_some() || self.all_params().any(|param| param.name.eq_ignore_ascii_case(name))
    }
}

pub const fn required(name: &'static str, kind: ParamType, description: &'static str) -> Param {
    Param { required: true, ..optional(name, kind, description) }
}

pub const fn optional(name: &'static str, kind: ParamType, description: &'static str) -> Param {
    Param {
        name,
        kind,
        is_comma_list: false,
        location: ParamLocation::QueryOrBody,
        required: false,
        description,
    }
}

/// Describes the path parameter `{name}`.
pub const fn path_param(name: &'static str, description: &'static str) -> Param {
    Param { location: ParamLocation::Path, ..required(name, Text, description) }
}

/// Describes an envelope with `T` as `result.value`.
pub const fn value<T: JsonSchema>() -> Content {
    Content::Envelope { value: SchemaGenerator::subschema_for::<T>, detail: None, is_detail_required: false }
}

/// Describes an envelope with `result.value` and an optional `detail`.
pub const fn value_with_detail<T: JsonSchema, D: JsonSchema>() -> Content {
    Content::Envelope {
        value: SchemaGenerator::subschema_for::<T>,
        detail: Some(SchemaGenerator::subschema_for::<D>),
        is_detail_required: false,
    }
}

/// Describes an envelope that always has a `detail`.
pub const fn value_with_required_detail<T: JsonSchema, D: JsonSchema>() -> Content {
    Content::Envelope {
        value: SchemaGenerator::subschema_for::<T>,
        detail: Some(SchemaGenerator::subschema_for::<D>),
        is_detail_required: true,
    }
}

/// Describes a streamed list.
pub const fn streamed<T: JsonSchema>() -> Content {
    Content::Streamed(SchemaGenerator::subschema_for::<T>)
}

/// Describes JSON without the envelope.
pub const fn bare_json<T: JsonSchema>() -> Content {
    Content::BareJson(SchemaGenerator::subschema_for::<T>)
}

/// Describes JSON with a custom media type.
pub const fn bare_with_media_type<T: JsonSchema>(media: &'static str) -> Content {
    Content::BareWithMediaType(media, SchemaGenerator::subschema_for::<T>)
}

/// Parameters that select a user.
pub const USER: &[Param] = &[
    optional("user", Text, "username; `name@realm` is split unless `realm` is given"),
    optional("realm", Text, "the user's realm; omit for the default realm"),
    optional("resConf", Text, "restrict the lookup to this resolver"),
];

/// The parameter that selects tokens by serial. Used together with [`USER`].
pub const SERIAL: &[Param] = &[optional("serial", Text, "serial number of a token; `*` is a wildcard")];

/// The parameter that selects exactly one token.
pub const ONE_SERIAL: &[Param] = &[required("serial", Text, "serial number of the token")];

/// Parameters that identify a challenge.
pub const TRANSACTION_PARAMS: &[Param] = &[
    optional("transactionid", Text, "transaction ID of the challenge"),
    optional("state", Text, "alias of `transactionid`; takes precedence"),
    optional("transaction_id", Text, "alias of `transactionid`; lowest precedence"),
];

/// Pagination for streamed lists.
pub const PAGE: &[Param] = &[
    optional("page", Number, "page number, starting at 0; omit for all records"),
    optional("rp", Number, "records per page (default: 16)"),
];

/// The parameters with which a client requests the reply as a QR code.
pub const QR_PARAMS: &[Param] = &[
    optional("qr", Text, "`png` for an image; `html`, `img` or `embed` to wrap the image in HTML"),
    optional("width", Number, "width of the image in HTML"),
    optional("alt", Text, "alt text for the image in HTML output"),
];

/// Describes a value whose type varies. Client generators reject the schema of `serde_json::Value`, a bare `true`.
pub struct AnyJson;

impl JsonSchema for AnyJson {
    fn schema_name() -> Cow<'static, str> {
        "AnyJson".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "description": "Any JSON value." })
    }
}

/// Describes an object without fixed properties.
pub struct JsonObject;

impl JsonSchema for JsonObject {
    fn schema_name() -> Cow<'static, str> {
        "JsonObject".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "object", "additionalProperties": generator.subschema_for::<AnyJson>() })
    }
}
