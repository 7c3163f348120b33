//! Tries each kind of request that tiered storage needs.

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use tokio::time::Instant;

use crate::call::RetryPolicy;
use crate::writer::OpenUpload;
use crate::{BucketClient, Error};

const CONTENTS: Bytes = Bytes::from_static(b"Raudal checks its access with this object.\n");

/// The outcome of one step of [`BucketClient::check`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketCheckStep {
    /// `write`, `multipart upload`, `abort upload`, `read range`, `list` or `delete`.
    pub name: &'static str,
    /// How long the step took.
    pub duration: Duration,
    /// `None` if the step succeeded.
    pub error: Option<Error>,
    /// If access was denied, the cloud's name for the permission that the step needs.
    pub missing_permission: Option<&'static str>,
}

impl BucketClient {
    /// Writes, reads, lists and deletes two small objects in a new folder below the prefix.
    ///
    /// Steps that depend on a failed one are left out. So are all steps after a timeout, and after a first write that
    /// failed for another reason than a permission.
    ///
    /// # Cancel safety
    /// The objects may remain.
    pub async fn check(&self, prefix: &str) -> Vec<BucketCheckStep> {
        let random = RandomState::new().hash_one(prefix);
        let folder = format!("{}/{random:016x}/", prefix.trim_end_matches('/'));
        let folder = folder.trim_start_matches('/');
        let names = ["single", "multipart"].map(|name| format!("{folder}{name}"));
        let [single, multipart] = &names;
        let needs = self.backend().permissions;
        let mut report = CheckReport(Vec::new());

        let write = Box::pin(self.put(single, CONTENTS));
        let is_written = report.run("write", needs.write, write).await;
        if !is_written && report.0[0].missing_permission.is_none() {
            return report.0;
        }
        if is_written {
            let upload = Box::pin(self.check_multipart(multipart));
            if report
                .run("multipart upload", needs.multipart, upload)
                .await
            {
                let abort = async {
                    OpenUpload::begin(self, multipart, RetryPolicy::Brief)
                        .await?
                        .abort()
                        .await
                };
                report
                    .run("abort upload", needs.abort, Box::pin(abort))
                    .await;
            }
            let read = Box::pin(self.check_range(single));
            report.run("read range", needs.read, read).await;
        }
        let list = Box::pin(self.check_listing(folder, is_written.then_some(single)));
        report.run("list", needs.list, list).await;
        if is_written {
            let delete = Box::pin(self.delete(&names));
            report.run("delete", needs.delete, delete).await;
        }
        report.0
    }

    async fn check_multipart(&self, name: &str) -> Result<(), Error> {
        let mut upload = OpenUpload::begin(self, name, RetryPolicy::Brief).await?;
        upload.put_part(CONTENTS.into()).await?;
        upload.complete().await
    }

    async fn check_range(&self, name: &str) -> Result<(), Error> {
        if self.get_range(name, 7..13).await? != CONTENTS.slice(7..13) {
            return Err(Error::Corrupt(format!(
                "{name} differs from what was written"
            )));
        }
        Ok(())
    }

    async fn check_listing(&self, folder: &str, expected: Option<&str>) -> Result<(), Error> {
        let objects = self.list(folder).await?;
        match expected {
            Some(name) if objects.iter().all(|object| object.name != name) => Err(Error::Other(
                format!("{name} was written, but is not listed"),
            )),
            _ => Ok(()),
        }
    }
}

struct CheckReport(Vec<BucketCheckStep>);

impl CheckReport {
    /// Runs a step unless the previous one has timed out, and returns whether it succeeded.
    async fn run(
        &mut self,
        name: &'static str,
        permission: &'static str,
        step: BoxFuture<'_, Result<(), Error>>,
    ) -> bool {
        if let Some(Error::Timeout(_)) = self.0.last().and_then(|last| last.error.as_ref()) {
            return false;
        }
        let start = Instant::now();
        let error = step.await.err();
        let is_denied = matches!(error, Some(Error::PermissionDenied(_)));
        let has_succeeded = error.is_none();
        self.0.push(BucketCheckStep {
            name,
            duration: start.elapsed(),
            error,
            missing_permission: is_denied.then_some(permission),
        });
        has_succeeded
    }
}
