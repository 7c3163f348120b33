//! The rules for topic names.

/// The longest name. With it, the folder name of a partition still fits every file system.
const LEN_MAX: usize = 249;

/// Why a topic name is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TopicNameError {
    /// The name is empty.
    #[error("Topic name is invalid: the empty string is not allowed")]
    Empty,
    /// The name is `.` or `..`, which have a meaning as folders.
    #[error("Topic name is invalid: '{0}' is not allowed")]
    Dots(String),
    /// The name is longer than [`LEN_MAX`].
    #[error(
        "Topic name is invalid: the length of '{0}' is longer than the max allowed length {LEN_MAX}"
    )]
    TooLong(String),
    /// The name has a character that folders, metrics or patterns cannot have.
    #[error(
        "Topic name is invalid: '{0}' contains one or more characters other than ASCII \
         alphanumerics, '.', '_' and '-'"
    )]
    Character(String),
}

/// Checks a topic's name: 1 to 249 of `[a-zA-Z0-9._-]`, neither `.` nor `..`.
///
/// # Errors
/// Why the name is invalid.
pub fn check_topic_name(name: &str) -> Result<(), TopicNameError> {
    match name {
        "" => return Err(TopicNameError::Empty),
        "." | ".." => return Err(TopicNameError::Dots(name.to_owned())),
        _ => {}
    }
    if name.len() > LEN_MAX {
        return Err(TopicNameError::TooLong(shortened(name)));
    }
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if !name.chars().all(is_legal) {
        return Err(TopicNameError::Character(name.to_owned()));
    }
    Ok(())
}

/// The name as it appears in an error message: shortened if it is very long.
fn shortened(name: &str) -> String {
    const SHOWN_CHARS: usize = LEN_MAX + 1;
    let mut shown: String = name.chars().take(SHOWN_CHARS).collect();
    if shown.len() < name.len() {
        shown.push_str("...");
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn legal_names_are_letters_digits_dots_underscores_and_dashes() {
        let longest = "x".repeat(LEN_MAX);
        for name in ["a", "A.b_c-9", "...", "__consumer_offsets", &longest] {
            assert_eq!(check_topic_name(name), Ok(()), "{name}");
        }
    }

    // The texts are those of Apache Kafka 4.3.1.
    #[test]
    fn illegal_names_are_refused_in_kafkas_words() {
        let text = |name: &str| check_topic_name(name).expect_err(name).to_string();
        assert_eq!(
            text(""),
            "Topic name is invalid: the empty string is not allowed"
        );
        assert_eq!(text("."), "Topic name is invalid: '.' is not allowed");
        assert_eq!(text(".."), "Topic name is invalid: '..' is not allowed");
        assert_eq!(
            text("a b"),
            "Topic name is invalid: 'a b' contains one or more characters other than ASCII \
             alphanumerics, '.', '_' and '-'"
        );
        let long = "a".repeat(LEN_MAX + 1);
        assert_eq!(
            text(&long),
            format!(
                "Topic name is invalid: the length of '{long}' is longer than the max allowed \
                 length 249"
            )
        );
        for name in ["naïve", "a/b", "a\0b", "a\nb"] {
            assert!(matches!(
                check_topic_name(name),
                Err(TopicNameError::Character(_))
            ));
        }
    }

    #[test]
    fn an_answer_never_repeats_a_name_of_any_length() {
        let text = check_topic_name(&"a".repeat(30_000)).expect_err("too long");
        assert!(text.to_string().len() < 400);
    }
}
