//! Brokers without logs: to controllers they look like real ones. Each reads the metadata stream and counts its bytes.
//! Together they keep one image, by which each brings the replicas of its partitions back into the ISR.

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use metadata::feature::FEATURES;
use metadata::{
    BrokerRegistration, MetadataImage, RegisteredListener, SecurityProtocol, SupportedLevels,
    replay, v1,
};
use parking_lot::Mutex;
use rpc::ControllerClient;
use rpc::alter_partitions::{IsrMember, PartitionUpdate, UPDATES_MAX};
use rpc::client::{
    ClientConfig, ControllerEndpoint, HeartbeatState, RegistrationParams, TailEvent,
};
use rpc::proto::control::v1::{TailRequest, control_client::ControlClient, tail_response::Event};
use rpc::transport::{PeerConnector, TransportConfig};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;
use types::{BrokerEpoch, Clock as _, DirectoryId, NodeId, SystemClock, Uuid};

use crate::args::Args;
use crate::report;

/// The real nodes have lower ids.
const FIRST_ID: u8 = 11;
const TIMEOUT: Duration = Duration::from_mins(5);
/// Kafka's default, and a shorter one while a stand-in waits to be let in.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
const IMPATIENT_INTERVAL: Duration = Duration::from_millis(200);

struct Shared {
    controllers: Vec<String>,
    /// Takes connections and says nothing, so that no stand-in is taken for dead.
    port: u16,
    image: Mutex<MetadataImage>,
    received_bytes: AtomicU64,
    entry_bytes_max: AtomicUsize,
}

/// `--controllers HOST:PORT,… --count`. Prints a line of JSON each second with the state of the cluster, until it is killed.
pub(crate) fn run(args: &Args) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let shared = Arc::new(Shared {
        controllers: args
            .text("controllers")?
            .split(',')
            .map(str::to_owned)
            .collect(),
        port: listener.local_addr()?.port(),
        image: Mutex::default(),
        received_bytes: AtomicU64::new(0),
        entry_bytes_max: AtomicUsize::new(0),
    });
    let count: u8 = args.number("count", 99)?;
    // Apart from the heartbeats, which must not wait for work on the image.
    let own = Arc::clone(&shared);
    std::thread::spawn(move || runtime()?.block_on(follow(&own)));
    let own = Arc::clone(&shared);
    std::thread::spawn(move || tell(&own));
    let own = Arc::clone(&shared);
    std::thread::spawn(move || runtime()?.block_on(keep_isrs(&own)));
    runtime()?.block_on(async {
        let mut tasks = JoinSet::new();
        for number in FIRST_ID..FIRST_ID + count {
            tasks.spawn(live(Arc::clone(&shared), number));
            tasks.spawn(read_stream(Arc::clone(&shared), number));
        }
        tasks.join_next().await.context("no stand-ins")??
    })
}

fn runtime() -> Result<tokio::runtime::Runtime> {
    Ok(tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?)
}

impl Shared {
    fn client(&self) -> ControllerClient {
        let endpoints = self.controllers.iter().map(|address| ControllerEndpoint {
            node_id: None,
            connector: PeerConnector::tcp(address.clone()),
        });
        ControllerClient::new(endpoints.collect(), ClientConfig::default())
    }

    /// Whether the broker is a stand-in of this process.
    fn plays(&self, broker: &BrokerRegistration) -> bool {
        broker.listeners.iter().any(|it| it.port == self.port)
    }

    fn image(&self) -> MetadataImage {
        self.image.lock().clone()
    }
}

async fn follow(shared: &Shared) -> Result<()> {
    let mut tail = shared.client().tail(0, NodeId(FIRST_ID.into()));
    loop {
        let (base, offset, records) = match tail.next().await? {
            TailEvent::Entry { offset, records } => (shared.image(), offset, records),
            TailEvent::Snapshot { offset, records } => (MetadataImage::empty(), offset, records),
            TailEvent::HighWatermark(_) => continue,
        };
        let (image, _) = replay(&base, offset, &records)?;
        // Freeing the former one takes long, and must not hold the lock.
        let _former = std::mem::replace(&mut *shared.image.lock(), image);
    }
}

fn tell(shared: &Shared) -> Result<()> {
    let clock = SystemClock::new();
    loop {
        std::thread::park_timeout(Duration::from_secs(1));
        let image = shared.image();
        let partitions = image.topics().flat_map(|topic| topic.partitions());
        // The real broker cannot bring stand-ins into an ISR: they take no records.
        let led = partitions.filter(|(_, it)| it.leader >= Some(NodeId(FIRST_ID.into())));
        let mut lacking = led.filter(|(_, it)| it.isr.len() < it.replicas.len());
        report::result(&json!({
            "secs": clock.monotonic().as_secs_f64(),
            "controller_epoch": image.controller().map(|it| it.epoch),
            "live": image.brokers().filter(|it| it.is_live()).count(),
            "own": image.brokers().filter(|it| shared.plays(it)).count(),
            "partitions": image.partition_count(),
            "offline": image.offline_partitions().next().is_some(),
            "under_replicated": lacking.next().is_some(),
            "received_bytes": shared.received_bytes.load(Ordering::Relaxed),
            "entry_bytes_max": shared.entry_bytes_max.load(Ordering::Relaxed),
        }))?;
    }
}

fn registration(shared: &Shared, number: u8) -> RegistrationParams {
    let features = FEATURES.iter().map(|feature| {
        let (min, max) = (feature.min_level, feature.max_level);
        (Arc::from(feature.name), SupportedLevels { min, max })
    });
    RegistrationParams {
        broker_id: NodeId(number.into()),
        incarnation_id: Uuid::from_bytes(rand::random()),
        cluster_id: None,
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".into(),
            host: "127.0.0.1".into(),
            port: shared.port,
            security_protocol: SecurityProtocol::Plaintext,
        }],
        rack: None,
        features: features.collect(),
        log_dirs: vec![DirectoryId(Uuid::from_bytes([number; 16]))],
        has_offline_log_dir: false,
        previous_broker_epoch: BrokerEpoch::NONE,
        restart: v1::Restart::ProcessCrash,
        manifest_counts: metadata::ManifestCounts::default(),
    }
}

/// Registers and sends heartbeats.
async fn live(shared: Arc<Shared>, number: u8) -> Result<()> {
    let (client, registration) = (shared.client(), registration(&shared, number));
    let epoch = loop {
        match client.register(&registration, TIMEOUT).await {
            Ok(registered) => break registered.broker_epoch,
            // The session of the former process is not over yet.
            Err(error) if error.code().is_some() => sleep(Duration::from_millis(500)).await,
            Err(error) => bail!("broker {number} cannot register: {error}"),
        }
    };
    let mut session = client.session(registration.broker_id, epoch);
    loop {
        let state = HeartbeatState {
            metadata_offset: shared.image.lock().offset(),
            want_fence: false,
            want_shutdown: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: Vec::new(),
            image_hash: None,
            health: None,
        };
        let pause = match session.heartbeat(&state, TIMEOUT).await?.fenced {
            true => IMPATIENT_INTERVAL,
            false => HEARTBEAT_INTERVAL,
        };
        sleep(pause).await;
    }
}

/// All stand-ins ask at the same moment for the ISRs of their partitions to be whole. What is refused shows in a later
/// image, and is asked for again.
async fn keep_isrs(shared: &Shared) -> Result<()> {
    let (client, mut looked_at) = (shared.client(), -1);
    loop {
        sleep(Duration::from_secs(5)).await;
        let image = shared.image();
        // Only once all are back, so that each ISR is changed once.
        if image.offset() <= looked_at || !image.brokers().all(|it| it.is_live()) {
            continue;
        }
        looked_at = image.offset();
        let mut asking = JoinSet::new();
        for broker in image.brokers().filter(|it| shared.plays(it)) {
            let (id, epoch, client) = (broker.id, broker.epoch, client.clone());
            let updates = whole_isrs(&image, id);
            asking.spawn(async move {
                for updates in updates.chunks(UPDATES_MAX) {
                    drop(client.alter_partitions(id, epoch, updates, TIMEOUT).await);
                }
            });
        }
        drop(image);
        asking.join_all().await;
    }
}

fn whole_isrs(image: &MetadataImage, leader: NodeId) -> Vec<PartitionUpdate> {
    let member = |node: &NodeId| IsrMember {
        node: *node,
        broker_epoch: image.broker(*node).map_or(BrokerEpoch::NONE, |it| it.epoch),
    };
    let own = image.partitions_of(leader);
    let lacking =
        own.filter(|(_, _, it)| it.leader == Some(leader) && it.isr.len() < it.replicas.len());
    let updates = lacking.map(|(topic, index, partition)| PartitionUpdate {
        topic_id: topic.id(),
        index,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        isr: partition.replicas.iter().map(member).collect(),
        incomplete: Vec::new(),
        stays_eligible: false,
        silent: Vec::new(),
    });
    updates.collect()
}

/// Reads the metadata stream from its start, as a broker does, and decodes no record.
async fn read_stream(shared: Arc<Shared>, number: u8) -> Result<()> {
    let config = TransportConfig::default();
    let mut from_offset = 0;
    for address in shared.controllers.iter().cycle().skip(number.into()) {
        let channel = PeerConnector::tcp(address.clone()).channel(&config);
        let mut stub =
            ControlClient::new(channel).max_decoding_message_size(config.message_bytes_max);
        let request = TailRequest {
            from_offset,
            broker_id: number.into(),
        };
        if let Ok(response) = stub.tail(request).await {
            let mut stream = response.into_inner();
            while let Ok(Some(message)) = stream.message().await {
                let bytes = match message.event {
                    Some(Event::Snapshot(chunk)) => {
                        from_offset = if chunk.last {
                            chunk.offset + 1
                        } else {
                            from_offset
                        };
                        chunk.data.len()
                    }
                    Some(Event::Entries(entries)) => {
                        from_offset = entries.base_offset + i64::try_from(entries.batches.len())?;
                        let sizes = entries.batches.iter().map(bytes::Bytes::len);
                        let largest = sizes.clone().max().unwrap_or(0);
                        shared.entry_bytes_max.fetch_max(largest, Ordering::Relaxed);
                        sizes.sum()
                    }
                    Some(Event::Position(_)) | None => 0,
                };
                shared
                    .received_bytes
                    .fetch_add(bytes as u64, Ordering::Relaxed);
            }
        }
        sleep(IMPATIENT_INTERVAL).await;
    }
    bail!("no controller is named")
}
