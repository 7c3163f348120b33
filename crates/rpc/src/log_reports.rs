//! A broker reports its logs of partitions that lack a complete replica to the controller: see [`metadata::recovery`].

use metadata::derive::ReplicaLoss;
use metadata::recovery::{LogDamage, LogPosition, LogReport, RecoveryState, ReportedLog};
use types::{BrokerEpoch, LeaderEpoch, NodeId, PartitionIndex, TopicId, Uuid};

use crate::error::{InvalidRequest, invalid};
use crate::proto::control::v1 as wire;
use crate::proto::control::v1::found_log::Damage as WireDamage;
use crate::proto::control::v1::recovery_state::Loss as WireLoss;
use crate::wire_uuid::uuid_to_wire;

/// The largest number of partitions in one request.
pub const LOGS_MAX: usize = 10_000;

/// One request of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerLogReport {
    /// The broker's recovery state. Its directories are not sent.
    pub state: RecoveryState,
    /// Up to [`LOGS_MAX`] partitions.
    pub logs: Vec<((TopicId, PartitionIndex), LogReport)>,
}

pub(crate) fn request_to_wire(
    broker: NodeId,
    epoch: BrokerEpoch,
    report: &BrokerLogReport,
) -> wire::TellLogsRequest {
    let loss = match report.state.loss {
        None => WireLoss::None,
        Some(ReplicaLoss::Unflushed) => WireLoss::Unflushed,
        Some(ReplicaLoss::Everything) => WireLoss::Everything,
    };
    let brokers = report.state.brokers.iter().flatten();
    wire::TellLogsRequest {
        broker_id: broker.0,
        broker_epoch: epoch.0,
        logs: report.logs.iter().map(log_to_wire).collect(),
        state: Some(wire::RecoveryState {
            brokers: brokers.map(|id| id.0).collect(),
            loss: loss.into(),
        }),
    }
}

fn log_to_wire(
    ((topic_id, index), report): &((TopicId, PartitionIndex), LogReport),
) -> wire::FoundLog {
    let (log, damage) = match &report.log {
        ReportedLog::Intact(position) => (position, WireDamage::Unspecified),
        ReportedLog::Damaged(damage) if damage.is_end_known => (&damage.position, WireDamage::Gaps),
        ReportedLog::Damaged(damage) => (&damage.position, WireDamage::Unopened),
        ReportedLog::Unknown => (&LogPosition::default(), WireDamage::Unspecified),
    };
    let epoch = |&(epoch, start_offset): &(LeaderEpoch, _)| wire::found_log::Epoch {
        epoch: epoch.0,
        start_offset,
    };
    wire::FoundLog {
        topic_id: uuid_to_wire(topic_id.0),
        partition: *index,
        unreadable: report.log.intact().is_none(),
        last_epoch: LeaderEpoch::NONE.0,
        log_end_offset: log.end,
        log_start_offset: log.start,
        high_watermark: log.high_watermark,
        epochs: log.epochs.iter().map(epoch).collect(),
        durable: report.is_durable,
        damage: damage.into(),
    }
}

pub(crate) fn request_from_wire(
    request: &wire::TellLogsRequest,
) -> Result<(NodeId, BrokerEpoch, BrokerLogReport), InvalidRequest> {
    if request.logs.len() > LOGS_MAX {
        return Err(invalid("the number of logs"));
    }
    let mut state = RecoveryState::default();
    if let Some(sent) = &request.state {
        let brokers = sent.brokers.iter().copied().map(NodeId);
        state.brokers = (!sent.brokers.is_empty()).then(|| brokers.collect());
        state.loss = match sent.loss() {
            WireLoss::None => None,
            WireLoss::Unflushed => Some(ReplicaLoss::Unflushed),
            WireLoss::Everything | WireLoss::Unspecified => Some(ReplicaLoss::Everything),
        };
    }
    let logs = request.logs.iter().map(log_from_wire);
    let logs = logs.collect::<Result<_, _>>()?;
    Ok((
        NodeId(request.broker_id),
        BrokerEpoch(request.broker_epoch),
        BrokerLogReport { state, logs },
    ))
}

fn log_from_wire(
    log: &wire::FoundLog,
) -> Result<((TopicId, PartitionIndex), LogReport), InvalidRequest> {
    let topic_id = <[u8; 16]>::try_from(&*log.topic_id).map_err(|_length| invalid("topic id"))?;
    let epochs = log.epochs.iter();
    let epochs: Vec<_> = epochs
        .map(|entry| (LeaderEpoch(entry.epoch), entry.start_offset))
        .collect();
    let is_ordered = epochs.is_sorted_by(|a, b| a.0 < b.0 && a.1 < b.1);
    if !(0..=log.log_end_offset).contains(&log.log_start_offset)
        || !is_ordered
        || epochs.len() > LogPosition::EPOCHS_MAX
    {
        return Err(invalid("the offsets or epochs of a log"));
    }
    let position = LogPosition {
        start: log.log_start_offset,
        end: log.log_end_offset,
        high_watermark: log.high_watermark,
        epochs,
    };
    let reported = match log.damage() {
        WireDamage::Unspecified if log.unreadable => ReportedLog::Unknown,
        WireDamage::Unspecified => ReportedLog::Intact(position),
        damage => ReportedLog::Damaged(LogDamage {
            position,
            is_end_known: damage == WireDamage::Gaps,
        }),
    };
    let report = LogReport {
        log: reported,
        is_durable: log.durable,
    };
    Ok(((TopicId(Uuid::from_bytes(topic_id)), log.partition), report))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report() -> BrokerLogReport {
        let epochs = [(LeaderEpoch(2), 3), (LeaderEpoch(4), 9)];
        let damaged = |is_end_known| {
            ReportedLog::Damaged(LogDamage {
                position: LogPosition::new(3, 17, 5, &epochs),
                is_end_known,
            })
        };
        let logs = [
            ReportedLog::Intact(LogPosition::new(3, 17, 5, &epochs)),
            ReportedLog::Intact(LogPosition::default()),
            ReportedLog::Unknown,
            damaged(true),
            damaged(false),
        ];
        let entry = |(index, log)| {
            let is_durable = index == 0;
            ((TopicId(Uuid::ONE), index), LogReport { log, is_durable })
        };
        BrokerLogReport {
            state: RecoveryState {
                brokers: Some([NodeId(2), NodeId(7)].into()),
                loss: Some(ReplicaLoss::Unflushed),
                ..RecoveryState::default()
            },
            logs: (0..).zip(logs).map(entry).collect(),
        }
    }

    #[test]
    fn a_report_survives_the_wire_and_an_invalid_one_is_refused() {
        let wire = request_to_wire(NodeId(2), BrokerEpoch(4), &report());
        let read = request_from_wire(&wire);
        assert_eq!(read, Ok((NodeId(2), BrokerEpoch(4), report())));
        let damages: [fn(&mut wire::FoundLog); 3] = [
            |log| log.log_end_offset = -1,
            |log| log.epochs.reverse(),
            |log| log.topic_id = vec![1; 15].into(),
        ];
        for damage in damages {
            let mut wire = wire.clone();
            damage(&mut wire.logs[0]);
            assert!(request_from_wire(&wire).is_err());
        }
    }
}
