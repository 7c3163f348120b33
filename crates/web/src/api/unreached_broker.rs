//! Reports the brokers whose data is missing from a response.

use std::collections::BTreeMap;

use inspect::ClusterSnapshot;
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{RequestUser, Result};

/// The console translates this reason.
const FENCED: &str = "it is fenced";

/// A broker that could not be queried, so the response is incomplete.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[schema(as = Unreached)]
pub struct UnreachedBroker {
    /// The broker ID.
    pub node: i32,
    /// Why the broker could not be queried.
    pub why: String,
}

impl UnreachedBroker {
    /// From IDs and reasons. A broker is listed once, with its last reason.
    pub(super) fn all(brokers: Vec<(i32, String)>) -> Vec<Self> {
        let all = BTreeMap::from_iter(brokers).into_iter();
        all.map(|(node, why)| Self { node, why }).collect()
    }

    /// The fenced brokers that may have offline partitions of `__consumer_offsets` or `__transaction_state`. Brokers omit the
    /// groups or transactions of such partitions from their lists without an error.
    pub(super) async fn lost_coordinators(
        user: &RequestUser,
        state_topic: &str,
    ) -> Result<Vec<(i32, String)>> {
        let admin = user.admin();
        let brokers = Box::pin(admin.describe_cluster())
            .await?
            .brokers
            .into_iter();
        let fenced = brokers.filter(|described| described.is_fenced == Some(true));
        let mut fenced: Vec<_> = fenced.map(|described| described.broker.id).collect();
        let is_visible = user.rights()?.authorizer().authorize(
            Operation::Describe,
            ResourceKind::Topic,
            state_topic,
        );
        if is_visible && !fenced.is_empty() {
            let cluster = Box::pin(admin.client().all_topics()).await?;
            let partitions = cluster
                .topics
                .get(state_topic)
                .map(|topic| &topic.partitions);
            let offline = partitions
                .into_iter()
                .flatten()
                .filter(|partition| !partition.has_leader());
            let replicas: Vec<_> = offline.flat_map(|partition| &partition.replicas).collect();
            fenced.retain(|id| replicas.contains(&id));
        }
        Ok(fenced
            .into_iter()
            .map(|id| (id, FENCED.to_owned()))
            .collect())
    }

    /// The brokers that have not answered for this snapshot.
    pub(super) fn of(snapshot: &ClusterSnapshot) -> Vec<Self> {
        let fenced = snapshot.fenced().into_iter().map(|node| (node, FENCED));
        let silent = snapshot.log_dirs.iter().filter_map(|(node, dirs)| {
            let query_failure = dirs.as_ref().err().filter(|it| it.is_silent)?;
            Some((*node, &*query_failure.why))
        });
        let all = fenced.chain(silent);
        Self::all(all.map(|(node, why)| (node, why.to_owned())).collect())
    }
}
