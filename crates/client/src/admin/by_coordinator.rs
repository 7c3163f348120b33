//! Sends requests about many groups or transactional ids to their coordinators, and again if a coordinator has moved.

use std::collections::{BTreeMap, HashMap};

use protocol::Request;
use tokio::time::timeout_at;

use super::Admin;
use crate::client::ConnectionPurpose;
use crate::coordinator::CoordinatorKeyType;
use crate::request::RequestRetry;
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
        loop {
            let round = self.round(key_type, &open, cap, &make, &read);
            let (results, mut failed) = match timeout_at(retry.deadline, round).await {
                Ok(answered) => answered,
                Err(_elapsed) => (Vec::new(), Some(retry.timed_out())),
            };
            for (key, result) in results {
                match result {
                    Err(error) if error.is_retriable() => failed = Some(error),
                    result => drop(done.insert(key, result)),
                }
            }
            open.retain(|key| !done.contains_key(*key));
            for key in &open {
                self.client.forget_coordinator_of(key_type, key);
            }
            let Some(first) = open.first() else {
                return Ok(done);
            };
            let error = failed.unwrap_or_else(|| key_type.unnamed(first));
            match retry.on_error(error).await {
                Ok(()) => {}
                Err(error) if done.is_empty() => return Err(error),
                Err(error) => {
                    // Time is over. Results so far are kept; the other keys get the last error.
                    let rest = open.into_iter();
                    done.extend(rest.map(|key| (key.to_owned(), Err(error.clone()))));
                    return Ok(done);
                }
            }
        }
    }

    /// Asks each coordinator once. Returns the results, and an error if a coordinator did not answer.
    async fn round<R: Request, T>(
        &self,
        key_type: CoordinatorKeyType,
        keys: &[&str],
        cap: i16,
        make: &impl Fn(&[&str], i16) -> Vec<R>,
        read: &impl Fn(&R, R::Response, i16) -> Vec<(String, Result<T>)>,
    ) -> (Vec<(String, Result<T>)>, Option<Error>) {
        let found = match self.client.find_coordinators(key_type, keys).await {
            Ok(found) => found,
            Err(error) => return (Vec::new(), Some(error)),
        };
        let (mut results, mut failed) = (Vec::new(), None);
        let mut by_node: HashMap<i32, Vec<&str>> = HashMap::new();
        for key in keys {
            match found.get(*key) {
                Some(Ok(node_id)) => by_node.entry(*node_id).or_default().push(key),
                Some(Err(error)) => results.push(((*key).to_owned(), Err(error.clone()))),
                None => failed = Some(key_type.unnamed(key)),
            }
        }
        for (node_id, keys) in by_node {
            let asked = self.request_from_coordinator(node_id, &keys, cap, make, read);
            match asked.await {
                Ok(answers) => results.extend(answers),
                Err(error) if error.is_retriable() => failed = Some(error),
                Err(error) => {
                    let all = keys.into_iter();
                    results.extend(all.map(|key| (key.to_owned(), Err(error.clone()))));
                }
            }
        }
        (results, failed)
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
