//! A content model as an automaton: which elements may come next, and whether the content may end.
//!
//! A position is a stack of what is still to come, so `maxOccurs="100000"` takes no more memory than `2`.

use super::model::{ParticleId, Schema, Term};
use crate::{Budget, Result};

/// The innermost is last.
pub(super) type Position = Vec<Todo>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Todo {
    /// Further occurrences of a particle, after so many.
    Repeat(ParticleId, u32),
    /// The parts of a sequence from this one on.
    Sequence(ParticleId, usize),
    /// The parts of an `all`, except those that have occurred.
    All(ParticleId, Vec<bool>),
}

/// What may follow some positions.
#[derive(Debug, Default)]
pub(super) struct Next {
    /// The particle of an element or a wildcard, and the position after it.
    pub(super) moves: Vec<(ParticleId, Position)>,
    pub(super) may_end: bool,
}

pub(super) fn start(content: Option<ParticleId>) -> Position {
    Vec::from_iter(content.map(|id| Todo::Repeat(id, 0)))
}

/// The moves from any of these positions over the elements and wildcards that are wanted.
pub(super) fn next(
    schema: &Schema,
    positions: &[Position],
    is_wanted: &dyn Fn(&Term) -> bool,
    budget: &mut Budget,
) -> Result<Next> {
    let mut walk = Walk {
        schema,
        is_wanted,
        budget,
        next: Next::default(),
    };
    for position in positions {
        walk.next.may_end |= walk.leave(position.clone())?;
    }
    walk.next.moves.sort_unstable();
    walk.next.moves.dedup();
    Ok(walk.next)
}

struct Walk<'a> {
    schema: &'a Schema,
    is_wanted: &'a dyn Fn(&Term) -> bool,
    budget: &'a mut Budget,
    next: Next,
}

impl Walk<'_> {
    /// Notes the moves from a position, and returns whether all that is to come is optional.
    fn leave(&mut self, mut position: Position) -> Result<bool> {
        while let Some(todo) = position.pop() {
            let may_pass = match todo {
                Todo::Repeat(id, count) => {
                    self.occur(id, count, &mut position)?;
                    let particle = &self.schema.particles[id];
                    count >= particle.min || particle.may_be_empty
                }
                Todo::Sequence(id, first) => self.sequence(id, first, &mut position)?,
                Todo::All(id, used) => self.all(id, &used, &mut position)?,
            };
            if !may_pass {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Notes the moves that begin another occurrence of a particle. `after` is what follows all its occurrences.
    fn occur(&mut self, id: ParticleId, count: u32, after: &mut Position) -> Result<()> {
        self.budget.spend(1)?;
        let (particle, height) = (&self.schema.particles[id], after.len());
        match particle.max {
            // Beyond the minimum all counts are alike.
            u32::MAX => after.push(Todo::Repeat(id, count.saturating_add(1).min(particle.min))),
            max if count >= max => return Ok(()),
            max if count + 1 < max => after.push(Todo::Repeat(id, count + 1)),
            _ => {}
        }
        match &particle.term {
            term @ (Term::Element(_) | Term::Any(_)) if (self.is_wanted)(term) => {
                self.budget.spend(after.iter().map(Todo::cost).sum())?;
                self.next.moves.push((id, after.clone()));
            }
            Term::Element(_) | Term::Any(_) => {}
            Term::Choice(parts) => parts.iter().try_for_each(|it| self.occur(*it, 0, after))?,
            Term::Sequence(_) => drop(self.sequence(id, 0, after)?),
            Term::All(parts) => drop(self.all(id, &vec![false; parts.len()], after)?),
        }
        after.truncate(height);
        Ok(())
    }

    fn sequence(&mut self, id: ParticleId, first: usize, after: &mut Position) -> Result<bool> {
        for (index, part) in parts_of(self.schema, id).iter().enumerate().skip(first) {
            after.push(Todo::Sequence(id, index + 1));
            self.occur(*part, 0, after)?;
            after.pop();
            if !self.schema.particles[*part].is_optional() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn all(&mut self, id: ParticleId, used: &[bool], after: &mut Position) -> Result<bool> {
        let mut may_pass = true;
        for (index, part) in parts_of(self.schema, id)
            .iter()
            .enumerate()
            .filter(|(index, _)| !used[*index])
        {
            let mut used = used.to_vec();
            used[index] = true;
            self.budget.spend(used.len() / 64)?;
            after.push(Todo::All(id, used));
            self.occur(*part, 0, after)?;
            after.pop();
            may_pass &= self.schema.particles[*part].is_optional();
        }
        Ok(may_pass)
    }
}

impl Todo {
    fn cost(&self) -> usize {
        match self {
            Self::All(_, used) => 1 + used.len() / 16,
            Self::Repeat(..) | Self::Sequence(..) => 1,
        }
    }
}

fn parts_of(schema: &Schema, id: ParticleId) -> &[ParticleId] {
    match &schema.particles[id].term {
        Term::Sequence(parts) | Term::Choice(parts) | Term::All(parts) => parts,
        Term::Element(_) | Term::Any(_) => &[],
    }
}

/// Whether a term allows an element of this name.
pub(super) fn takes(schema: &Schema, term: &Term, space: &str, local: &str) -> bool {
    match term {
        Term::Element(id) => schema.elements[*id].name.is(space, local),
        Term::Any(wildcard) => wildcard.allows(space),
        Term::Sequence(_) | Term::Choice(_) | Term::All(_) => false,
    }
}
