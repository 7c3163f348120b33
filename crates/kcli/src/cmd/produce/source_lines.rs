//! The source lines of records, for listing those that were not written.

use std::fmt;
use std::sync::Arc;

/// The largest number of line ranges that are listed. Further ones are counted.
const STRETCHES_MAX: usize = 20;

/// The source file and line of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SourceLine {
    pub(super) source: Arc<str>,
    /// The line number, from 1.
    pub(super) line: usize,
}

impl SourceLine {
    pub(super) fn new(source: impl Into<Arc<str>>, line: usize) -> Self {
        let source = source.into();
        Self { source, line }
    }
}

impl fmt::Display for SourceLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, line {}", self.source, self.line)
    }
}

/// Lines collected into ranges: `a.txt, lines 3-5; a.txt, line 9`.
#[derive(Debug, Default)]
pub(super) struct SourceLineRanges {
    /// The first and the last line of each range.
    stretches: Vec<(SourceLine, usize)>,
    further_count: u64,
}

impl SourceLineRanges {
    pub(super) fn add(&mut self, source_line: &SourceLine) {
        let has_room = self.stretches.len() < STRETCHES_MAX;
        match self.stretches.last_mut() {
            Some((first, last))
                if first.source == source_line.source && *last + 1 == source_line.line =>
            {
                *last = source_line.line;
            }
            _ if has_room => {
                self.stretches.push((source_line.clone(), source_line.line));
            }
            _ => self.further_count += 1,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.stretches.is_empty()
    }
}

impl fmt::Display for SourceLineRanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let stretches = self
            .stretches
            .iter()
            .map(|(first, last)| match first.line == *last {
                true => first.to_string(),
                false => format!("{}, lines {}-{last}", first.source, first.line),
            });
        f.write_str(&stretches.collect::<Vec<_>>().join("; "))?;
        match self.further_count {
            0 => Ok(()),
            count => write!(f, "; and {count} more records"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_are_named_together_and_too_many_are_counted() {
        let mut places = SourceLineRanges::default();
        assert!(places.is_empty());
        for line in [3, 4, 5, 9] {
            places.add(&SourceLine::new("a", line));
        }
        places.add(&SourceLine::new("b", 10));
        assert_eq!(places.to_string(), "a, lines 3-5; a, line 9; b, line 10");
        for line in (100..200).step_by(2) {
            places.add(&SourceLine::new("b", line));
        }
        assert!(
            places.to_string().ends_with("; and 33 more records"),
            "{places}"
        );
    }
}
