//! Random faults, and how they are applied.

mod draw;

use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::{sleep, timeout};

pub use draw::{Dice, Marks, Plan};

use crate::admin::{elect_preferred, reassign};
use crate::run::Run;
use testlab::proxy::{TrafficFlow, TrafficRule};

/// The time limit for a reassignment during faults.
const SHUFFLED_WITHIN: Duration = Duration::from_secs(5);

/// The kinds of faults. A run has one to three of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// `kill -9` of a node, and its restart.
    Kill,
    /// `kill -9` of two nodes at once.
    KillTwo,
    /// `kill -9` of all nodes at once.
    KillAll,
    /// SIGSTOP, and SIGCONT some time later.
    Pause,
    /// SIGTERM and a restart.
    Restart,
    /// A node loses all links.
    Isolate,
    /// A link is cut in both directions.
    Cut,
    /// A link is cut in one direction.
    OneWay,
    /// A broker loses its links to other brokers.
    NoBrokers,
    /// A broker loses its links to controllers.
    NoControllers,
    /// A link is cut and restored again and again.
    Flap,
    /// A link has a high latency.
    Delay,
    /// A link has a low bandwidth.
    Throttle,
    /// The connections between two nodes are reset.
    Reset,
    /// A node is killed while one of its links is cut.
    KillBehindCut,
    /// A broker is killed and returns with an empty disk.
    Wipe,
    /// The order of a partition's replicas changes, and the new preferred leader is elected.
    Shuffle,
}

impl Kind {
    /// All of them.
    pub const ALL: [Self; 17] = [
        Self::Kill,
        Self::KillTwo,
        Self::KillAll,
        Self::Pause,
        Self::Restart,
        Self::Isolate,
        Self::Cut,
        Self::OneWay,
        Self::NoBrokers,
        Self::NoControllers,
        Self::Flap,
        Self::Delay,
        Self::Throttle,
        Self::Reset,
        Self::KillBehindCut,
        Self::Wipe,
        Self::Shuffle,
    ];

    /// The name in a history.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::KillTwo => "kill-two",
            Self::KillAll => "kill-all",
            Self::Pause => "pause",
            Self::Restart => "restart",
            Self::Isolate => "isolate",
            Self::Cut => "cut",
            Self::OneWay => "one-way",
            Self::NoBrokers => "no-brokers",
            Self::NoControllers => "no-controllers",
            Self::Flap => "flap",
            Self::Delay => "delay",
            Self::Throttle => "throttle",
            Self::Reset => "reset",
            Self::KillBehindCut => "kill-behind-cut",
            Self::Wipe => "wipe",
            Self::Shuffle => "shuffle",
        }
    }
}

/// A fault with all its random parameters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// Kills these nodes. They return one after the other, each after this time.
    Kill(Vec<i32>, Duration),
    /// Suspends a node for this time.
    Pause(i32, Duration),
    /// Stops a node with SIGTERM and starts it again.
    Restart(i32),
    /// Applies a rule to these flows for this time.
    Links(Vec<TrafficFlow>, TrafficRule, Duration),
    /// Cuts and restores these flows alternately, each for one of these times.
    Flap(Vec<TrafficFlow>, Vec<Duration>),
    /// Resets the connections between these two nodes.
    Reset(i32, i32),
    /// Cuts these flows, kills a node, starts it again after this time, and restores the flows later.
    KillBehindCut(Vec<TrafficFlow>, i32, Duration),
    /// Kills a broker, empties its disk, and starts it again after this time.
    Wipe(i32, Duration),
    /// Changes the order of a partition's replicas: the one at this position becomes the first.
    Shuffle(i32, usize),
}

impl Fault {
    /// Applies the fault and ends it. All nodes run afterwards, but may still have to catch up.
    ///
    /// # Errors
    /// A process does not start or stop.
    pub async fn apply(&self, run: &mut Run) -> Result<()> {
        match self {
            Self::Kill(nodes, down) => kill(run, nodes, *down).await,
            Self::Pause(node, held) => {
                run.cluster.pause(*node);
                sleep(*held).await;
                run.cluster.resume(*node);
                Ok(())
            }
            Self::Restart(node) => {
                run.cluster.stop(*node).await?;
                run.cluster.start_node(*node)
            }
            Self::Links(flows, rule, held) => {
                let rules = run.cluster.proxy().rules();
                rules.set(flows.iter().copied(), *rule);
                sleep(*held).await;
                rules.clear(flows.iter().copied());
                Ok(())
            }
            Self::Flap(flows, times) => {
                let rules = run.cluster.proxy().rules();
                for held in times {
                    rules.set(flows.iter().copied(), TrafficRule::Cut);
                    sleep(*held).await;
                    rules.clear(flows.iter().copied());
                    sleep(*held / 2).await;
                }
                Ok(())
            }
            Self::Reset(a, b) => {
                run.cluster.proxy().rules().reset(*a, *b);
                Ok(())
            }
            Self::KillBehindCut(flows, node, down) => {
                let cut = flows.iter().copied();
                run.cluster
                    .proxy()
                    .rules()
                    .set(cut.clone(), TrafficRule::Cut);
                sleep(*down / 2).await;
                kill(run, &[*node], *down).await?;
                sleep(*down).await;
                run.cluster.proxy().rules().clear(cut);
                Ok(())
            }
            Self::Wipe(broker, down) => {
                // Only the loss of one disk at a time is promised to be harmless, so the other replicas must be in
                // sync first.
                run.until_in_sync().await?;
                run.cluster.kill(*broker).await?;
                run.cluster.wipe(*broker).await?;
                sleep(*down).await;
                run.cluster.start_node(*broker)?;
                run.until_in_sync().await
            }
            Self::Shuffle(partition, first) => {
                // Without an active controller the request is refused or times out. That does not matter here.
                drop(timeout(SHUFFLED_WITHIN, shuffle(run, *partition, *first)).await);
                Ok(())
            }
        }
    }
}

async fn shuffle(run: &Run, partition: i32, first: usize) -> Result<()> {
    let admin = run.admin().await?;
    let cluster = admin.client().all_topics().await?;
    let topic = cluster.topics.get("t").context("the topic is there")?;
    let found = topic
        .partition(partition)
        .context("the partition is there")?;
    let mut replicas = found.replicas.clone();
    let first = first % replicas.len().max(1);
    replicas.rotate_left(first);
    reassign(&admin, "t", partition, &replicas).await?;
    elect_preferred(&admin, "t", partition).await
}

async fn kill(run: &mut Run, nodes: &[i32], down: Duration) -> Result<()> {
    if nodes.len() == run.cluster.layout().node_ids().count() {
        run.cluster.kill_all().await?;
    } else {
        for node in nodes {
            run.cluster.kill(*node).await?;
        }
    }
    for node in nodes {
        sleep(down / u32::try_from(nodes.len()).unwrap_or(1)).await;
        run.cluster.start_node(*node)?;
    }
    Ok(())
}
