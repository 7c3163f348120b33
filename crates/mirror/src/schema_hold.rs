//! The topics whose records must not be copied, because their schema IDs may mean other schemas in the target.

use std::collections::BTreeMap;

/// Why topics wait for their schemas. By default, none does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SchemaHold {
    of_all: Option<String>,
    by_topic: BTreeMap<String, String>,
}

impl SchemaHold {
    /// All topics wait until the registries have been compared.
    pub(crate) fn until_compared() -> Self {
        Self {
            of_all: Some("the schema registries are not compared yet".to_owned()),
            by_topic: BTreeMap::new(),
        }
    }

    /// The subjects `TOPIC-key` and `TOPIC-value` hold up their topic. Any topic may use another subject.
    pub(crate) fn of(conflicts: &BTreeMap<String, String>) -> Self {
        let mut hold = Self::default();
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

    pub(crate) fn reason(&self, topic: &str) -> Option<&String> {
        self.by_topic.get(topic).or(self.of_all.as_ref())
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
            let hold = SchemaHold::of(&[(subject.to_owned(), String::new())].into());
            let held = ["orders", "logs"].map(|topic| hold.reason(topic).is_some());
            assert_eq!(held, expected, "{subject}");
        }
    }
}
