//! Uploads an object of any size with bounded memory.

use std::{fmt, mem};

use bytes::Bytes;
use object_store::{MultipartUpload, ObjectStoreExt as _, PutPayload};
use parking_lot::Mutex;

use crate::call::RetryPolicy;
use crate::stats::BucketOperation;
use crate::{BucketClient, Error};

/// The exact size of each part but the last, because some stores require equal parts.
const PART_BYTES: usize = 16 << 20;

/// Writes one object: with one request up to 16 MiB, and otherwise as a multipart upload. It holds at most one part,
/// and does not copy it. The object becomes visible in [`finish`](Self::finish). Dropping the writer aborts the upload.
pub struct ObjectWriter {
    client: BucketClient,
    name: String,
    part: Vec<Bytes>,
    part_bytes: usize,
    upload: Option<OpenUpload>,
    /// Set while a part is sent, so it stays set if that fails or is cancelled.
    has_gap: bool,
}

impl BucketClient {
    /// Begins an object. Sends no request.
    #[must_use]
    pub fn writer(&self, name: &str) -> ObjectWriter {
        ObjectWriter {
            client: self.clone(),
            name: name.to_owned(),
            part: Vec::new(),
            part_bytes: 0,
            upload: None,
            has_gap: false,
        }
    }
}

impl ObjectWriter {
    /// Appends to the object, and uploads the parts that are full.
    ///
    /// # Cancel safety
    /// After a call that failed or was dropped, all further calls fail.
    pub async fn write(&mut self, mut contents: Bytes) -> Result<(), Error> {
        self.require_no_gap()?;
        while !contents.is_empty() {
            if self.part_bytes == PART_BYTES {
                self.has_gap = true;
                self.upload = Some(self.send_part().await?);
                self.has_gap = false;
            }
            let piece = contents.split_to(contents.len().min(PART_BYTES - self.part_bytes));
            self.part_bytes += piece.len();
            self.part.push(piece);
        }
        Ok(())
    }

    /// Completes the object. It is durable when the call succeeds.
    ///
    /// # Cancel safety
    /// The object is either complete or missing.
    pub async fn finish(mut self) -> Result<(), Error> {
        self.require_no_gap()?;
        if self.upload.is_some() {
            return self.send_part().await?.complete().await;
        }
        let payload = self.part.into_iter().collect();
        self.client.put_payload(&self.name, payload).await
    }

    async fn send_part(&mut self) -> Result<OpenUpload, Error> {
        let mut upload = match self.upload.take() {
            Some(upload) => upload,
            None => OpenUpload::begin(&self.client, &self.name, RetryPolicy::Persistent).await?,
        };
        self.part_bytes = 0;
        let payload = mem::take(&mut self.part).into_iter().collect();
        upload.put_part(payload).await?;
        Ok(upload)
    }

    fn require_no_gap(&self) -> Result<(), Error> {
        if self.has_gap {
            let reason = format!("cannot write {}: an earlier part is missing", self.name);
            return Err(Error::Other(reason));
        }
        Ok(())
    }
}

impl fmt::Debug for ObjectWriter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ObjectWriter({})", self.name)
    }
}

/// A multipart upload, which is aborted when it is dropped unfinished.
pub(crate) struct OpenUpload {
    client: BucketClient,
    name: String,
    /// Applies to the parts and to the completion.
    policy: RetryPolicy,
    /// `None` once it is completed or aborted. The mutex is never locked: it only makes the type `Sync`.
    parts: Mutex<Option<Box<dyn MultipartUpload>>>,
}

impl OpenUpload {
    pub(crate) async fn begin(
        client: &BucketClient,
        name: &str,
        policy: RetryPolicy,
    ) -> Result<Self, Error> {
        let (store, path) = client.locate(name)?;
        let is_folder = client.backend().folder.is_some();
        let runtime = client.runtime().clone();
        let request = async move {
            if !is_folder {
                return Ok(store.put_multipart(&path).await?);
            }
            // In this one call, `object_store` creates and syncs folders on the calling thread.
            let begin = move || runtime.block_on(store.put_multipart(&path));
            let begun = tokio::task::spawn_blocking(begin).await;
            Ok(begun.map_err(|error| Error::Other(error.to_string()))??)
        };
        let parts = client.call(BucketOperation::Put, name, request).await?;
        Ok(Self {
            client: client.clone(),
            name: name.to_owned(),
            policy,
            parts: Mutex::new(Some(parts)),
        })
    }

    pub(crate) async fn put_part(&mut self, payload: PutPayload) -> Result<(), Error> {
        let bytes = payload.content_length();
        let part = self.parts().put_part(payload);
        let request = async move { Ok(part.await?) };
        let client = &self.client;
        client
            .call_with(self.policy, BucketOperation::Put, &self.name, request)
            .await?;
        client.on_uploaded(bytes);
        Ok(())
    }

    pub(crate) async fn complete(mut self) -> Result<(), Error> {
        let (client, name, policy) = (self.client.clone(), self.name.clone(), self.policy);
        let request = async move {
            self.parts().complete().await?;
            *self.parts.get_mut() = None;
            Ok(())
        };
        client
            .call_with(policy, BucketOperation::Put, &name, request)
            .await
    }

    pub(crate) async fn abort(mut self) -> Result<(), Error> {
        let parts = self.parts.get_mut().take().expect("the upload is open");
        abort(&self.client, &self.name, parts).await
    }

    fn parts(&mut self) -> &mut Box<dyn MultipartUpload> {
        self.parts.get_mut().as_mut().expect("the upload is open")
    }
}

impl Drop for OpenUpload {
    fn drop(&mut self) {
        let Some(parts) = self.parts.get_mut().take() else {
            return;
        };
        let (client, name) = (self.client.clone(), mem::take(&mut self.name));
        // If the task fails or times out, the bucket's lifecycle rule removes the parts.
        self.client.runtime().spawn(async move {
            if let Err(error) = abort(&client, &name, parts).await {
                tracing::debug!(%error, "failed to abort a multipart upload");
            }
        });
    }
}

async fn abort(
    client: &BucketClient,
    name: &str,
    mut parts: Box<dyn MultipartUpload>,
) -> Result<(), Error> {
    let folder = client.backend().folder.clone();
    let (_, path) = client.locate(name)?;
    let request = async move {
        parts.abort().await?;
        if let Some(root) = folder {
            let remove = move || crate::folder::remove_empty_parents(&root, path.as_ref());
            let removed = tokio::task::spawn_blocking(remove).await;
            removed.map_err(|error| Error::Other(error.to_string()))?;
        }
        Ok(())
    };
    let subject = format!("the unfinished upload of {name}");
    client
        .call(BucketOperation::Delete, &subject, request)
        .await
}
