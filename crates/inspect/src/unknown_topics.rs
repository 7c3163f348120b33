//! Warns of topics whose logs are on the brokers' disks, although the metadata lack them, as after a restore from an older backup.

use crate::ClusterSnapshot;
use crate::reasons::HealthReason;

const REMEDY: &str = "restore a backup that has them, or export their records from the `-stray` directories with \
    `kcli debug dump-log --events`; to accept the loss, remove these directories";

/// One warning for each broker that has such logs. It is no failure, because a topic that was deleted while the broker
/// was down can look the same.
pub(crate) fn warnings(snapshot: &ClusterSnapshot) -> impl Iterator<Item = HealthReason> {
    snapshot.conditions.iter().filter_map(|(&id, condition)| {
        let usage = condition.stray_logs.as_ref()?;
        let named = usage.unknown_topics.join(", ");
        let others = (usage.unknown_topic_count).saturating_sub(usage.unknown_topics.len());
        let topics = match others {
            _ if named.is_empty() => return None,
            0 => named,
            _ => format!("{named} and {others} more"),
        };
        let message = format!("broker {id} has logs of topics that the metadata lack: {topics}");
        Some(HealthReason {
            remedy: Some(REMEDY.to_owned()),
            ..HealthReason::new("topicsUnknown", message).blames([id])
        })
    })
}
