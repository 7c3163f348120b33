//! One run of the damage search, which damages any files of a small cluster.
//!
//! Its check has no exceptions: a committed record that some replica still has intact is never deleted, replaced or
//! skipped, and every other loss is reported. [`damage`] keeps the history away from the losses that nobody can detect.
//!
//! ```text
//! set-up ─▶ steps ─▶ all nodes run ─▶ each record is served or reported ─▶ unclean elections ─▶ intact records are served
//!           └─ the ledger checks each response, and the segment files after each step ─────────────────────────────────┘
//! ```

mod clients;
mod damage;
mod health;
mod history;
mod ledger;
mod machine;
mod outages;
mod plan;
mod segments;
mod steps;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::{NewTopic, ResourceKind};
use client::metadata::Partition;
use client::{Admin, Client};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use storage::disk::FaultDisk;
use types::Offset;

use super::schedule::FaultSchedule;
use crate::cluster::{SimCluster, client_config, pairs};
use crate::topic::{only_result, set_configs};
use crate::violation::{check, within};
use clients::attempt;
use ledger::PartitionLedger;
use machine::MachineState;
use plan::{DamageSearchPlan, TRANSACTIONS_TOPIC, TopicUsage};
use segments::{SegmentScanner, StoredCopies};

pub(super) async fn run(schedule: &FaultSchedule, is_intact: bool) -> Result<()> {
    let plan = DamageSearchPlan::draw();
    println!("{plan:?}");
    let mut sequence = schedule.sequence();
    let steps = history::draw(&mut sequence.random, &plan);
    let cluster = plan.cluster();
    let mut search = Box::pin(DamageSearch::start(&cluster, &plan)).await?;
    for step in steps {
        if !(is_intact && step.is_damage())
            && let Some(seed) = sequence.begin(format_args!("{step:?}"))
        {
            Box::pin(search.execute(step, &mut StdRng::seed_from_u64(seed))).await?;
        }
    }
    Box::pin(search.check_outcome()).await
}

struct DamageSearch<'a> {
    cluster: &'a SimCluster,
    plan: &'a DamageSearchPlan,
    admin: Admin,
    machines: BTreeMap<i32, MachineState<'a>>,
    ledgers: Vec<PartitionLedger>,
    scanner: SegmentScanner,
    /// The topics whose reassignments may be incomplete.
    moving: BTreeSet<&'static str>,
    /// The only voter that may lose its metadata (M1).
    fragile_voter: Option<i32>,
    /// A broker cannot know that it has lost records, so their other holders have to return before anything else happens.
    has_hidden_loss: bool,
    /// What health has reported as missing: broker, index of the ledger, and offset.
    reported: BTreeSet<(i32, usize, Offset)>,
}

impl<'a> DamageSearch<'a> {
    async fn start(cluster: &'a SimCluster, plan: &'a DamageSearchPlan) -> Result<Self> {
        cluster.start_all().await;
        let machine = |node| MachineState {
            should_run: true,
            ready_at: Some(simos::now()),
            ..MachineState::new(node)
        };
        let mut search = Self {
            cluster,
            plan,
            admin: connect(cluster.bootstrap()).await?,
            machines: cluster
                .nodes
                .iter()
                .map(|it| (it.id, machine(it)))
                .collect(),
            ledgers: plan
                .topics
                .iter()
                .cloned()
                .map(PartitionLedger::new)
                .collect(),
            scanner: SegmentScanner::default(),
            moving: BTreeSet::new(),
            fragile_voter: None,
            has_hidden_loss: false,
            reported: BTreeSet::new(),
        };
        search.create_topics().await?;
        Ok(search)
    }

    async fn create_topics(&mut self) -> Result<()> {
        for topic in &self.plan.topics {
            if topic.usage == TopicUsage::CommittedOffsets {
                // The first request to a coordinator creates its topic.
                let groups = [("any", None)];
                within("set-up", 30, async || {
                    self.admin.committed_offsets(&groups).await?;
                    let configs = topic.configs();
                    set_configs(&self.admin, ResourceKind::Topic, topic.name, &configs).await
                })
                .await;
                continue;
            }
            let new_topic = NewTopic {
                name: topic.name.to_owned(),
                assignment: vec![topic.replicas.clone()],
                configs: pairs(&topic.configs()).collect(),
                ..NewTopic::default()
            };
            only_result(self.admin.create_topics(&[new_topic], false).await?)?;
        }
        within("set-up", 30, async || {
            let partitions = self.describe().await.context("no metadata")?;
            let is_led = |it: &Partition| it.has_leader();
            ensure!(partitions.iter().all(is_led), "{partitions:?}");
            Ok(())
        })
        .await;
        Ok(())
    }

    /// The partition of each ledger, if a broker responds.
    async fn describe(&mut self) -> Option<Vec<Partition>> {
        let broker = self.ready_brokers().into_iter().next()?;
        let request = async {
            let client = self.admin.client();
            if !client.cluster().brokers.contains_key(&broker) {
                client.all_topics().await?;
            }
            Ok(client.all_topics_from(broker).await?)
        };
        let metadata = attempt("a metadata request", request).await?;
        let mut partitions = Vec::new();
        for ledger in &mut self.ledgers {
            let partition = metadata.topics.get(ledger.plan.name)?.partition(0)?;
            ledger.replicas.clone_from(&partition.replicas);
            partitions.push(partition.clone());
        }
        Some(partitions)
    }

    fn ready_brokers(&self) -> Vec<i32> {
        let mut brokers = self.cluster.broker_ids.clone();
        brokers.retain(|id| self.machines[id].is_running() && self.machines[id].ready_at.is_some());
        brokers
    }

    fn machine(&mut self, id: i32) -> &mut MachineState<'a> {
        self.machines.get_mut(&id).expect("a node of the cluster")
    }

    /// Checks that the product has removed no last intact copy since the last scan.
    fn check_copies(&mut self) {
        for (index, mut vanished) in self.scan().into_iter().enumerate() {
            let ledger = &self.ledgers[index];
            vanished.retain(|offset| ledger.required_offsets().contains(offset));
            check!(
                "last-copy",
                vanished.is_empty(),
                "the last intact copies of the offsets {vanished:?} of {} were removed",
                ledger.plan.name
            );
        }
    }

    /// Reads all segment files. Returns for each ledger the offsets whose last intact copy has vanished.
    fn scan(&mut self) -> Vec<Vec<Offset>> {
        for &id in &self.cluster.broker_ids {
            let copies = self.copies_on(id, &self.cluster.node(id).disk().files);
            self.machine(id).on_scan(copies);
        }
        let disks: Vec<_> = self.machines.values().map(|it| &it.copies).collect();
        let ledgers = self.ledgers.iter_mut();
        ledgers.map(|ledger| ledger.on_scan(&disks)).collect()
    }

    fn copies_on(&mut self, id: i32, files: &FaultDisk) -> StoredCopies {
        let topics = self.plan.topics.iter().map(|topic| topic.name);
        let topics: Vec<_> = topics.chain([TRANSACTIONS_TOPIC]).collect();
        self.scanner
            .scan(files, &self.machines[&id].log_dirs, &topics)
    }
}

/// A client that retries soon, because its waits would cost simulated time.
async fn connect(bootstrap: Vec<client::Address>) -> Result<Admin> {
    let config = client::Config {
        retry_backoff: Duration::from_millis(20),
        retry_backoff_max: Duration::from_millis(200),
        ..client_config(bootstrap)
    };
    Ok(Admin::new(Client::connect(config).await?))
}
