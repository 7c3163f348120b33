//! Finds the parts of a `sequence`, `choice` or `all` that can begin with an element, without visiting the others.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::Range;

use super::model::{XmlSchema, XsdTerm};

/// A part that can begin with more names than this is always visited, which bounds the size of the index.
const NAMES_MAX: usize = 16;

/// The parts of one group by the local names that they can begin with. Empty for an element or a wildcard.
#[derive(Debug, Default)]
pub(super) struct GroupIndex {
    /// The hash of a name and the index of a part, sorted. A collision only causes a needless visit.
    by_name: Vec<(u64, usize)>,
    /// The parts that can begin with a wildcard or with too many names.
    unindexed: Vec<usize>,
    /// The parts that cannot be left out.
    required: Vec<usize>,
}

impl GroupIndex {
    pub(super) fn of_all_particles(schema: &XmlSchema) -> Vec<Self> {
        // The names that each particle can begin with, or `None` if it is not indexed. Parts come before their group.
        let mut first_names: Vec<Option<Vec<u64>>> = Vec::with_capacity(schema.particles.len());
        let mut groups = Vec::with_capacity(schema.particles.len());
        let hashes: Vec<u64> = (schema.elements.iter())
            .map(|element| name_hash(&element.name.local))
            .collect();
        for particle in &schema.particles {
            let (parts, mut names) = match &particle.term {
                XsdTerm::Element(id) => (&[][..], Some(vec![hashes[*id]])),
                XsdTerm::Any(_) => (&[][..], None),
                XsdTerm::Sequence(parts) | XsdTerm::Choice(parts) | XsdTerm::All(parts) => {
                    (&parts[..], Some(Vec::new()))
                }
            };
            let mut group = Self::default();
            for (index, part) in parts.iter().enumerate() {
                let own = first_names[*part].as_ref();
                match own {
                    Some(own) => group.by_name.extend(own.iter().map(|name| (*name, index))),
                    None => group.unindexed.push(index),
                }
                if group.required.is_empty() || !matches!(particle.term, XsdTerm::Sequence(_)) {
                    let joined = names
                        .zip(own)
                        .map(|(names, own)| [&names[..], own].concat());
                    names = joined.filter(|names| names.len() <= NAMES_MAX);
                }
                if !schema.particles[*part].is_optional() {
                    group.required.push(index);
                }
            }
            group.by_name.sort_unstable();
            group.by_name.dedup();
            first_names.push(names);
            groups.push(group);
        }
        groups
    }

    /// The indexes in this range of the parts that may begin with a name of this hash.
    pub(super) fn candidates(
        &self,
        hash: u64,
        range: Range<usize>,
    ) -> impl Iterator<Item = usize> + '_ {
        let bound = |index| self.by_name.partition_point(|entry| *entry < (hash, index));
        let named = self.by_name[bound(range.start)..bound(range.end)].iter();
        let unindexed = starting_at(&self.unindexed, range.start).iter().copied();
        (named.map(|(_, index)| *index))
            .chain(unindexed.take_while(move |index| *index < range.end))
    }

    /// The indexes of the required parts, from this index on.
    pub(super) fn required_from(&self, first: usize) -> &[usize] {
        starting_at(&self.required, first)
    }

    pub(super) const fn size_bytes(&self) -> usize {
        let words =
            2 * self.by_name.capacity() + self.unindexed.capacity() + self.required.capacity();
        size_of::<Self>() + words * size_of::<usize>()
    }
}

pub(super) fn name_hash(local: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(local)
}

fn starting_at(indexes: &[usize], first: usize) -> &[usize] {
    &indexes[indexes.partition_point(|index| *index < first)..]
}
