//! Damages the files of the random search's fragile node, in the logs of all workloads.

use std::path::Path;

use rand::rngs::StdRng;
use storage::disk::Disk as _;
use tracing::info;

use super::choose_with;
use super::file_damage::{DamageKind, DamageTarget, FileDamage};
use crate::node::{LOG_DIR, SimulatedNode};
use crate::workloads::unreplicated::TOPIC_PREFIX;

/// There are many logs, so one fault damages several places.
const ATTEMPT_COUNT: usize = 6;
/// Damage to these needs an operator, which only the search with `--damage` has.
const SPARED: [&str; 2] = ["meta.properties", "quorum"];

/// Unless the node has stopped cleanly, its manifest may not list its latest records. Nobody could detect their loss in an
/// only replica (ADR 40), so those are spared then, and so is the manifest.
pub(super) fn damage_files(random: &mut StdRng, node: &SimulatedNode, kind: DamageKind) {
    let (files, log_dir) = (node.disk().files, Path::new(LOG_DIR));
    let mut spared = SPARED.map(str::to_owned).to_vec();
    if files
        .contents(&log_dir.join(".kafka_cleanshutdown"))
        .is_none()
        || node.process().is_some()
    {
        let entries = files.list(log_dir).unwrap_or_default();
        let names = entries.into_iter().map(|entry| entry.name);
        spared.extend(names.filter(|name| name == "manifest" || name.starts_with(TOPIC_PREFIX)));
    }
    for _ in 0..ATTEMPT_COUNT {
        let target = choose_with(random, DamageTarget::WEIGHTED);
        if target.kinds().contains(&kind)
            && let Some(damage) = FileDamage::draw(random, (target, kind), &files, log_dir, None)
            && !spared
                .iter()
                .any(|name| damage.touches(&log_dir.join(name)))
        {
            node.has_damaged_files.set(true);
            let outcome = damage.apply(&files);
            info!(?outcome, "{damage}");
        }
    }
}
