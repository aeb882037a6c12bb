//! A list that is sent as one text, with commas or spaces between its words.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[expect(clippy::ref_option, reason = "serde passes the field by reference")]
pub(crate) fn serialize<S: Serializer>(list: &Option<Vec<String>>, serializer: S) -> Result<S::Ok, S::Error> {
    list.as_ref().map(|list| list.join(",")).serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Vec<String>>, D::Error> {
    let split = |text: String| text.split(',').flat_map(str::split_whitespace).map(str::to_owned).collect();
    Ok(Option::deserialize(deserializer)?.map(split))
}
