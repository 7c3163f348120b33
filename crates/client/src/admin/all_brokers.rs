//! Lists of which each broker has a part: the groups and the transactional ids that it coordinates.

use futures_util::future::join_all;

use super::Admin;
use crate::coordinator::CoordinatorKeyType;
use crate::{Error, Result};

/// How often all brokers are asked if one of them leaves the cluster in the meantime.
const ROUNDS_MAX: u32 = 3;

impl Admin {
    /// What all brokers list, and the brokers whose items are missing. An item that moves may be in it twice.
    ///
    /// # Errors
    /// No broker answered.
    pub(super) async fn list_of_all_brokers<T, F: Future<Output = Result<Vec<T>>>>(
        &self,
        key_type: CoordinatorKeyType,
        list: impl Fn(i32) -> F,
    ) -> Result<(Vec<T>, Vec<(i32, Error)>)> {
        let mut rounds_left = ROUNDS_MAX;
        loop {
            rounds_left -= 1;
            self.client.refresh(&[], false).await?;
            let brokers: Vec<i32> = self.client.cluster().brokers.keys().copied().collect();
            let answers = join_all(brokers.iter().copied().map(&list)).await;
            let has_answer = answers.iter().any(Result::is_ok);
            let (mut items, mut failed) = (Vec::new(), Vec::new());
            for (node_id, answer) in brokers.into_iter().zip(answers) {
                match answer {
                    Ok(listed) => items.extend(listed),
                    Err(error) if !has_answer => return Err(error),
                    Err(error) => failed.push((node_id, error)),
                }
            }
            // The items of a broker that has left are now at other brokers, which may have answered before.
            let cluster = self.client.cluster();
            let is_gone = |(node_id, _): &(i32, Error)| !cluster.brokers.contains_key(node_id);
            if rounds_left == 0 || !failed.iter().any(is_gone) {
                if let Some(topic) = self.coordinator_topic(key_type).await {
                    for (node_id, error) in topic.offline() {
                        if failed.iter().all(|(known, _)| *known != node_id) {
                            failed.push((node_id, error));
                        }
                    }
                }
                return Ok((items, failed));
            }
        }
    }
}
