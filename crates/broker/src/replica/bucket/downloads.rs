//! Reads and verifies the objects that the frames of one stream refer to.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesOrdered;
use rpc::replication::{LeaderFrame, ObjectChecksum, ReplicationObject, fill_from_object};
use tiering::names::replication_object_name;
use tokio::time::timeout;
use types::NodeId;

use super::objects::BudgetedBuffer;
use crate::replica::ReplicationState;

/// Further frames stay in the stream's window.
const WAITING_FRAMES_MAX: usize = 64;

/// Why a follower ends a stream of the bucket lane. The leader then sends the records directly.
#[derive(Debug, thiserror::Error)]
pub(in crate::replica) enum DownloadError {
    #[error("this broker has no raudal.remote.url")]
    NoBucket,
    #[error(transparent)]
    Bucket(#[from] bucket::Error),
    #[error("{0} was not read within raudal.remote.replication.timeout.ms")]
    Timeout(String),
    #[error("{0} does not have the checksum that its leader has sent")]
    Checksum(String),
}

/// The frames with appends that wait for an object, their own or an earlier one. Downloads overlap.
#[derive(Default)]
pub(in crate::replica) struct ObjectDownloads {
    waiting: FuturesOrdered<BoxFuture<'static, Result<LeaderFrame, DownloadError>>>,
    /// Whether one of them carries its records itself, and so takes memory outside the budget.
    has_direct_frame: bool,
}

impl ObjectDownloads {
    pub(in crate::replica) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Whether the next frame may be taken off the stream.
    pub(in crate::replica) fn has_room(&self) -> bool {
        self.is_empty() || (!self.has_direct_frame && self.waiting.len() < WAITING_FRAMES_MAX)
    }

    /// Returns the frame if it can be applied now.
    pub(in crate::replica) fn intercept(
        &mut self,
        state: &Arc<ReplicationState>,
        leader: NodeId,
        mut frame: LeaderFrame,
    ) -> Option<LeaderFrame> {
        let Some(reference) = frame.reference.take() else {
            if self.is_empty() || frame.record_bytes() == 0 {
                return Some(frame);
            }
            self.has_direct_frame = true;
            self.waiting.push_back(Box::pin(ready(Ok(frame))));
            return None;
        };
        self.has_direct_frame = false;
        let state = Arc::clone(state);
        self.waiting.push_back(Box::pin(async move {
            let contents = download(&state, leader, reference.object).await?;
            fill_from_object(&mut frame.items, &reference.ranges, &contents);
            Ok(frame)
        }));
        None
    }

    /// The oldest frame with its records; `None` if none waits.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(in crate::replica) async fn next(&mut self) -> Option<Result<LeaderFrame, DownloadError>> {
        self.waiting.next().await
    }
}

async fn download(
    state: &ReplicationState,
    leader: NodeId,
    object: ReplicationObject,
) -> Result<Bytes, DownloadError> {
    let (bucket, objects) = (state.bucket.as_ref(), state.objects.as_ref());
    let (bucket, objects) = bucket.zip(objects).ok_or(DownloadError::NoBucket)?;
    let name = replication_object_name(
        state.core.cluster_id(),
        object.generation,
        leader,
        object.id,
    );
    let read = async {
        let memory = objects.reserve_download(object.bytes).await;
        let buffer = BudgetedBuffer {
            contents: Vec::with_capacity(object.bytes as usize),
            _memory: memory.ok_or(DownloadError::NoBucket)?,
        };
        // The copy and the checksum run on the bucket's threads.
        let (receiver, range) = ((buffer, ObjectChecksum::of(&[])), 0..object.bytes.into());
        let read = bucket.stream_range(&name, range, receiver, |(buffer, checksum), piece| {
            buffer.contents.extend_from_slice(&piece);
            checksum.extend(&piece);
        });
        Ok::<_, DownloadError>(read.await?)
    };
    match timeout(objects.config.timeout, read).await {
        Ok(Ok((buffer, checksum))) if checksum.value() == object.checksum => {
            Ok(Bytes::from_owner(buffer))
        }
        Ok(Ok(_)) => Err(DownloadError::Checksum(name)),
        Ok(Err(error)) => Err(error),
        Err(_elapsed) => Err(DownloadError::Timeout(name)),
    }
}
