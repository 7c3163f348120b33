//! Gives a pod empty volumes by deleting its volume claims.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::node_pod::{NodePod, POLL_INTERVAL};
use super::objects::{ClaimDescription, PodDescription};
use crate::failure::Result;

const CLAIM_KIND: &str = "persistentvolumeclaim";

impl NodePod {
    /// The volume claims that the `StatefulSet` has created for this pod.
    pub(crate) fn claims(&self) -> Vec<&str> {
        self.verified.template_claims()
    }

    /// Checks that both the claims and the pod may be deleted. A claim that is deleted alone would disappear at the
    /// pod's next restart.
    pub(crate) async fn check_delete_with_claims(&self) -> Result {
        self.scope.check_delete(&self.claims_and_pod()).await
    }

    /// Starts the deletion of the claims and the pod, and returns the pod's state before that. It is one call of
    /// kubectl, which Ctrl-C does not reach.
    pub(crate) async fn delete_with_claims(&self) -> Result<PodDescription> {
        let pod = self.describe().await?;
        let result = self.scope.delete(&self.claims_and_pod()).await;
        result.map_err(|failure| {
            failure.hint("the claim may already be marked for deletion; run the command again")
        })?;
        Ok(pod)
    }

    /// The claims go first, or the next pod would mount them again. Kubernetes keeps them until the pod has ended.
    fn claims_and_pod(&self) -> Vec<String> {
        let claims = self
            .claims()
            .into_iter()
            .map(|name| format!("{CLAIM_KIND}/{name}"));
        claims.chain([self.object()]).collect()
    }

    /// Waits until the `StatefulSet` has recreated the `deleted` pod and its claims.
    pub(crate) async fn wait_for_new_claims(
        &self,
        deleted: &PodDescription,
        timeout: Duration,
    ) -> Result {
        let start = Instant::now();
        loop {
            match self.poll_new_claims(deleted).await {
                Ok(true) => return Ok(()),
                last if start.elapsed() >= timeout => {
                    let failure = self.timed_out("has not been recreated", timeout);
                    return Err(failure.hint_if(last.err().map(|error| error.message)));
                }
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }

    async fn poll_new_claims(&self, deleted: &PodDescription) -> Result<bool> {
        if self.describe().await?.metadata.uid == deleted.metadata.uid {
            return Ok(false);
        }
        for name in self.claims() {
            match self
                .scope
                .get::<ClaimDescription>(&[CLAIM_KIND, name])
                .await?
            {
                Some(claim) if claim.metadata.deletion_timestamp.is_none() => {}
                Some(_) => return Ok(false),
                // The new pod was created while the old claim still existed. Older versions of Kubernetes create a
                // claim only together with a pod.
                None => return self.delete().await.map(|_| false),
            }
        }
        Ok(true)
    }
}
