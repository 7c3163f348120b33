//! What the operator has to know before an adoption.

/// How many names stand in one line.
const NAMES_MAX: usize = 10;

/// The findings that the adoption report lists, as sentences.
#[derive(Debug, Default)]
pub(super) struct AdoptionFindings {
    /// Problems that prevent the adoption.
    pub(super) obstacles: Vec<String>,
    /// Data and settings of Kafka that are not carried over.
    pub(super) left_behind: Vec<String>,
    /// Other differences after the adoption.
    pub(super) notes: Vec<String>,
}

impl AdoptionFindings {
    pub(super) fn extend(&mut self, other: Self) {
        self.obstacles.extend(other.obstacles);
        self.left_behind.extend(other.left_behind);
        self.notes.extend(other.notes);
    }
}

/// `2: alice, bob`
pub(super) fn counted(names: impl Iterator<Item = impl ToString>) -> String {
    let names: Vec<String> = names.map(|name| name.to_string()).collect();
    match names.len() {
        0 => "0".to_owned(),
        count @ ..=NAMES_MAX => format!("{count}: {}", names.join(", ")),
        count => format!("{count}: {}, …", names[..NAMES_MAX].join(", ")),
    }
}
