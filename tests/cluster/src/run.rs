//! One run: a cluster with load and faults, and the verdict.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use client::Admin;
use lab::cluster::ServerInstallation;
use testlab::check::files::{self, ReplicaFolder};
use testlab::check::statistics::{RunStatistics, figures};
use testlab::check::{self, AnomalyFinding, AnomalyKind};
use testlab::cluster::{ClusterLayout, LabCluster};
use testlab::history::{HistoryEventKind, HistoryPartition, HistoryRecorder, TopicAction};
use testlab::load::scan::{end_offset, scan};
use testlab::load::{LoadSpec, RunningLoad};
use tokio::time::{Instant, sleep};
use types::TopicPartition;

use crate::admin::create_topic;
use crate::control::history_to_check;
use crate::load::group::{Group, GroupSpec, Protocol};
use crate::load::transactions::{self, Transactions};
use crate::threads;

/// The time limit until records are acknowledged again after any fault. It is longer than Kafka's session timeout.
pub(crate) const RESUMES_WITHIN: Duration = Duration::from_secs(40);
/// The time limit until all replicas are in sync after the last fault.
const IN_SYNC_WITHIN: Duration = Duration::from_secs(90);
/// The time limit until a new topic takes records.
const WRITTEN_WITHIN: Duration = Duration::from_secs(30);
/// The time limit until a group has read and committed everything after the last record.
const CONSUMED_WITHIN: Duration = Duration::from_secs(60);
/// How long the load runs before the first fault.
const WARM_UP: Duration = Duration::from_millis(500);
/// The largest number of findings and errors that are printed.
const SHOWN_MAX: usize = 20;
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// The anomalies that are the loss of an acknowledged record.
pub(crate) const LOST: [AnomalyKind; 4] = [
    AnomalyKind::PassedOver,
    AnomalyKind::Lost,
    AnomalyKind::Vanished,
    AnomalyKind::TransactionLost,
];

/// A running cluster with its load.
#[derive(Debug)]
pub struct Run {
    /// The cluster, for faults.
    pub cluster: LabCluster,
    /// The history of the run.
    pub recorder: HistoryRecorder,
    loads: Vec<RunningLoad>,
    groups: Vec<Group>,
    transactions: Option<Transactions>,
}

/// The result of a run.
#[derive(Debug, Clone)]
pub struct Verdict {
    /// The anomalies.
    pub findings: Vec<AnomalyFinding>,
    /// The statistics.
    pub figures: RunStatistics,
}

impl Run {
    /// Starts a cluster.
    ///
    /// # Errors
    /// The cluster does not become ready, or its servers do not have the requested number of threads.
    pub async fn start(target: &ServerInstallation, layout: ClusterLayout) -> Result<Self> {
        let cluster = LabCluster::start(target, layout).await?;
        threads::check(&cluster)?;
        Ok(Self {
            cluster,
            recorder: HistoryRecorder::new(),
            loads: Vec::new(),
            groups: Vec::new(),
            transactions: None,
        })
    }

    /// Starts a cluster, creates a topic `t` and starts load on it. Returns once every partition acknowledges
    /// records.
    ///
    /// # Errors
    /// The cluster does not become ready, or does not take records.
    pub async fn with_load(
        target: &ServerInstallation,
        layout: ClusterLayout,
        partition_count: i32,
    ) -> Result<Self> {
        let mut run = Self::start(target, layout).await?;
        run.add_load(LoadSpec::new("t", partition_count)).await?;
        Ok(run)
    }

    /// Creates a topic and starts load on it. Returns once every partition acknowledges records.
    ///
    /// # Errors
    /// The topic is refused or does not take records.
    pub async fn add_load(&mut self, spec: LoadSpec) -> Result<()> {
        self.create(&spec).await?;
        self.load_on(spec).await
    }

    /// Starts load on an existing topic. Returns once every partition acknowledges records.
    ///
    /// # Errors
    /// The topic does not take records.
    pub async fn load_on(&mut self, spec: LoadSpec) -> Result<()> {
        let bootstrap = self.cluster.bootstrap();
        self.loads
            .push(RunningLoad::start(spec, &bootstrap, &self.recorder));
        self.until_acked(WRITTEN_WITHIN).await?;
        sleep(WARM_UP).await;
        Ok(())
    }

    /// Creates a topic, runs load on it for a moment, and returns its id.
    ///
    /// # Errors
    /// The topic is refused or does not take records.
    pub async fn load_for_a_moment(&mut self, spec: LoadSpec) -> Result<String> {
        let id = self.create(&spec).await?;
        self.load_on(spec).await?;
        if let Some(load) = self.loads.pop() {
            load.finish().await?;
        }
        Ok(id)
    }

    /// Adds a group without members, for the records of the last load.
    ///
    /// # Errors
    /// There is no load.
    pub fn add_group(&mut self, spec: GroupSpec) -> Result<()> {
        let load = self
            .loads
            .last()
            .context("a group reads what a load writes")?;
        let (bootstrap, dir) = (self.cluster.bootstrap(), self.cluster.dir());
        let group = Group::start(spec, load.spec(), &bootstrap, &self.recorder, dir);
        self.groups.push(group);
        Ok(())
    }

    /// The groups, in the order in which they were added.
    pub fn groups(&mut self) -> &mut [Group] {
        &mut self.groups
    }

    /// Creates two topics and starts transactions on them. `protocol` is that of the chain's group. Returns once every
    /// producer has committed.
    ///
    /// # Errors
    /// A topic is refused, or a producer does not commit.
    pub async fn add_transactions(&mut self, protocol: Protocol) -> Result<()> {
        let bootstrap = self.cluster.bootstrap();
        for spec in transactions::loads(self.cluster.layout().has_racks) {
            self.create(&spec).await?;
            self.loads
                .push(RunningLoad::start(spec, &bootstrap, &self.recorder));
        }
        let started = Transactions::start(protocol, &bootstrap, &self.recorder, self.cluster.dir());
        let transactions = self.transactions.insert(started.await?);
        transactions.until_committed(RESUMES_WITHIN).await
    }

    /// The transactional producers.
    ///
    /// # Errors
    /// The run has none.
    pub fn transactions(&mut self) -> Result<&mut Transactions> {
        self.transactions
            .as_mut()
            .context("the run has no transactions")
    }

    /// Whether the run has transactional producers.
    #[must_use]
    pub fn has_transactions(&self) -> bool {
        self.transactions.is_some()
    }

    async fn create(&self, spec: &LoadSpec) -> Result<String> {
        let admin = self.cluster.admin().await?;
        let id = create_topic(&admin, &spec.topic, spec.partition_count).await?;
        let id = id.to_string();
        self.topic(TopicAction::Created, &spec.topic, &id);
        Ok(id)
    }

    /// Records what happened to a topic.
    pub fn topic(&self, act: TopicAction, name: &str, id: &str) {
        let (name, id) = (name.into(), id.into());
        self.recorder
            .record(0, HistoryEventKind::Topic { act, name, id });
    }

    /// An admin client of the cluster.
    ///
    /// # Errors
    /// No broker answers.
    pub async fn admin(&self) -> Result<Admin> {
        self.cluster.admin().await
    }

    /// Records the start of a fault.
    pub fn breaks(&self, name: &str) {
        self.fault(name, false);
    }

    /// Records the end of a fault.
    pub fn heals(&self, name: &str) {
        self.fault(name, true);
    }

    fn fault(&self, name: &str, is_over: bool) {
        let name = name.into();
        self.recorder
            .record(0, HistoryEventKind::Fault { name, is_over });
    }

    /// Waits until every partition has acknowledged a new record.
    ///
    /// # Errors
    /// A partition has not in time.
    pub async fn until_acked(&self, at_most: Duration) -> Result<()> {
        let specs = self.loads.iter().map(RunningLoad::spec);
        let written = specs.filter(|spec| spec.producer_count > 0);
        let all: Vec<HistoryPartition> = written.flat_map(LoadSpec::tps).collect();
        self.until_acked_in(&all, at_most).await
    }

    /// Waits until each of these partitions has acknowledged a new record.
    ///
    /// # Errors
    /// A partition has not in time.
    pub async fn until_acked_in(&self, tps: &[HistoryPartition], at_most: Duration) -> Result<()> {
        let since = self.recorder.now_ns();
        let deadline = Instant::now() + at_most;
        for tp in tps {
            while self.recorder.last_acked_ns(tp).is_none_or(|at| at <= since) {
                if Instant::now() >= deadline {
                    bail!("{tp} acknowledged nothing for {at_most:?}");
                }
                sleep(LOOK_EVERY).await;
            }
        }
        Ok(())
    }

    /// Waits until all brokers are running and all replicas are in sync.
    ///
    /// # Errors
    /// That does not happen in time.
    pub async fn until_in_sync(&mut self) -> Result<()> {
        let topics: Vec<String> = self.topics();
        let mut topics: Vec<&str> = topics.iter().map(String::as_str).collect();
        if self.transactions.is_some() {
            topics.extend(transactions::INTERNAL);
        }
        self.cluster.wait_for(&topics, IN_SYNC_WITHIN).await
    }

    fn topics(&self) -> Vec<String> {
        let names = self.loads.iter().map(|load| load.spec().topic.clone());
        names.collect()
    }

    /// Ends the run after the last fault: waits until all replicas are in sync, stops the load, reads every replica
    /// and checks the history.
    ///
    /// # Errors
    /// The replicas do not get in sync, a replica cannot be read, or a client has failed. Anomalies are no error.
    pub async fn finish(&mut self) -> Result<Verdict> {
        self.until_in_sync().await?;
        self.until_acked(WRITTEN_WITHIN).await?;
        if let Some(transactions) = &mut self.transactions {
            transactions.until_committed(RESUMES_WITHIN).await?;
        }
        let mut specs = Vec::new();
        for load in std::mem::take(&mut self.loads) {
            specs.push(load.spec().clone());
            load.finish().await?;
        }
        for group in std::mem::take(&mut self.groups) {
            group.finish(CONSUMED_WITHIN).await?;
        }
        let mut findings = Vec::new();
        let admin = self.admin().await?;
        if let Some(transactions) = self.transactions.take() {
            transactions.finish(&admin).await?;
        }
        for spec in &specs {
            scan(&admin, spec, &self.recorder).await?;
            findings.extend(self.compare_files(&admin, spec).await?);
        }
        let steady = specs.iter().filter(|spec| spec.producer_count > 0);
        let steady: Vec<HistoryPartition> = steady.flat_map(LoadSpec::tps).collect();
        let history = self.recorder.events();
        let figures = figures(&history, |tp| steady.contains(tp));
        let history = history_to_check(history, self.cluster.target().kind);
        findings.extend(check::check(&history));
        Ok(Verdict { findings, figures })
    }

    async fn compare_files(&self, admin: &Admin, spec: &LoadSpec) -> Result<Vec<AnomalyFinding>> {
        let cluster = admin.client().all_topics().await?;
        let topic = cluster
            .topics
            .get(spec.topic.as_str())
            .context("the topic is gone")?;
        let mut findings = Vec::new();
        for partition in &topic.partitions {
            let key = TopicPartition::new(spec.topic.as_str(), partition.index);
            let below = end_offset(admin, &key).await?;
            let replica = |node: &i32| ReplicaFolder {
                node: *node,
                dir: self.cluster.data_dir(*node).join(key.to_string()),
            };
            let replicas: Vec<ReplicaFolder> = partition.replicas.iter().map(replica).collect();
            findings.extend(files::compare(&spec.tp(partition.index), &replicas, below)?);
        }
        Ok(findings)
    }

    /// Keeps the folders and writes the history there, for an investigation. Returns the path.
    pub fn keep(&mut self) -> PathBuf {
        let dir = self.cluster.keep();
        drop(self.recorder.write(&dir.join("history.jsonl")));
        dir
    }
}

impl Verdict {
    /// Whether an acknowledged record is lost.
    #[must_use]
    pub fn is_lossy(&self) -> bool {
        self.count(&LOST) > 0
    }

    /// The number of anomalies of these kinds.
    #[must_use]
    pub fn count(&self, checks: &[AnomalyKind]) -> usize {
        let mine = self.findings.iter().filter(|f| checks.contains(&f.anomaly));
        mine.count()
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let figures = &self.figures;
        write!(
            f,
            "{} acknowledged, {} unanswered, {} refused, {} read, longest gap {} ms, {} findings",
            figures.acked,
            figures.unknown,
            figures.failed,
            figures.polled,
            figures.gap_ns / 1_000_000,
            self.findings.len()
        )?;
        if figures.committed > 0 {
            let (committed, asked) = (figures.committed, figures.asked);
            write!(f, ", {committed} places committed, {asked} asked for")?;
        }
        if figures.transactions.inits > 0 {
            write!(f, ", transactions: {}", figures.transactions)?;
        }
        for kind in self.findings.chunk_by(|a, b| a.anomaly == b.anomaly) {
            write!(f, "\n  {} x {:?}", kind.len(), kind[0].anomaly)?;
        }
        for (error, count) in figures.errors.iter().take(SHOWN_MAX) {
            write!(f, "\n  {count} x {error}")?;
        }
        self.findings
            .iter()
            .take(SHOWN_MAX)
            .try_for_each(|finding| write!(f, "\n  {finding}"))
    }
}

/// Whether the folders of successful runs are kept, too: `CHAOS_KEEP`.
pub(crate) fn keeps_all() -> bool {
    std::env::var_os("CHAOS_KEEP").is_some()
}
