//! What the requests of one connection use of the listener's memory budget.

use crate::budget::ListenerBudgets;

/// The memory that is accounted to one request in flight.
#[derive(Clone, Copy, Default)]
pub(super) struct MemoryCharge {
    /// The size of the frame, which counts towards the connection's limit until the request is
    /// answered.
    frame_bytes: usize,
    /// The part of `frame_bytes` that is charged to the listener.
    held_bytes: usize,
}

/// The bytes that this connection has charged to the listener's budgets. Dropping it gives them back.
pub(super) struct MemoryCharges {
    budgets: ListenerBudgets,
    /// Bytes of the frame that is being read, once it was admitted.
    admitted_bytes: Option<usize>,
    /// Bytes of the requests that wait for their response.
    pub(super) in_flight_bytes: usize,
    /// The bytes that those requests hold of each budget.
    held_bytes: [usize; 3],
}

impl MemoryCharges {
    pub(super) fn new(budgets: ListenerBudgets) -> Self {
        Self {
            budgets,
            admitted_bytes: None,
            in_flight_bytes: 0,
            held_bytes: [0; 3],
        }
    }

    /// Admits the frame that is being read. Further calls for the same frame charge nothing.
    pub(super) fn try_admit(&mut self, bytes: usize) -> bool {
        if self.admitted_bytes.is_none() && self.budgets.of(bytes).try_charge(bytes) {
            self.admitted_bytes = Some(bytes);
        }
        self.admitted_bytes.is_some()
    }

    /// Whether a frame is being read that is charged already.
    pub(super) const fn is_admitted(&self) -> bool {
        self.admitted_bytes.is_some()
    }

    /// Whether the frame that is being read holds a budget for which another connection waits.
    pub(super) fn is_blocking_others(&self) -> bool {
        self.admitted_bytes
            .is_some_and(|bytes| self.budgets.of(bytes).is_contended())
    }

    /// Counts the frame that was read as in flight, until [`Self::release`].
    pub(super) fn dispatched(&mut self) -> MemoryCharge {
        let frame_bytes = self.admitted_bytes.take().unwrap_or(0);
        self.in_flight_bytes += frame_bytes;
        *self.held_of(frame_bytes) += frame_bytes;
        MemoryCharge {
            frame_bytes,
            held_bytes: frame_bytes,
        }
    }

    /// Gives back to the listener all of a request's bytes but these.
    pub(super) fn keep_only(&mut self, charge: &mut MemoryCharge, held_bytes: usize) {
        let freed_bytes = charge.held_bytes.saturating_sub(held_bytes);
        charge.held_bytes -= freed_bytes;
        *self.held_of(charge.frame_bytes) -= freed_bytes;
        self.budgets.of(charge.frame_bytes).release(freed_bytes);
    }

    /// Gives back the bytes of a request that was answered.
    pub(super) fn release(&mut self, mut charge: MemoryCharge) {
        self.in_flight_bytes -= charge.frame_bytes;
        self.keep_only(&mut charge, 0);
    }

    const fn held_of(&mut self, frame_bytes: usize) -> &mut usize {
        &mut self.held_bytes[ListenerBudgets::index_of(frame_bytes)]
    }
}

impl Drop for MemoryCharges {
    fn drop(&mut self) {
        if let Some(bytes) = self.admitted_bytes.take() {
            self.budgets.of(bytes).release(bytes);
        }
        for (budget, held_bytes) in self.budgets.0.iter().zip(self.held_bytes) {
            budget.release(held_bytes);
        }
    }
}
