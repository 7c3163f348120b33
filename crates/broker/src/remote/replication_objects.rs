//! Writes the objects of replication through the bucket (ADR 37).

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use rpc::replication::{ObjectChecksum, ReplicationObject};
use tiering::names::replication_object_name;
use tokio::time::timeout;

use super::{RemoteDeps, RemoteLogManager, replication_sweep};
use crate::random::random;
use crate::replica::{ReplicationObjects, SealedObject};

/// Writes and sweeps until it is dropped.
pub(super) async fn run(state: &RemoteDeps, remote: &RemoteLogManager) {
    let Some(objects) = &state.replication.objects else {
        return;
    };
    let writer = ObjectUploader {
        state,
        remote,
        objects,
        has_written: AtomicBool::new(false),
    };
    let sweeps = replication_sweep::run(state, remote, objects, &writer.has_written);
    tokio::join!(writer.upload_all(), sweeps);
}

struct ObjectUploader<'a> {
    state: &'a RemoteDeps,
    remote: &'a RemoteLogManager,
    objects: &'a ReplicationObjects,
    /// Whether a write has begun since the last sweep.
    has_written: AtomicBool,
}

impl ObjectUploader<'_> {
    async fn upload_all(&self) {
        let mut uploads = FuturesUnordered::new();
        loop {
            tokio::select! {
                sealed = self.objects.next_sealed() => uploads.push(self.upload(sealed)),
                Some(()) = uploads.next() => {}
            }
        }
    }

    async fn upload(&self, sealed: SealedObject) {
        if !self.objects.may_upload() {
            return sealed.release(None);
        }
        let written = timeout(
            self.objects.config.timeout,
            self.write(sealed.contents.clone()),
        )
        .await;
        let written = written.unwrap_or_else(|_elapsed| {
            Err("an object was not written within raudal.remote.replication.timeout.ms".to_owned())
        });
        sealed.release(
            written
                .inspect_err(|error| self.objects.on_write_failure(error))
                .ok(),
        );
    }

    async fn write(&self, contents: Bytes) -> Result<ReplicationObject, String> {
        let object = ReplicationObject {
            generation: self.remote.owned_generation(self.state).await?,
            id: random(),
            bytes: u32::try_from(contents.len()).map_err(|error| error.to_string())?,
            checksum: ObjectChecksum::of(&contents).value(),
        };
        let name = replication_object_name(
            self.state.core.cluster_id(),
            object.generation,
            self.state.core.node_id(),
            object.id,
        );
        self.has_written.store(true, Relaxed);
        let written = self.remote.bucket.put_unverified(&name, contents).await;
        written.map(|()| object).map_err(|error| error.to_string())
    }
}
