//! Requests elections of partition leaders.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, TopicPartitions,
};
use types::TopicPartition;

use super::{Admin, text};
use crate::{Error, Result};

/// The type of an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[doc(alias = "ElectionType")]
pub enum Election {
    /// Elects the first of the assigned replicas.
    Preferred,
    /// Elects any live replica, even if it may lack records. For partitions without a leader.
    Unclean,
}

impl Election {
    fn to_wire(self) -> i8 {
        match self {
            Self::Preferred => 0,
            Self::Unclean => 1,
        }
    }
}

impl Admin {
    /// Elects leaders of these partitions, or of all partitions that need it, with a result for each partition. A
    /// named partition that needs no election is refused with `ELECTION_NOT_NEEDED`.
    ///
    /// # Errors
    /// The request as a whole failed.
    pub async fn elect_leaders(
        &self,
        election: Election,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Vec<(TopicPartition, Result<()>)>> {
        let request = ElectLeadersRequest {
            election_type: election.to_wire(),
            topic_partitions: partitions.map(by_topic),
            timeout_ms: self.timeout_ms(),
        };
        let check = |response: &ElectLeadersResponse| {
            Error::check(response.error_code, None, || "elect leaders".to_owned())
        };
        let response = self.order(request, check).await?.response;
        check(&response)?;
        let mut elected = Vec::new();
        for topic in &response.replica_election_results {
            for result in &topic.partition_result {
                let partition = TopicPartition::new(&*topic.topic, result.partition_id);
                self.client.forget_topic(&topic.topic);
                let message = text(result.error_message.as_ref());
                let what = || format!("elect a leader of {partition}");
                let checked = Error::check(result.error_code, message.as_deref(), what);
                elected.push((partition, checked));
            }
        }
        elected.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(elected)
    }
}

fn by_topic(partitions: &[TopicPartition]) -> Vec<TopicPartitions> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        let indexes = topics.entry(&partition.topic).or_default();
        indexes.push(partition.partition);
    }
    let topics = topics
        .into_iter()
        .map(|(topic, partitions)| TopicPartitions {
            topic: Str::from(topic),
            partitions,
        });
    topics.collect()
}
