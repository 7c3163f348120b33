//! Members of a share group that accept the records of a topic that has been filled before.
//!
//! Unlike the other loads, this one uses the crate `client`: share sessions and heartbeats are too much protocol to
//! write twice. All members run on one thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use client::admin::{AlterOp, Resource, ResourceKind};
use client::share::{AcknowledgeType, AcknowledgementResult, ShareAcquireMode};
use client::{Address, Admin, Client, Config, ConsumerConfig, ShareConfig, ShareConsumer};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::args::Args;
use crate::report::{self, Latencies};
use crate::window::{Crew, Window};

const POLL: Duration = Duration::from_millis(100);
const JOIN_TIMEOUT: Duration = Duration::from_secs(120);

/// What each member does.
#[derive(Debug, Clone)]
struct MemberPlan {
    window: Window,
    /// The time that a member spends on each record.
    work: Duration,
    /// Whether acknowledgements are committed and timed, instead of being sent on the next fetch.
    commits: bool,
    /// The load ends when the members have received this many records in all.
    records_max: u64,
    received: Arc<AtomicU64>,
}

/// What a member has counted in the measured window.
#[derive(Debug)]
struct MemberCounts {
    record_count: u64,
    fetch_count: u64,
    latencies: Latencies,
}

/// `--topic --bootstrap --members --max-records (of a fetch) --mode (batch_optimized or record_limit) --commit (1:
/// acknowledgements are committed and timed) --work-ms (for each record) --records (in all, then it ends)`
pub(crate) fn run(args: &Args) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let consumers = runtime.block_on(join(args))?;
    let plan = MemberPlan {
        window: Window::new(),
        work: Duration::from_millis(args.number("work-ms", 0)?),
        commits: args.number("commit", 0)? != 0,
        records_max: args.number("records", u64::MAX)?,
        received: Arc::default(),
    };
    let (window, mut crew) = (plan.window.clone(), Crew::new());
    crew.hire(move || {
        runtime.block_on(async {
            let members = consumers
                .into_iter()
                .map(|consumer| consume(consumer, plan.clone()));
            let members = members.collect::<JoinSet<_>>().join_all().await;
            members.into_iter().collect::<Result<Vec<_>>>()
        })
    });
    let (members, took) = crew.run(&window, args)?;
    let members: Vec<_> = members.into_iter().flatten().collect();
    let mut latencies = Latencies::new()?;
    for member in &members {
        latencies.add(&member.latencies)?;
    }
    let by_member: Vec<_> = members.iter().map(|member| member.record_count).collect();
    report::result(&json!({
        "secs": took.as_secs_f64(), "records": by_member.iter().sum::<u64>(), "by_member": by_member,
        "fetches": members.iter().map(|member| member.fetch_count).sum::<u64>(), "ack_us": latencies.to_json(),
    }))
}

/// The members of a new group that starts at the first record. All have their partitions, and none has fetched.
async fn join(args: &Args) -> Result<Vec<ShareConsumer>> {
    let client =
        Client::connect(Config::new(Address::parse_list(args.text("bootstrap")?)?)).await?;
    let topic = args.text("topic")?;
    let group = Resource {
        kind: ResourceKind::Group,
        name: format!("{topic}-{:08x}", rand::random::<u32>()),
    };
    let earliest = (
        "share.auto.offset.reset".to_owned(),
        AlterOp::Set("earliest".to_owned()),
    );
    Admin::new(client.clone())
        .alter_configs(&group, &[earliest], false)
        .await?;
    let mode = match args.text_or("mode", "batch_optimized") {
        "batch_optimized" => ShareAcquireMode::BatchOptimized,
        "record_limit" => ShareAcquireMode::RecordLimit,
        other => bail!("--mode {other}: batch_optimized or record_limit"),
    };
    let share = ShareConfig::new(&group.name, [topic]).acquiring(mode);
    let config = ConsumerConfig {
        poll_records_max: args.number("max-records", 500)?,
        ..ConsumerConfig::default()
    };
    let mut consumers = Vec::new();
    for _ in 0..args.number("members", 1_u32)? {
        consumers.push(ShareConsumer::connect(&client, config.clone(), &share).await?);
    }
    let deadline = Instant::now() + JOIN_TIMEOUT;
    while let Some(waiting) = consumers
        .iter_mut()
        .find(|consumer| !consumer.has_assignment())
    {
        ensure!(Instant::now() < deadline, "a member got no partitions");
        // Without partitions nothing is fetched, but a refusal of the member is returned.
        waiting.poll(Duration::ZERO).await?;
        sleep(POLL).await;
    }
    Ok(consumers)
}

async fn consume(mut consumer: ShareConsumer, plan: MemberPlan) -> Result<MemberCounts> {
    let mut counts = MemberCounts {
        record_count: 0,
        fetch_count: 0,
        latencies: Latencies::new()?,
    };
    let window = &plan.window;
    while !window.is_over() && plan.received.load(Ordering::Relaxed) < plan.records_max {
        let polled = consumer.poll(POLL).await?;
        confirm(polled.acknowledgements)?;
        let count = u32::try_from(polled.records.len())?;
        if count == 0 {
            continue;
        }
        plan.received.fetch_add(count.into(), Ordering::Relaxed);
        if window.is_measuring() {
            counts.record_count += u64::from(count);
            counts.fetch_count += 1;
        }
        if !plan.work.is_zero() {
            sleep(plan.work * count).await;
        }
        for record in &polled.records {
            consumer.acknowledge(record, AcknowledgeType::Accept);
        }
        if plan.commits {
            let began = window.now();
            confirm(consumer.commit().await)?;
            if window.is_measuring() {
                counts.latencies.record(window.now() - began);
            }
        }
    }
    confirm(consumer.close().await)?;
    Ok(counts)
}

fn confirm(results: Vec<AcknowledgementResult>) -> client::Result<()> {
    results.into_iter().try_for_each(|sent| sent.result)
}
