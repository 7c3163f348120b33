//! Scripted scenarios. Each must pass with every seed.

/// Lists the scenarios of a module as `ALL`.
macro_rules! scenarios {
    ($($name:ident),+ $(,)?) => {
        pub(crate) const ALL: &[$crate::scenarios::ScriptedScenario] =
            &[$($crate::scenarios::ScriptedScenario { name: stringify!($name), run: || Box::pin($name()) }),+];
    };
}

mod balancer;
mod blocked_metadata;
mod clocks;
mod compaction;
mod coordinators;
mod damage;
mod failover;
mod forecasts;
mod groups;
mod identity;
mod membership;
mod mirroring;
mod moves;
mod open_transactions;
mod outages;
mod producer_state;
mod quorum;
mod recovery;
mod repair;
mod replicas;
mod safe_defaults;
mod shares;
mod stale_metadata;
mod startup;
mod tiered;
mod under_load;

use anyhow::Result;
use futures_util::future::LocalBoxFuture;

#[derive(Debug)]
pub(crate) struct ScriptedScenario {
    pub(crate) name: &'static str,
    pub(crate) run: fn() -> LocalBoxFuture<'static, Result<()>>,
}

pub(crate) fn all() -> impl Iterator<Item = &'static ScriptedScenario> {
    [
        balancer::ALL,
        blocked_metadata::ALL,
        clocks::ALL,
        compaction::ALL,
        coordinators::ALL,
        damage::ALL,
        failover::ALL,
        forecasts::ALL,
        identity::ALL,
        membership::ALL,
        moves::ALL,
        under_load::ALL,
        open_transactions::ALL,
        producer_state::ALL,
        quorum::ALL,
        repair::ALL,
        outages::ALL,
        replicas::ALL,
        safe_defaults::ALL,
        stale_metadata::ALL,
        startup::ALL,
        groups::ALL,
        recovery::damaged_logs::ALL,
        recovery::elections::ALL,
        recovery::power_failure::ALL,
        recovery::epoch_starts::ALL,
        recovery::history::ALL,
        recovery::stray_deletion::ALL,
        recovery::strays::ALL,
        recovery::unwritable_state::ALL,
        tiered::elections::ALL,
        tiered::ownership::ALL,
        tiered::replication::ALL,
        tiered::uploads::ALL,
    ]
    .into_iter()
    .flatten()
    .chain(mirroring::all())
    .chain(shares::all())
}
