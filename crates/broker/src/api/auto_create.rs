//! Describes the topics that a request creates on first use. [`crate::auto_create`] sends them to the controller.

use config::server::ServerConfig;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use protocol::{ApiKey, Str};

use super::Ctx;
use crate::auto_create::{self, VERSION};
use crate::coordinators::group::OFFSETS_TOPIC;
use crate::coordinators::transaction::TRANSACTIONS_TOPIC;

/// Sets the creation of these topics going, on behalf of the client that asked for them.
pub(super) fn start(ctx: &Ctx<'_>, names: Vec<Str>) {
    let (num_partitions, replication_factor) = counts(&ctx.state.config);
    let creatable = |name: &Str| CreatableTopic {
        name: name.clone(),
        num_partitions,
        replication_factor,
        ..CreatableTopic::default()
    };
    begin(ctx, names, By::Client, creatable);
}

/// In whose name a topic is created.
#[derive(Clone, Copy, PartialEq, Eq)]
enum By {
    Client,
    /// The quota of the client that needs it first does not count.
    Broker,
}

/// Partitions and replicas of a topic that is created on first use: what this broker's file says, else -1, for which
/// the controller takes the values of its own file.
fn counts(config: &ServerConfig) -> (i32, i16) {
    let is_set = |key: &str| config.properties.get(key).is_some();
    let factor = config.topics.default_replication_factor;
    (
        match is_set("num.partitions") {
            true => config.topics.num_partitions,
            false => -1,
        },
        match is_set("default.replication.factor") {
            true => i16::try_from(factor).unwrap_or(i16::MAX),
            false => -1,
        },
    )
}

/// Sets the creation of the topic that keeps groups and their offsets going.
pub(super) fn start_offsets_topic(ctx: &Ctx<'_>) {
    let offsets = &ctx.state.config.offsets;
    let (partition_count, segment_bytes) = (
        offsets.offsets_topic_num_partitions,
        offsets.offsets_topic_segment_bytes,
    );
    start_internal(ctx, OFFSETS_TOPIC, partition_count, segment_bytes);
}

/// The same for the topic that keeps transactional ids.
pub(super) fn start_transactions_topic(ctx: &Ctx<'_>) {
    let config = &ctx.state.config.transactions;
    let (partition_count, segment_bytes) = (
        config.transaction_state_log_num_partitions,
        config.transaction_state_log_segment_bytes,
    );
    start_internal(ctx, TRANSACTIONS_TOPIC, partition_count, segment_bytes);
}

/// A coordinator's topic has few replicas in a small cluster; the controller adds more as brokers join.
fn start_internal(ctx: &Ctx<'_>, name: &'static str, num_partitions: i32, segment_bytes: i32) {
    let config = |name, value: &str| CreatableTopicConfig {
        name: Str::from_static(name),
        value: Some(value.into()),
    };
    let creatable = |name: &Str| CreatableTopic {
        name: name.clone(),
        num_partitions,
        replication_factor: -1,
        configs: vec![
            config("cleanup.policy", "compact"),
            config("compression.type", "producer"),
            config("segment.bytes", &segment_bytes.to_string()),
        ],
        ..CreatableTopic::default()
    };
    let names = vec![Str::from_static(name)];
    begin(ctx, names, By::Broker, creatable);
}

fn begin(ctx: &Ctx<'_>, names: Vec<Str>, by: By, creatable: impl Fn(&Str) -> CreatableTopic) {
    auto_create::begin(ctx.state, names, creatable, |body| {
        let mut request = super::forward::on_behalf(ctx, ApiKey::CreateTopics, VERSION, body);
        if by == By::Broker {
            request.principal.clear();
            request.client_id.clear();
        }
        request
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_brokers_file_does_not_say_is_left_to_the_controllers() {
        let of = |properties: &[(&str, &str)]| counts(&crate::tests::server_config(properties));
        assert_eq!(of(&[]), (-1, -1));
        assert_eq!(of(&[("num.partitions", "6")]), (6, -1));
        assert_eq!(of(&[("default.replication.factor", "1")]), (-1, 1));
    }
}
