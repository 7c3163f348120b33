//! Decides when a leader may switch tiering off. Without the bucket, followers adopt their leader's start offset, so all
//! replicas must start at the same one.

use std::ops::Range;
use std::sync::Arc;

use metadata::{TieredState, TieringMode};
use types::{NodeId, Offset};

use super::archive::{ArchiveError, ArchiveTurn};

/// Why tiering stays on although the topic's configuration disables it.
#[derive(Clone, Debug)]
pub(super) enum SwitchOffDelay {
    /// Replicas are downloading the records that are only in the bucket.
    Download,
    /// This broker does not replicate the partition now, so its start offset is unknown.
    AbsentReplica(NodeId),
    /// The start offsets of the replicas, which will not become equal by themselves.
    StartsDiffer(String),
    /// The leader's segments with these uploaded offsets are missing or damaged. Followers are repaired from the leader.
    Damage(Range<Offset>),
}

impl ArchiveTurn<'_> {
    /// `own` is the leader's local start offset.
    pub(super) async fn switch_off_delay(
        self,
        pointer: Option<&TieredState>,
        own: Offset,
    ) -> Result<Option<SwitchOffDelay>, ArchiveError> {
        let settings = self.led.partition.settings();
        let Some(pointer) = pointer.filter(|pointer| {
            settings.tiering_mode == Some(TieringMode::Disabled)
                && pointer.mode == TieringMode::Tiered
                && !pointer.is_empty()
        }) else {
            return Ok(None);
        };
        let downloads = settings.downloads_before_disabling();
        let is_downloading = downloads && own > pointer.start_offset;
        if !is_downloading && self.reopen_outdated_sessions(own) {
            return Ok(Some(SwitchOffDelay::Download));
        }
        let others = self.on_disk(move |partition| partition.followers_not_starting_at(own));
        let others = others.await?;
        if let Some((id, _)) = others.iter().find(|(_, start)| start.is_none()) {
            return Ok(Some(SwitchOffDelay::AbsentReplica(*id)));
        }
        if is_downloading || (downloads && !others.is_empty()) {
            return Ok(Some(SwitchOffDelay::Download));
        }
        if !others.is_empty() {
            let starts = [(self.state.core.node_id(), Some(own))]
                .into_iter()
                .chain(others);
            let named = starts.filter_map(|(id, start)| Some(format!("broker {id}: {}", start?)));
            let named = named.collect::<Vec<_>>().join(", ");
            return Ok(Some(SwitchOffDelay::StartsDiffer(named)));
        }
        if downloads {
            let missing = self.on_disk(|partition| partition.log().lock().integrity().missing);
            let is_uploaded = |lost: &Range<Offset>| {
                lost.start < pointer.end_offset && pointer.start_offset < lost.end
            };
            if let Some(lost) = missing
                .await?
                .as_slice()
                .iter()
                .find(|lost| is_uploaded(lost))
            {
                return Ok(Some(SwitchOffDelay::Damage(lost.clone())));
            }
            // With its former start offset, a restart would delete the downloaded segments.
            let log_dirs = Arc::clone(&self.state.core.log_dirs);
            self.on_disk(move |partition| {
                log_dirs.checkpoint_log_starts(std::slice::from_ref(partition.topic_partition()))
            })
            .await??;
        }
        Ok(None)
    }

    /// After the switch-off, a late message with the start offset from before a download would make a follower delete
    /// what it has downloaded. A follower that has reported in a new session rejects it. Returns whether there were any.
    fn reopen_outdated_sessions(self, own: Offset) -> bool {
        let (partition, peers) = (&self.led.partition, &self.state.replication.followers);
        let closed = partition.close_sessions_starting_after(own);
        for connection in &closed {
            peers
                .lane(connection.follower, connection.lane)
                .touch(Arc::clone(partition));
        }
        !closed.is_empty()
    }
}
