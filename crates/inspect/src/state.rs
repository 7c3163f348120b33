//! The state of a partition in one word, the same in every command and on every page.

use serde::Serialize;
use utoipa::ToSchema;

/// The state of a partition. The values are ordered from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = PartitionState)]
pub enum PartitionHealth {
    /// It has no leader.
    Offline,
    /// Fewer replicas are in sync than `min.insync.replicas`: writes with `acks=all` are refused.
    UnderMinIsr,
    /// With one more failure, writes with `acks=all` are refused.
    AtMinIsr,
    /// Some replicas are out of sync.
    UnderReplicated,
    /// All replicas are in sync.
    Ok,
}

impl PartitionHealth {
    /// The state of a partition with these replicas. `min_isr` is `None` if it is not known.
    pub fn of(leader: i32, replicas: &[i32], isr: &[i32], min_isr: Option<usize>) -> Self {
        let is_complete = replicas.iter().all(|id| isr.contains(id));
        match min_isr {
            _ if leader < 0 => Self::Offline,
            Some(min) if isr.len() < min => Self::UnderMinIsr,
            _ if is_complete => Self::Ok,
            Some(min) if isr.len() == min => Self::AtMinIsr,
            _ => Self::UnderReplicated,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_thing_is_what_is_said() {
        let of = |leader, isr: &[i32]| PartitionHealth::of(leader, &[1, 2, 3], isr, Some(2));
        assert_eq!(of(-1, &[1]), PartitionHealth::Offline);
        assert_eq!(of(1, &[1]), PartitionHealth::UnderMinIsr);
        assert_eq!(of(1, &[1, 2]), PartitionHealth::AtMinIsr);
        assert_eq!(of(1, &[3, 2, 1]), PartitionHealth::Ok);
        assert_eq!(
            PartitionHealth::of(1, &[1, 2], &[1, 2], Some(2)),
            PartitionHealth::Ok
        );
        assert_eq!(
            PartitionHealth::of(1, &[1, 2, 3], &[1, 2], None),
            PartitionHealth::UnderReplicated
        );
    }
}
