//! What the operator has to know before an adoption.

/// Sentences for the report.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// What stands in the way.
    pub(super) obstacles: Vec<String>,
    /// What Kafka has and Raudal will not.
    pub(super) left_behind: Vec<String>,
    /// What else will be different.
    pub(super) notes: Vec<String>,
}

impl Findings {
    pub(super) fn extend(&mut self, other: Self) {
        self.obstacles.extend(other.obstacles);
        self.left_behind.extend(other.left_behind);
        self.notes.extend(other.notes);
    }
}
