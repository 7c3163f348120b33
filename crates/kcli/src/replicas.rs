//! The fields that tell of a partition, the same in every command.

use inspect::PartitionHealth;

use crate::output::{ColorTone, FieldValue, TableCell, fact};

/// The field for a partition's state.
pub(crate) fn state(state: PartitionHealth) -> FieldValue {
    let (word, tone) = match state {
        PartitionHealth::Offline => ("NO LEADER", ColorTone::Bad),
        PartitionHealth::UnderMinIsr => ("under min ISR", ColorTone::Bad),
        PartitionHealth::AtMinIsr => ("at min ISR", ColorTone::Warn),
        PartitionHealth::UnderReplicated => ("under-replicated", ColorTone::Warn),
        PartitionHealth::Ok => ("ok", ColorTone::Good),
    };
    fact(state).shown(TableCell::toned(word, tone))
}

/// The field for a leader: its id, `none` or null if there is none.
pub(crate) fn leader(id: i32) -> FieldValue {
    match id {
        0.. => fact(id).toned(ColorTone::Good),
        _ => fact(()).shown(TableCell::toned("none", ColorTone::Bad)),
    }
}

/// The field for replicas that are offline.
pub(crate) fn offline(replicas: &[i32]) -> FieldValue {
    match replicas {
        [] => fact(replicas),
        _ => fact(replicas).toned(ColorTone::Bad),
    }
}
