//! The limit on work, and the errors of this crate.

/// The result type of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a pattern cannot be compiled or matched. No message repeats the pattern.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The text is not a regular expression, for this reason.
    #[error("{0}")]
    Invalid(String),
    /// The text is a regular expression, but uses this feature.
    #[error("{0} is not supported")]
    Unsupported(&'static str),
    /// The pattern is too long or nested too deeply, or the budget is used up.
    #[error("the pattern is too large or too complex")]
    TooCostly,
}

/// The work that may still be done. A step stands for some tens of nanoseconds, and for at most some tens of bytes.
#[derive(Clone, Debug)]
pub struct PatternBudget {
    steps: usize,
}

impl PatternBudget {
    /// A budget of so many steps.
    #[must_use]
    pub const fn new(steps: usize) -> Self {
        Self { steps }
    }

    /// A budget that is small enough for a thread that serves clients, and large enough to compile a list of topic names
    /// of the greatest length.
    #[must_use]
    pub const fn for_request() -> Self {
        Self::new(500_000)
    }

    /// The steps that are left.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.steps
    }

    /// Pays for work. A failure takes nothing, because the work is then not done.
    pub(crate) fn spend(&mut self, steps: usize) -> Result<()> {
        self.steps = self.steps.checked_sub(steps).ok_or(Error::TooCostly)?;
        Ok(())
    }
}
