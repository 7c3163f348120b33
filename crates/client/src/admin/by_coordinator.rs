//! Sends requests about many groups or transactional ids to their coordinators, and again if a coordinator has moved.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use protocol::Request;
use tokio::time::{Instant, timeout_at};
use types::ErrorCode;

use super::Admin;
use crate::client::ConnectionPurpose;
use crate::coordinator::CoordinatorKeyType;
use crate::request::{RequestRetry, error_of_item};
use crate::{Error, Result};

/// A result for each group or transactional id.
pub(super) type ByKey<T> = BTreeMap<String, Result<T>>;

impl Admin {
    /// Sends requests to each group's coordinator, and repeats them for groups whose error is retriable. `make` makes
    /// the requests about the groups of one coordinator, in a version not above `cap`; `read` reads a response, group
    /// by group.
    pub(super) async fn by_coordinator<R: Request, T>(
        &self,
        groups: &[&str],
        cap: i16,
        make: impl Fn(&[&str], i16) -> Vec<R>,
        read: impl Fn(&R, R::Response, i16) -> Vec<(String, Result<T>)>,
    ) -> Result<ByKey<T>> {
        self.by_coordinator_of(CoordinatorKeyType::Group, groups, cap, make, read)
            .await
    }

    /// As [`Admin::by_coordinator`], for keys of either type.
    pub(super) async fn by_coordinator_of<R: Request, T>(
        &self,
        key_type: CoordinatorKeyType,
        keys: &[&str],
        cap: i16,
        make: impl Fn(&[&str], i16) -> Vec<R>,
        read: impl Fn(&R, R::Response, i16) -> Vec<(String, Result<T>)>,
    ) -> Result<ByKey<T>> {
        let mut done: ByKey<T> = BTreeMap::new();
        let mut open = keys.to_vec();
        open.sort_unstable();
        open.dedup();
        let mut retry = RequestRetry::new(&self.client, R::KEY.name());
        // The last retriable error of each key that is still open.
        let mut errors: BTreeMap<String, Error> = BTreeMap::new();
        let mut has_checked_topic = false;
        loop {
            let round = self.round(key_type, &open, cap, retry.deadline, &make, &read);
            for (key, result) in Box::pin(round).await {
                match result {
                    Err(error) if self.client.has_given_up(&error) => {
                        // The next call may find a successor.
                        self.client.forget_coordinator_of(key_type, &key);
                        done.insert(key, Err(error));
                    }
                    // An earlier error, such as an unreachable coordinator, explains more.
                    Err(Error::Disconnected { .. }) if errors.contains_key(&key) => {}
                    Err(error) if error.is_retriable() => drop(errors.insert(key, error)),
                    result => drop(done.insert(key, result)),
                }
            }
            errors.retain(|key, _| !done.contains_key(key));
            let is_unavailable =
                |error: &Error| error.code() == Some(ErrorCode::CoordinatorNotAvailable);
            if errors.values().any(is_unavailable)
                && !std::mem::replace(&mut has_checked_topic, true)
                && let Some(topic) = self.coordinator_topic(key_type).await
            {
                for key in errors.keys() {
                    if let Some(error) = topic.error_of(key_type, key) {
                        self.client.forget_coordinator_of(key_type, key);
                        done.insert(key.clone(), Err(error));
                    }
                }
            }
            open.retain(|key| !done.contains_key(*key));
            for key in &open {
                self.client.forget_coordinator_of(key_type, key);
            }
            let Some(first) = open.first() else {
                return Ok(done);
            };
            let error = open.iter().find_map(|key| errors.get(*key)).cloned();
            let error = error.unwrap_or_else(|| key_type.unnamed(first));
            match retry.on_error(error).await {
                Ok(()) => {}
                Err(end) if done.is_empty() && !self.client.accepts_partial_results() => {
                    return Err(end);
                }
                Err(end) => {
                    for key in open {
                        done.insert(key.to_owned(), Err(error_of_item(&end, errors.remove(key))));
                    }
                    return Ok(done);
                }
            }
        }
    }

    /// Sends one request to each coordinator, all at once, so that one that hangs does not use up the time of the others.
    async fn round<R: Request, T>(
        &self,
        key_type: CoordinatorKeyType,
        keys: &[&str],
        cap: i16,
        deadline: Instant,
        make: &impl Fn(&[&str], i16) -> Vec<R>,
        read: &impl Fn(&R, R::Response, i16) -> Vec<(String, Result<T>)>,
    ) -> Vec<(String, Result<T>)> {
        let timed_out = |what: String| Error::TimedOut {
            what,
            after: self.client.config().api_timeout,
            last: None,
        };
        let found = timeout_at(deadline, self.client.find_coordinators(key_type, keys)).await;
        let found = match found.unwrap_or_else(|_| Err(timed_out("FindCoordinator".to_owned()))) {
            Ok(found) => found,
            Err(error) => return all_failed(keys, &error),
        };
        let mut results = Vec::new();
        let mut by_node: BTreeMap<i32, Vec<&str>> = BTreeMap::new();
        for key in keys {
            match found.get(*key) {
                Some(Ok(node_id)) => by_node.entry(*node_id).or_default().push(key),
                Some(Err(error)) => results.push(((*key).to_owned(), Err(error.clone()))),
                None => {}
            }
        }
        let mut requests = Vec::new();
        for (node_id, keys) in &by_node {
            let request = self.request_from_coordinator(*node_id, keys, cap, make, read);
            requests.push(timeout_at(deadline, request));
        }
        let responses = join_all(requests).await;
        for ((node_id, keys), response) in by_node.iter().zip(responses) {
            let what = format!("{} to broker {node_id}", R::KEY.name());
            match response.unwrap_or_else(|_elapsed| Err(timed_out(what))) {
                Ok(answers) => results.extend(answers),
                Err(error) => results.extend(all_failed(keys, &error)),
            }
        }
        results
    }

    async fn request_from_coordinator<R: Request, T>(
        &self,
        node_id: i32,
        keys: &[&str],
        cap: i16,
        make: &impl Fn(&[&str], i16) -> Vec<R>,
        read: &impl Fn(&R, R::Response, i16) -> Vec<(String, Result<T>)>,
    ) -> Result<Vec<(String, Result<T>)>> {
        let connection = self
            .client
            .broker_on(ConnectionPurpose::Group, node_id)
            .await?;
        let address = &connection.address;
        let version = connection.versions.choose_up_to(R::KEY, cap, address)?;
        let mut results = Vec::new();
        for request in make(keys, version) {
            let response = connection.request_version(&request, version).await?;
            results.extend(read(&request, response, version));
        }
        Ok(results)
    }
}

fn all_failed<T>(keys: &[&str], error: &Error) -> Vec<(String, Result<T>)> {
    let failed = |key: &&str| ((*key).to_owned(), Err(error.clone()));
    keys.iter().map(failed).collect()
}
