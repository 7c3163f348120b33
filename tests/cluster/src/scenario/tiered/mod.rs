//! Scenarios with tiered storage. Local retention is so short that nearly all records are only in the bucket.

#![expect(clippy::print_stdout, reason = "the counts belong to the result")]

mod replacement;
mod restore;
mod storage;
mod topics;

use std::time::Duration;

use anyhow::{Context as _, Result};
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::load::{LoadSpec, RunningLoad};
use testlab::proxy::{TrafficFlow, TrafficRule};
use tokio::time::sleep;

use super::transactions::until_committed;
use crate::admin::leader;
use crate::fault::Fault;
use crate::load::group::Protocol;
use crate::load::transactions::{self, Blow, INPUT, SEAT_COUNT, with_short_timeouts};
use crate::run::{RESUMES_WITHIN, Run};
pub(super) use replacement::a_replaced_broker_copies_at_most_a_tenth_of_a_tiered_topic;
use storage::{REQUESTS, RESPONSES, ScenarioBucket};
use topics::until_only_in_bucket;

/// Longer than the timeouts of transactions and of requests to the bucket.
const FAULT_DURATION: Duration = Duration::from_secs(5);

pub(super) async fn tiered_transactions_survive_a_killed_leader_and_the_loss_of_every_disk(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let bucket = ScenarioBucket::in_folder()?;
    let (run, specs) = begin(run, target, &bucket, None).await?;
    let victim = leader(&run.admin().await?, INPUT, 0).await?;
    run.breaks("kill");
    Fault::Kill(vec![victim], Duration::ZERO).apply(run).await?;
    run.heals("kill");
    recover(run, &specs).await?;
    restore::lose_every_disk(run, &bucket.url(), &specs).await
}

pub(super) async fn tiered_transactions_survive_kills_cuts_and_the_loss_of_every_disk(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let bucket = ScenarioBucket::in_s3()?;
    // Fills its segments before they are rolled by time.
    let bulk = LoadSpec {
        producer_count: 1,
        reader_count: 1,
        rate: 40,
        value_bytes: 32 << 10,
        ..LoadSpec::new("bulk", 1)
    };
    let (run, specs) = begin(run, target, &bucket, Some(bulk)).await?;
    let rounds = [Some(REQUESTS), Some(RESPONSES), None, None, Some(RESPONSES)];
    for (round, cut) in rounds.into_iter().enumerate() {
        run.breaks("bucket and brokers");
        // New readers start in the bucket, on the leaders and on the followers.
        let readers = LoadSpec {
            producer_count: 0,
            ..specs[round % 2].clone()
        };
        let readers = RunningLoad::start(readers, &run.cluster.bootstrap(), &run.recorder);
        if let Some(flow) = cut {
            bucket.cut(flow);
        }
        run.transactions()?
            .strike(round % SEAT_COUNT, Blow::Abandon)
            .await?;
        sleep(Duration::from_millis(rand::random_range(500..2000))).await;
        let victim = leader(&run.admin().await?, INPUT, round % 3).await?;
        fault(run, round, victim).apply(run).await?;
        // Elections, replication and transactions do not need the bucket. A member of the chain does if it lags.
        run.until_in_sync().await?;
        run.until_acked(RESUMES_WITHIN).await?;
        run.transactions()?
            .until_writers_committed(RESUMES_WITHIN)
            .await?;
        match cut {
            Some(_) => bucket.heal(),
            None => bucket.reset_connections(),
        }
        run.heals("bucket and brokers");
        recover(run, &specs)
            .await
            .with_context(|| format!("round {round}"))?;
        readers.finish().await?;
    }
    restore::lose_every_disk(run, &bucket.url(), &specs).await?;

    let cluster = run.admin().await?.client().all_topics().await?;
    let input = cluster.topics.get(INPUT).context("the topic is gone")?;
    let batch_count = bucket.dump_with_kafka(&input.id.to_string()).await?;
    println!("    DumpLogSegments read {batch_count} valid batches from a downloaded segment");
    Ok(())
}

fn fault(run: &Run, round: usize, victim: i32) -> Fault {
    match round {
        0 => Fault::Kill(vec![victim], FAULT_DURATION),
        1 => Fault::Pause(victim, FAULT_DURATION),
        // The deposed leader still reaches the bucket.
        2 => {
            let others = run.cluster.brokers().filter(|other| *other != victim);
            let flows = others.flat_map(|other| TrafficFlow::between(victim, other));
            Fault::Links(flows.collect(), TrafficRule::Cut, FAULT_DURATION)
        }
        3 => Fault::Kill(vec![victim], Duration::ZERO),
        _ => Fault::Kill(run.cluster.brokers().collect(), Duration::ZERO),
    }
}

/// Starts three brokers with transactions, switches tiering on under load, and returns the loads of the tiered topics.
async fn begin<'a>(
    run: &'a mut Option<Run>,
    target: &ServerInstallation,
    bucket: &ScenarioBucket,
    further_load: Option<LoadSpec>,
) -> Result<(&'a mut Run, Vec<LoadSpec>)> {
    let layout = with_short_timeouts(ClusterLayout::default().with_racks().proxied(), target.kind);
    let layout = bucket
        .configure(layout)
        .with("raudal.remote.roll.ms", "1000");
    let run = run.insert(Run::start(target, layout).await?);
    run.add_transactions(Protocol::Consumer).await?;
    let mut specs = Vec::from(transactions::loads(true));
    if let Some(spec) = further_load {
        run.add_load(spec.clone()).await?;
        specs.push(spec);
    }
    let admin = run.admin().await?;
    for spec in &specs {
        let tiered = [
            ("remote.storage.enable", "true"),
            ("local.retention.ms", "1"),
        ];
        topics::configure(&admin, &spec.topic, &tiered).await?;
    }
    until_only_in_bucket(&admin, &specs).await?;
    Ok((run, specs))
}

async fn recover(run: &mut Run, specs: &[LoadSpec]) -> Result<()> {
    run.until_in_sync().await?;
    until_committed(run).await?;
    until_only_in_bucket(&run.admin().await?, specs).await
}
