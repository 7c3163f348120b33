//! Matching for a caller that can pass no budget and take no error, such as a client's pattern subscription.

use parking_lot::Mutex;

use crate::budget::{Error, PatternBudget, Result};
use crate::matcher::{PatternMatcher, scan_steps};
use crate::pattern::CompiledPattern;

/// What each name adds to the budget, besides the cost of reading it.
const STEPS_PER_NAME: usize = 8;

/// Tells which names match. A pass over any number of names costs at most [`PatternBudget::for_request`] and a few steps for
/// each name. A pattern that needs more fails for good.
#[derive(Debug)]
pub struct NamePredicate {
    /// `None` after a failure.
    state: Mutex<Option<(PatternMatcher, PatternBudget)>>,
}

impl NamePredicate {
    /// A predicate with a full budget.
    #[must_use]
    pub fn new(pattern: &CompiledPattern) -> Self {
        let state = (pattern.matcher(), PatternBudget::for_request());
        Self {
            state: Mutex::new(Some(state)),
        }
    }

    /// Whether the name matches. After a failure no name does, so the owner has to call [`Self::check`].
    pub fn matches(&self, name: &str) -> bool {
        let mut state = self.state.lock();
        let Some((matcher, budget)) = &mut *state else {
            return false;
        };
        let steps = budget.left() + STEPS_PER_NAME + scan_steps(name);
        *budget = PatternBudget::new(steps.min(PatternBudget::for_request().left()));
        matcher
            .is_match(name, budget)
            .unwrap_or_else(|_too_costly| {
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
