//! Compiles a pattern. Each stage is paid for before it runs.

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::pool::Pool;
use regex_syntax::ast;

use crate::alphabet::PatternAlphabet;
use crate::budget::{Error, PatternBudget, Result};
use crate::matcher::{PatternAutomaton, PatternMatcher};
use crate::rewrite::{PatternSyntax, rewrite};
use crate::tree::PatternTree;

/// The longest string of the Kafka protocol.
pub(crate) const TEXT_BYTES_MAX: usize = 32_767;
/// Levels of the syntax tree, which is walked recursively.
const NESTING_MAX: u32 = 250;
const STEPS_PER_PATTERN: usize = 500;
/// For parsing, and for the trees that are built from the result.
const STEPS_PER_BYTE: usize = 8;
/// The DFA cache that a pattern keeps for each thread, and that of a [`PatternMatcher`].
const SHARED_CACHE_BYTES: usize = 16 << 10;
const MATCHER_CACHE_BYTES: usize = 512 << 10;

type MatcherFactory = Box<dyn Fn() -> PatternMatcher + Send + Sync + UnwindSafe + RefUnwindSafe>;

/// A compiled regular expression. Threads may share it.
#[derive(Debug)]
pub struct CompiledPattern {
    automaton: Arc<PatternAutomaton>,
    matchers: Pool<PatternMatcher, MatcherFactory>,
}

impl CompiledPattern {
    /// Compiles a text of at most 32,767 bytes. The cost depends only on the text and the syntax.
    ///
    /// # Errors
    /// The text is not a regular expression, needs backtracking, or costs more than the budget has left.
    pub fn compile(text: &str, syntax: PatternSyntax, budget: &mut PatternBudget) -> Result<Self> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(Error::TooCostly);
        }
        budget.spend(STEPS_PER_PATTERN + text.len())?;
        let (text, unsupported) = rewrite(text, syntax)?;
        budget.spend(text.len() * STEPS_PER_BYTE)?;
        let mut parser = ast::parse::ParserBuilder::new()
            .nest_limit(NESTING_MAX)
            .build();
        let parsed = parser.parse(&text).map_err(|error| match error.kind() {
            ast::ErrorKind::NestLimitExceeded(_) => Error::TooCostly,
            kind => Error::Invalid(kind.to_string()),
        })?;
        if let Some(feature) = unsupported {
            return Err(Error::Unsupported(feature));
        }
        let mut tree = PatternTree::new(&text, &parsed, syntax, budget)?;
        drop(parsed);
        let length = tree.take_length();
        let (alphabet, classes) = PatternAlphabet::new(&tree.classes, budget)?;
        budget.spend(tree.root.nfa_steps(&classes))?;
        let config = thompson::Config::new()
            .which_captures(WhichCaptures::None)
            .utf8(false);
        let nfa = thompson::Compiler::new()
            .configure(config)
            .build_from_hir(&tree.root.to_hir(&classes))
            .map_err(|_too_many_states| Error::TooCostly)?;
        let automaton = Arc::new(PatternAutomaton::new(nfa, alphabet, length));
        let shared = Arc::clone(&automaton);
        let create = move || PatternMatcher::new(Arc::clone(&shared), SHARED_CACHE_BYTES);
        Ok(Self {
            automaton,
            matchers: Pool::new(Box::new(create)),
        })
    }

    /// Whether the text matches; see [`PatternMatcher::is_match`].
    ///
    /// # Errors
    /// [`Error::TooCostly`].
    pub fn is_match(&self, text: &str, budget: &mut PatternBudget) -> Result<bool> {
        self.matchers.get().is_match(text, budget)
    }

    /// A matcher with a larger cache of its own, for a pass over many names.
    #[must_use]
    pub fn matcher(&self) -> PatternMatcher {
        PatternMatcher::new(Arc::clone(&self.automaton), MATCHER_CACHE_BYTES)
    }

    /// The approximate memory of the pattern, with the full cache of one thread.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.automaton.size_bytes(SHARED_CACHE_BYTES)
    }
}
