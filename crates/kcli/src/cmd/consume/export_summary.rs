//! Says what transactions mean for an export with `-o jsonl`.

use client::IsolationLevel;
use client::consumer::SkippedAborts;

/// The remark after an export that has reached the end; `None` if no transaction was aborted or is open.
/// `unstable_count` is the number of offsets between the last stable offsets and the high watermarks.
pub(super) fn remark(
    isolation_level: IsolationLevel,
    skipped: SkippedAborts,
    unstable_count: i64,
) -> Option<String> {
    let (records, markers) = (skipped.record_count, skipped.marker_count);
    if isolation_level == IsolationLevel::ReadCommitted {
        return (records > 0 || unstable_count > 0).then(|| {
            format!(
                "records left out: {records} of aborted transactions, and up to {unstable_count} in or after open \
                 transactions"
            )
        });
    }
    (markers > 0 || unstable_count > 0).then(|| {
        "warning: the output includes aborted or open transactions; to leave them out, add --isolation-level \
         read_committed"
            .to_owned()
    })
}
