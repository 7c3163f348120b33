//! `kcli cluster replace --method kubectl`: deletes a node's volume claim and pod. Unlike the other methods, this one
//! destroys data, so it refuses where they only warn.

use clap::Args;
use inspect::reasons;
use types::ErrorCode;

use super::is_heard;
use super::sole_replicas::only_there;
use crate::cmd::cluster::members::{ClusterMember, costs, decides_without};
use crate::cmd::cluster::recovery::NodeRecoveryWaiter;
use crate::cmd::quorum::remove_voter;
use crate::failure::{CommandFailure, Result};
use crate::machines::kubernetes::NodePod;
use crate::output::note;

const DATA_LOSS_HINT: &str = "to delete the volume anyway, add --accept-data-loss";

/// The options that permit the deletion of a volume.
#[derive(Debug, Args)]
pub(super) struct VolumeDeletionArgs {
    /// Delete the volume even though the node is healthy, for example to move it off a local disk (kubectl)
    #[arg(long)]
    pub(super) while_running: bool,
    /// Delete the volume even if it has the only in-sync replica of a partition (kubectl)
    #[arg(long)]
    pub(super) accept_data_loss: bool,
}

/// The deletion of one node's volumes.
#[derive(Debug)]
pub(super) struct VolumeDeletion<'a> {
    pub(super) waiter: NodeRecoveryWaiter<'a>,
    pub(super) member: &'a ClusterMember,
    pub(super) pod: &'a NodePod,
    pub(super) args: &'a VolumeDeletionArgs,
    /// Whether the user asked to replace one disk, and not the node.
    pub(super) is_one_disk: bool,
}

impl VolumeDeletion<'_> {
    /// Checks and asks, deletes, and returns when the pod has new claims. With `--dry-run`, only checks.
    pub(super) async fn run(&self) -> Result {
        let (id, pod, context) = (self.member.id, self.pod, self.waiter.context);
        let claims = pod.claims();
        if self.is_one_disk && claims.len() > 1 {
            return Err(CommandFailure::usage(format!(
                "{pod} has several volume claims: {}",
                claims.join(", ")
            ))
            .hint(format!(
                "`kcli cluster replace node {id}` deletes all of them"
            )));
        }
        if claims.is_empty() {
            return Err(CommandFailure::failed(format!(
                "{pod} has no claim from a volumeClaimTemplate"
            )));
        }
        pod.check_delete_with_claims().await?;
        self.check_cluster().await?;
        for cost in costs(
            &self.waiter.snapshot().await?,
            std::slice::from_ref(self.member),
        ) {
            note(&format!("warning: {cost}"));
        }
        let objects = format!("{pod} and its volume claim {}", claims.join(", "));
        if context.is_dry_run {
            note(&format!("would delete {objects}"));
            return Ok(());
        }
        if !context.is_confirmed {
            context
                .confirm(&format!("delete {objects}, with all data of node {id}"))
                .await?;
            // The cluster may have changed while the prompt was open.
            self.check_cluster().await?;
        }
        let deleted = pod.delete_with_claims().await?;
        self.waiter
            .tell(id, &format!("deleted {objects}; waiting for the new pod"));
        if !self.args.while_running {
            context.remark(
                "note: a pod on a lost machine remains until you delete that Kubernetes node",
            );
        }
        pod.wait_for_new_claims(&deleted, self.waiter.max_wait)
            .await
    }

    /// Checks that the other nodes have the metadata and all records.
    async fn check_cluster(&self) -> Result {
        let (id, admin, context) = (self.member.id, self.waiter.admin, self.waiter.context);
        if self.member.is_voter {
            remove_voter::wait_for_majority(admin, id, context).await?;
        }
        let snapshot = self.waiter.snapshot().await?;
        if !matches!(&snapshot.quorum, Some(Ok(quorum)) if quorum.leader_id >= 0)
            || !decides_without(&snapshot, id)
        {
            return Err(refusal(&format!(
                "the controller quorum has no majority without node {id}"
            ))
            .hint("see `kcli quorum status`"));
        }
        let reasons = reasons::all(&snapshot, context.now_ms());
        let is_working = if self.member.is_broker {
            snapshot.up().contains(&id)
                && !snapshot.bad_dirs().iter().any(|(broker, ..)| *broker == id)
        } else {
            is_heard(admin, id, context).await?
        };
        if is_working {
            if !self.args.while_running {
                return Err(refusal(&format!("node {id} has come back in the meantime")));
            }
            if let Some(reason) = reasons.iter().find(|reason| !reason.is_about(id)) {
                return Err(refusal(&reason.message)
                    .hint("--while-running needs all other nodes to be healthy"));
            }
        }
        if self.args.accept_data_loss || !self.member.is_broker {
            return Ok(());
        }
        // Only an ACL for all topics matches the name `*`.
        let lookup = admin.client().topic("*").await;
        if lookup.is_err_and(|error| error.code() == Some(ErrorCode::TopicAuthorizationFailed)) {
            return Err(refusal(
                "checking the replicas needs the Describe permission on all topics",
            )
            .hint(DATA_LOSS_HINT));
        }
        let partitions = only_there(&snapshot, id);
        let Some(first) = partitions.first() else {
            return Ok(());
        };
        Err(refusal(&format!("no other node has an in-sync replica of {first} (partitions affected: {})", partitions.len()))
            .hint("if the node can still run, reassign these partitions or let their other replicas catch up")
            .hint(DATA_LOSS_HINT))
    }
}

fn refusal(reason: &str) -> CommandFailure {
    CommandFailure::failed(format!("nothing was deleted: {reason}"))
}
