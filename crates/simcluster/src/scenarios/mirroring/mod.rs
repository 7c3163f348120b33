//! Mirrors and migrations. Those that preserve offsets are mostly covered by the search with `--mirror`.

mod copying;
mod failover;
mod hand_over;
mod identity;
mod migration;
mod other_product;
mod reports;
mod reversal;
mod same_offsets;
mod share_groups;
mod sources;
mod steps;
mod wrong_copies;

use super::ScriptedScenario;

pub(super) fn all() -> impl Iterator<Item = &'static ScriptedScenario> {
    [
        copying::ALL,
        failover::ALL,
        identity::ALL,
        hand_over::ALL,
        migration::ALL,
        same_offsets::ALL,
        reports::ALL,
        reversal::ALL,
        share_groups::ALL,
        sources::ALL,
        wrong_copies::ALL,
    ]
    .into_iter()
    .flatten()
}
