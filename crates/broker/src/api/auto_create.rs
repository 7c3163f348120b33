//! Describes the topics that a request creates on first use. [`crate::auto_create`] sends them to the controller.

use config::server::ServerConfig;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use protocol::{ApiKey, Str};

use super::RequestContext;
use crate::auto_create::{self, VERSION};
use crate::coordinators::runtime::CoordinatorTopic;

/// Sets the creation of these topics going, on behalf of the client that asked for them.
pub(super) fn start(ctx: &RequestContext<'_>, names: Vec<Str>) {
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

/// Starts to create a coordinator's topic. It has few replicas in a small cluster, and the controller adds more as brokers join.
pub(super) fn start_internal(ctx: &RequestContext<'_>, topic: &CoordinatorTopic) {
    let config = |name, value: &str| CreatableTopicConfig {
        name: Str::from_static(name),
        value: Some(value.into()),
    };
    let creatable = |name: &Str| CreatableTopic {
        name: name.clone(),
        num_partitions: topic.partition_count,
        replication_factor: -1,
        configs: vec![
            config("cleanup.policy", "compact"),
            config("compression.type", "producer"),
            config("segment.bytes", &topic.segment_bytes.to_string()),
        ],
        ..CreatableTopic::default()
    };
    let names = vec![Str::from_static(topic.name)];
    begin(ctx, names, By::Broker, creatable);
}

fn begin(
    ctx: &RequestContext<'_>,
    names: Vec<Str>,
    by: By,
    creatable: impl Fn(&Str) -> CreatableTopic,
) {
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
