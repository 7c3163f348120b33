//! The limits for outages in `docs/sick-brokers.md`. Each seed draws a layout, a fault, and the nodes that have it.

mod probes;
mod zones;

use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::time::sleep;
use types::{Clock as _, SystemClock};

use crate::node::SimulatedNode;
use crate::search::choose;
use crate::violation::{check, within};
use zones::NodeFault::{
    self, BlockedIncoming, BlockedOutgoing, Cut, HangingSyncs, Kill, Pause, PowerLoss, WrongClock,
};
use zones::{COMBINED, DEDICATED, DURABLE, ZonedCluster};

scenarios![
    writes_resume_after_a_follower_hangs,
    writes_resume_after_a_leader_hangs,
    writes_resume_despite_a_sick_broker,
    writes_resume_despite_a_sick_rack,
    writes_resume_after_the_link_between_two_racks_breaks,
    writes_continue_while_links_stay_broken,
    writes_resume_despite_a_sick_dedicated_controller,
    writes_continue_while_two_controllers_reach_few_brokers,
    writes_continue_while_a_node_in_maintenance_is_paused,
    writes_resume_no_later_after_a_demotion_and_a_second_fault,
    writes_continue_with_a_heartbeat_interval_above_the_session_timeout,
];

const BROKER_COUNTS: &[u8] = &[3, 3, 4, 6, 9];
const LINK_FAULTS: &[NodeFault] = &[Cut, BlockedOutgoing, BlockedIncoming];
const SICKNESSES: &[NodeFault] = &[Cut, BlockedOutgoing, BlockedIncoming, HangingSyncs];

async fn writes_resume_after_a_follower_hangs() -> Result<()> {
    let zones = ZonedCluster::draw(BROKER_COUNTS, "").await?;
    let (sick, fault) = (zones.draw_broker().await?, choose(&[Pause, PowerLoss]));
    zones.configure(sick, "raudal.broker.drain=true").await?;
    zones.wait_until_relieved(sick, true).await;
    let inject = || zones.inject(fault, &[sick]);
    zones.check_outage(2000, &[sick], inject).await
}

async fn writes_resume_after_a_leader_hangs() -> Result<()> {
    let zones = ZonedCluster::draw(BROKER_COUNTS, "").await?;
    let (sick, fault) = ([zones.draw_broker().await?], choose(&[Pause, PowerLoss]));
    let inject = || zones.inject(fault, &sick);
    // The session begins again after the election of another controller.
    let needs_election = [zones.active_controller().await?] == sick;
    let limit_ms = if needs_election { 4500 } else { 3200 };
    zones.check_outage(limit_ms, &sick, inject).await
}

async fn writes_resume_despite_a_sick_broker() -> Result<()> {
    let fault = choose(SICKNESSES);
    let zones = ZonedCluster::draw(BROKER_COUNTS, settings_for(fault)).await?;
    let sick = [zones.draw_broker().await?];
    let inject = || zones.inject(fault, &sick);
    zones.check_outage(5000, &sick, inject).await
}

async fn writes_resume_despite_a_sick_rack() -> Result<()> {
    let fault = choose(&[SICKNESSES, &[PowerLoss]].concat());
    let zones = ZonedCluster::draw(&[4, 5, 6, 6, 9], settings_for(fault)).await?;
    let rack = zones.rack_around(zones.draw_broker().await?);
    let inject = || zones.inject(fault, &rack);
    zones.check_outage(6000, &rack, inject).await
}

async fn writes_resume_after_the_link_between_two_racks_breaks() -> Result<()> {
    let zones = ZonedCluster::draw(BROKER_COUNTS, "").await?;
    let first = zones.draw_broker().await?;
    let racks = [first, first + choose(&[1, 2])].map(|id| zones.rack_around(id));
    let inject = || zones.inject_towards(choose(LINK_FAULTS), &racks[0], &racks[1]);
    zones.check_outage(6000, &racks.concat(), inject).await
}

/// The links stay broken for longer than the probation of a demoted broker, which must not be reinstated.
async fn writes_continue_while_links_stay_broken() -> Result<()> {
    let zones = ZonedCluster::start(3, &DEDICATED[..1], 0, "").await?;
    let (fault, peers) = (choose(LINK_FAULTS), choose(&[&[2][..], &[2, 3]]));
    let inject = || zones.inject_towards(fault, &[1], peers);
    zones.check_outage(6000, &[1, 2], inject).await?;
    for _ in 0..3 {
        zones.check_outage(50, &[1, 2], || {}).await?;
    }
    Ok(())
}

/// A broker dies at the same moment, so that the controller is needed.
async fn writes_resume_despite_a_sick_dedicated_controller() -> Result<()> {
    let zones = ZonedCluster::start(choose(BROKER_COUNTS), DEDICATED, 0, "").await?;
    let (active, brokers) = (zones.active_controller().await?, &zones.cluster.broker_ids);
    let dead = [choose(brokers)];
    let inject = || {
        zones.inject_towards(choose(&[Cut, Cut, HangingSyncs, Pause]), &[active], brokers);
        zones.inject(Kill, &dead);
    };
    zones.check_outage(5000, &dead, inject).await
}

async fn writes_continue_while_two_controllers_reach_few_brokers() -> Result<()> {
    let zones = ZonedCluster::start(3, DEDICATED, 0, "").await?;
    let active = zones.active_controller().await?;
    let standby = choose(&zones.nodes(|id| id > 3 && id != active));
    zones.inject_towards(Cut, &[active, standby], choose(&[&[1, 2][..], &[1, 2, 3]]));
    sleep(Duration::from_secs(7)).await;
    zones.check_outage(50, &[], || {}).await
}

async fn writes_continue_while_a_node_in_maintenance_is_paused() -> Result<()> {
    let zones = ZonedCluster::draw(BROKER_COUNTS, "").await?;
    let node = zones.draw_broker().await?;
    let until_ms = SystemClock::default().wall_ms() + 10_000;
    let config = format!("raudal.broker.maintenance.until.ms={until_ms}");
    zones.configure(node, &config).await?;
    zones.wait_until_relieved(node, false).await;
    within("R12", 2, async || {
        ensure!(zones.active_controller().await? != node);
        Ok(())
    })
    .await;
    let inject = || zones.inject(Pause, &[node]);
    zones.check_outage(50, &[node], inject).await?;
    let process = zones.cluster.node(node).process();
    process.expect("the node is only paused").resume();
    zones.cluster.wait_for_recovery().await;
    let early_ms = until_ms - SystemClock::default().wall_ms();
    check!("R12", early_ms <= 0, "it was back {early_ms} ms early");
    Ok(())
}

/// Broker 3 has a fault that no client notices. A second cluster has the same faults, and demotes nobody.
async fn writes_resume_no_later_after_a_demotion_and_a_second_fault() -> Result<()> {
    /// The timers of the two clusters have different phases.
    const PHASE_MAX: Duration = Duration::from_millis(700);
    let (replica_count, has_wrong_clock) = (choose(&[2, 3]), rand::random());
    let (fault, peers) = (choose(&[Kill, Pause, Cut]), choose(&[&[2][..], &[2, 3]]));
    let measure = async |host_offset, demotes| {
        let settings =
            format!("default.replication.factor={replica_count} raudal.demotion.enable={demotes}");
        let zones = ZonedCluster::start(3, &DEDICATED[..1], host_offset, &settings).await?;
        if has_wrong_clock {
            zones.inject(WrongClock, &[3]);
        } else {
            zones.inject(HangingSyncs, &[3]);
        }
        sleep(Duration::from_secs(6)).await;
        if demotes {
            zones.wait_until_relieved(3, true).await;
        }
        let inject = || zones.inject_towards(fault, &[1], peers);
        let outages = zones.measure(Duration::from_secs(7), &[1], inject).await;
        zones.cluster.nodes.iter().for_each(SimulatedNode::kill);
        outages
    };
    let (outages, control) = (measure(0, true).await?, measure(20, false).await?);
    for (topic, outage) in outages {
        check!(
            "R12",
            outage <= control[topic] + PHASE_MAX,
            "{topic} took no write for {outage:?}; without demotion: {control:?}"
        );
    }
    Ok(())
}

async fn writes_continue_with_a_heartbeat_interval_above_the_session_timeout() -> Result<()> {
    let zones = ZonedCluster::start(3, COMBINED, 0, "broker.heartbeat.interval.ms=4000").await?;
    sleep(Duration::from_secs(10)).await;
    for partition in &zones
        .admin
        .client()
        .fresh_topic(probes::TOPIC)
        .await?
        .partitions
    {
        check!(
            "R12",
            partition.leader_epoch == 0,
            "a failover without a fault: {partition:?}"
        );
    }
    Ok(())
}

/// Only the producers of durable topics wait for syncs.
fn settings_for(fault: NodeFault) -> &'static str {
    if fault == HangingSyncs { DURABLE } else { "" }
}
