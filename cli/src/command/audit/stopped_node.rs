//! `tessera audit export --config` and `tessera audit key --config`.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::ops::RangeInclusive;

use data_encoding::HEXLOWER;
use tessera_node::NodeConfig;
use tessera_node::recovery::stopped_node::{ExportLine, StoppedNode};

use super::Audit;
use super::search::Export;
use crate::command::backup::{display_time, format_rfc3339};
use crate::command::prelude::*;
use crate::command::server::restrict_umask;
use crate::command::timestamp::now;
use crate::exit::CheckIncomplete;

pub(super) fn run(command: &Audit, config: &Path, format: Format) -> anyhow::Result<()> {
    restrict_umask();
    let config = NodeConfig::load(config, std::env::vars())?;
    let node = StoppedNode::open(&config)?;
    if let Audit::Export(options) = command {
        return export(&node, options, format);
    }
    output::print_raw(node.audit_key().context("the cluster has no signing key yet")?.to_pem().as_bytes());
    Ok(())
}

fn export(node: &StoppedNode<'_>, options: &Export, format: Format) -> anyhow::Result<()> {
    let path = options.file.display();
    let file = File::create_new(&options.file).with_context(|| format!("cannot create {path}"))?;
    let (lines, missing) = save(node, options.from, file).inspect_err(|_| {
        // Do not leave a truncated export behind.
        let _ = std::fs::remove_file(&options.file);
    })?;
    let last_entry_at = format_rfc3339(node.last_entry_at());
    let text = format!(
        "{lines} lines written to {path}; the node's last entry is from {}",
        display_time(node.last_entry_at())
    );
    output::result(format, &text, &json!({ "lines": lines, "last_entry_at": last_entry_at }))?;
    if missing.is_empty() {
        return Ok(());
    }
    let ranges: Vec<String> =
        missing.iter().map(|rows| format!("{} to {}", rows.start(), rows.end())).collect();
    Err(CheckIncomplete(format!("the export is incomplete: this node lacks rows {}", ranges.join(", ")))
        .into())
}

/// Returns the number of lines and the missing rows.
fn save(node: &StoppedNode<'_>, from: u64, file: File) -> anyhow::Result<(u64, Vec<RangeInclusive<u64>>)> {
    let (mut file, mut lines) = (BufWriter::new(file), 0);
    let missing = node.export_audit_log(from, now(), |line| {
        lines += 1;
        writeln!(file, "{}", to_json(line))
    })?;
    file.flush().and_then(|()| file.get_ref().sync_all()).context("cannot write the file")?;
    Ok((lines, missing))
}

fn to_json(line: ExportLine<'_>) -> Value {
    match line {
        ExportLine::Header { before, end, gaps } => {
            let before = json!({ "number": before.number, "hash": HEXLOWER.encode(&before.hash) });
            json!({ "before": before, "end": end, "gaps": gaps })
        }
        ExportLine::Row(at, row) => {
            json!({ "number": at.number, "hash": HEXLOWER.encode(&at.hash), "row": row })
        }
    }
}
