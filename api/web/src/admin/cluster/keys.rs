//! `/manage/cluster/keys`: cluster key rotation.

use std::collections::BTreeSet;

use tessera_api_ops::cluster::{known_keys, node_list, rotate_key};
use tessera_core::secret::KeyId;
use tessera_node::KeyStatus;

use super::PAGE;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::{form_problem, table_head};
use crate::layout::Section;
use crate::prelude::*;

/// `GET /manage/cluster/keys`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    render_page(&call, None).await
}

/// `POST /manage/cluster/keys/rotate`: activates a key that all nodes already have.
pub(crate) async fn rotate(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("cluster/keys/rotate");
    match rotate_key(&call, call.params.number("key")?).await {
        Ok((_, KeyId(key))) => {
            let target = say!(call.page_request.language, cluster_key_key_label, key);
            Ok(Flash::new("switch", &target).redirect_to(&call, "/manage/cluster/keys"))
        }
        Err(failure) => render_page(&call, Some(&form_problem(&call, failure)?)).await,
    }
}

async fn render_page(call: &Call, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let status = call.shared.node.key_status().await?;
    let title = ctx.say(msg::cluster_cluster_key);
    let content = html! {
        div.work.person {
            header.head { h1 { (title) } a.button href=(PAGE) { (ctx.say(msg::cluster_back_cluster)) } }
            p.soft.measure { (ctx.say(msg::cluster_key_encrypts_all_secrets)) }
            (alert(problem))
            div.person #keys data-again="/manage/cluster/keys" {
                (step_note(&ctx, &status))
                table.table.keys {
                    (table_head(ctx.language, &[msg::cluster_key, msg::cluster_present_on, msg::cluster_check_value],
                        &[msg::cluster_secrets, msg::cluster_pins]))
                    tbody { @for key in known_keys(&status) { (row(ctx.language, &status, key)) } }
                }
            }
        }
    };
    Ok(ctx.page_with_flash(call, title, &content))
}

fn next_step(status: &KeyStatus) -> RotationStep {
    let stale = status.stale_count();
    if stale > 0 {
        return RotationStep::Wait(stale);
    }
    let node_keys = || status.nodes.values().flatten().flatten();
    let current = status.current.unwrap_or(KeyId(0));
    if let Some((newest, check)) = node_keys().filter(|(key, _)| *key > current).max() {
        let is_missing = |keys: &Vec<(KeyId, String)>| {
            !keys.iter().any(|node_keys| (node_keys.0, &node_keys.1) == (*newest, check))
        };
        let nodes = status.nodes.iter();
        let missing: Vec<u64> = nodes
            .clone()
            .filter(|(_, keys)| keys.as_ref().is_some_and(is_missing))
            .map(|(node, _)| *node)
            .collect();
        let unreachable: Vec<u64> = nodes.filter(|(_, keys)| keys.is_none()).map(|(node, _)| *node).collect();
        return match missing.is_empty() && unreachable.is_empty() {
            true => RotationStep::Switch(newest.0),
            false => RotationStep::Copy { key: newest.0, nodes_missing_key: missing, unreachable },
        };
    }
    let required: BTreeSet<KeyId> = status.usage.required_keys().collect();
    match node_keys().map(|(key, _)| *key).filter(|key| *key < current && !required.contains(key)).min() {
        Some(old_key) => RotationStep::Remove(old_key.0),
        None => RotationStep::Add,
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum RotationStep {
    /// Add a key to the key file.
    Add,
    /// Copy the key file to the nodes that lack the newest key.
    Copy {
        key: u32,
        /// Nodes that lack the key or have a different key with the same ID.
        nodes_missing_key: Vec<u64>,
        unreachable: Vec<u64>,
    },
    /// Activate the newest key, which all nodes have.
    Switch(u32),
    /// Wait for this many secrets to be re-encrypted.
    Wait(u64),
    /// Remove an old key from the key file.
    Remove(u32),
}

fn step_note(ctx: &AdminContext, status: &KeyStatus) -> Html {
    let (language, current) = (ctx.language, status.current.map_or(0, |key| key.0));
    let with_command = |text: &str, command: &str| {
        let title = say!(language, cluster_key_current_active, current);
        let command = html! { pre.command tabindex="0" { code { (command) } } };
        Note::new(Tone::Success, &title, text).with_buttons(command).banner()
    };
    match &next_step(status) {
        RotationStep::Add => {
            with_command(language.say(msg::cluster_rotate_add_key_key), "tessera key add cluster.key")
        }
        RotationStep::Copy { key, nodes_missing_key, unreachable } => {
            let mut text = String::new();
            if !nodes_missing_key.is_empty() {
                let missing = node_list(language, nodes_missing_key);
                text += &say!(language, cluster_copy_cluster_key_missing, missing);
            }
            if !unreachable.is_empty() {
                let unreachable = node_list(language, unreachable);
                text += &say!(language, cluster_start_unreachable, unreachable);
            }
            Note::new(Tone::Warn, &say!(language, cluster_not_every_node_key, key), &text).banner()
        }
        RotationStep::Switch(key) => {
            let fields = html! { (hidden_input("key", &key.to_string())) button.button.main { (say!(language, cluster_activate_key_key, key)) } };
            let form = ctx.form("/manage/cluster/keys/rotate").wrap("", &fields);
            let text = say!(language, cluster_after_switch_key_current, current);
            Note::new(Tone::Info, &say!(language, cluster_every_node_key_key, key), &text)
                .with_buttons(form)
                .banner()
        }
        RotationStep::Wait(left) => {
            let title = say!(language, cluster_count_secrets_left_re, count = *left);
            Note::new(Tone::Info, &title, language.say(msg::cluster_runs_in_background_can)).banner()
        }
        RotationStep::Remove(old_key) => with_command(
            &say!(language, cluster_key_old_key_no, old_key),
            &format!("tessera key remove cluster.key {old_key}"),
        ),
    }
}

fn row(language: Language, status: &KeyStatus, key: KeyId) -> Html {
    let KeyStatus { current, usage, nodes } = status;
    let copies = nodes.iter().filter_map(|(node, keys)| {
        keys.iter().flatten().find(|(id, _)| *id == key).map(|(_, check)| (*node, check.as_str()))
    });
    let (holders, checks): (Vec<u64>, Vec<&str>) = copies.unzip();
    html! {
        tr {
            td {
                b { (say!(language, cluster_key_key_label, key = key.0)) }
                @if *current == Some(key) { " " span.soft { (language.say(msg::cluster_active)) } }
            }
            td { @if holders.is_empty() { "–" } @else { (node_list(language, &holders)) } }
            td.soft { code { (checks.first().unwrap_or(&"")) } }
            td.end { (language.number(usage.sealed.get(&key).copied().unwrap_or(0))) }
            td.end { (language.number(usage.pin_counts_by_key.get(&key).copied().unwrap_or(0))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tessera_core::decide::cluster::key_rotation::ClusterKeyUsage;

    use super::*;

    /// Returns the next step, given the active key and each node's keys (`None` if unreachable).
    fn step(current: u32, sealed: &[(u32, u64)], nodes: &[Option<&[(u32, &str)]>]) -> RotationStep {
        let keys = |keys: &[(u32, &str)]| {
            keys.iter().map(|(key, check)| (KeyId(*key), (*check).to_owned())).collect()
        };
        let nodes = (1..).zip(nodes.iter().map(|node| node.map(keys)));
        let sealed: BTreeMap<KeyId, u64> = sealed.iter().map(|(key, count)| (KeyId(*key), *count)).collect();
        let usage = ClusterKeyUsage { sealed, ..ClusterKeyUsage::default() };
        next_step(&KeyStatus { current: Some(KeyId(current)), usage, nodes: nodes.collect() })
    }

    #[test]
    fn next_step_depends_on_key_distribution() {
        let (old, both): (&[_], &[_]) = (&[(1, "a")], &[(1, "a"), (2, "b")]);
        let copy = |missing: &[u64], unreachable: &[u64]| RotationStep::Copy {
            key: 2,
            nodes_missing_key: missing.to_vec(),
            unreachable: unreachable.to_vec(),
        };
        assert_eq!(step(1, &[(1, 5)], &[Some(old), Some(old)]), RotationStep::Add);
        assert_eq!(step(1, &[(1, 5)], &[Some(both), Some(old), None]), copy(&[2], &[3]));
        assert_eq!(step(1, &[(1, 5)], &[Some(both), Some(&[(1, "a"), (2, "c")])]), copy(&[1], &[]));
        assert_eq!(step(1, &[(1, 5)], &[Some(both), Some(both)]), RotationStep::Switch(2));
        assert_eq!(step(2, &[(1, 3), (2, 2)], &[Some(both), Some(both)]), RotationStep::Wait(3));
        assert_eq!(step(2, &[(2, 5)], &[Some(both), Some(both)]), RotationStep::Remove(1));
        assert_eq!(step(2, &[(2, 5)], &[Some(&[(2, "b")])]), RotationStep::Add);
    }
}
