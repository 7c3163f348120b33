//! The changes of a plan, and the requests that make them.

use client::Admin;
use client::admin::{AlterOp, NewTopic, Resource};
use config::ConfigKeyScope;
use security::acl::Acl;
use security::quota::{Clients, Kind, Limit};
use types::ErrorCode;

use crate::failure::{CommandFailure, Result};
use crate::nearest::with_key_hints;

/// Well below the 10,000 records that Kafka's controller accepts for one request.
const ACLS_PER_REQUEST: usize = 1000;

/// The request that makes a change.
#[derive(Debug)]
pub(super) enum ChangeRequest {
    AlterConfigs(Resource, Vec<(String, AlterOp)>),
    CreateTopic(NewTopic),
    CreatePartitions(String, i32),
    AlterQuota(Clients, Vec<(Kind, Option<Limit>)>),
    CreateAcl(Acl),
    DeleteTopic(String),
    DeleteAcl(Acl),
}

/// How far a change has come.
#[derive(Debug)]
pub(super) enum ChangeStatus {
    Planned(ChangeRequest),
    /// The change is impossible, or the cluster rejected its validation.
    Refused(CommandFailure),
    Applied,
    Failed(CommandFailure),
}

/// A value of a resource before and after a change. `None` means that it is not set.
#[derive(Debug, Clone, Default)]
pub(super) struct ValueChange {
    pub(super) key: String,
    pub(super) before: Option<String>,
    pub(super) after: Option<String>,
    /// The effective values before and after the whole run, where they are known.
    pub(super) effective: [Option<String>; 2],
    pub(super) deletes_records: bool,
}

impl ValueChange {
    /// The change as an operation on a config.
    pub(super) fn operation(&self) -> (String, AlterOp) {
        (
            self.key.clone(),
            self.after.clone().map_or(AlterOp::Delete, AlterOp::Set),
        )
    }
}

/// A change of one resource.
#[derive(Debug)]
pub(super) struct ResourceChange {
    /// `create`, `alter` or `delete`.
    pub(super) action: &'static str,
    /// `broker`, `topic`, `acl` or `quota`.
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) values: Vec<ValueChange>,
    pub(super) status: ChangeStatus,
    /// Whether it is made before the brokers' defaults change.
    pub(super) precedes_defaults: bool,
    /// The request to validate instead, if the real one depends on earlier changes of the plan.
    pub(super) validation: Option<ChangeRequest>,
}

impl ResourceChange {
    pub(super) fn failure(&self) -> Option<&CommandFailure> {
        match &self.status {
            ChangeStatus::Refused(failure) | ChangeStatus::Failed(failure) => Some(failure),
            ChangeStatus::Planned(_) | ChangeStatus::Applied => None,
        }
    }

    pub(super) fn request(&self) -> Option<&ChangeRequest> {
        match &self.status {
            ChangeStatus::Planned(request) => Some(request),
            _ => None,
        }
    }
}

/// Has the cluster validate each change, and marks those that it rejects. Kafka's protocol has no validation for ACLs
/// or for the deletion of topics. A rejection that `is_outdated` by the plan itself does not count.
///
/// # Errors
/// The cluster did not respond.
pub(super) async fn validate(
    admin: &Admin,
    changes: &mut [ResourceChange],
    is_outdated: impl Fn(&client::Error) -> bool,
    progress: impl Fn(usize),
) -> Result {
    for (index, change) in changes.iter_mut().enumerate() {
        progress(index);
        let Some(request) = change.request() else {
            continue;
        };
        match send(admin, change.validation.as_ref().unwrap_or(request), true).await {
            Ok(()) => {}
            Err(error) if is_outdated(&error) => {}
            Err(error @ client::Error::Refused(_)) => {
                let mut failure = CommandFailure::from(error);
                if change.kind == "topic" && failure.code() == Some(ErrorCode::InvalidConfig) {
                    let keys = change.values.iter().map(|value| value.key.as_str());
                    failure = with_key_hints(failure, ConfigKeyScope::Topic, keys);
                }
                change.status = ChangeStatus::Refused(failure);
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Makes the changes in their order. It stops at the first failure, so that nothing is deleted if its replacement
/// could not be created.
pub(super) async fn execute(
    admin: &Admin,
    changes: &mut [ResourceChange],
    progress: impl Fn(usize),
) {
    let mut done = 0;
    let is_same_request = |a: &ResourceChange, b: &ResourceChange| {
        a.kind == "acl" && (a.kind, a.action) == (b.kind, b.action)
    };
    for group in changes.chunk_by_mut(is_same_request) {
        for batch in group.chunks_mut(ACLS_PER_REQUEST) {
            progress(done);
            done += batch.len();
            let results = send_batch(admin, batch).await;
            for (change, result) in batch.iter_mut().zip(results) {
                change.status =
                    result.map_or_else(ChangeStatus::Failed, |()| ChangeStatus::Applied);
            }
            if batch.iter().any(|change| change.failure().is_some()) {
                return;
            }
        }
    }
}

/// Sends one change, or several ACLs in one request: the first ACL on a resource can take away the caller's own
/// permission, which a later ACL of the manifest grants again.
async fn send_batch(admin: &Admin, batch: &[ResourceChange]) -> Vec<Result> {
    let (mut created, mut deleted) = (Vec::new(), Vec::new());
    for request in batch.iter().filter_map(ResourceChange::request) {
        match request {
            ChangeRequest::CreateAcl(acl) => created.push(acl.clone()),
            ChangeRequest::DeleteAcl(acl) => deleted.push(acl.clone()),
            request => return vec![send(admin, request, false).await.map_err(Into::into)],
        }
    }
    let results = if deleted.is_empty() {
        admin.create_acls(&created).await
    } else {
        let results = admin.delete_acls(&deleted).await;
        results.map(|results| results.into_iter().map(|result| result.map(drop)).collect())
    };
    match results {
        Ok(results) => results
            .into_iter()
            .map(|result| result.map_err(Into::into))
            .collect(),
        Err(error) => vec![Err(error.into()); batch.len()],
    }
}

async fn send(admin: &Admin, request: &ChangeRequest, validates_only: bool) -> client::Result<()> {
    match request {
        ChangeRequest::AlterConfigs(resource, operations) => {
            admin
                .alter_configs(resource, operations, validates_only)
                .await
        }
        ChangeRequest::CreateTopic(topic) => {
            let results = admin
                .create_topics(std::slice::from_ref(topic), validates_only)
                .await?;
            results
                .into_iter()
                .try_for_each(|(_, result)| result.map(drop))
        }
        ChangeRequest::CreatePartitions(topic, total) => {
            admin.create_partitions(topic, *total, validates_only).await
        }
        ChangeRequest::AlterQuota(entity, limits) => {
            admin.alter_quota(entity, limits, validates_only).await
        }
        ChangeRequest::DeleteTopic(topic) if !validates_only => {
            let results = admin.delete_topics(std::slice::from_ref(topic)).await?;
            results.into_iter().try_for_each(|(_, result)| result)
        }
        // These have no validation, and `send_batch` sends the ACLs.
        ChangeRequest::DeleteTopic(_)
        | ChangeRequest::CreateAcl(_)
        | ChangeRequest::DeleteAcl(_) => Ok(()),
    }
}
