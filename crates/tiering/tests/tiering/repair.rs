//! The decisions of `log_repair`.

use metadata::{TieredState, TieringMode};
use tiering::LogRepair::{Download, EndTransactions, StartAtTieredEnd};
use tiering::{ElectedLog, log_repair};
use types::LeaderEpoch;

#[test]
fn log_repair_lets_the_bucket_win() {
    use TieringMode::{Copied, Tiered};
    for (mode, end_offset, border, open_transaction, expected) in [
        (Tiered, 20, Some((19, 3)), None, None),
        (Tiered, 25, None, Some(20), None),
        (Tiered, 25, None, Some(19), Some(EndTransactions)),
        (Tiered, 19, None, Some(5), Some(StartAtTieredEnd)),
        (Tiered, 25, Some((19, 2)), None, Some(StartAtTieredEnd)),
        (Tiered, 25, Some((19, 4)), None, Some(StartAtTieredEnd)),
        (Tiered, 25, None, Some(9), Some(EndTransactions)),
        (Copied, 25, None, Some(10), Some(EndTransactions)),
        (Copied, 25, None, Some(9), None),
        (Copied, 19, None, None, Some(Download)),
        (Copied, 25, Some((22, 2)), None, Some(Download)),
        (Copied, 25, Some((22, 4)), None, None),
    ] {
        let state = TieredState {
            mode,
            start_offset: 10,
            end_offset: 20,
            last_epoch: LeaderEpoch(3),
            ..TieredState::default()
        };
        let border_batch = border.map(|(offset, epoch)| (offset, LeaderEpoch(epoch)));
        let log = ElectedLog {
            end_offset,
            border_batch,
            open_transaction,
        };
        assert_eq!(log_repair(&state, &log), expected, "{mode:?}, {log:?}");
    }
}
