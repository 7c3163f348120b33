//! Counts written, refused and unconfirmed records, and says how to continue without writing any of
//! them twice.

use super::source_lines::{SourceLine, SourceLineRanges};

/// The counts, with the source lines of failed records.
#[derive(Debug, Default)]
pub(super) struct DeliveryCounts {
    pub(super) written_count: u64,
    /// Records that were not sent, or that a broker refused as invalid. They are certainly not in
    /// the log.
    pub(super) refused: SourceLineRanges,
    /// Records that were sent but not acknowledged. They may be in the log: the response may be
    /// lost, or the leader may have written them and timed out waiting for its followers.
    pub(super) unconfirmed: SourceLineRanges,
}

impl DeliveryCounts {
    /// How to continue. `next` is the first event that was not sent, if there is one.
    pub(super) fn remedy(&self, next: Option<&SourceLine>) -> Option<String> {
        if !self.unconfirmed.is_empty() {
            return Some(self.in_doubt(next));
        }
        let except = match self.refused.is_empty() {
            true if next.is_none() => return None,
            true => String::new(),
            false => format!(" except {}", self.refused),
        };
        let Some(written) = self.written() else {
            return Some("nothing was written".to_owned());
        };
        Some(match next {
            None => format!("{written}, all{except}: produce only those again"),
            Some(next) => format!(
                "{written}, all before {next}{except}: resume there to avoid duplicates (`tail -n \
                 +{}` prints the rest of a file)",
                next.line
            ),
        })
    }

    fn written(&self) -> Option<String> {
        match self.written_count {
            0 => None,
            1 => Some("1 record is written".to_owned()),
            count => Some(format!("{count} records are written")),
        }
    }

    fn in_doubt(&self, next: Option<&SourceLine>) -> String {
        let refused = (!self.refused.is_empty()).then(|| format!("not written: {}", self.refused));
        let unconfirmed = format!(
            "not acknowledged, but possibly written: {}",
            self.unconfirmed
        );
        let unsent = next.map(|next| format!("not sent: {next}, and all after it"));
        let parts = [self.written(), refused, Some(unconfirmed), unsent];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        format!(
            "{}. Before you produce the unacknowledged records again, check whether the topic has \
             them",
            parts.join("; ")
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn places(lines: &[usize]) -> SourceLineRanges {
        let mut places = SourceLineRanges::default();
        for line in lines {
            places.add(&SourceLine::new("a", *line));
        }
        places
    }

    fn remedy(
        written: u64,
        refused: &[usize],
        unconfirmed: &[usize],
        next: Option<usize>,
    ) -> String {
        let tally = DeliveryCounts {
            written_count: written,
            refused: places(refused),
            unconfirmed: places(unconfirmed),
        };
        let next = next.map(|line| SourceLine::new("a", line));
        tally.remedy(next.as_ref()).unwrap_or_default()
    }

    #[test]
    fn what_was_sent_and_not_acknowledged_may_be_written() {
        let look =
            "Before you produce the unacknowledged records again, check whether the topic has them";
        assert_eq!(
            remedy(0, &[], &[1, 2], None),
            format!("not acknowledged, but possibly written: a, lines 1-2. {look}")
        );
        assert_eq!(
            remedy(2, &[3], &[4], Some(6)),
            format!(
                "2 records are written; not written: a, line 3; \
                 not acknowledged, but possibly written: a, line 4; \
                 not sent: a, line 6, and all after it. {look}"
            )
        );
    }

    #[test]
    fn what_was_never_sent_is_surely_not_written() {
        assert_eq!(remedy(2, &[], &[], None), "");
        assert_eq!(remedy(0, &[1], &[], None), "nothing was written");
        assert_eq!(remedy(0, &[], &[], Some(1)), "nothing was written");
        assert_eq!(
            remedy(1, &[2], &[], None),
            "1 record is written, all except a, line 2: produce only those again"
        );
        let on = remedy(2, &[], &[], Some(3));
        assert!(on.contains("all before a, line 3: resume there"), "{on}");
    }
}
