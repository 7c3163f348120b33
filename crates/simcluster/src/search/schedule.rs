//! Names the faults of a run, so that `--without` can leave out some while the others keep their kinds and nodes.

use std::cell::{Cell, RefCell};
use std::fmt::Display;

use anyhow::{Result, ensure};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::shrink::FAULT_LINE;

#[derive(Debug)]
pub(super) struct FaultSchedule {
    /// The omitted faults whose time has not come yet.
    omitted: RefCell<Vec<String>>,
    random: RefCell<StdRng>,
    sequence_count: Cell<u32>,
}

/// Faults that follow each other. The third fault of the second sequence is named `2.3`.
#[derive(Debug)]
pub(super) struct FaultSequence<'a> {
    /// The workloads do not draw from it, so their progress does not change the faults.
    pub(super) random: StdRng,
    omitted: &'a RefCell<Vec<String>>,
    number: u32,
    fault_count: u32,
}

impl FaultSchedule {
    pub(super) fn new(omitted: &[String]) -> Self {
        Self {
            omitted: RefCell::new(omitted.to_vec()),
            random: RefCell::new(StdRng::seed_from_u64(rand::random())),
            sequence_count: Cell::new(0),
        }
    }

    pub(super) fn sequence(&self) -> FaultSequence<'_> {
        self.sequence_count.update(|count| count + 1);
        FaultSequence {
            random: StdRng::seed_from_u64(self.random.borrow_mut().random()),
            omitted: &self.omitted,
            number: self.sequence_count.get(),
            fault_count: 0,
        }
    }

    /// Fails if `--without` names a fault that the run did not have.
    pub(super) fn finish(&self) -> Result<()> {
        let unknown = self.omitted.take();
        ensure!(
            unknown.is_empty(),
            "the run has passed, but has none of the faults {unknown:?} of --without"
        );
        Ok(())
    }
}

impl FaultSequence<'_> {
    /// Prints the next fault and returns the seed of its details, unless the fault is omitted.
    pub(super) fn begin(&mut self, description: impl Display) -> Option<u64> {
        self.fault_count += 1;
        let name = format!("{}.{}", self.number, self.fault_count);
        let seed = self.random.random();
        if self
            .omitted
            .borrow_mut()
            .extract_if(.., |omitted| *omitted == name)
            .count()
            > 0
        {
            return None;
        }
        let now = simos::now().as_secs_f64();
        println!("{FAULT_LINE}{name} at {now:.1} s: {description}");
        Some(seed)
    }
}
