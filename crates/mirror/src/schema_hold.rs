//! The topics whose records must not be copied, because their schema IDs may mean other schemas in the target.

use std::collections::BTreeMap;

use types::Offset;

use crate::{Error, Result};

/// Why topics wait for their schemas. By default, none does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SchemaHold {
    of_all: Option<String>,
    by_topic: BTreeMap<String, String>,
    /// The offset up to which the source's `_schemas` is compared. Set only while the target may have schemas of its own,
    /// with which the source's next one can conflict.
    pub(crate) compared_end: Option<Offset>,
}

impl SchemaHold {
    /// Records wait as soon as the source has any schema, until the registries are compared.
    pub(crate) fn until_compared() -> Self {
        Self {
            compared_end: Some(0),
            ..Self::default()
        }
    }

    /// The subjects `TOPIC-key` and `TOPIC-value` hold up their topic. Any topic may use another subject.
    pub(crate) fn of(conflicts: &BTreeMap<String, String>, compared_end: Option<Offset>) -> Self {
        let mut hold = Self {
            compared_end,
            ..Self::default()
        };
        for (subject, reason) in conflicts {
            let reason = format!(
                "its records may need the subject {subject}, which is not copied: {reason}; resolve the conflict, or set \
                 sync.schemas.enabled = false"
            );
            let topic = registry::topic_of(subject);
            if subject.ends_with("-key") || subject.ends_with("-value") {
                hold.by_topic.entry(topic.to_owned()).or_insert(reason);
            } else {
                hold.of_all.get_or_insert(reason);
            }
        }
        hold
    }

    /// Fails if the topic is held up.
    pub(crate) fn check(&self, topic: &str) -> Result<()> {
        let reason = self.by_topic.get(topic).or(self.of_all.as_ref());
        reason.cloned().map(Error::State).map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_conflict_holds_up_the_topic_that_its_subject_names_or_else_all() {
        for (subject, expected) in [
            ("orders-value", [true, false]),
            (":.sales:orders-key", [true, false]),
            ("com.example.Order", [true, true]),
        ] {
            let hold = SchemaHold::of(&[(subject.to_owned(), String::new())].into(), None);
            let held = ["orders", "logs"].map(|topic| hold.check(topic).is_err());
            assert_eq!(held, expected, "{subject}");
        }
    }
}
