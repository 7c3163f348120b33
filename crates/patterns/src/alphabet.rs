//! Replaces characters by symbols. Characters that no class of a pattern tells apart share a symbol.
//!
//! Over UTF-8, `\p{L}` needs hundreds of NFA states for each repetition. Over symbols it needs one.

use std::collections::HashMap;
use std::ops::Range;

use regex_syntax::hir::{Class, ClassBytes, ClassBytesRange, ClassUnicode, ClassUnicodeRange};

use crate::budget::{Error, PatternBudget, Result};

/// An ASCII character is its own symbol, so that `\b` and `(?m)` keep their meaning. Other symbols start here.
const FIRST_SYMBOL: u32 = 0x80;
/// For the tables with which the NFA compiler translates classes to UTF-8.
const WIDE_STEPS: usize = 10_000;

/// The symbols of one pattern.
#[derive(Debug)]
pub(crate) struct PatternAlphabet {
    /// The first code point of each interval above ASCII, in ascending order.
    starts: Vec<u32>,
    /// The symbol of each interval.
    symbols: Vec<char>,
    /// Whether there are too many symbols for one byte each. They are then encoded as UTF-8.
    is_wide: bool,
}

impl PatternAlphabet {
    /// Returns the alphabet for these classes, and each of them as a class of symbols.
    pub(crate) fn new(
        classes: &[ClassUnicode],
        budget: &mut PatternBudget,
    ) -> Result<(Self, Vec<Class>)> {
        let ranges = || classes.iter().flat_map(ClassUnicode::iter);
        budget.spend(8 * ranges().count())?;
        let bounds = ranges().flat_map(|range| [range.start().into(), u32::from(range.end()) + 1]);
        let mut starts: Vec<u32> = bounds.filter(|bound| *bound > FIRST_SYMBOL).collect();
        starts.push(FIRST_SYMBOL);
        starts.sort_unstable();
        starts.dedup();
        let covered = ranges().map(|range| intervals(&starts, range).len());
        budget.spend(2 * covered.sum::<usize>())?;

        // Each class splits the groups of intervals that it covers in part.
        let (mut groups, mut group_count) = (vec![0_usize; starts.len()], 1);
        for class in classes {
            let mut renamed = HashMap::new();
            for index in class.iter().flat_map(|range| intervals(&starts, range)) {
                let unused = group_count + renamed.len();
                groups[index] = *renamed.entry(groups[index]).or_insert(unused);
            }
            group_count += renamed.len();
        }
        let mut numbers = HashMap::new();
        let symbols = groups.iter().map(|group| {
            let unused = FIRST_SYMBOL + u32::try_from(numbers.len()).ok()?;
            char::from_u32(*numbers.entry(*group).or_insert(unused))
        });
        let symbols = symbols.collect::<Option<Vec<_>>>();
        let symbols = symbols.ok_or(Error::TooCostly)?;
        let is_wide = symbols.iter().any(|symbol| u8::try_from(*symbol).is_err());
        if is_wide {
            budget.spend(WIDE_STEPS)?;
        }
        let alphabet = Self {
            starts,
            symbols,
            is_wide,
        };
        let translated = classes.iter().map(|class| alphabet.translate(class));
        let translated = translated.collect();
        Ok((alphabet, translated))
    }

    fn translate(&self, class: &ClassUnicode) -> Class {
        let ascii = class.iter().filter(|range| range.start().is_ascii());
        let ascii = ascii.map(|range| (range.start(), range.end().min('\x7f')));
        let others = class
            .iter()
            .flat_map(|range| intervals(&self.starts, range));
        let ranges = ascii.chain(others.map(|index| (self.symbols[index], self.symbols[index])));
        if self.is_wide {
            let ranges = ranges.map(|(start, end)| ClassUnicodeRange::new(start, end));
            Class::Unicode(ClassUnicode::new(ranges))
        } else {
            let ranges = ranges.map(|(start, end)| ClassBytesRange::new(start as u8, end as u8));
            Class::Bytes(ClassBytes::new(ranges))
        }
    }

    /// The bytes that stand for a character.
    #[inline]
    pub(crate) fn encode<'b>(&self, character: char, buffer: &'b mut [u8; 4]) -> &'b [u8] {
        let mut symbol = character;
        if !character.is_ascii() {
            let following = (self.starts).partition_point(|start| *start <= character.into());
            symbol = self.symbols[following - 1];
        }
        if self.is_wide {
            return symbol.encode_utf8(buffer).as_bytes();
        }
        buffer[0] = symbol as u8;
        &buffer[..1]
    }

    pub(crate) fn size_bytes(&self) -> usize {
        size_of::<u32>() * (self.starts.capacity() + self.symbols.capacity())
    }
}

/// The indexes of the intervals of which a range consists above ASCII.
fn intervals(starts: &[u32], range: &ClassUnicodeRange) -> Range<usize> {
    let first = starts.partition_point(|start| *start < range.start().into());
    first..starts.partition_point(|start| *start <= range.end().into())
}
