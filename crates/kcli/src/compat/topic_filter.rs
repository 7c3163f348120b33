//! The topics that an option is about: a regular expression for whole names, or several names with commas between.

use regex::Regex;

use crate::failure::{CommandFailure, Result};

/// A regular expression that matches whole topic names.
#[derive(Debug)]
pub(super) struct TopicRegexFilter(Regex);

impl TopicRegexFilter {
    /// Parses it as Kafka's tools do: a comma is an "or", blanks and quotes around it do not count.
    ///
    /// # Errors
    /// It is no regular expression.
    pub(super) fn parse(text: &str) -> Result<Self> {
        let text = text.replace(',', "|").replace(' ', "");
        let text = text.trim_matches(['"', '\'']);
        let regex = Regex::new(&format!("^(?:{text})$"));
        let regex = regex
            .map_err(|_of_rust| CommandFailure::failed(format!("{text} is an invalid regex.")))?;
        Ok(Self(regex))
    }

    /// Whether the topic of this name is meant.
    pub(super) fn matches(&self, name: &str) -> bool {
        self.0.is_match(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_about_whole_names() {
        let filter = |text| TopicRegexFilter::parse(text).expect(text);
        for (text, matching, other) in [
            ("a", "a", "aa"),
            ("a , b", "b", "ab"),
            ("\"a|b\"", "a", "c"),
            ("cit.*", "cities", "my-cities"),
        ] {
            assert!(filter(text).matches(matching), "{text}");
            assert!(!filter(text).matches(other), "{text}");
        }
        let failure = TopicRegexFilter::parse("x[").expect_err("no regular expression");
        assert_eq!(failure.message, "x[ is an invalid regex.");
    }
}
