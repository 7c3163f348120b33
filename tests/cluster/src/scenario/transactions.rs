//! Scenarios in which coordinators, leaders and producers are killed or suspended in the middle of transactions.

use anyhow::Result;
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use tokio::time::sleep;

use crate::admin::{coordinator, leader, transaction_coordinator};
use crate::load::group::Protocol;
use crate::load::transactions::{Blow, GROUP, INPUT, SEAT_COUNT, TIMEOUT, with_short_timeouts};
use crate::run::{RESUMES_WITHIN, Run};

/// The coordinator of each seat's transactions, the coordinator of the chain's group, and a leader.
const ROLE_COUNT: usize = SEAT_COUNT + 2;

/// Starts three brokers with transactions. Readers are on leaders and followers.
pub(super) async fn begin<'a>(
    run: &'a mut Option<Run>,
    target: &ServerInstallation,
    protocol: Protocol,
) -> Result<&'a mut Run> {
    let layout = with_short_timeouts(ClusterLayout::default().with_racks(), target.kind);
    let run = run.insert(Run::start(target, layout).await?);
    run.add_transactions(protocol).await?;
    Ok(run)
}

pub(super) async fn until_committed(run: &mut Run) -> Result<()> {
    run.transactions()?.until_committed(RESUMES_WITHIN).await
}

/// The broker that has one of the roles now.
async fn holder(run: &mut Run, role: usize) -> Result<i32> {
    let admin = run.admin().await?;
    match role {
        0..SEAT_COUNT => {
            transaction_coordinator(&admin, run.transactions()?.transactional_id(role)).await
        }
        SEAT_COUNT => coordinator(&admin, GROUP).await,
        _ => leader(&admin, INPUT, 0).await,
    }
}

async fn kill_holder(run: &mut Run, role: usize) -> Result<()> {
    let victim = holder(run, role).await?;
    run.breaks("kill");
    run.cluster.kill(victim).await?;
    until_committed(run).await?;
    run.cluster.start_node(victim)?;
    run.heals("kill");
    Ok(())
}

/// Strikes the producer on each seat, and waits until their successors have committed.
async fn strike(run: &mut Run, blows: [Blow; SEAT_COUNT]) -> Result<()> {
    for (seat, blow) in blows.into_iter().enumerate() {
        run.breaks(blow.name());
        run.transactions()?.strike(seat, blow).await?;
    }
    if blows.contains(&Blow::Pause) {
        sleep(TIMEOUT * 2).await;
    }
    until_committed(run).await?;
    run.transactions()?.release().await?;
    blows.iter().for_each(|blow| run.heals(blow.name()));
    Ok(())
}

/// The coordinator is a leader, too. Then each producer is replaced, one of them under a new id.
pub(super) async fn transactions_survive_their_coordinator_and_their_producers(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target, Protocol::Consumer).await?;
    kill_holder(run, SEAT_COUNT - 1).await?;
    strike(
        run,
        [Blow::Supplant, Blow::Supplant, Blow::Kill, Blow::Abandon],
    )
    .await
}

pub(super) async fn transactions_survive_the_death_of_each_coordinator_and_of_a_leader(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target, Protocol::Classic).await?;
    for role in 0..ROLE_COUNT {
        kill_holder(run, role).await?;
        run.until_in_sync().await?;
    }
    Ok(())
}

/// A suspended coordinator still believes that it decides, and sends its markers late.
pub(super) async fn transactions_survive_coordinators_and_leaders_that_come_back_from_a_stop(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target, Protocol::Consumer).await?;
    for role in 0..ROLE_COUNT {
        let victim = holder(run, role).await?;
        run.breaks("pause");
        run.cluster.pause(victim);
        until_committed(run).await?;
        run.cluster.resume(victim);
        run.heals("pause");
        run.until_in_sync().await?;
        until_committed(run).await?;
    }
    Ok(())
}

pub(super) async fn producers_that_are_killed_suspended_and_replaced_leave_whole_transactions(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target, Protocol::Classic).await?;
    for blow in Blow::ALL {
        strike(run, [blow; SEAT_COUNT]).await?;
        until_committed(run).await?;
    }
    Ok(())
}

/// The second time the producers die, too. The third time they leave their ids, which new coordinators must time out.
pub(super) async fn transactions_survive_the_death_of_the_whole_cluster(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target, Protocol::Consumer).await?;
    for blow in [None, Some(Blow::Kill), Some(Blow::Abandon)] {
        run.breaks("kill all");
        run.cluster.kill_all().await?;
        for seat in 0..SEAT_COUNT {
            let Some(blow) = blow else { break };
            run.transactions()?.strike(seat, blow).await?;
        }
        for id in run.cluster.layout().node_ids() {
            run.cluster.start_node(id)?;
        }
        run.heals("kill all");
        run.until_in_sync().await?;
        until_committed(run).await?;
    }
    Ok(())
}
