//! Commits the translated offsets of the groups in the target.

use super::ledger::{self, MigrationLedger};
use super::snapshot::SourceSnapshot;
use crate::board::Board;
use crate::formats::Checkpoint;
use crate::groups::{self, Existing, Group, Translator};
use crate::{Error, Pair, Result};

/// Returns a warning for each group that keeps a later offset. That is the case if the group has committed the offset in the
/// target itself; one that an earlier cut-over has committed is replaced, because the source may have been reset since.
pub(super) async fn commit_all(
    (pair, board): (&Pair, &Board),
    translator: &mut Translator,
    snapshot: &SourceSnapshot,
    groups: &[Group],
) -> Result<Vec<String>> {
    let ledger = MigrationLedger::read(pair).await?;
    let (mut entries, mut warnings) = (Vec::new(), Vec::new());
    let committing = async {
        for group in groups {
            let name = &group.name;
            let checkpoints = translator.checkpoints(pair, board, group).await?;
            let existing = group.offsets.keys().filter(|partition| {
                let found = snapshot
                    .ends
                    .binary_search_by(|(known, _)| known.cmp(partition));
                found.is_ok()
            });
            if checkpoints.len() < existing.count() {
                let message =
                    format!("a topic of group {name} has just changed; run the cut-over again");
                return Err(Error::State(message));
            }
            let committed = groups::committed(&pair.target, name).await?;
            let had = |checkpoint: &Checkpoint| Some(committed.get(&checkpoint.partition)?.offset);
            let recorded = |checkpoint: &Checkpoint| {
                let place = (name.clone(), checkpoint.partition.clone());
                ledger.committed.get(&place).copied()
            };
            let (of_cut_over, of_group): (Vec<_>, Vec<_>) =
                checkpoints.into_iter().partition(|checkpoint| {
                    had(checkpoint).is_none() || had(checkpoint) == recorded(checkpoint)
                });
            let mut kept = Vec::new();
            for (some, existing) in [
                (of_cut_over, Existing::Replaced),
                (of_group, Existing::KeptIfLater),
            ] {
                let offsets = groups::commit(&pair.target, &some, existing, false).await?;
                for (checkpoint, offset) in some.iter().zip(offsets) {
                    let (partition, translated) =
                        (&checkpoint.partition, checkpoint.offsets.downstream);
                    if existing == Existing::KeptIfLater && had(checkpoint) == Some(offset) {
                        let is_later = offset > translated;
                        kept.extend(
                            is_later.then(|| {
                                format!("{offset} instead of {translated} in {partition}")
                            }),
                        );
                    } else if recorded(checkpoint) != Some(offset) {
                        entries.push(ledger::committed(name, partition, offset));
                    }
                }
            }
            if !kept.is_empty() {
                let list = kept.join(", ");
                warnings.push(format!("group {name} keeps the later offsets that it has committed in the target: {list}"));
            }
        }
        Ok(())
    };
    let outcome = Box::pin(committing).await;
    ledger::write(pair, entries).await?;
    outcome.map(|()| warnings)
}
