//! Regular expressions that users send to a server. [`CompiledPattern::compile`] is the only function that compiles them.
//! Compiling and matching are paid from a [`PatternBudget`], which bounds both time and memory.
//!
//! ```text
//! text ─► rewrite ─► tree ─► alphabet ─► NFA ─► matcher
//!         dialect    classes  one symbol         a lazy DFA that charges
//!         removed    resolved per character      for each transition that it builds
//! ```
//!
//! `regex-syntax` parses and `regex-automata` matches. The `regex` crate is not used, because it applies its size limit
//! only after it has expanded and case-folded every class, and because a search cannot be stopped.
//!
//! ```
//! use patterns::{CompiledPattern, PatternBudget, PatternSyntax};
//!
//! let mut budget = PatternBudget::for_request();
//! let pattern = CompiledPattern::compile(r"orders-\p{L}+", PatternSyntax::Java, &mut budget)?;
//! assert!(pattern.is_match("orders-eu", &mut budget)?);
//! # Ok::<(), patterns::Error>(())
//! ```

mod alphabet;
mod budget;
mod classes;
mod matcher;
mod pattern;
mod predicate;
mod rewrite;
mod tree;

pub use budget::{Error, PatternBudget, Result};
pub use matcher::PatternMatcher;
pub use pattern::CompiledPattern;
pub use predicate::NamePredicate;
pub use rewrite::PatternSyntax;

#[cfg(test)]
mod tests;
