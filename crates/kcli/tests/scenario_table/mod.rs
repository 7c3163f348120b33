//! Tables of tests for the test programs that have their own harness.

/// A slice of `(name, function)` pairs from groups of the form `module::{function, ...}`. A test has its function's name.
macro_rules! scenarios {
    ($($module:ident::{$($name:ident),* $(,)?})*) => {
        &[$($((stringify!($name), $module::$name),)*)*]
    };
}

pub(crate) use scenarios;
