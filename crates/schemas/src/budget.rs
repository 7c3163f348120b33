//! Limits on work, and the errors of this crate.

use std::fmt::Display;

/// The result type of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Calls within calls while a record is read or two schemas are compared. They fit a stack of 2 MiB without optimisation.
pub(crate) const DEPTH_MAX: usize = 300;
/// Of a user's text in a message.
const SHOWN_BYTES_MAX: usize = 200;

/// Why a schema or a record is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// It is wrong, for this reason.
    #[error("{0}")]
    Invalid(String),
    /// The budget ran out before there was an answer.
    #[error("it is too complex to validate")]
    TooCostly,
}

impl Error {
    pub(crate) fn invalid(reason: impl Display) -> Self {
        Self::Invalid(reason.to_string())
    }

    pub(crate) fn too_deep() -> Self {
        Self::invalid("it is nested too deeply")
    }

    pub(crate) fn not_json(reason: impl Display) -> Self {
        Self::invalid(format_args!("it is not valid JSON: {reason}"))
    }

    /// Names the field or element in which the error is. Outer ones are added last, and left out of a long message.
    pub(crate) fn within(self, name: &str) -> Self {
        match self {
            Self::Invalid(reason) if reason.len() < 2 * SHOWN_BYTES_MAX => {
                Self::Invalid(format!("{}: {reason}", shown(name)))
            }
            other => other,
        }
    }

    /// Names the item of an array in which the error is.
    pub(crate) fn within_item(self, index: usize) -> Self {
        self.within(&index.to_string())
    }
}

/// The beginning of a user's text.
pub(crate) fn shown(text: &str) -> &str {
    &text[..text.floor_char_boundary(SHOWN_BYTES_MAX)]
}

/// How much work may still be done. A step is one visit of a part of a schema, or 16 bytes of text: some tens of
/// nanoseconds.
#[derive(Debug)]
pub struct WorkBudget {
    steps: usize,
}

impl WorkBudget {
    /// So many steps.
    #[must_use]
    pub const fn new(steps: usize) -> Self {
        Self { steps }
    }

    /// For records of this size. Only a schema that makes the same bytes be read again and again needs more.
    #[must_use]
    pub const fn for_records(bytes: usize) -> Self {
        Self::new(bytes.saturating_mul(32).saturating_add(1_000_000))
    }

    /// The limit for validating one key or value: 1,024 steps per byte up to 32 KiB, and 32 per byte from 1 to 8 MiB.
    /// It depends on nothing but the record, so neither does the verdict.
    #[must_use]
    pub fn for_record(bytes: usize) -> Self {
        let small = bytes.saturating_mul(32).min(1 << 20);
        Self::for_records(bytes.clamp(small, 8 << 20))
    }

    /// The steps that have not been spent.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.steps
    }

    /// Takes steps from it.
    ///
    /// # Errors
    /// [`Error::TooCostly`], from then on always.
    pub const fn spend(&mut self, steps: usize) -> Result<()> {
        if steps >= self.steps {
            self.steps = 0;
            return Err(Error::TooCostly);
        }
        self.steps -= steps;
        Ok(())
    }

    /// Pays for one pass over so many bytes.
    ///
    /// # Errors
    /// As [`WorkBudget::spend`].
    pub const fn spend_bytes(&mut self, bytes: usize) -> Result<()> {
        self.spend(bytes / 16 + 1)
    }
}
