//! A content model as an automaton: which elements may come next, and whether the content may end.
//!
//! A position is a stack of what is still to come, so `maxOccurs="100000"` takes no more memory than `2`.

use std::ops::Range;

use super::group_index::name_hash;
use super::model::{ParticleId, XmlSchema, XsdTerm};
use crate::memory::MemoryAllowance;
use crate::{Result, WorkBudget};

/// A position in a content model, as a stack with the innermost particle last.
pub(super) type ContentPosition = Vec<RemainingContent>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum RemainingContent {
    /// Further occurrences of a particle, after so many.
    Repeat(ParticleId, u32),
    /// The parts of a sequence from this one on.
    Sequence(ParticleId, usize),
    /// The parts of an `all`, except those that have occurred.
    All(ParticleId, Vec<bool>),
}

/// What may follow some positions.
#[derive(Debug, Default)]
pub(super) struct ContentTransitions {
    /// The particle of an element or a wildcard, and the position after it.
    pub(super) moves: Vec<(ParticleId, ContentPosition)>,
    pub(super) may_end: bool,
    /// The memory that was taken for the moves.
    pub(super) size_bytes: usize,
}

pub(super) fn start(content: Option<ParticleId>) -> ContentPosition {
    Vec::from_iter(content.map(|id| RemainingContent::Repeat(id, 0)))
}

/// The moves from any of these positions over the elements and wildcards that are wanted.
pub(super) fn next(
    schema: &XmlSchema,
    positions: &[ContentPosition],
    is_wanted: &dyn Fn(&XsdTerm) -> bool,
    budget: &mut WorkBudget,
) -> Result<ContentTransitions> {
    let walk = Walk {
        schema,
        is_wanted,
        name_hash: None,
        memory: &mut MemoryAllowance::unlimited(),
        budget,
        next: ContentTransitions::default(),
    };
    walk.run(positions)
}

/// Like [`next`] for an element with this namespace and local name, but visits only the parts of a group that can begin
/// with the name. Without a name, it only finds out whether the content may end.
pub(super) fn next_named(
    schema: &XmlSchema,
    positions: &[ContentPosition],
    name: Option<(&str, &str)>,
    memory: &mut MemoryAllowance,
    budget: &mut WorkBudget,
) -> Result<ContentTransitions> {
    let walk = Walk {
        schema,
        is_wanted: &|term| name.is_some_and(|(space, local)| takes(schema, term, space, local)),
        name_hash: Some(name.map_or(0, |(_, local)| name_hash(local))),
        memory,
        budget,
        next: ContentTransitions::default(),
    };
    walk.run(positions)
}

struct Walk<'a> {
    schema: &'a XmlSchema,
    is_wanted: &'a dyn Fn(&XsdTerm) -> bool,
    /// Of the only local name that is wanted. `None` if any may be.
    name_hash: Option<u64>,
    memory: &'a mut MemoryAllowance,
    budget: &'a mut WorkBudget,
    next: ContentTransitions,
}

impl<'a> Walk<'a> {
    fn run(mut self, positions: &[ContentPosition]) -> Result<ContentTransitions> {
        for position in positions {
            self.next.may_end |= self.leave(position.clone())?;
        }
        self.next.moves.sort_unstable();
        // Nested groups with limits can count the same elements in many ways. Without dropping the ways that leave less
        // room, a few dozen elements would have thousands of positions.
        let (schema, is_named) = (self.schema, self.name_hash.is_some());
        self.next.moves.dedup_by(|later, kept| {
            later == kept || (is_named && later.0 == kept.0 && covers(schema, &kept.1, &later.1))
        });
        Ok(self.next)
    }

    /// Notes the moves from a position, and returns whether all that is to come is optional.
    fn leave(&mut self, mut position: ContentPosition) -> Result<bool> {
        while let Some(todo) = position.pop() {
            let may_pass = match todo {
                RemainingContent::Repeat(id, count) => {
                    self.occur(id, count, &mut position)?;
                    let particle = &self.schema.particles[id];
                    count >= particle.min || particle.may_be_empty
                }
                RemainingContent::Sequence(id, first) => self.sequence(id, first, &mut position)?,
                RemainingContent::All(id, used) => self.all(id, &used, &mut position)?,
            };
            if !may_pass {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Notes the moves that begin another occurrence of a particle. `after` is what follows all its occurrences.
    fn occur(&mut self, id: ParticleId, count: u32, after: &mut ContentPosition) -> Result<()> {
        self.budget.spend(1)?;
        let (particle, height) = (&self.schema.particles[id], after.len());
        match particle.max {
            // Beyond the minimum all counts are alike.
            u32::MAX => after.push(RemainingContent::Repeat(
                id,
                count.saturating_add(1).min(particle.min),
            )),
            max if count >= max => return Ok(()),
            max if count + 1 < max => after.push(RemainingContent::Repeat(id, count + 1)),
            _ => {}
        }
        match &particle.term {
            term @ (XsdTerm::Element(_) | XsdTerm::Any(_)) if (self.is_wanted)(term) => {
                let position_bytes: usize = after.iter().map(RemainingContent::size_bytes).sum();
                self.budget
                    .spend(position_bytes / size_of::<RemainingContent>())?;
                // The vector of moves may be half empty.
                let size_bytes = position_bytes + 2 * size_of::<(ParticleId, ContentPosition)>();
                self.memory.take(size_bytes)?;
                self.next.size_bytes += size_bytes;
                self.next.moves.push((id, after.clone()));
            }
            XsdTerm::Element(_) | XsdTerm::Any(_) => {}
            XsdTerm::Choice(parts) => {
                for index in self.candidates(id, 0..parts.len()) {
                    self.occur(parts[index], 0, after)?;
                }
            }
            XsdTerm::Sequence(_) => drop(self.sequence(id, 0, after)?),
            XsdTerm::All(parts) => drop(self.all(id, &vec![false; parts.len()], after)?),
        }
        after.truncate(height);
        Ok(())
    }

    fn sequence(
        &mut self,
        id: ParticleId,
        first: usize,
        after: &mut ContentPosition,
    ) -> Result<bool> {
        let parts = parts_of(self.schema, id);
        let required = self.schema.groups[id].required_from(first).first();
        for index in self.candidates(id, first..required.map_or(parts.len(), |index| index + 1)) {
            after.push(RemainingContent::Sequence(id, index + 1));
            self.occur(parts[index], 0, after)?;
            after.pop();
        }
        Ok(required.is_none())
    }

    fn all(&mut self, id: ParticleId, used: &[bool], after: &mut ContentPosition) -> Result<bool> {
        let parts = parts_of(self.schema, id);
        self.budget.spend(used.len() / 64)?;
        for index in self
            .candidates(id, 0..parts.len())
            .filter(|index| !used[*index])
        {
            let mut used = used.to_vec();
            used[index] = true;
            self.budget.spend(used.len() / 64)?;
            after.push(RemainingContent::All(id, used));
            self.occur(parts[index], 0, after)?;
            after.pop();
        }
        let required = self.schema.groups[id].required_from(0);
        Ok(required.iter().all(|index| used[*index]))
    }

    /// The indexes in this range of the parts of a group that may begin with a wanted element.
    fn candidates(
        &self,
        id: ParticleId,
        range: Range<usize>,
    ) -> impl Iterator<Item = usize> + use<'a> {
        let group = &self.schema.groups[id];
        let indexed = self
            .name_hash
            .map(|hash| group.candidates(hash, range.clone()));
        let every = self.name_hash.is_none().then_some(range);
        indexed
            .into_iter()
            .flatten()
            .chain(every.into_iter().flatten())
    }
}

impl RemainingContent {
    fn size_bytes(&self) -> usize {
        match self {
            Self::All(_, used) => size_of::<Self>() + used.len(),
            Self::Repeat(..) | Self::Sequence(..) => size_of::<Self>(),
        }
    }
}

/// Whether `position` allows all that `other` does, because it differs only in lower counts that have reached their minimum.
fn covers(schema: &XmlSchema, position: &ContentPosition, other: &ContentPosition) -> bool {
    position.len() == other.len()
        && position.iter().zip(other).all(|pair| match pair {
            (
                RemainingContent::Repeat(id, count),
                RemainingContent::Repeat(other_id, other_count),
            ) if count < other_count => id == other_id && *count >= schema.particles[*id].min,
            (todo, other) => todo == other,
        })
}

fn parts_of(schema: &XmlSchema, id: ParticleId) -> &[ParticleId] {
    match &schema.particles[id].term {
        XsdTerm::Sequence(parts) | XsdTerm::Choice(parts) | XsdTerm::All(parts) => parts,
        XsdTerm::Element(_) | XsdTerm::Any(_) => &[],
    }
}

/// Whether a term allows an element of this name.
pub(super) fn takes(schema: &XmlSchema, term: &XsdTerm, space: &str, local: &str) -> bool {
    match term {
        XsdTerm::Element(id) => schema.elements[*id].name.is(space, local),
        XsdTerm::Any(wildcard) => wildcard.allows(space),
        XsdTerm::Sequence(_) | XsdTerm::Choice(_) | XsdTerm::All(_) => false,
    }
}
