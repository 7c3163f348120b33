//! Finds the coordinator of a group or transactional id, and remembers it until it proves wrong.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::Str;
use protocol::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};

use crate::client::ConnectionPurpose;
use crate::connection::BrokerConnection;
use crate::{Client, Error, Result};

/// The first version of `FindCoordinator` for several groups.
const MANY_SINCE: i16 = 4;

/// The key type of a `FindCoordinator` request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CoordinatorKeyType {
    Group,
    Transaction,
}

impl CoordinatorKeyType {
    pub(crate) fn to_wire(self) -> i8 {
        match self {
            Self::Group => 0,
            Self::Transaction => 1,
        }
    }

    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Group => "group",
            Self::Transaction => "transactional id",
        }
    }

    /// The error for a response that leaves the key out.
    pub(crate) fn unnamed(self, key: &str) -> Error {
        Error::Malformed {
            what: format!("response for {} {key}", self.noun()),
            reason: format!("it does not include the {}", self.noun()),
        }
    }
}

impl Client {
    /// The connection to a group's coordinator. It is not the one for records.
    pub(crate) async fn coordinator(&self, group: &str) -> Result<Arc<BrokerConnection>> {
        let node_id = self.coordinator_id(group).await?;
        self.broker_on(ConnectionPurpose::Group, node_id).await
    }

    /// The node id of a group's coordinator. The metadata contains that broker afterwards.
    ///
    /// # Errors
    /// The response names no coordinator. A retry may help.
    pub(crate) async fn coordinator_id(&self, group: &str) -> Result<i32> {
        self.find_coordinator(CoordinatorKeyType::Group, group)
            .await
    }

    /// The connection to a coordinator for the requests of transactions.
    pub(crate) async fn coordinator_for_transactions(
        &self,
        key_type: CoordinatorKeyType,
        key: &str,
    ) -> Result<Arc<BrokerConnection>> {
        let node_id = self.find_coordinator(key_type, key).await?;
        self.broker_on(ConnectionPurpose::Transaction, node_id)
            .await
    }

    async fn find_coordinator(&self, key_type: CoordinatorKeyType, key: &str) -> Result<i32> {
        let found = self.find_coordinators(key_type, &[key]).await?.remove(key);
        found.unwrap_or_else(|| Err(key_type.unnamed(key)))
    }

    /// The coordinators of several keys, with a result for each key. Does not retry.
    pub(crate) async fn find_coordinators(
        &self,
        key_type: CoordinatorKeyType,
        keys: &[&str],
    ) -> Result<BTreeMap<String, Result<i32>>> {
        let mut found = BTreeMap::new();
        let mut open = Vec::new();
        for key in keys {
            let known = self.coordinators(key_type).lock().get(*key).copied();
            match known {
                Some(node_id) => drop(found.insert((*key).to_owned(), Ok(node_id))),
                None => open.push(*key),
            }
        }
        if open.is_empty() {
            return Ok(found);
        }
        let connection = self.any_broker().await?;
        let version = connection.version(protocol::ApiKey::FindCoordinator)?;
        for request in requests(key_type, &open, version) {
            let response = connection.request_version(&request, version).await?;
            found.extend(answers(key_type, &request, &response, version));
        }
        let cluster = self.cluster();
        let is_unknown = |node_id: &i32| !cluster.brokers.contains_key(node_id);
        if found.values().flatten().any(is_unknown) {
            self.refresh(&[], false).await?;
        }
        let mut known = self.coordinators(key_type).lock();
        for (key, node_id) in &found {
            if let Ok(node_id) = node_id {
                known.insert(key.clone(), *node_id);
            }
        }
        Ok(found)
    }

    /// Forgets the group's coordinator, because it has moved or cannot be reached.
    pub(crate) fn forget_coordinator(&self, group: &str) {
        self.forget_coordinator_of(CoordinatorKeyType::Group, group);
    }

    pub(crate) fn forget_coordinator_of(&self, key_type: CoordinatorKeyType, key: &str) {
        self.coordinators(key_type).lock().remove(key);
        self.rotate_metadata_source();
    }
}

fn requests(
    key_type: CoordinatorKeyType,
    keys: &[&str],
    version: i16,
) -> Vec<FindCoordinatorRequest> {
    let many = |keys: &[&str]| FindCoordinatorRequest {
        key_type: key_type.to_wire(),
        coordinator_keys: keys.iter().map(|key| Str::from(*key)).collect(),
        ..FindCoordinatorRequest::default()
    };
    let one = |key: &&str| FindCoordinatorRequest {
        key: Str::from(*key),
        key_type: key_type.to_wire(),
        ..FindCoordinatorRequest::default()
    };
    match version >= MANY_SINCE {
        true => vec![many(keys)],
        false => keys.iter().map(one).collect(),
    }
}

fn answers(
    key_type: CoordinatorKeyType,
    request: &FindCoordinatorRequest,
    response: &FindCoordinatorResponse,
    version: i16,
) -> Vec<(String, Result<i32>)> {
    let answer = |key: &str, code, message: Option<&Str>, node_id| {
        let what = || format!("find the coordinator of {} {key}", key_type.noun());
        let refused = Error::check(code, message.map(|text| &**text), what);
        (key.to_owned(), refused.map(|()| node_id))
    };
    if version < MANY_SINCE {
        let (code, message) = (response.error_code, response.error_message.as_ref());
        return vec![answer(&request.key, code, message, response.node_id)];
    }
    let all = response.coordinators.iter();
    all.map(|c| answer(&c.key, c.error_code, c.error_message.as_ref(), c.node_id))
        .collect()
}
