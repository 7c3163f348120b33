//! The background task of a share consumer: sends heartbeats, and refreshes metadata on request.
//!
//! The refresh runs here because it holds a permit that finding the coordinator needs, too. In `poll` it would stop
//! the heartbeats whenever the application does not poll.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use protocol::Str;
use protocol::messages::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use types::ErrorCode;

use super::{PartitionId, ShareConfig};
use crate::backoff::JitteredBackoff;
use crate::group::random_member_id;
use crate::request::RequestTarget;
use crate::{Client, Error, Result};

const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
/// How long leaving may take. The coordinator removes a silent member after the session timeout anyway.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
/// The same if the coordinator has not been answering heartbeats.
const UNJOINED_LEAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// The group and the member, as every request names them.
#[derive(Debug, Clone)]
pub(super) struct MemberIdentity {
    pub(super) group_id: Str,
    pub(super) member_id: Str,
}

/// What the heartbeats have established.
#[derive(Debug, Default)]
pub(super) struct MembershipView {
    pub(super) assignment: Vec<PartitionId>,
    /// Whether the coordinator has answered the last heartbeat without an error.
    pub(super) is_joined: bool,
    /// The error that has ended the membership for good.
    pub(super) failure: Option<Error>,
}

/// The handle of the task. Dropping it stops the task.
#[derive(Debug)]
pub(super) struct Membership {
    pub(super) identity: MemberIdentity,
    /// Also marked as changed after each refresh of the metadata.
    pub(super) view: watch::Receiver<MembershipView>,
    refresh: Arc<Notify>,
    task: JoinHandle<()>,
}

impl Membership {
    pub(super) fn start(client: &Client, config: &ShareConfig, rack: &str) -> Self {
        let identity = MemberIdentity {
            group_id: Str::from(config.group_id.as_str()),
            member_id: Str::from(random_member_id()),
        };
        let topics = config.topics.iter().map(|name| Str::from(name.as_str()));
        // Every heartbeat has all fields, so a lost request or response needs no special handling.
        let request = ShareGroupHeartbeatRequest {
            rack_id: (!rack.is_empty()).then(|| Str::from(rack)),
            subscribed_topic_names: Some(topics.collect()),
            ..identity.heartbeat(JOIN_EPOCH)
        };
        let (sender, view) = watch::channel(MembershipView::default());
        let refresh = Arc::new(Notify::new());
        let (client, topics, wanted) =
            (client.clone(), config.topics.clone(), Arc::clone(&refresh));
        let task = tokio::spawn(async move {
            let failure = tokio::select! {
                failure = send_heartbeats(&client, request, &sender) => failure,
                never = refresh_metadata(&client, &topics, &wanted, &sender) => match never {},
            };
            sender.send_replace(MembershipView {
                failure: Some(failure),
                ..MembershipView::default()
            });
        });
        Self {
            identity,
            view,
            refresh,
            task,
        }
    }

    /// Has the metadata of the subscribed topics refreshed soon.
    pub(super) fn request_refresh(&self) {
        self.refresh.notify_one();
    }

    /// Stops the heartbeats and leaves the group.
    pub(super) async fn leave(&mut self, client: &Client) {
        self.task.abort();
        // A heartbeat that followed the leave request would join the group again.
        let was_running = (&mut self.task).await.is_err();
        if was_running {
            let request = self.identity.heartbeat(LEAVE_EPOCH);
            let limit = if self.view.borrow().is_joined {
                LEAVE_TIMEOUT
            } else {
                UNJOINED_LEAVE_TIMEOUT
            };
            let left = timeout(limit, heartbeat(client, &request)).await;
            if !matches!(left, Ok(Ok(_))) {
                tracing::debug!(?left, "could not leave the share group");
            }
        }
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl MemberIdentity {
    fn heartbeat(&self, member_epoch: i32) -> ShareGroupHeartbeatRequest {
        ShareGroupHeartbeatRequest {
            group_id: self.group_id.clone(),
            member_id: self.member_id.clone(),
            member_epoch,
            ..ShareGroupHeartbeatRequest::default()
        }
    }
}

/// Sends heartbeats until one fails in a way that a retry cannot help, and returns that error.
async fn send_heartbeats(
    client: &Client,
    mut request: ShareGroupHeartbeatRequest,
    view: &watch::Sender<MembershipView>,
) -> Error {
    let first_pause = client.config().retry_backoff;
    let mut backoff = JitteredBackoff::new(first_pause, Duration::from_secs(60));
    loop {
        let pause = match heartbeat(client, &request).await {
            Ok(response) => {
                request.member_epoch = response.member_epoch;
                let interval = u64::try_from(response.heartbeat_interval_ms).unwrap_or(0);
                let interval = Duration::from_millis(interval).max(first_pause);
                view.send_modify(|view| view.update(&response));
                // The first assignment follows as soon as the coordinator has initialized the share partitions.
                if view.borrow().assignment.is_empty() {
                    backoff.next_pause().min(interval)
                } else {
                    backoff.reset();
                    interval
                }
            }
            Err(error) if is_fenced(&error, request.member_epoch) => {
                request.member_epoch = JOIN_EPOCH;
                view.send_replace(MembershipView::default());
                first_pause
            }
            // Leaders serve the member without its coordinator, so the assignment is kept.
            Err(Error::TimedOut { .. }) => {
                view.send_modify(|view| view.is_joined = false);
                first_pause
            }
            Err(error) => return error,
        };
        sleep(pause).await;
    }
}

/// Whether the coordinator no longer knows the member in this epoch, which must then join again.
fn is_fenced(error: &Error, member_epoch: i32) -> bool {
    use ErrorCode::{FencedMemberEpoch, GroupIdNotFound, UnknownMemberId};
    member_epoch != JOIN_EPOCH
        && matches!(
            error.code(),
            Some(FencedMemberEpoch | UnknownMemberId | GroupIdNotFound)
        )
}

impl MembershipView {
    fn update(&mut self, response: &ShareGroupHeartbeatResponse) {
        self.is_joined = true;
        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter();
            self.assignment = topics
                .flat_map(|topic| {
                    topic
                        .partitions
                        .iter()
                        .map(|index| (topic.topic_id, *index))
                })
                .collect();
        }
    }
}

async fn heartbeat(
    client: &Client,
    request: &ShareGroupHeartbeatRequest,
) -> Result<ShareGroupHeartbeatResponse> {
    let group = &*request.group_id;
    let check = |response: &ShareGroupHeartbeatResponse| {
        let what = || format!("heartbeat of share group {group}");
        Error::check(response.error_code, response.error_message.as_deref(), what)
    };
    let target = RequestTarget::Coordinator(group);
    let (_, response) = client.request(target, |_| request.clone(), check).await?;
    check(&response)?;
    Ok(response)
}

async fn refresh_metadata(
    client: &Client,
    topics: &[String],
    wanted: &Notify,
    view: &watch::Sender<MembershipView>,
) -> Infallible {
    let topics: Vec<_> = topics.iter().map(String::as_str).collect();
    loop {
        wanted.notified().await;
        client.rotate_metadata_source();
        if let Err(error) = client.refresh(&topics, false).await {
            tracing::debug!(%error, "could not refresh the metadata of a share consumer");
        }
        view.send_modify(|_| {});
        sleep(client.config().retry_backoff).await;
    }
}
