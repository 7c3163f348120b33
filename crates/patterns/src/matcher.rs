//! Runs the lazy DFA byte by byte, so that each transition that it has to build can be charged.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::look::Look;
use regex_automata::util::start;

use crate::alphabet::PatternAlphabet;
use crate::budget::{Error, PatternBudget, Result};

/// Text that follows known transitions. Other characters than ASCII are looked up in the alphabet first.
const ASCII_BYTES_PER_STEP: usize = 8;
const OTHER_BYTES_PER_STEP: usize = 2;
const NFA_STATES_PER_STEP: usize = 4;
/// A long repetition needs a DFA state for each count, so the cache grows with the NFA.
const CACHE_BYTES_PER_NFA_STATE: usize = 64;

/// The cost of a text for which the DFA has all transitions.
pub(crate) fn scan_steps(text: &str) -> usize {
    let bytes_per_step = if text.is_ascii() {
        ASCII_BYTES_PER_STEP
    } else {
        OTHER_BYTES_PER_STEP
    };
    2 + text.len() / bytes_per_step
}

/// The immutable part of a compiled pattern.
#[derive(Debug)]
pub(crate) struct PatternAutomaton {
    nfa: NFA,
    alphabet: PatternAlphabet,
    /// The characters that a text may have, if the NFA does not count them.
    length: Option<RangeInclusive<usize>>,
    /// See [`states_behind_assertions`].
    hidden_states: usize,
}

impl PatternAutomaton {
    pub(crate) fn new(
        nfa: NFA,
        alphabet: PatternAlphabet,
        length: Option<RangeInclusive<usize>>,
    ) -> Self {
        Self {
            hidden_states: states_behind_assertions(&nfa),
            nfa,
            alphabet,
            length,
        }
    }

    fn cache_bytes(&self, base_bytes: usize) -> usize {
        base_bytes + self.nfa.states().len() * CACHE_BYTES_PER_NFA_STATE
    }

    /// The cache counts twice, for the spare capacity of its tables and for [`PatternMatcher::states`].
    pub(crate) fn size_bytes(&self, base_bytes: usize) -> usize {
        self.nfa.memory_usage() + self.alphabet.size_bytes() + 2 * self.cache_bytes(base_bytes)
    }
}

/// The NFA states that a transition may visit without their being part of a DFA state: those that follow an assertion
/// which only the next byte decides.
fn states_behind_assertions(nfa: &NFA) -> usize {
    let assertions = nfa.states().iter().filter_map(|state| match state {
        State::Look { look, next } if *look != Look::Start => Some(*next),
        _ => None,
    });
    let mut stack: Vec<_> = assertions.collect();
    let (mut is_seen, mut visits) = (vec![false; nfa.states().len()], 0);
    while let Some(id) = stack.pop() {
        visits += 1;
        if std::mem::replace(&mut is_seen[id.as_usize()], true) {
            continue;
        }
        match nfa.state(id) {
            State::Look { next, .. } => stack.push(*next),
            State::Union { alternates } => stack.extend(alternates.iter()),
            State::BinaryUnion { alt1, alt2 } => stack.extend([alt1, alt2]),
            _ => {}
        }
    }
    visits
}

/// Matches texts against one pattern, and keeps the DFA states that it has built for the next text.
#[derive(Debug)]
pub struct PatternMatcher {
    automaton: Arc<PatternAutomaton>,
    dfa: DFA,
    cache: Cache,
    /// This and `states` are emptied whenever the DFA clears its cache, which invalidates all state ids.
    start: Option<LazyStateID>,
    states: HashMap<LazyStateID, CachedState>,
}

#[derive(Clone, Copy, Debug)]
struct CachedState {
    /// An upper bound on the NFA states of which it consists.
    width: usize,
    /// Whether a text that ends in this state matches, once that is known.
    accepts: Option<bool>,
}

impl PatternMatcher {
    pub(crate) fn new(automaton: Arc<PatternAutomaton>, base_bytes: usize) -> Self {
        let config = DFA::config()
            .cache_capacity(automaton.cache_bytes(base_bytes))
            .skip_cache_capacity_check(true);
        let dfa = DFA::builder()
            .configure(config)
            .build_from_nfa(automaton.nfa.clone())
            .expect("only Unicode word boundaries are rejected, and the tree has none");
        Self {
            automaton,
            cache: dfa.create_cache(),
            dfa,
            start: None,
            states: HashMap::new(),
        }
    }

    /// Whether the text matches. It costs one step for 8 bytes of ASCII while the DFA has the transitions, and for each
    /// new transition as much as building it takes.
    ///
    /// # Errors
    /// [`Error::TooCostly`]. The matcher stays usable with another budget.
    pub fn is_match(&mut self, text: &str, budget: &mut PatternBudget) -> Result<bool> {
        budget.spend(scan_steps(text))?;
        let length = self.automaton.length.as_ref();
        if length.is_some_and(|length| !length.contains(&text.chars().count())) {
            return Ok(false);
        }
        let mut state = self.start_state(budget)?;
        let mut buffer = [0; 4];
        for character in text.chars() {
            for &byte in self.automaton.alphabet.encode(character, &mut buffer) {
                // A tagged state is a match or the dead state, and decides either way.
                if state.is_tagged() {
                    return Ok(state.is_match());
                }
                let next = self.dfa.next_state_untagged(&self.cache, state, byte);
                state = if next.is_unknown() {
                    self.build(Some(state), budget, |dfa, cache| {
                        dfa.next_state(cache, state, byte).ok()
                    })?
                } else {
                    next
                };
            }
        }
        self.accepts(state, budget)
    }

    fn start_state(&mut self, budget: &mut PatternBudget) -> Result<LazyStateID> {
        if let Some(start) = self.start {
            return Ok(start);
        }
        let start = self.build(None, budget, |dfa, cache| {
            dfa.start_state(cache, &start::Config::new()).ok()
        })?;
        Ok(*self.start.insert(start))
    }

    fn accepts(&mut self, state: LazyStateID, budget: &mut PatternBudget) -> Result<bool> {
        if state.is_tagged() {
            return Ok(state.is_match());
        }
        if let Some(accepts) = self.states.get(&state).and_then(|cached| cached.accepts) {
            return Ok(accepts);
        }
        let clear_count = self.cache.clear_count();
        let end = self.build(Some(state), budget, |dfa, cache| {
            dfa.next_eoi_state(cache, state).ok()
        })?;
        if self.cache.clear_count() == clear_count
            && let Some(cached) = self.states.get_mut(&state)
        {
            cached.accepts = Some(end.is_match());
        }
        Ok(end.is_match())
    }

    /// Builds one transition, and charges for the NFA states on both of its sides. The width of the target is known only
    /// afterwards, so a budget can be exceeded by one pass over the NFA.
    fn build(
        &mut self,
        from: Option<LazyStateID>,
        budget: &mut PatternBudget,
        transition: impl FnOnce(&DFA, &mut Cache) -> Option<LazyStateID>,
    ) -> Result<LazyStateID> {
        let widest = self.automaton.nfa.states().len();
        let source = from.map_or(0, |id| {
            self.states.get(&id).map_or(widest, |cached| cached.width)
        });
        budget.spend(8 + (source + self.automaton.hidden_states) / NFA_STATES_PER_STEP)?;
        let (bytes_before, clear_count) = (self.cache.memory_usage(), self.cache.clear_count());
        let next = transition(&self.dfa, &mut self.cache).ok_or(Error::TooCostly)?;
        // The DFA does not tell the width of a state, but stores a row of transitions and at least one byte for each
        // NFA state.
        let row_bytes = size_of::<LazyStateID>() << self.dfa.byte_classes().stride2();
        let added_bytes = (self.cache.memory_usage()).checked_sub(bytes_before + row_bytes);
        let mut width = added_bytes.map_or(widest, |bytes| bytes.min(widest));
        if self.cache.clear_count() != clear_count {
            self.start = None;
            self.states.clear();
            width = widest;
        }
        if !next.is_dead() {
            let accepts = None;
            let cached = (self.states.entry(next)).or_insert(CachedState { width, accepts });
            budget.spend(cached.width / NFA_STATES_PER_STEP)?;
        }
        Ok(next)
    }
}
