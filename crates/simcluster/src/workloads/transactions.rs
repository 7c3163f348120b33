//! Transactional writers and a consume-transform-produce chain, whose processes are killed, paused and fenced (T1 to T7).

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::load::transactions::{WorkerSpec, loads, record_input, record_output, worker};
use simos::{LinkFault, SimulatedHost};
use testlab::history::{HistoryEventKind, OperationPhase, TransactionEvent};
use testlab::load::LoadSpec;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::client_process::{APPLICATION_HOST, ClientProcess, SHORT_SESSIONS, churn, sleep_ms};
use super::{SearchWorkload, TolerableFault};
use crate::cluster::{SimCluster, client_config};
use crate::load::{CheckedLoad, light_load};
use crate::topic::create_topic;
use crate::violation::within;

/// Some requests from this host arrive after their retries. Only transaction protocol v2 tolerates that (T5).
const DELAYED_HOST: SimulatedHost = SimulatedHost(201);
/// A transaction then takes about a second.
const SLOWDOWN: u32 = 20;
const COMMITTED: HistoryEventKind = HistoryEventKind::Txn(TransactionEvent::End {
    phase: OperationPhase::Ok,
    is_commit: true,
});

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WorkerRole {
    /// The only producer without faults of its own, so it has to make progress.
    SteadyWriter,
    Writer,
    ChainMember,
}

#[derive(Debug)]
pub(super) struct TransactionsWorkload {
    config: client::Config,
    /// A producer without transactions and a reader, both on the input of the chain.
    input: CheckedLoad,
    group_protocol: &'static str,
    steady_commit_count: Arc<AtomicU64>,
}

impl SearchWorkload for TransactionsWorkload {
    fn server_settings() -> String {
        SHORT_SESSIONS.to_owned()
    }

    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let admin = cluster.admin().await?;
        for load in loads(false) {
            create_topic(&admin, &load.topic, load.partition_count, "").await?;
        }
        let [input, _] = loads(false);
        let input = LoadSpec {
            producer_count: 1,
            rate: 2,
            is_read_committed: true,
            ..light_load(&input.topic, input.partition_count)
        };
        let workload = Self {
            config: client_config(cluster.bootstrap()),
            input: CheckedLoad::start(cluster, input),
            group_protocol: if rand::random() {
                "classic"
            } else {
                "consumer"
            },
            steady_commit_count: Arc::default(),
        };
        // The first commit creates the coordinator's topic.
        workload.commit_once().await;
        Ok(workload)
    }

    async fn run(&self, cluster: &SimCluster, stop: &CancellationToken) -> Result<()> {
        let _steady = self.start(WorkerRole::SteadyWriter, 0);
        let workers = |role| {
            let mut id = self.input.recorder.new_client();
            churn(stop, move || {
                // The transaction of an abandoned ID ends only by its timeout.
                if rand::random_ratio(1, 3) {
                    id = self.input.recorder.new_client();
                }
                self.start(role, id)
            })
        };
        tokio::join!(
            workers(WorkerRole::Writer),
            workers(WorkerRole::ChainMember),
            workers(WorkerRole::ChainMember),
            self.delay_requests(cluster, stop),
        );
        self.input.stop().await
    }

    fn progress(&self, fault: TolerableFault) -> Vec<(String, u64)> {
        match fault {
            TolerableFault::SickBroker => vec![("transactions".to_owned(), self.commit_count())],
            TolerableFault::NoQuorum => Vec::new(),
        }
    }

    async fn verify(&self, cluster: &SimCluster) -> Result<()> {
        let chain = self.start(WorkerRole::ChainMember, 0);
        self.commit_once().await;
        let admin = cluster.admin().await?;
        within("T6", 180, async || {
            record_input(&admin, &self.input.recorder).await
        })
        .await;
        chain.stop().await;
        within("T6", 180, async || {
            record_output(&admin, &self.input.recorder).await
        })
        .await;
        self.input.finish(cluster).await
    }
}

impl TransactionsWorkload {
    fn start(&self, role: WorkerRole, id: u32) -> ClientProcess {
        let client = self.input.recorder.new_client();
        let spec = WorkerSpec {
            client,
            transactional_id: format!("{role:?}-{id}"),
            is_first_protocol: rand::random(),
            group_protocol: (role == WorkerRole::ChainMember)
                .then(|| self.group_protocol.to_owned()),
            slowdown: SLOWDOWN,
        };
        debug!("starting {spec:?}");
        let is_steady = role == WorkerRole::SteadyWriter;
        let host = if is_steady || spec.is_first_protocol {
            APPLICATION_HOST
        } else {
            DELAYED_HOST
        };
        let (config, recorder) = (self.config.clone(), self.input.recorder.clone());
        let commit_count = Arc::clone(&self.steady_commit_count);
        let on_event = move |event| {
            debug!("client {client}: {event:x?}");
            if is_steady && event == COMMITTED {
                commit_count.fetch_add(1, Ordering::Relaxed);
            }
            recorder.record(client, event);
        };
        ClientProcess::spawn(host, async move |stop| {
            worker::run(config, spec, || stop.is_cancelled(), on_event).await
        })
    }

    fn commit_count(&self) -> u64 {
        self.steady_commit_count.load(Ordering::Relaxed)
    }

    async fn commit_once(&self) {
        let before = self.commit_count();
        let _writer = self.start(WorkerRole::SteadyWriter, 0);
        within("T6", 60, async || {
            ensure!(
                self.commit_count() > before,
                "a new producer commits nothing"
            );
            Ok(())
        })
        .await;
    }

    async fn delay_requests(&self, cluster: &SimCluster, stop: &CancellationToken) {
        while stop
            .run_until_cancelled(sleep_ms(3000..15_000))
            .await
            .is_some()
        {
            let broker = cluster.broker_ids[rand::random_range(0..cluster.broker_ids.len())];
            let delay =
                self.config.request_timeout + Duration::from_millis(rand::random_range(0..3000));
            let fault = LinkFault::Delay(DELAYED_HOST, cluster.node(broker).host, delay);
            simos::add_link_fault(fault);
            sleep_ms(100..500).await;
            simos::remove_link_faults(|other| *other == fault);
        }
    }
}
