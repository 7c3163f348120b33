//! Describes the topics that a request creates on first use. [`crate::auto_create`] sends them to the controller.

use std::collections::BTreeMap;

use config::server::ServerConfig;
use protocol::messages::create_topics::CreatableTopic;
use protocol::{ApiKey, Str};

use super::RequestContext;
use crate::auto_create::{self, VERSION};

/// Sets the creation of these topics going, on behalf of the client that asked for them.
pub(super) fn start(ctx: &RequestContext<'_>, names: Vec<Str>) {
    let (num_partitions, replication_factor) = counts(&ctx.state.core.config);
    let creatable = |name: &Str| CreatableTopic {
        name: name.clone(),
        num_partitions,
        replication_factor,
        ..CreatableTopic::default()
    };
    begin(ctx, names, creatable);
}

/// Starts to create topics with their own partition counts and configs, on behalf of the client.
pub(super) fn start_configured(ctx: &RequestContext<'_>, topics: &[&CreatableTopic]) {
    let by_name: BTreeMap<&Str, _> = topics.iter().map(|topic| (&topic.name, *topic)).collect();
    let names = topics.iter().map(|topic| topic.name.clone()).collect();
    begin(ctx, names, |name| by_name[name].clone());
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

fn begin(ctx: &RequestContext<'_>, names: Vec<Str>, creatable: impl Fn(&Str) -> CreatableTopic) {
    auto_create::begin(&ctx.state.auto_create, names, creatable, |body| {
        super::forward::on_behalf(ctx, ApiKey::CreateTopics, VERSION, body)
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
