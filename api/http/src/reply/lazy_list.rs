//! Lists whose items are built one by one while the reply is written.

use std::borrow::Cow;
use std::cell::RefCell;
use std::io;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::ser::{Error as _, SerializeSeq as _};
use serde::{Serialize, Serializer};
use tessera_node::ListPermits;

type Items<T> = Box<dyn Iterator<Item = io::Result<T>> + Send>;

/// A list that serializes like a `Vec`, but only once. An error in any item aborts the reply.
#[derive(derive_more::Debug)]
#[debug("LazyList")]
pub struct LazyList<T>(RefCell<Items<T>>);

impl<T> LazyList<T> {
    pub fn new(items: impl Iterator<Item = io::Result<T>> + Send + 'static) -> Self {
        Self(RefCell::new(Box::new(items)))
    }

    /// Wraps infallible items and holds the permits until the list is dropped.
    pub fn with_permits(items: impl Iterator<Item = T> + Send + 'static, permits: ListPermits) -> Self
    where
        T: 'static,
    {
        Self::new(permits.hold_while_iterating(items))
    }
}

impl<T: Serialize> Serialize for LazyList<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut items = self.0.try_borrow_mut().map_err(S::Error::custom)?;
        let mut list = serializer.serialize_seq(None)?;
        for item in items.by_ref() {
            list.serialize_element(&item.map_err(S::Error::custom)?)?;
        }
        list.end()
    }
}

impl<T: JsonSchema> JsonSchema for LazyList<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        Vec::<T>::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Vec::<T>::json_schema(generator)
    }
}
