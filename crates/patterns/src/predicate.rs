//! Matching for a caller that can pass no budget and take no error, such as a client's pattern subscription.

use std::collections::HashSet;

use parking_lot::Mutex;

use crate::budget::{Error, PatternBudget, Result};
use crate::matcher::{PatternMatcher, scan_steps};
use crate::pattern::{CompiledPattern, TEXT_BYTES_MAX};

/// What each name adds to the budget, besides the cost of reading it.
const STEPS_PER_NAME: usize = 8;
/// What a remembered name adds for each of its bytes: about the cost of one narrow DFA state.
const STEPS_PER_MATCHED_BYTE: usize = 30;

/// Tells which names match. A pass over any number of names costs at most [`PatternBudget::for_request`] and a few steps for
/// each name, and the first matches may cost twice that budget in addition. A pattern that needs more fails for good.
#[derive(Debug)]
pub struct NamePredicate {
    /// `None` after a failure.
    state: Mutex<Option<PredicateState>>,
}

#[derive(Debug)]
struct PredicateState {
    matcher: PatternMatcher,
    budget: PatternBudget,
    /// The first names that have matched. A pattern that lists names needs a DFA state for each of their characters.
    /// The matcher's cache cannot hold so many, so every pass would build them again and drain the budget.
    matched: HashSet<Box<str>>,
    matched_bytes: usize,
}

impl PredicateState {
    fn is_match(&mut self, name: &str) -> Result<bool> {
        if self.matched.contains(name) {
            return Ok(true);
        }
        self.earn(STEPS_PER_NAME + scan_steps(name));
        let is_match = self.matcher.is_match(name, &mut self.budget)?;
        if is_match && self.matched_bytes + name.len() <= TEXT_BYTES_MAX {
            self.matched.insert(name.into());
            self.matched_bytes += name.len();
            self.earn(name.len() * STEPS_PER_MATCHED_BYTE);
        }
        Ok(is_match)
    }

    fn earn(&mut self, steps: usize) {
        let steps_max = PatternBudget::for_request().left();
        self.budget = PatternBudget::new(steps_max.min(self.budget.left() + steps));
    }
}

impl NamePredicate {
    /// A predicate with a full budget.
    #[must_use]
    pub fn new(pattern: &CompiledPattern) -> Self {
        let state = PredicateState {
            matcher: pattern.matcher(),
            budget: PatternBudget::for_request(),
            matched: HashSet::new(),
            matched_bytes: 0,
        };
        Self {
            state: Mutex::new(Some(state)),
        }
    }

    /// Whether the name matches. After a failure no name does, so the owner has to call [`Self::check`].
    pub fn matches(&self, name: &str) -> bool {
        let mut state = self.state.lock();
        let Some(working) = &mut *state else {
            return false;
        };
        working.is_match(name).unwrap_or_else(|_too_costly| {
            *state = None;
            false
        })
    }

    /// Whether all answers of [`Self::matches`] were right.
    ///
    /// # Errors
    /// [`Error::TooCostly`].
    pub fn check(&self) -> Result<()> {
        let state = self.state.lock();
        state.as_ref().map(drop).ok_or(Error::TooCostly)
    }
}
