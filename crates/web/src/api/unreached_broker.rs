//! Reports the brokers whose data is missing from a response.

use std::collections::BTreeMap;

use inspect::ClusterSnapshot;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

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
