//! What nearly every command needs to declare its options, call a node and print the reply.

pub(crate) use std::path::{Path, PathBuf};
pub(crate) use std::time::Duration;

pub(crate) use anyhow::Context as _;
pub(crate) use clap::{Args, Subcommand};
pub(crate) use serde_json::{Value, json};
pub(crate) use tessera_client::{Client, ClientError, Secret};

pub(crate) use crate::exit::usage;
pub(crate) use crate::output::{self, Format};
