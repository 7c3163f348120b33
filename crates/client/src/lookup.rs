//! Requests metadata from a broker and converts the response.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use protocol::Str;
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponsePartition,
    MetadataResponseTopic,
};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::task::AbortOnDropHandle;
use types::{ErrorCode, ExponentialBackoff, Uuid};

use crate::backoff::JitteredBackoff;
use crate::broker_choice::{BrokerCandidate, BrokerSuspicion};
use crate::connection::BrokerConnection;
use crate::metadata::{Broker, Cluster, Partition, Topic};
use crate::request::RequestRetry;
use crate::{Address, Client, Error, Result};

/// How long the client retries if a topic is unknown. Brokers learn of a new topic a moment after the controller has
/// created it.
const UNKNOWN_TOPIC_GRACE: std::time::Duration = std::time::Duration::from_millis(500);
/// The same if the request itself may create the topic.
const CREATION_GRACE: std::time::Duration = std::time::Duration::from_secs(5);
/// If a broker has not answered after this time, the next one is asked, too. Doubled for each further broker, because
/// a response may be large and the connection slow.
const NEXT_AFTER: ExponentialBackoff = ExponentialBackoff::from_millis(500, 2000);

/// How often a request is repeated if even a new connection is closed. A broker that has just lost the controllers closes
/// connections twice a second, for 2.5 s.
const RECONNECTS_MAX: u32 = 4;

/// A response: the cluster's metadata, and the topics with an error code.
#[derive(Debug)]
pub(crate) struct MetadataLookupResult {
    pub(crate) cluster: Cluster,
    pub(crate) refused: Vec<(String, i16)>,
}

impl Client {
    /// The topic's metadata: stored if fresh, else from a broker.
    ///
    /// # Errors
    /// The topic does not exist, or no broker answered within `default.api.timeout.ms`.
    pub async fn topic(&self, name: &str) -> Result<Arc<Topic>> {
        self.topic_or_create(name, false).await
    }

    /// As [`Client::topic`], always from a broker.
    ///
    /// # Errors
    /// As [`Client::topic`].
    pub async fn fresh_topic(&self, name: &str) -> Result<Arc<Topic>> {
        self.forget_topic(name);
        self.topic(name).await
    }

    /// As [`Client::topic`]. The broker may create the topic if its configuration allows it.
    ///
    /// # Errors
    /// As [`Client::topic`].
    pub async fn topic_or_create(&self, name: &str, may_create: bool) -> Result<Arc<Topic>> {
        if let Some(topic) = self.cached_topic(name) {
            return Ok(topic);
        }
        let grace = match may_create {
            true => CREATION_GRACE,
            false => UNKNOWN_TOPIC_GRACE,
        };
        let unknown_until = Instant::now() + grace;
        let config = self.config();
        let mut backoff = JitteredBackoff::new(config.retry_backoff / 2, config.retry_backoff_max);
        let deadline = Instant::now() + config.api_timeout;
        loop {
            let refused = self.refresh(&[name], may_create).await?;
            if let Some(topic) = self.cached_topic(name) {
                return Ok(topic);
            }
            let code = refused
                .first()
                .map_or(ErrorCode::LeaderNotAvailable.to_wire(), |r| r.1);
            let error = Error::refused(code, None, format!("topic {name}"));
            let timeout = match error.code() {
                Some(ErrorCode::UnknownTopicOrPartition) => unknown_until.min(deadline),
                _ => deadline,
            };
            let pause = backoff.next_pause();
            if !error.is_retriable() || Instant::now() + pause >= timeout {
                return Err(error);
            }
            tokio::time::sleep(pause).await;
            self.rotate_metadata_source();
        }
    }

    /// Requests the list of brokers and these topics, and stores the response. Returns the topics with an error code.
    ///
    /// Refreshes take turns, so each runs in a task. Otherwise a consumer that is not being polled could keep its turn, and
    /// block all other users of the client.
    pub(crate) async fn refresh(
        &self,
        topics: &[&str],
        may_create: bool,
    ) -> Result<Vec<(String, i16)>> {
        let client = self.clone();
        let topics: Vec<String> = topics.iter().map(ToString::to_string).collect();
        let task = tokio::spawn(async move {
            let topics: Vec<&str> = topics.iter().map(String::as_str).collect();
            client.refresh_in_turn(&topics, may_create).await
        });
        match AbortOnDropHandle::new(task).await {
            Ok(result) => result,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_cancelled) => Err(Error::Closed),
        }
    }

    fn refresh_in_turn<'a>(
        &'a self,
        topics: &'a [&'a str],
        may_create: bool,
    ) -> BoxFuture<'a, Result<Vec<(String, i16)>>> {
        Box::pin(async move {
            let permit = self.refreshing().acquire().await;
            let _permit = permit.map_err(|_closed| Error::Closed)?;
            if self.is_to_controllers() && topics.is_empty() {
                return self.refresh_controllers().await.map(|()| Vec::new());
            }
            let lookup_result = self.request_metadata(Some(topics), may_create).await?;
            let unknown = ErrorCode::UnknownTopicOrPartition.to_wire();
            let gone = lookup_result
                .refused
                .iter()
                .filter(|(_, code)| *code == unknown);
            let gone: Vec<String> = gone.map(|(name, _)| name.clone()).collect();
            self.store(lookup_result.cluster, &gone);
            Ok(lookup_result.refused)
        })
    }

    /// Requests topics by id, and stores the response. Unknown ids are left out.
    pub(crate) async fn refresh_ids(&self, ids: &[Uuid]) -> Result<()> {
        let connection = self.any_broker().await?;
        let version = connection.version(protocol::ApiKey::Metadata)?;
        let by_id = |id: &Uuid| MetadataRequestTopic {
            topic_id: *id,
            name: None,
        };
        let request = MetadataRequest {
            topics: Some(ids.iter().map(by_id).collect()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let response = connection.request_version(&request, version).await?;
        Error::check(response.error_code, None, || "metadata".to_owned())?;
        self.store(answer(&response).cluster, &[]);
        Ok(())
    }

    /// Requests all topics and stores the response.
    ///
    /// # Errors
    /// No broker answered within `default.api.timeout.ms`.
    pub async fn all_topics(&self) -> Result<Arc<Cluster>> {
        let mut retry = RequestRetry::new(self, "list topics");
        let lookup_result = loop {
            match timeout_at(retry.deadline, self.request_metadata(None, false)).await {
                Ok(Ok(lookup_result)) => break lookup_result,
                Ok(Err(error)) => retry.on_error(error).await?,
                Err(_elapsed) => return Err(retry.timed_out()),
            }
        };
        let cluster = Arc::new(lookup_result.cluster.clone());
        self.store(lookup_result.cluster, &[]);
        Ok(cluster)
    }

    /// Requests all topics from one broker, once. The response is not stored.
    ///
    /// # Errors
    /// The broker is unknown, does not respond, or rejects the request.
    pub async fn all_topics_from(&self, node_id: i32) -> Result<Cluster> {
        let connection = self.broker(node_id).await?;
        let request = |version: i16| MetadataRequest {
            topics: (version == 0).then(Vec::new),
            allow_auto_topic_creation: version < 4,
            ..MetadataRequest::default()
        };
        Ok(request_on(&connection, &request).await?.cluster)
    }

    async fn request_metadata(
        &self,
        topics: Option<&[&str]>,
        may_create: bool,
    ) -> Result<MetadataLookupResult> {
        let request = |version: i16| MetadataRequest {
            topics: match topics {
                // In version 0 an empty list means all topics, so a name is sent that does not exist.
                Some([]) if version == 0 => Some(vec![named("__none")]),
                Some(names) => Some(names.iter().map(|name| named(name)).collect()),
                None if version == 0 => Some(vec![]),
                None => None,
            },
            allow_auto_topic_creation: may_create || version < 4,
            ..MetadataRequest::default()
        };
        let limit = self.config().request_timeout;
        match timeout(limit, self.request_from_candidates(&request)).await {
            Ok(answered) => answered,
            Err(_elapsed) => Err(Error::TimedOut {
                what: "Metadata from any broker".to_owned(),
                after: limit,
                last: None,
            }),
        }
    }

    /// Asks the candidates one after the other, without cancelling earlier requests, until one answers.
    async fn request_from_candidates(
        &self,
        request: &(impl Fn(i16) -> MetadataRequest + Sync),
    ) -> Result<MetadataLookupResult> {
        let mut asked = FuturesUnordered::new();
        let mut response_timeout = NEXT_AFTER.delay(0);
        let mut reconnects = 0;
        loop {
            let mut unreachable = None;
            // After the last candidate there is one more pause for brokers that have not answered yet.
            for next in self.candidates().into_iter().map(Some).chain([None]) {
                let address = next.as_ref().and_then(BrokerCandidate::address).cloned();
                if let Some(candidate) = next {
                    asked.push(async move {
                        let connection = self.reach(&candidate).await?;
                        request_on(&connection, request).await
                    });
                }
                match timeout(response_timeout, asked.next()).await {
                    Ok(Some(Err(error))) if is_unreachable(&error) => unreachable = Some(error),
                    Ok(Some(answered)) => return answered,
                    Ok(None) => {}
                    Err(_elapsed) => {
                        response_timeout = NEXT_AFTER.after(response_timeout);
                        if let Some(address) = address {
                            self.doubt(&address, BrokerSuspicion::Silent);
                        }
                    }
                }
            }
            // All requests have failed.
            if let Some(error) = unreachable.filter(|_| asked.is_empty()) {
                if !matches!(error, Error::Disconnected { .. }) || reconnects == RECONNECTS_MAX {
                    return Err(error);
                }
                reconnects += 1;
            }
        }
    }
}

async fn request_on(
    connection: &BrokerConnection,
    request: &(impl Fn(i16) -> MetadataRequest + Sync),
) -> Result<MetadataLookupResult> {
    let version = connection.version(protocol::ApiKey::Metadata)?;
    let response = connection
        .request_version(&request(version), version)
        .await?;
    Error::check(response.error_code, None, || "metadata".to_owned())?;
    Ok(answer(&response))
}

/// Whether the broker could not be asked. Another one may answer then.
fn is_unreachable(error: &Error) -> bool {
    matches!(
        error,
        Error::Disconnected { .. }
            | Error::BootstrapUnreachable { .. }
            | Error::BrokerUnreachable { .. }
            | Error::BrokerUntrusted { .. }
            | Error::LoginRefused { .. }
            | Error::UnknownBroker { .. }
            | Error::TimedOut { .. }
    )
}

fn named(name: &str) -> MetadataRequestTopic {
    MetadataRequestTopic {
        name: Some(Str::from(name)),
        ..MetadataRequestTopic::default()
    }
}

fn answer(response: &MetadataResponse) -> MetadataLookupResult {
    let brokers = response.brokers.iter().map(|broker| Broker {
        id: broker.node_id,
        address: Address::new(&*broker.host, u16::try_from(broker.port).unwrap_or(0)),
        rack: broker.rack.as_ref().map(ToString::to_string),
    });
    let (mut topics, mut refused) = (HashMap::new(), Vec::new());
    for topic in &response.topics {
        let Some(name) = &topic.name else { continue };
        if topic.error_code != 0 {
            refused.push((name.to_string(), topic.error_code));
            continue;
        }
        let name: Arc<str> = Arc::from(&**name);
        topics.insert(Arc::clone(&name), Arc::new(topic_of(name, topic)));
    }
    MetadataLookupResult {
        cluster: Cluster {
            cluster_id: response.cluster_id.as_ref().map(ToString::to_string),
            controller_id: response.controller_id,
            brokers: brokers.map(|b| (b.id, b)).collect::<BTreeMap<_, _>>(),
            topics,
        },
        refused,
    }
}

fn topic_of(name: Arc<str>, topic: &MetadataResponseTopic) -> Topic {
    let mut partitions: Vec<_> = topic.partitions.iter().map(partition_of).collect();
    partitions.sort_by_key(|partition| partition.index);
    Topic {
        name,
        id: topic.topic_id,
        is_internal: topic.is_internal,
        partitions,
    }
}

fn partition_of(partition: &MetadataResponsePartition) -> Partition {
    Partition {
        index: partition.partition_index,
        leader: partition.leader_id,
        leader_epoch: partition.leader_epoch,
        replicas: partition.replica_nodes.clone(),
        isr: partition.isr_nodes.clone(),
        offline_replicas: partition.offline_replicas.clone(),
    }
}
