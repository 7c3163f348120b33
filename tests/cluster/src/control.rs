//! The allowances for Apache Kafka in a control run. None applies to Raudal.

use std::collections::HashSet;

use lab::cluster::ServerSoftware;
use testlab::cluster::ClusterLayout;
use testlab::history::{HistoryEvent, HistoryEventKind, OperationPhase};

/// The same layout, in which Kafka resends transaction markers within the time limit of a scenario.
///
/// Its coordinator waits at least `request.timeout.ms`, by default 30 s, for a suspended leader to acknowledge a
/// marker, even after the election of another leader. The producer gets `CONCURRENT_TRANSACTIONS` until then.
pub(crate) fn with_marker_timeout(
    layout: ClusterLayout,
    software: ServerSoftware,
) -> ClusterLayout {
    match software {
        ServerSoftware::Raudal => layout,
        ServerSoftware::ApacheKafka => layout.with("request.timeout.ms", "8000"),
    }
}

/// The history to check, in which only Kafka's last response for a group and partition has to be up to date.
///
/// Without `RequireStable`, Kafka answers `OffsetFetch` from the state at the high watermark, which lags on a new
/// coordinator. A response is compared with the commits before its request, so the earlier requests are removed.
/// Their responses stay, and must still be offsets that a member has committed.
pub(crate) fn history_to_check(
    mut history: Vec<HistoryEvent>,
    software: ServerSoftware,
) -> Vec<HistoryEvent> {
    if software == ServerSoftware::ApacheKafka {
        let mut requested = HashSet::new();
        history.reverse();
        history.retain(|event| match &event.what {
            HistoryEventKind::Committed {
                phase: OperationPhase::Invoke,
                group,
                tp,
                ..
            } => requested.insert((group.to_string(), tp.to_string())),
            _ => true,
        });
        history.reverse();
    }
    history
}

#[cfg(test)]
mod tests {
    use testlab::check::{AnomalyKind, check};
    use testlab::history::HistoryRecorder;

    use super::*;

    /// Whether `CommitLost` is found if these offsets are fetched after commits of 5 and 10.
    fn is_commit_lost(software: ServerSoftware, fetched: [i64; 2]) -> bool {
        let recorder = HistoryRecorder::new();
        for offset in [5, 10] {
            for phase in [OperationPhase::Invoke, OperationPhase::Ok] {
                let (group, tp) = ("g".into(), "t-0".into());
                recorder.record(
                    1,
                    HistoryEventKind::Commit {
                        phase,
                        group,
                        tp,
                        offset,
                    },
                );
            }
        }
        for offset in fetched {
            for (phase, offset) in [
                (OperationPhase::Invoke, None),
                (OperationPhase::Ok, Some(offset)),
            ] {
                let (group, tp) = ("g".into(), "t-0".into());
                recorder.record(
                    2,
                    HistoryEventKind::Committed {
                        phase,
                        group,
                        tp,
                        offset,
                    },
                );
            }
        }
        check(&history_to_check(recorder.events(), software))
            .iter()
            .any(|finding| finding.anomaly == AnomalyKind::CommitLost)
    }

    #[test]
    fn only_kafka_may_return_an_older_offset_for_a_while() {
        assert!(!is_commit_lost(ServerSoftware::ApacheKafka, [5, 10]));
        assert!(is_commit_lost(ServerSoftware::Raudal, [5, 10]));
    }

    #[test]
    fn kafka_must_not_end_at_an_older_offset_or_invent_one() {
        assert!(is_commit_lost(ServerSoftware::ApacheKafka, [10, 5]));
        assert!(is_commit_lost(ServerSoftware::ApacheKafka, [7, 10]));
    }
}
