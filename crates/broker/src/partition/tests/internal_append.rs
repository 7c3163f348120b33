//! What the broker writes itself, and who looks on.

use parking_lot::Mutex;

use super::*;
use crate::partition::{AppendPrecheckError, HighWatermarkListener, PartitionAppendError};

/// Remembers what it was told.
#[derive(Debug, Default)]
struct Diary(Mutex<Vec<Option<Offset>>>);

impl Diary {
    fn read(&self) -> Vec<Option<Offset>> {
        std::mem::take(&mut *self.0.lock())
    }
}

impl HighWatermarkListener for Diary {
    fn on_high_watermark(&self, high_watermark: Offset) {
        self.0.lock().push(Some(high_watermark));
    }

    fn on_resigned(&self) {
        self.0.lock().push(None);
    }
}

fn own_batch() -> protocol::records::Batch {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(NOW_MS, Some(b"k"), None, &[]).expect("fits");
    builder.build().expect("built")
}

#[test]
fn an_observer_hears_of_every_high_watermark_until_somebody_else_leads() {
    let mut oracle = Oracle::new();
    let diary = Arc::new(Diary::default());
    let partition = &oracle.partition;
    let listening = partition.listen(LeaderEpoch(0), Arc::clone(&diary) as _);
    assert_eq!(listening.expect("leads").log_end_offset, 0);
    partition
        .listen(LeaderEpoch(1), Arc::clone(&diary) as _)
        .expect_err("another epoch");

    let appended = partition.append_own(own_batch(), LeaderEpoch(0));
    assert_eq!(appended.expect("appended").end_offset, 1);
    assert_eq!(diary.read(), [], "the followers have not written it");
    for follower in [2, 3] {
        let acked = partition.on_follower_ack(NodeId(follower), LeaderEpoch(0), 1);
        acked.expect("counts");
    }
    assert_eq!(diary.read(), [Some(1)]);
    oracle.elect();
    assert_eq!(diary.read(), [Some(1)], "the same leader in another epoch");
    oracle.produce(10);
    for follower in [2, 3] {
        let acked = oracle
            .partition
            .on_follower_ack(NodeId(follower), LeaderEpoch(1), 2);
        acked.expect("counts");
    }
    assert_eq!(diary.read(), [Some(2)]);
    oracle.partition.retire();
    assert_eq!(diary.read(), [None]);
}

#[test]
fn own_batches_are_of_one_leadership_and_for_enough_replicas() {
    let mut oracle = Oracle::new();
    oracle.elect();
    let partition = &oracle.partition;
    assert_eq!(partition.elected_epoch(), Some(LeaderEpoch(0)));
    let failure = partition.append_own(own_batch(), LeaderEpoch(1));
    assert!(matches!(failure, Err(PartitionAppendError::NotLeader)));
    assert_eq!(
        partition.check_append(LeaderEpoch(1)),
        Err(AppendPrecheckError::NotLeader)
    );
    assert_eq!(partition.check_append(LeaderEpoch(0)), Ok(()));
    partition.set_min_isr(4);
    assert_eq!(
        partition.check_append(LeaderEpoch(0)),
        Err(AppendPrecheckError::TooFewInSync)
    );
    let failure = partition.append_own(own_batch(), LeaderEpoch(0));
    assert!(matches!(failure, Err(PartitionAppendError::TooFewInSync)));
    partition.retire();
    assert_eq!(partition.elected_epoch(), None);
    assert_eq!(
        partition.check_append(LeaderEpoch(0)),
        Err(AppendPrecheckError::NotLeader)
    );
}
