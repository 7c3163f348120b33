//! Collects the incompatibilities between two schemas.
//!
//! Schemas may be recursive, so each pair of parts is compared once and is assumed compatible when
//! it is met again. A trial, such as that of one union branch, rolls back its findings and
//! assumptions if it fails.

use std::collections::HashSet;
use std::fmt::Display;

use crate::budget::{DEPTH_MAX, shown};
use crate::{Error, Result, WorkBudget};

/// More of them help no reader.
const KEPT_MAX: usize = 20;

/// One reason why a reader's schema cannot read what a writer's schema allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// For programs, under the name that other registries use, as in `TYPE_MISMATCH`.
    pub kind: &'static str,
    /// Where in the schema, as in `/address/city`.
    pub path: String,
    /// For people.
    pub description: String,
}

/// The places of a reader's part and a writer's part in their schemas.
type Pair = (usize, usize);

#[derive(Debug)]
pub(crate) struct CompatibilityFindings<'b> {
    pub(crate) budget: &'b mut WorkBudget,
    found: Vec<Incompatibility>,
    /// The number of incompatibilities, including those not kept in `found`.
    count: usize,
    path: Vec<String>,
    assumed: HashSet<Pair>,
    /// The pairs in `assumed`, in insertion order.
    trail: Vec<Pair>,
    depth: usize,
}

/// The state to which a failed trial rolls back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TrialMark {
    count: usize,
    trail: usize,
}

impl<'b> CompatibilityFindings<'b> {
    pub(crate) fn new(budget: &'b mut WorkBudget) -> Self {
        Self {
            budget,
            found: Vec::new(),
            count: 0,
            path: Vec::new(),
            assumed: HashSet::new(),
            trail: Vec::new(),
            depth: 0,
        }
    }

    /// Whether the pair is new. If so, compare it and call [`CompatibilityFindings::end`].
    pub(crate) fn begin(&mut self, pair: Pair) -> Result<bool> {
        self.budget.spend(2)?;
        if self.depth >= DEPTH_MAX {
            return Err(Error::TooCostly);
        }
        let is_new = self.assumed.insert(pair);
        if is_new {
            self.trail.push(pair);
            self.depth += 1;
        }
        Ok(is_new)
    }

    pub(crate) fn end(&mut self) {
        self.depth -= 1;
    }

    /// Findings are about this field or element until [`CompatibilityFindings::leave`].
    pub(crate) fn enter(&mut self, name: &str) {
        self.path.push(shown(name).to_owned());
    }

    pub(crate) fn leave(&mut self) {
        self.path.pop();
    }

    pub(crate) fn add(&mut self, kind: &'static str, description: impl Display) {
        self.count += 1;
        if self.found.len() < KEPT_MAX {
            let mut description = description.to_string();
            description.truncate(description.floor_char_boundary(500));
            self.found.push(Incompatibility {
                kind,
                path: format!("/{}", shown(&self.path.join("/"))),
                description,
            });
        }
    }

    /// Adds a finding about a field or element of the part that is compared.
    pub(crate) fn add_at(&mut self, name: &str, kind: &'static str, description: impl Display) {
        self.enter(name);
        self.add(kind, description);
        self.leave();
    }

    pub(crate) fn mark(&self) -> TrialMark {
        TrialMark {
            count: self.count,
            trail: self.trail.len(),
        }
    }

    /// Ends a trial, and returns whether it has found nothing.
    pub(crate) fn has_passed(&mut self, since: TrialMark) -> bool {
        if self.count == since.count {
            return true;
        }
        self.count = since.count;
        self.found.truncate(since.count);
        for pair in self.trail.drain(since.trail..) {
            self.assumed.remove(&pair);
        }
        false
    }

    pub(crate) fn finish(self) -> Vec<Incompatibility> {
        self.found
    }
}
