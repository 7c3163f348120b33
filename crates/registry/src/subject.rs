//! Names of subjects. `:.sales:orders-value` is the subject `orders-value` in the context `.sales`, which has ids of its
//! own. Subjects of the default context `.` are written without it.

pub(crate) const DEFAULT_CONTEXT: &str = ".";
/// Its settings hold for all contexts.
pub(crate) const GLOBAL: &str = ":.__GLOBAL:";
/// In front of a prefix it stands for every context.
pub(crate) const ANY_CONTEXT: &str = ":*:";
const NAME_BYTES_MAX: usize = 1000;

/// The context and the rest, which is empty for a context itself.
pub(crate) fn split(subject: &str) -> (&str, &str) {
    match subject.strip_prefix(':').filter(|it| it.starts_with('.')) {
        Some(rest) => rest.split_once(':').unwrap_or((rest, "")),
        None => (DEFAULT_CONTEXT, subject),
    }
}

pub(crate) fn join(context: &str, name: &str) -> String {
    match context {
        DEFAULT_CONTEXT => name.to_owned(),
        _ => format!(":{context}:{name}"),
    }
}

/// The name as it is stored. One without a context gets this one.
pub(crate) fn qualify(subject: &str, around: &str) -> String {
    match split(subject) {
        (context, name) if subject.starts_with(":.") => join(context, name),
        _ => join(around, subject),
    }
}

/// A context as people write it, `sales`, `.sales` or `:.sales:`, in the form `.sales`.
pub(crate) fn context_named(text: &str) -> String {
    let name = text.trim_matches(':');
    format!(".{}", name.strip_prefix('.').unwrap_or(name))
}

/// Whether a subject or context may be stored under this name.
pub(crate) fn is_valid(subject: &str) -> bool {
    let (_, name) = split(subject);
    subject.len() <= NAME_BYTES_MAX
        && !subject.chars().any(char::is_control)
        && !name.starts_with(":.")
        && !name.starts_with(ANY_CONTEXT)
}

/// Whether a name is valid and names a subject, not only a context.
#[must_use]
pub fn is_subject_name(name: &str) -> bool {
    is_valid(name) && !split(name).1.is_empty()
}

/// The topic whose access rules hold for a subject.
pub fn topic_of(subject: &str) -> &str {
    let (_, name) = split(subject);
    let topic = name
        .strip_suffix("-value")
        .or_else(|| name.strip_suffix("-key"));
    topic.unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_context_alone_is_no_subject_name() {
        assert!(is_subject_name("s") && is_subject_name(":.x:s"));
        for name in ["", ":.x", ":.x:", ":.:", ":.::.x:"] {
            assert!(!is_subject_name(name), "{name}");
        }
    }
}
