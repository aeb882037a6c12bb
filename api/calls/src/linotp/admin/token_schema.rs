//! The schema of the token records that [`super::show`] builds field by field.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::json;
use tessera_api_http::endpoint_doc::JsonObject;

pub(super) struct TokenRecord;

impl JsonSchema for TokenRecord {
    fn schema_name() -> Cow<'static, str> {
        "TokenRecord".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let (text, number) = (json!({ "type": "string" }), json!({ "type": "integer" }));
        let properties = json!({
            "LinOtp.TokenSerialnumber": text,
            "LinOtp.TokenType": text,
            "LinOtp.TokenDesc": text,
            "LinOtp.IdResolver": text,
            "LinOtp.IdResClass": text,
            "LinOtp.Userid": text,
            "LinOtp.CreationDate": text,
            "LinOtp.LastAuthSuccess": text,
            "LinOtp.LastAuthMatch": text,
            "LinOtp.LockedUntil": text,
            "LinOtp.TokenId": number,
            "LinOtp.OtpLen": number,
            "LinOtp.MaxFail": number,
            "LinOtp.FailCount": number,
            "LinOtp.Count": number,
            "LinOtp.CountWindow": number,
            "LinOtp.SyncWindow": number,
            "LinOtp.Isactive": { "type": "boolean" },
            "LinOtp.RealmNames": { "type": "array", "items": text },
            "LinOtp.TokenInfo": { "anyOf": [generator.subschema_for::<JsonObject>(), text] },
            "User.username": text,
            "User.former_username": text,
            "User.userid": text,
            "User.description": text,
            "state": text,
        });
        let names = properties.as_object().into_iter().flat_map(serde_json::Map::keys);
        let required: Vec<_> =
            names.filter(|name| name.starts_with("LinOtp.") && *name != "LinOtp.LockedUntil").collect();
        json_schema!({
            "description": "A token in LinOTP's format. `user_fields` adds further `User.` properties.",
            "type": "object",
            "properties": properties,
            "required": required,
        })
    }
}
