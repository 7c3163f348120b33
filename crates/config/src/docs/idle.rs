//! Why some keys have no effect. They are accepted, because Kafka's files contain them. The node names them when it
//! starts, and in the description of its configuration.
//!
//! A name that ends with a dot stands for every key that begins with it.

const THREADS: &str =
    "No effect: one pool of threads does all this work, and raudal.request.threads sets its size.";
const PURGATORY: &str = "No effect: requests that wait are taken off when they are done.";
const PUSHED: &str = "No effect: leaders push records to their followers, which do not fetch.";
const METRICS: &str = "No effect: metrics are read from /metrics, and there are no reporters.";
const CONTROLLERS: &str = "No effect: controllers speak among themselves in a way of their own.";
const METADATA: &str =
    "No effect: the metadata log is cut after each snapshot, and nothing else is kept.";
const TIERED: &str = "No effect: there is no tiered storage.";
const SHARE: &str = "No effect: there are no share groups yet.";
const STREAMS: &str = "No effect: there are no streams groups yet.";
const SASL: &str = "No effect: no mechanism that there is needs it.";
const FOR_CLIENTS: &str =
    "No effect: it is for those who log in with a token, and this node only checks tokens.";
const JAVA_TLS: &str = "No effect: it is for Java's TLS, and this one is rustls.";
const CLASSES: &str = "No effect: classes cannot be loaded.";
const ASSIGNED: &str = "No effect: a group is assigned where its other requests are decided.";

#[rustfmt::skip] // One key, one line.
pub(super) static BROKER: &[(&str, &str)] = &[
    ("add.partitions.to.txn.", "No effect: a request waits at the coordinator until the transaction before it is complete, and is not repeated."),
    ("alter.config.policy.class.name", CLASSES),
    ("alter.log.dirs.replication.quota.", "No effect: replicas are not moved between a broker's directories."),
    ("background.threads", THREADS),
    ("client.quota.callback.class", CLASSES),
    ("controller.performance.", "No effect: slow decisions are not logged one by one."),
    ("controller.quorum.append.linger.ms", CONTROLLERS),
    ("controller.quorum.election.backoff.max.ms", CONTROLLERS),
    ("controller.quorum.fetch.", CONTROLLERS),
    ("controller.quorum.request.timeout.ms", CONTROLLERS),
    ("controller.quorum.retry.backoff.ms", CONTROLLERS),
    ("controller.socket.timeout.ms", CONTROLLERS),
    ("cordoned.log.dirs", "No effect: every directory gets new replicas. raudal.broker.drain keeps them away from the whole broker."),
    ("create.topic.policy.class.name", CLASSES),
    ("delete.records.purgatory.purge.interval.requests", PURGATORY),
    ("early.start.listeners", "No effect: every listener serves once the node is ready."),
    ("errors.deadletterqueue.", SHARE),
    ("fetch.purgatory.purge.interval.requests", PURGATORY),
    ("follower.fetch.last.tiered.offset.enable", TIERED),
    ("group.consumer.assignor.offload.enable", ASSIGNED),
    ("group.coordinator.append.linger.ms", "No effect: what a group writes is written at once."),
    ("group.coordinator.background.threads", THREADS),
    ("group.coordinator.cached.buffer.max.bytes", "No effect: groups keep no buffers between two writes."),
    ("group.coordinator.threads", THREADS),
    ("group.share.", SHARE),
    ("group.streams.", STREAMS),
    ("internal.metadata.", METADATA),
    ("kafka.metrics.", METRICS),
    ("log.dir.failure.timeout.ms", "No effect: a failed directory is reported until a controller has heard of it."),
    ("log.flush.start.offset.checkpoint.interval.ms", "No effect: log starts are written with the recovery points, every log.flush.offset.checkpoint.interval.ms."),
    ("log.initial.task.delay.ms", "No effect: logs are looked after from the start."),
    ("log.local.retention.", TIERED),
    ("log.preallocate", "No effect: segments take space as they grow."),
    ("log.remote.", TIERED),
    ("metadata.log.max.snapshot.interval.ms", "No effect: snapshots follow from metadata.log.max.record.bytes.between.snapshots alone."),
    ("metadata.log.segment.", METADATA),
    ("metadata.max.idle.interval.ms", CONTROLLERS),
    ("metadata.max.retention.", METADATA),
    ("metric.reporters", METRICS),
    ("metrics.", METRICS),
    ("num.io.threads", THREADS),
    ("num.network.threads", THREADS),
    ("num.replica.alter.log.dirs.threads", "No effect: replicas are not moved between a broker's directories."),
    ("num.replica.fetchers", PUSHED),
    ("offsets.topic.compression.codec", "No effect: what groups write is not compressed."),
    ("offsets.topic.replication.factor", "No effect: __consumer_offsets has a replica on every live broker up to 3, and gets more as brokers join."),
    ("principal.builder.class", CLASSES),
    ("producer.purgatory.purge.interval.requests", PURGATORY),
    ("queued.max.requests", "No effect: requests that wait are bounded by their bytes, queued.max.request.bytes."),
    ("remote.", TIERED),
    ("replica.alter.log.dirs.io.max.bytes.per.second", "No effect: replicas are not moved between a broker's directories."),
    ("replica.fetch.", PUSHED),
    ("replica.socket.", PUSHED),
    ("replication.quota.window.", "No effect: throttled replication is measured from one moment to the next."),
    ("sasl.client.", SASL),
    ("sasl.kerberos.", SASL),
    ("sasl.login.", SASL),
    ("sasl.oauthbearer.assertion.", FOR_CLIENTS),
    ("sasl.oauthbearer.client.credentials.", FOR_CLIENTS),
    ("sasl.oauthbearer.jwt.retriever.class", FOR_CLIENTS),
    ("sasl.oauthbearer.scope", FOR_CLIENTS),
    ("sasl.oauthbearer.token.endpoint.url", FOR_CLIENTS),
    ("sasl.server.max.receive.size", "No effect: a message of a login has 64 KiB at most."),
    ("security.providers", CLASSES),
    ("server.max.startup.time.ms", "No effect: a start takes as long as the logs need; initial.broker.registration.timeout.ms bounds the wait for controllers."),
    ("share.", SHARE),
    ("socket.connection.setup.timeout.", "No effect: nodes wait for each other for a time of their own."),
    ("socket.listen.backlog.size", "No effect: the system's own limit holds."),
    ("socket.receive.buffer.bytes", "No effect: the system chooses the size, and adapts it to the connection."),
    ("ssl.allow.", "No effect: the files that the ssl keys name are read again whatever names are in them."),
    ("ssl.engine.factory.class", CLASSES),
    ("ssl.keymanager.algorithm", JAVA_TLS),
    ("ssl.protocol", JAVA_TLS),
    ("ssl.provider", JAVA_TLS),
    ("ssl.secure.random.implementation", JAVA_TLS),
    ("ssl.trustmanager.algorithm", JAVA_TLS),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "No effect: a transaction is aborted at the moment when its timeout passes."),
    ("transaction.remove.expired.transaction.cleanup.interval.ms", "No effect: a transactional id is removed at the moment when it expires."),
    ("transaction.state.log.min.isr", "No effect: __transaction_state has the cluster's min.insync.replicas, as far as it has that many replicas."),
    ("transaction.state.log.replication.factor", "No effect: __transaction_state has a replica on every live broker up to 3, and gets more as brokers join."),
    ("transaction.two.phase.commit.enable", "No effect: Kafka 4.4 has no stable version of InitProducerId that asks for it."),
    ("unstable.api.versions.enable", "No effect: no API has versions that are not stable."),
    ("unstable.feature.versions.enable", "No effect: no feature has levels that are not stable."),
];

#[rustfmt::skip] // One key, one line.
pub(super) static TOPIC: &[(&str, &str)] = &[
    ("errors.deadletterqueue.", SHARE),
    ("local.retention.", TIERED),
    ("preallocate", "No effect: segments take space as they grow."),
    ("remote.", TIERED),
];

pub(super) static GROUP: &[(&str, &str)] = &[
    ("consumer.assignor.offload.enable", ASSIGNED),
    ("errors.deadletterqueue.", SHARE),
    ("share.", SHARE),
    ("streams.", STREAMS),
];
