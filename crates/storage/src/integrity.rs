//! What a replica may do, by the state of its log. Nothing else decides that (ADR 40).

use crate::offset_ranges::OffsetRanges;

/// The state of a log, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum IntegrityState {
    /// The log has all records that its manifest lists.
    Complete,
    /// The log lacks records at known offsets.
    Damaged,
    /// Its producer state lacks them too. A retry could be written twice, and an open transaction be read.
    ProducersUnknown,
    /// The log may have had records beyond its end.
    EndUnknown,
    /// The log is offline or being truncated, so nothing is known of it.
    Unavailable,
}

/// Something that only some replicas may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaDuty {
    /// Serves the records that it has to consumers.
    Serve,
    /// Leads while no complete replica can.
    Lead,
    /// Joins an ISR that needs it.
    JoinNeededIsr,
    /// Joins an ISR that can spare it.
    JoinAnyIsr,
    /// Compacts its log, and lets other replicas remove tombstones beyond what it has compacted before.
    Compact,
    /// Deletes segments by their age, up to the first offset that it lacks.
    Delete,
    /// Stays in the ELR after it has given up the leadership.
    StayEligible,
    /// Makes other replicas dispensable, and wins a log recovery.
    CountAsComplete,
}

impl IntegrityState {
    /// Whether a replica in this state may do that.
    #[must_use]
    pub const fn allows(self, duty: ReplicaDuty) -> bool {
        const Y: bool = true;
        const N: bool = false;
        #[rustfmt::skip]
        let row = match duty {
            //                              Complete  Damaged  ProducersUnknown  EndUnknown  Unavailable
            ReplicaDuty::Serve           => [Y,       Y,       N,                N,          N],
            ReplicaDuty::Lead            => [Y,       Y,       N,                N,          N],
            ReplicaDuty::JoinNeededIsr   => [Y,       Y,       Y,                Y,          N],
            ReplicaDuty::JoinAnyIsr      => [Y,       N,       N,                N,          N],
            ReplicaDuty::Compact         => [Y,       N,       N,                N,          N],
            ReplicaDuty::Delete          => [Y,       Y,       Y,                Y,          N],
            ReplicaDuty::StayEligible    => [Y,       Y,       Y,                N,          N],
            ReplicaDuty::CountAsComplete => [Y,       N,       N,                N,          N],
        };
        row[self as usize]
    }
}

/// The state of a log and the offsets that it lacks, at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogIntegrity {
    /// The state.
    pub state: IntegrityState,
    /// The offsets of lost files and of damaged segments.
    pub missing: OffsetRanges,
}

impl LogIntegrity {
    /// The integrity of a log that cannot be examined now.
    #[must_use]
    pub fn unavailable() -> Self {
        Self {
            state: IntegrityState::Unavailable,
            missing: OffsetRanges::default(),
        }
    }

    /// See [`IntegrityState::allows`].
    #[must_use]
    pub const fn allows(&self, duty: ReplicaDuty) -> bool {
        self.state.allows(duty)
    }
}

#[cfg(test)]
mod tests {
    use super::IntegrityState::{Complete, Damaged, EndUnknown, ProducersUnknown, Unavailable};
    use super::ReplicaDuty;

    #[test]
    fn each_duty_is_allowed_up_to_its_worst_state() {
        for (duty, worst) in [
            (ReplicaDuty::Serve, Damaged),
            (ReplicaDuty::Lead, Damaged),
            (ReplicaDuty::JoinNeededIsr, EndUnknown),
            (ReplicaDuty::JoinAnyIsr, Complete),
            (ReplicaDuty::Compact, Complete),
            (ReplicaDuty::Delete, EndUnknown),
            (ReplicaDuty::StayEligible, ProducersUnknown),
            (ReplicaDuty::CountAsComplete, Complete),
        ] {
            for state in [Complete, Damaged, ProducersUnknown, EndUnknown, Unavailable] {
                assert_eq!(state.allows(duty), state <= worst, "{duty:?} in {state:?}");
            }
        }
    }
}
