//! Safe shutdown: decides the requests of nodes that have been told to stop.

mod permits;
#[cfg(test)]
mod tests;

use std::time::Duration;

use rpc::{ShutdownRequest, ShutdownVerdict};
use types::NodeId;

use super::batch::DecisionBatch;
use super::decisions::heartbeat_refused;
use super::event::ControllerReplySender;
use super::task::ActiveTask;
use permits::ShutdownContext;

pub(super) use permits::ShutdownPermits;

impl ActiveTask {
    pub(super) fn on_shutdown_request(
        &mut self,
        batch: &mut DecisionBatch,
        request: ShutdownRequest,
        reply: ControllerReplySender<ShutdownVerdict>,
        now: Duration,
    ) {
        let file = &self.config.engine.settings.file;
        let voters = expected_voters(
            self.quorum.voters_in_sync(),
            self.quorum.members().iter().map(|member| member.node_id),
            file.get("controller.quorum.voters").unwrap_or_default(),
        );
        let image = batch.image();
        let context = ShutdownContext {
            image,
            voters: &voters,
            has_session: &|broker| self.engine.sessions.has_session(broker, now),
            heard_at: &|node| {
                if image.broker(node).is_some() {
                    self.engine.sessions.heard_at(node)
                } else {
                    now.checked_sub(self.quorum.silence_of(node)?)
                }
            },
            stalled: self.engine.demotions.detector.stalled_brokers(image, now),
            now,
        };
        match self.engine.shutdown_permits.decide(&context, request) {
            Ok(verdict) => {
                // A deposed controller does not know the permits that its successor has granted.
                batch.must_confirm();
                batch.answer_at_commit(reply, |_commit| Ok(verdict));
            }
            Err(error) => batch.refuse_at_commit(reply, heartbeat_refused(&error)),
        }
    }
}

/// While one of three voters is being replaced, the quorum has two. They have to wait until the third votes again, so
/// it is added as out of sync. It is known as a member that does not vote, or from `controller.quorum.voters`.
fn expected_voters(
    mut voters: Vec<(NodeId, bool)>,
    members: impl IntoIterator<Item = NodeId>,
    configured: &str,
) -> Vec<(NodeId, bool)> {
    if let [(first, _), (second, _)] = voters[..] {
        let configured = configured
            .split(',')
            .filter_map(|voter| voter.split_once('@')?.0.trim().parse().ok());
        let mut known = members.into_iter().chain(configured.map(NodeId));
        let third = known.find(|id| ![first, second].contains(id));
        voters.extend(third.map(|id| (id, false)));
    }
    voters
}
