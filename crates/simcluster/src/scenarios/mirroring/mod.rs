//! Mirrors that translate offsets, and migrations. The search with `--mirror` covers those that preserve offsets.

mod copying;
mod failover;
mod migration;
mod reports;
mod share_groups;
mod steps;

use super::ScriptedScenario;

pub(super) fn all() -> impl Iterator<Item = &'static ScriptedScenario> {
    [
        copying::ALL,
        failover::ALL,
        migration::ALL,
        reports::ALL,
        share_groups::ALL,
    ]
    .into_iter()
    .flatten()
}
